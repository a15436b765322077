/**
 * Whether data that comes from etcd leaves room for writes. A cutover and a takeover check that
 * while etcd can still go on, because the limits themselves reject only later writes.
 */

import { LEASE_BYTES, type MemoryBudget } from '../../include/memory.ts';
import { formatByteSize } from '../base/byte-size.ts';

/** The share of a limit that the data may use. The rest is for the next writes. */
const SHARE_MAX = 0.9;

/** The advised quota, as a multiple of the store's size. */
const QUOTA_FACTOR = 2;

const MIB = 1024 * 1024;

/** The gauge of `leaseCountMax`. */
export const LEASES_MAX_METRIC = 'kvorum_leases_max';

/** Returns how many leases a leader grants. They share their memory with users and roles. */
export function leaseCountMax({ leasesBytesMax }: MemoryBudget, authBytes: number): number {
  return Math.max(0, Math.ceil((leasesBytesMax - authBytes) / LEASE_BYTES));
}

/** Describes a store that is too large for its quota, with the remedy. */
export function describeFullQuota(usedBytes: number, quotaBytes: number): string | undefined {
  if (usedBytes <= SHARE_MAX * quotaBytes) return undefined;
  const [used, quota] = [usedBytes, quotaBytes].map(formatByteSize);
  const advisedBytes = Math.ceil((QUOTA_FACTOR * usedBytes) / MIB) * MIB;
  const flag = `--quota-backend-bytes ${advisedBytes} (--quota-bytes for \`kvorum serve\`)`;
  return `kvorum uses ${used} of its quota of ${quota}: restart it with ${flag}`;
}

/** Describes leases that are too many for a member's memory, with the remedy. */
export function describeFullLeases(count: number, countMax: number): string | undefined {
  if (count < SHARE_MAX * countMax) return undefined;
  const what = `kvorum holds ${count} leases, and its memory allows ${countMax}`;
  return `${what}: restart it with more memory (--memory-limit-bytes), or revoke leases in etcd`;
}
