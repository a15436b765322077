/** Looks up the times of revisions, and the revision at a time, in the index of stamps. */

import {
  NO_TIME,
  type RevisionBounds,
  type TimesRequest,
  type TimesResult,
} from '../../../include/kvstore.ts';
import { type Stamp, stampsOf, type TimeIndex } from '../state/time-index.ts';

type State = TimeIndex & { readonly revision: number };

/** Serves a TimesRequest. */
export function readTimes(state: State, { revisions, atMs }: TimesRequest): TimesResult {
  const earliest = state.timeBlocks.map(({ minMs }) => minMs);
  return {
    ...boundsAt(state, atMs),
    timesMs: revisions.map((revision) => timeOf(state, revision)),
    oldestMs: earliest.length === 0 ? NO_TIME : Math.min(...earliest),
  };
}

function timeOf(state: State, revision: number): number {
  if (revision > state.revision) return NO_TIME;
  const block = state.timeBlocks.findLast(({ firstRevision }) => firstRevision < revision);
  return stampsOf(state, block).findLast((stamp) => stamp.revision < revision)?.timeMs ?? NO_TIME;
}

/**
 * If two stamps are out of order, either clock reading may be the wrong one. The bounds therefore
 * include every stamp that is out of order with one of the two stamps around the time.
 */
function boundsAt(state: State, atMs: number): RevisionBounds {
  const before = lastUpTo(state, atMs).stamp;
  const after = firstAfter(state, atMs);
  const first = before && firstAfter(state, before.timeMs);
  const last = after && lastUpTo(state, after.timeMs - 1).next;
  return {
    revisionMin: before === undefined ? 1 : (first ?? state).revision,
    revisionMax: (last ?? state).revision,
  };
}

/** Returns the first stamp in log order that is later than a time. */
function firstAfter(state: State, atMs: number): Stamp | undefined {
  const block = state.timeBlocks.find(({ maxMs }) => maxMs > atMs);
  return stampsOf(state, block).find(({ timeMs }) => timeMs > atMs);
}

/** Returns the last stamp in log order that is not later than a time, and the one after it. */
function lastUpTo(state: State, atMs: number): Record<'stamp' | 'next', Stamp | undefined> {
  const { timeBlocks: blocks } = state;
  const slot = blocks.findLastIndex(({ minMs }) => minMs <= atMs);
  const stamps = [...stampsOf(state, blocks[slot]), ...stampsOf(state, blocks[slot + 1])];
  const found = stamps.findLastIndex(({ timeMs }) => timeMs <= atMs);
  return { stamp: stamps[found], next: stamps[found + 1] };
}
