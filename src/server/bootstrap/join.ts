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

import type { MembersReply } from '../../../include/client.ts';
import type { ClusterConfig, NodeId } from '../../../include/node.ts';
import { ErrorCode, KvorumError } from '../../../include/rpc.ts';
import { ServerError } from '../../../include/server.ts';
import { formatEndpoint } from '../../client/routing/endpoint.ts';
import type { PeerListener } from '../../node/network.ts';
import type { MemberAddress } from '../../node/node.ts';
import { isAt, peerAddressesOf } from '../../node/peers/roster.ts';
import { openVacantPort, type VacantPort } from './await-peer.ts';
import { connectAsJoiner, connectToPeers, type MemberCredentials } from './member-client.ts';

/** Settings of a joining node. */
export type JoinSettings = {
  readonly endpoints: readonly string[];
  readonly place: MemberAddress;
  /** The listen URLs, if the server does not listen at the advertised `place`. */
  readonly listeners?: readonly PeerListener[] | undefined;
  readonly clientPort: number | undefined;
  readonly isLearner: boolean;
  readonly credentials: MemberCredentials;
  /** If true, the cluster must already know the member, and it is not added automatically. */
  readonly isAdded?: boolean;
  /** The server's peer port, if the caller holds it open. */
  readonly vacantPort?: VacantPort;
};

/** Which member of which cluster a server is. */
export type MemberIdentity = {
  readonly id: NodeId;
  readonly cluster: ClusterConfig;
  /** The member has run, but not in this directory. */
  readonly hasRunBefore?: boolean;
};

/** Determines this node's identity, adding it to the cluster if needed. @throws KvorumError */
export async function joinCluster(settings: JoinSettings): Promise<MemberIdentity> {
  const { endpoints, credentials, place, clientPort, isLearner, isAdded = false } = settings;
  const client = connectToPeers(endpoints, credentials);
  try {
    const listed = await client.members().catch((cause: unknown) => {
      if (!hasCode(cause, ErrorCode.UserEmpty)) throw cause;
      return listAsJoiner(settings);
    });
    if (listed === undefined) return await rejoinUnlisted(settings);
    const { members, clusterId } = listed;
    const existing = members.find((member) =>
      peerAddressesOf(member).some((each) => isAt(each, place)),
    );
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
  const { place, listeners = [place], credentials, vacantPort } = settings;
  const port = vacantPort ?? (await openVacantPort(listeners, credentials.tls));
  const hello = await port.awaitPeer();
  if (vacantPort === undefined) await port.close();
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

function notAdded({ address, port }: MemberAddress): ServerError {
  const what = `the cluster has no member at http://${formatEndpoint(address, port)}`;
  return new ServerError(`${what}: add it first, with member add`);
}
