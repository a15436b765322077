/**
 * Computes the Raft core's read lease options at start-up: for how long the node may promise not to
 * elect another leader, and for how long a promise from an earlier run may still hold. A crash
 * loses the promise, so the data directory stores the longest duration before any promise is made.
 */

import {
  CLOCK_RATIO_MAX,
  HEARTBEAT_MS,
  LEASE_HEARTBEATS,
  type ReadLeaseOptions,
  type ReadMode,
} from '../../../include/node.ts';
import type { Clock } from '../../base/clock.ts';
import type { DataDirectory } from './data-directory.ts';

/** The node options that affect read leases. */
export type LeaseSettings = {
  readonly reads?: ReadMode;
  readonly heartbeatMs?: number;
  readonly clock: Clock;
};

/** Returns the read lease options, and persists the longest promise. @throws NodeFault */
export function readLeaseOptions(
  { reads = 'quorum', heartbeatMs = HEARTBEAT_MS, clock }: LeaseSettings,
  directory: Pick<DataDirectory, 'promisedMs' | 'savePromise'>,
): ReadLeaseOptions {
  const leaseMs = LEASE_HEARTBEATS * heartbeatMs;
  const promiseMs = reads === 'lease' ? Math.ceil(leaseMs * CLOCK_RATIO_MAX) : 0;
  const { promisedMs: boundMs } = directory;
  // A shorter duration is not saved: after another crash, the longer promise could still hold.
  if (promiseMs > boundMs) directory.savePromise(promiseMs);
  // This run makes no promises, so remove the file once the earlier promise has expired.
  if (promiseMs === 0 && boundMs > 0) clock.after(boundMs, () => directory.savePromise(0));
  return { promiseMs, nowMs: clock.nowMs(), boundMs };
}
