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
import { ErrorCode } from '../../../include/rpc.ts';
import { ServerError } from '../../../include/server.ts';
import { hasCode, ignoreCode } from '../../base/errors.ts';
import { formatEndpoint } from '../../client/routing/endpoint.ts';
import type { PeerListener } from '../../node/network.ts';
import type { MemberAddress } from '../../node/node.ts';
import { isAt, peerAddressesOf } from '../../node/peers/roster.ts';
import { openVacantPort, type VacantPort } from './await-peer.ts';
import { connectAsJoiner, connectToPeers, type MemberCredentials } from './member-client.ts';

/** How many clusters' peers a rejoining server hears out before it gives up. */
const DIALLING_CLUSTERS_MAX = 3;

/** Settings of a joining node. */
export type JoinSettings = {
  readonly endpoints: readonly string[];
  readonly place: MemberAddress;
  /** Where the server listens. Default: the advertised `place`. */
  readonly listeners?: readonly (MemberAddress & Partial<PeerListener>)[];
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
    const existing = findListed(listed, settings);
    if (existing !== undefined) return existing;
    if (isAdded) throw notAdded(place);
    const member = { ...place, isLearner, ...(clientPort === undefined ? {} : { clientPort }) };
    const { added } = await client.addMember(member);
    const [id = -1] = added;
    return joinedAs(id, listed.clusterId, settings);
  } finally {
    await client.close();
  }
}

function findListed(
  { members, clusterId }: MembersReply,
  settings: JoinSettings,
): MemberIdentity | undefined {
  const own = members.find((member) =>
    peerAddressesOf(member).some((each) => isAt(each, settings.place)),
  );
  return own && { ...joinedAs(own.id, clusterId, settings), hasRunBefore: own.name !== '' };
}

/**
 * Lists this server's own member.
 *
 * @param clusterId the id that a peer has revealed, or 0n
 * @returns undefined if the cluster does not reveal a member at this address
 */
async function listAsJoiner(
  { endpoints, place, credentials }: JoinSettings,
  clusterId = 0n,
): Promise<MembersReply | undefined> {
  const client = connectAsJoiner(endpoints, place, { ...credentials, clusterId });
  try {
    return await client.members().catch(ignoreCode(ErrorCode.MemberNotFound));
  } finally {
    await client.close();
  }
}

/** Waits for a peer to dial this address, as peers do if a member here has lost its directory. */
async function rejoinUnlisted(settings: JoinSettings): Promise<MemberIdentity> {
  const { place, listeners = [place], credentials, vacantPort } = settings;
  const port = vacantPort ?? (await openVacantPort(listeners, credentials.tls));
  try {
    const identity = await identifyByDials(port, settings);
    if (identity !== undefined) return identity;
  } finally {
    if (vacantPort === undefined) await port.close();
  }
  const at = formatEndpoint(place.address, place.port);
  const what = `authentication is enabled, and the cluster has no member at ${at}`;
  throw new ServerError(`${what}: as root, add it with member add`);
}

/**
 * Looks up this server's member with the cluster id in a peer's HELLO. The HELLO's target is no
 * evidence: the peer may have followed a stale DNS record, or belong to another cluster.
 *
 * @throws KvorumError Unreachable if no endpoint accepts the cluster id of any peer
 */
async function identifyByDials(
  port: VacantPort,
  settings: JoinSettings,
): Promise<MemberIdentity | undefined> {
  const rejectedIds: bigint[] = [];
  let failure: unknown;
  while (rejectedIds.length < DIALLING_CLUSTERS_MAX) {
    const hello = await port.awaitPeer(({ clusterId }) => !rejectedIds.includes(clusterId));
    if (hello === undefined) break;
    try {
      const listed = await listAsJoiner(settings, hello.clusterId);
      return listed && findListed(listed, settings);
    } catch (cause) {
      if (!hasCode(cause, ErrorCode.Unreachable)) throw cause;
      rejectedIds.push(hello.clusterId);
      failure = cause;
    }
  }
  if (failure !== undefined) throw failure;
  return undefined;
}

function joinedAs(id: NodeId, clusterId: bigint, { endpoints }: JoinSettings): MemberIdentity {
  return { id, cluster: { path: endpoints.join(), nodes: [], clusterId } };
}

function notAdded({ address, port }: MemberAddress): ServerError {
  const what = `the cluster has no member at http://${formatEndpoint(address, port)}`;
  return new ServerError(`${what}: add it first, with member add`);
}
