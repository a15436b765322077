/** Adds quotas, their counters and rate limits to a hash. Without any, the hash is unchanged. */

import type { HashResult } from '../../../include/kvstore.ts';
import { ErrorCode } from '../../../include/rpc.ts';
import { crc32 } from '../../base/crc32.ts';
import type { StepBudget, Steps } from '../reads/steps.ts';
import { encodeQuotas, hasLimits, type QuotaRecord } from '../records/quotas.ts';
import { createQuotaTable } from '../state/quota-table.ts';
import { hashRevisions } from './hash-revisions.ts';

/** Continues a hash. It omits the counters of inactive quotas, which differ between members. */
export function hashQuotas(record: QuotaRecord, hash: number): number {
  if (!hasLimits(record)) return hash;
  const quotas = record.quotas.map((quota) =>
    quota.isActive ? quota : { ...quota, keys: 0, bytes: 0, uncounted: undefined },
  );
  return crc32(encodeQuotas({ ...record, quotas }), hash);
}

/**
 * Hashes the history and the quotas as of now. hashRevisions waits for the deletions in progress,
 * which meanwhile subtract their keys from a frozen copy of the counters.
 */
export function* hashWithQuotas(pace: StepBudget): Steps<HashResult | ErrorCode> {
  const { quotaTable, revision } = pace.state();
  quotaTable.frozen = undefined;
  if (!hasLimits(quotaTable)) return yield* hashRevisions(pace, revision);
  const copies = quotaTable.quotas.map((quota) => ({ ...quota }));
  const frozen = { revision, table: createQuotaTable(copies, quotaTable.rateLimits) };
  quotaTable.frozen = frozen;
  const result = yield* hashRevisions(pace, revision);
  if (pace.state().quotaTable.frozen !== frozen) return ErrorCode.Cancelled;
  quotaTable.frozen = undefined;
  if (typeof result === 'number') return result;
  return { ...result, hash: hashQuotas(frozen.table, result.hash) };
}
