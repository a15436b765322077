/** Finds how a history began if nothing records it: in older data, and for peers of 0.11. Pure. */

import type { Introduction, Origin, Tenure } from '../../../include/node.ts';
import type { HistoryRecord, IncarnationStorage } from './own-incarnation.ts';

/** What a restore or a force has left behind in every release. */
type Traces = {
  readonly isAutomatic: boolean;
  readonly bornId: bigint;
  readonly hasAncestors: boolean;
};

/** A force at a new address, or after a restore, has the traces of a restore, and counts as one. */
function deriveOrigin({ isAutomatic, bornId, hasAncestors }: Traces): Origin {
  if (isAutomatic) return 'auto-restored';
  if (bornId !== 0n) return 'restored';
  return hasAncestors ? 'forced' : 'bootstrapped';
}

/** Returns what a directory knows about the beginning of its history. */
export function historyRecordOf(directory: IncarnationStorage): HistoryRecord {
  const origin = deriveOrigin({
    isAutomatic: directory.isAutoRestored() && !directory.isManual(),
    bornId: directory.bornId ?? 0n,
    hasAncestors: directory.ancestors().length > 0,
  });
  return directory.historyRecord() ?? { origin, ageMs: 0 };
}

/** Returns a member's tenure. One of release 0.11 reports none, and gets the shortest. */
export function tenureOf({ tenure, evidence, ids }: Introduction): Tenure {
  const hasAncestors = evidence.ancestors.length > 0;
  const origin = deriveOrigin({ isAutomatic: false, bornId: ids.bornId, hasAncestors });
  return tenure ?? { origin, workedMs: 0, ageMs: Number(evidence.hasMajority) };
}

/** Returns whether a history began with a restore of either kind. */
export function isRestored(origin: Origin): boolean {
  return origin === 'restored' || origin === 'auto-restored';
}
