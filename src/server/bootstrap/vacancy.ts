/**
 * How replicas (`--replicas`) without a member tell each other whether a cluster may be founded.
 *
 * A replica is vacant if nothing that it has stored or heard points to an existing cluster. Its
 * response names its own address, because a stale DNS record can lead a probe to another replica.
 */

import { NO_LOG } from '../../../include/log.ts';
import { ConnectionRole, ErrorCode, KvorumError } from '../../../include/rpc.ts';
import type { ServerConfig, ServerUrl } from '../../../include/server.ts';
import { FOUNDING_WAIT_MS } from '../../../include/standing.ts';
import { createSystemClock } from '../../base/clock.ts';
import { formatEndpoint } from '../../client/routing/endpoint.ts';
import { openTcp } from '../../rpc/connections/dial.ts';
import { PeerDialer } from '../../tls/member-tls.ts';
import { memberAddress } from '../urls.ts';
import type { PortObservations } from './await-peer.ts';
import { probePorts } from './probe-ports.ts';
import type { ReplicaState } from './replica-state.ts';

/** Milliseconds that another replica has to respond to a probe. */
const PROBE_TIMEOUT_MS = 5_000;

/** What a replica is, as far as founding a cluster is concerned. */
export type Probed =
  | { readonly state: 'vacant' | 'removed' | 'running'; readonly endpoint: string }
  | { readonly state: 'unknown'; readonly reason: string };

/** Returns the error with which a replica that has no member responds to a probe. */
export function probeResponse(
  own: ServerUrl,
  stored: ReplicaState | undefined,
  { listenedMs, firstPeer }: PortObservations,
): KvorumError {
  const name = endpointOf(own).toLowerCase();
  if (stored === 'removed') return new KvorumError(ErrorCode.MemberRemoved, `${name} was removed`);
  if (stored === 'member') {
    const remedy = 'if that cluster is gone, move the file `replica` away';
    const reason = `${name} has joined a cluster before, and lost its identity: ${remedy}`;
    return new KvorumError(ErrorCode.ClusterMismatch, reason);
  }
  if (firstPeer !== undefined) {
    const what = `member ${firstPeer.nodeId} of an existing cluster has dialled ${name}`;
    const remedy = 'if that cluster has been stopped for good, restart this replica';
    return new KvorumError(ErrorCode.ClusterMismatch, `${what}: ${remedy}`);
  }
  if (listenedMs < FOUNDING_WAIT_MS) {
    return new KvorumError(ErrorCode.Unreachable, `${name} has only just started`);
  }
  return new KvorumError(ErrorCode.ReplicaVacant, name);
}

/** Interprets the error that a probe of `url` ended with. */
export function readProbeResponse(url: ServerUrl, { code, message }: KvorumError): Probed {
  const endpoint = endpointOf(url);
  if (code === ErrorCode.MemberRemoved) return { state: 'removed', endpoint };
  if (code !== ErrorCode.ReplicaVacant) return { state: 'unknown', reason: message };
  if (message === endpoint.toLowerCase()) return { state: 'vacant', endpoint };
  return { state: 'unknown', reason: `another server responds at ${endpoint} (${message})` };
}

/** Dials each replica as a member without an id. */
export async function probeReplicas(
  replicas: readonly ServerUrl[],
  tls: ServerConfig['tls'],
): Promise<Probed[]> {
  const clock = createSystemClock();
  const dialer = new PeerDialer(tls, openTcp, { clock, log: NO_LOG });
  const results = await probePorts(
    replicas.map(memberAddress),
    { role: ConnectionRole.Member, clusterId: 0n },
    { clock, timeoutMs: PROBE_TIMEOUT_MS, openStream: (host, port) => dialer.open(host, port) },
  ).finally(() => dialer.close());
  return replicas.map((url, slot) => {
    const result = results[slot]!;
    if (typeof result !== 'number') return readProbeResponse(url, result);
    return { state: 'running', endpoint: endpointOf(url) };
  });
}

function endpointOf({ host, port }: ServerUrl): string {
  return formatEndpoint(host, port);
}
