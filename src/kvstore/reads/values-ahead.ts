/**
 * Fetches the values of a list before it reads them. They are stored in the order of their
 * revisions, so in a store that is not in memory, each costs a disk read of its own.
 */

import { FetchFor, type ScanBounds, Table } from '../../../include/kvstore.ts';
import { headKey } from '../records/key.ts';
import { isWithin } from './live-keys.ts';
import type { PairList } from './pair-list.ts';
import { COLD_VISITS_MAX, type StepBudget, type Steps } from './steps.ts';

/** The most values and bytes per fetch. */
const VALUES_MAX = 512;
const FETCH_BYTES = 4 * 1024 * 1024;

/** A pair costs at least this many visits: one for its key, and one for its value. */
const PAIR_VISITS = 2;

/** The state of one walk's fetches. */
type Ahead = {
  readonly budget: StepBudget;
  readonly pairs: PairList;
  isCold: boolean;
  /** The keys whose values have been fetched and not read. */
  keys: readonly Buffer[];
};

/**
 * Returns the `prepare` of a walk that adds its keys to `pairs`. The first step fetches nothing,
 * because it shows the size of the values, and its own were fetched before the read began.
 */
export function valuesAhead(
  budget: StepBudget,
  pairs: PairList,
): ((rest: ScanBounds) => Steps<void>) | undefined {
  if (budget.canWait !== true) return undefined;
  const ahead: Ahead = { budget, pairs, isCold: false, keys: [] };
  // V8 gives each new generator function a prototype of its own, which slows short lists.
  return (rest) => fetchValues(ahead, rest);
}

function* fetchValues(ahead: Ahead, rest: ScanBounds): Steps<void> {
  const { budget, pairs } = ahead;
  const { map, limits } = budget.state();
  ahead.isCold ||= pairs.count > 0 && map.isReadingFromDisk();
  if (!ahead.isCold) return;
  const keys = ahead.keys.filter((key) => isWithin(rest, key));
  ahead.keys = keys;
  if (keys.length === 0) {
    const countMax = Math.min(VALUES_MAX, pairs.countWithin(FETCH_BYTES));
    const heads: Buffer[] = [];
    const add = (key: Buffer, record?: Buffer): boolean => {
      if (record !== undefined) heads.push(headKey(record));
      return keys.push(key) < countMax;
    };
    map.scan(Table.Keys, rest, add, add);
    yield map.prefetch(Table.Revisions, heads, FetchFor.Scan);
  }
  // A list at an old revision also visits deleted keys, whose values are not fetched.
  const visits = Math.max(COLD_VISITS_MAX, PAIR_VISITS * keys.length);
  budget.visitsLeft = Math.min(limits.readVisitsMax, visits);
}
