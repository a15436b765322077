/**
 * Joins a running cluster: a node with an empty data directory gets its member id from it.
 *
 * A member that was added with `member add` is found by its address; otherwise it is added now. If
 * it has run before, it has lost its directory and rejoins without a vote. Once running, it
 * publishes its name, as etcd's members do: a member without a name has never started.
 *
 * With authentication enabled, only root adds members. A joining server can then look up its own
 * member and nothing else (src/node/admit/joiner.ts).
 */

import type { Member, MembersReply, MemberUpdate } from '../../../include/client.ts';
import type { Log } from '../../../include/log.ts';
import type { ClusterConfig, NodeId } from '../../../include/node.ts';
import { ErrorCode, KvorumError } from '../../../include/rpc.ts';
import { ServerError } from '../../../include/server.ts';
import { formatEndpoint } from '../../client/routing/endpoint.ts';
import type { MemberAddress } from '../../node/node.ts';
import { isAt } from '../../node/peers/roster.ts';
import { awaitPeer } from './await-peer.ts';
import {
  connectAsJoiner,
  connectAsMember,
  connectToOwnNode,
  MEMBER_REQUEST_TIMEOUT_MS,
  type MemberCredentials,
  type OwnNode,
} from './member-client.ts';

/** Settings of a joining node. */
export type JoinSettings = {
  readonly endpoints: readonly string[];
  readonly place: MemberAddress;
  /** The listen address, if it differs from the advertised `place`. */
  readonly listen?: MemberAddress;
  readonly clientPort: number | undefined;
  readonly isLearner: boolean;
  readonly credentials: MemberCredentials;
  /** If true, the cluster must already know the member, and it is not added automatically. */
  readonly isAdded?: boolean;
};

/** Which member of which cluster a server is. */
export type MemberIdentity = {
  readonly id: NodeId;
  readonly cluster: ClusterConfig;
  /** The member has run, but not in this directory. */
  readonly hasRunBefore?: boolean;
};

/** Delay before a failed attempt to publish the member's name is retried, in milliseconds. */
const PUBLISH_RETRY_MS = 1_000;

/** Determines this node's identity, adding it to the cluster if needed. @throws KvorumError */
export async function joinCluster(settings: JoinSettings): Promise<MemberIdentity> {
  const { endpoints, credentials, place, clientPort, isLearner, isAdded = false } = settings;
  const options = { endpoints, requestTimeoutMs: MEMBER_REQUEST_TIMEOUT_MS };
  const client = connectAsMember(options, credentials);
  try {
    const listed = await client.members().catch((cause: unknown) => {
      if (!hasCode(cause, ErrorCode.UserEmpty)) throw cause;
      return listAsJoiner(settings);
    });
    if (listed === undefined) return await rejoinUnlisted(settings);
    const { members, clusterId } = listed;
    const existing = members.find((member) => isAt(member, place));
    if (existing !== undefined) {
      return { ...joinedAs(existing.id, clusterId, settings), hasRunBefore: existing.name !== '' };
    }
    if (isAdded) throw notAdded(place);
    const member = { ...place, isLearner, ...(clientPort === undefined ? {} : { clientPort }) };
    const { added } = await client.addMember(member);
    const [id = -1] = added;
    return joinedAs(id, clusterId, settings);
  } finally {
    await client.close();
  }
}

/**
 * Lists this server's own member. Members of release 0.2 close the connection on this login, so it
 * is tried only after the cluster has asked for authentication.
 *
 * @returns undefined if the cluster does not reveal a member at this address
 */
async function listAsJoiner({
  endpoints,
  place,
  credentials,
}: JoinSettings): Promise<MembersReply | undefined> {
  const client = connectAsJoiner(endpoints, place, credentials);
  try {
    return await client.members();
  } catch (cause) {
    if (!hasCode(cause, ErrorCode.MemberNotFound)) throw cause;
    return undefined;
  } finally {
    await client.close();
  }
}

/** Waits for a peer to dial this address, as peers do if a member here has lost its directory. */
async function rejoinUnlisted(settings: JoinSettings): Promise<MemberIdentity> {
  const { place, listen = place, credentials } = settings;
  const hello = await awaitPeer(listen, credentials.tls);
  if (hello !== undefined) {
    return { ...joinedAs(hello.targetId, hello.clusterId, settings), hasRunBefore: true };
  }
  const at = formatEndpoint(place.address, place.port);
  const what = `authentication is enabled, and the cluster has no member at ${at}`;
  throw new ServerError(`${what}: as root, add it with member add`);
}

function hasCode(cause: unknown, code: ErrorCode): boolean {
  return cause instanceof KvorumError && cause.code === code;
}

function joinedAs(id: NodeId, clusterId: bigint, { endpoints }: JoinSettings): MemberIdentity {
  return { id, cluster: { path: endpoints.join(), nodes: [], clusterId } };
}

/** Attributes that a member publishes about itself. */
export type Publication = {
  readonly node: OwnNode;
  readonly id: NodeId;
  readonly facts: MemberUpdate;
  /** Returns true if the member's current record needs the update. */
  readonly isDue: (own: Member) => boolean;
};

/** Publishes the member's attributes if they need updating. Retries until done or stopped. */
export async function publishMember(
  { node, id, facts, isDue }: Publication,
  log: Log,
  stopped: AbortSignal,
): Promise<void> {
  const client = connectToOwnNode(node);
  stopped.addEventListener('abort', () => void client.close(), { once: true });
  while (!stopped.aborted) {
    try {
      const { members } = await client.members();
      const own = members.find((member) => member.id === id);
      if (own !== undefined && isDue(own)) await client.updateMember(id, facts);
      break;
    } catch (cause) {
      if (stopped.aborted) break;
      log.warn('not named', { reason: cause instanceof Error ? cause.message : String(cause) });
      await new Promise<void>((resolve) => void setTimeout(resolve, PUBLISH_RETRY_MS).unref());
    }
  }
  await client.close();
}

function notAdded({ address, port }: MemberAddress): ServerError {
  const what = `the cluster has no member at http://${formatEndpoint(address, port)}`;
  return new ServerError(`${what}: add it first, with member add`);
}
