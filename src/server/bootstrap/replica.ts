/**
 * Finds the identity of a replica (`--replicas`) that has no data, or that of a removed member.
 *
 * A replica never adds itself: `kvorum member scale` does that. It waits until the cluster lists
 * its address, so a pod that was just removed cannot return by restarting.
 *
 * Replica 0 founds a cluster only if it and every other replica are vacant (vacancy.ts). A replica
 * that is down or unreachable may hold the data, so losing a volume never creates a second cluster.
 */

import { randomBytes } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { KvorumError } from '../../../include/rpc.ts';
import { type ReplicaBootstrap, type ServerConfig, ServerError } from '../../../include/server.ts';
import type { StartObserver } from '../start-observer.ts';
import { memberAddress, nativeListenUrl } from '../urls.ts';
import { openVacantPort, type RespondToProbe, type VacantPort } from './await-peer.ts';
import { joinCluster, type MemberIdentity } from './join.ts';
import { readReplicaState, resetReplica, writeReplicaState } from './replica-state.ts';
import { type Probed, probeReplicas, probeResponse, readProbeResponse } from './vacancy.ts';

/** Milliseconds between two rounds of probes. */
const RETRY_MS = 500;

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
  const [own] = advertisePeerUrls;
  const stored = readReplicaState(dataDir);
  const respond: RespondToProbe = (...probe) => probeResponse(own, stored, ...probe);
  let wait = '';
  const listen = memberAddress(nativeListenUrl(config));
  const port = await openVacantPort([listen], tls, respond, () => wait);
  try {
    for (; ; await sleep(RETRY_MS)) {
      const probed = await probeReplicas(others, tls);
      // Read last, because a peer may have dialled during the probes.
      probed.unshift(readProbeResponse(own, respond(port.observations())));
      const isVacant = bootstrap.ordinal === 0 && probed.every(({ state }) => state === 'vacant');
      const outcome = isVacant ? await findBackups(config) : await tryJoin(config, probed, port);
      if (outcome === undefined) {
        onNotice?.('No replica has data: founding a new cluster\n');
        return founderOf(config);
      }
      if (typeof outcome !== 'string') {
        const aside = await resetReplica(dataDir);
        writeReplicaState(dataDir, 'member');
        if (aside !== undefined) onNotice?.(`Moved the removed member's data to ${aside}\n`);
        return outcome;
      }
      const reported = wait;
      wait = `Waiting to join the cluster: ${outcome}`;
      if (wait !== reported) onNotice?.(`${wait}\n`);
    }
  } finally {
    await port.close();
  }
}

/**
 * Returns why a backup keeps the replicas from founding a cluster, if it does. Their cluster ids
 * are random, so every timeline counts.
 */
async function findBackups({ backup }: ServerConfig): Promise<string | undefined> {
  if (backup === undefined || backup.restoresAtFirstStart) return undefined;
  const { findFoundingObstacle } = await import('./founding.ts');
  const obstacle = await findFoundingObstacle(backup, undefined);
  return obstacle && `no replica has data, but ${obstacle.reason}: ${obstacle.remedy}`;
}

/** Returns the identity that the cluster has for this replica, or why there is none yet. */
async function tryJoin(
  { advertisePeerUrls, tls }: ServerConfig,
  probed: readonly Probed[],
  vacantPort: VacantPort,
): Promise<MemberIdentity | string> {
  const endpoints = probed.flatMap((each) => (each.state === 'running' ? [each.endpoint] : []));
  if (endpoints.length === 0) return describeNoMember(probed);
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

function describeNoMember(probed: readonly Probed[]): string {
  const reasons = probed.flatMap((each) => (each.state === 'unknown' ? [each.reason] : []));
  const holders = probed.flatMap((each) => (each.state === 'removed' ? [each.endpoint] : []));
  if (holders.length > 0) {
    reasons.push(
      `a removed member's data on ${holders.join(', ')} prevents a new cluster: start the ` +
        'current members. If they are lost, that data may be the last copy: run kvorum diagnose ' +
        'on it, and move it away if you do not need it',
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
