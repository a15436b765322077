/**
 * Builds the transaction that reproduces a revision: the same keys, changed in the same order.
 *
 * A transaction has a limit on its operations, but a revision can have more events, after a range
 * deletion, a lease expiry or a nested transaction. Deletions of adjacent keys are merged into
 * range deletions, and if there are still too many writes, they go into nested transactions.
 */

import { EventKind, NO_RANGE_END, type WatchEvent } from '../../include/kvstore.ts';
import { assert } from '../base/assert.ts';
import { keyAfter } from '../base/key-prefix.ts';
import type { Side, Write } from './side.ts';

/**
 * Returns the maximum number of writes for one revision, after adjacent deletions are merged. A
 * nested transaction gets half of the operations, and the enclosing one the other half.
 */
export function replayWritesMax(operationsMax: number): number {
  return Math.max(operationsMax, (operationsMax >> 1) ** 2);
}

/**
 * Returns the writes that reproduce a revision. The destination must be in the state that the
 * source had just before that revision.
 *
 * @returns undefined if there are too many writes
 */
export async function replayOf(
  events: readonly WatchEvent[],
  countKeys: Side['countKeys'],
  operationsMax: number,
): Promise<readonly Write[] | undefined> {
  if (events.length <= operationsMax) return events.map(writeOf);
  const puts = events.filter(({ kind }) => kind === EventKind.Put).map(({ kv }) => kv.key);
  /** Returns true if the range holds only the `count` deleted keys and no key that is put. */
  const isAll = async (first: Buffer, last: Buffer, count: number): Promise<boolean> => {
    const isBetween = (key: Buffer): boolean =>
      Buffer.compare(first, key) <= 0 && Buffer.compare(key, last) <= 0;
    return !puts.some(isBetween) && (await countKeys(first, last)) === count;
  };
  const writes: Write[] = [];
  for (const run of runsOf(events)) {
    for await (const write of mergeDeletions(run, isAll)) {
      if (writes.push(write) > replayWritesMax(operationsMax)) return undefined;
    }
  }
  if (writes.length <= operationsMax) return writes;
  const groups: Write[] = [];
  const groupLength = operationsMax >> 1;
  for (let start = 0; start < writes.length; start += groupLength) {
    groups.push({ kind: 'group', writes: writes.slice(start, start + groupLength) });
  }
  assert(groups.length + groupLength <= operationsMax, 'nested writes fit', writes.length);
  return groups;
}

function writeOf({ kind, kv }: WatchEvent): Write {
  if (kind === EventKind.Put) return { kind: 'put', pair: kv };
  return { kind: 'delete', key: kv.key, rangeEnd: NO_RANGE_END };
}

/** Splits events into single puts and runs of deletions in ascending key order. */
function runsOf(events: readonly WatchEvent[]): WatchEvent[][] {
  const runs: WatchEvent[][] = [];
  let last: WatchEvent | undefined;
  for (const event of events) {
    const continuesRun =
      last?.kind === EventKind.Delete &&
      event.kind === EventKind.Delete &&
      Buffer.compare(last.kv.key, event.kv.key) < 0;
    if (continuesRun) runs.at(-1)?.push(event);
    else runs.push([event]);
    last = event;
  }
  return runs;
}

/** Merges a run of deletions into ranges, halving it until no range contains other keys. */
async function* mergeDeletions(
  run: readonly WatchEvent[],
  isAll: (first: Buffer, last: Buffer, count: number) => Promise<boolean>,
): AsyncGenerator<Write> {
  const [first, last] = [run[0], run.at(-1)];
  if (first === undefined || last === undefined || run.length === 1) return yield* run.map(writeOf);
  assert(first.kv.key.compare(last.kv.key) < 0, 'a run of deletions ascends');
  if (await isAll(first.kv.key, last.kv.key, run.length)) {
    return yield { kind: 'delete', key: first.kv.key, rangeEnd: keyAfter(last.kv.key) };
  }
  const middle = run.length >> 1;
  yield* mergeDeletions(run.slice(0, middle), isAll);
  yield* mergeDeletions(run.slice(middle), isAll);
}
