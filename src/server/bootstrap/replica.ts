/**
 * Finds the identity of a replica (`--replicas`) that has no data, or that of a removed member.
 *
 * A replica never adds itself: `kvorum member scale` does that. It waits until the cluster lists
 * its address, so a pod that was just removed cannot return by restarting.
 *
 * Replica 0 founds a cluster only if every other replica responds that it is vacant too. A replica
 * that is down or unreachable may hold the data, so losing a volume never creates a second cluster.
 * A replica with a removed member's data is not vacant either.
 */

import { randomBytes } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { NO_LOG } from '../../../include/log.ts';
import { NO_NODE } from '../../../include/node.ts';
import { ConnectionRole, ErrorCode, KvorumError, PROTOCOL_VERSION } from '../../../include/rpc.ts';
import {
  type ReplicaBootstrap,
  type ServerConfig,
  ServerError,
  type ServerUrl,
} from '../../../include/server.ts';
import { createSystemClock } from '../../base/clock.ts';
import { formatEndpoint } from '../../client/routing/endpoint.ts';
import { dial, openTcp } from '../../rpc/connections/dial.ts';
import { clientSideLimits } from '../../rpc/connections/limits.ts';
import { FlushQueue } from '../../rpc/frames/flush-queue.ts';
import { PeerDialer } from '../../tls/member-tls.ts';
import type { StartObserver } from '../start-observer.ts';
import { memberAddress } from '../urls.ts';
import { openVacantPort, type VacantPort } from './await-peer.ts';
import { joinCluster, type MemberIdentity } from './join.ts';
import { readReplicaState, resetReplica, writeReplicaState } from './replica-state.ts';

/** Milliseconds between two rounds of probes. */
const RETRY_MS = 500;

/** Milliseconds that another replica has to respond to a probe. */
const PROBE_TIMEOUT_MS = 5_000;

/** What a probe found at another replica's address. */
type Probed =
  | { readonly state: 'vacant' | 'removed' | 'running'; readonly endpoint: string }
  | { readonly state: 'unknown'; readonly reason: string };

/**
 * Waits until the replica can join or found its cluster.
 *
 * @throws NodeFault, KvorumError BadEndpoint, BadCredentials (as rejection)
 */
export async function findReplicaIdentity(
  config: ServerConfig,
  bootstrap: ReplicaBootstrap,
  { onNotice }: StartObserver,
): Promise<MemberIdentity> {
  const { dataDir, advertisePeerUrls, tls } = config;
  const others = bootstrap.replicas.filter((_, ordinal) => ordinal !== bootstrap.ordinal);
  const isRemoved = readReplicaState(dataDir) === 'removed';
  const response = isRemoved ? ErrorCode.MemberRemoved : ErrorCode.MemberNotFound;
  const port = await openVacantPort([memberAddress(advertisePeerUrls[0])], tls, response);
  try {
    for (let reported = ''; ; await sleep(RETRY_MS)) {
      const probed = await probeAll(others, config);
      const isEmpty = !isRemoved && probed.every(({ state }) => state === 'vacant');
      if (bootstrap.ordinal === 0 && isEmpty) {
        onNotice?.('No replica has data: founding a new cluster\n');
        await resetReplica(dataDir);
        return founderOf(config);
      }
      const outcome = await tryJoin(config, probed, port, isRemoved);
      if (typeof outcome !== 'string') {
        const aside = await resetReplica(dataDir);
        writeReplicaState(dataDir, 'member');
        if (aside !== undefined) onNotice?.(`Moved the removed member's data to ${aside}\n`);
        return outcome;
      }
      if (outcome !== reported) onNotice?.(`Waiting to join the cluster: ${outcome}\n`);
      reported = outcome;
    }
  } finally {
    await port.close();
  }
}

/** Returns the identity that the cluster has for this replica, or why there is none yet. */
async function tryJoin(
  { advertisePeerUrls, tls }: ServerConfig,
  probed: readonly Probed[],
  vacantPort: VacantPort,
  isRemoved: boolean,
): Promise<MemberIdentity | string> {
  const endpoints = probed.flatMap((each) => (each.state === 'running' ? [each.endpoint] : []));
  if (endpoints.length === 0) return describeNoMember(probed, isRemoved);
  const place = memberAddress(advertisePeerUrls[0]);
  const settings = { endpoints, place, clientPort: undefined, isLearner: false, isAdded: true };
  try {
    return await joinCluster({ ...settings, credentials: { tls }, vacantPort });
  } catch (cause) {
    if (cause instanceof KvorumError) return cause.message;
    if (!(cause instanceof ServerError)) throw cause;
    return 'this replica is not a member: change the number of replicas with member scale';
  }
}

function describeNoMember(probed: readonly Probed[], isRemoved: boolean): string {
  const reasons = probed.flatMap((each) => (each.state === 'unknown' ? [each.reason] : []));
  const holders = probed.flatMap((each) => (each.state === 'removed' ? [each.endpoint] : []));
  if (isRemoved) holders.unshift('this replica');
  if (holders.length > 0) {
    reasons.push(
      `a removed member's data on ${holders.join(', ')} prevents a new cluster: start the ` +
        'current members, or, if they are lost, copy that data elsewhere and delete its volume',
    );
  }
  return ['no member is running', ...reasons].join('; ');
}

/** The id is random, so that a volume of an earlier cluster of the same replicas is rejected. */
function founderOf(config: ServerConfig): MemberIdentity {
  const { name, dataDir: path, advertisePeerUrls, advertiseClientUrls } = config;
  const self = {
    ...memberAddress(advertisePeerUrls[0]),
    ...(name === undefined ? {} : { name }),
    id: 0,
    role: 'voter',
    clientPort: advertiseClientUrls[0]?.port,
    line: 1,
  } as const;
  const clusterId = randomBytes(8).readBigUInt64BE() | 1n;
  return { id: self.id, cluster: { path, nodes: [self], clusterId } };
}

/** Dials each replica as a member without an id, which needs no login and no quorum. */
async function probeAll(replicas: readonly ServerUrl[], { tls }: ServerConfig): Promise<Probed[]> {
  const clock = createSystemClock();
  const dialer = new PeerDialer(tls, openTcp, { clock, log: NO_LOG });
  const caller = { version: PROTOCOL_VERSION, role: ConnectionRole.Member, nodeId: NO_NODE };
  const options = {
    hello: { ...caller, clusterId: 0n, targetId: NO_NODE },
    limits: clientSideLimits(),
    timeoutMs: PROBE_TIMEOUT_MS,
    clock,
    flushQueue: new FlushQueue(clock),
    openStream: dialer.open,
  };
  const probe = (url: ServerUrl): Promise<Probed> =>
    new Promise((resolve) => {
      const endpoint = formatEndpoint(url.host, url.port);
      dial(
        { ...options, ...memberAddress(url) },
        {
          onReady: (connection) => {
            resolve({ state: 'running', endpoint });
            connection.close();
          },
          onFailed: (_, { code, message: reason }) => {
            if (code === ErrorCode.MemberNotFound) resolve({ state: 'vacant', endpoint });
            else if (code === ErrorCode.MemberRemoved) resolve({ state: 'removed', endpoint });
            else resolve({ state: 'unknown', reason });
          },
        },
      );
    });
  return Promise.all(replicas.map(probe)).finally(() => dialer.close());
}
