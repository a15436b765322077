/**
 * The data structures of the watch hub, and the delivery of events to a watch with backpressure.
 *
 * A *cohort* is a set of watches that have received all events before one position in history, and
 * advance from there together. The live cohort has received everything: its watches are synced. A
 * lagging watch is in an earlier cohort, in its stream's queue, or in a held cohort that waits for
 * an incomplete revision.
 *
 * Watches of a cohort with the same keys and options form a *group*, and get the same batches.
 *
 * Invariants: a watch with a group is in that group's cohort and not in its stream's queue. A watch
 * without a group is in the queue. No group is empty.
 */

import {
  FROM_KEY,
  type KeySpan,
  type WatchBatch,
  type WatchCounts,
  type WatchEvent,
  type WatchSink,
} from '../../../include/kvstore.ts';
import { IntervalTree } from './interval-tree.ts';

/** Most watches that one step moves, cancels, removes or sends a progress notification to. */
export const STEP_WATCHES_MAX = 1_000;

/** A position in history: the next change to deliver is number `sub` of revision `main`. */
export type HistoryPosition = { main: number; sub: number };

/** The watches of one connection. */
export type StreamState = {
  readonly sink: WatchSink;
  readonly watches: Map<number, Watch>;
  /** Lagging watches that are in no cohort: blocked by backpressure, or waiting to be served. */
  readonly queue: Set<Watch>;
  /** Watches that missed a progress notification because the stream was full. */
  readonly unnotified: Set<Watch>;
  /** The sink was full. Nothing is delivered until it has drained. */
  isBlocked: boolean;
  /** The stream is scheduled to be served. */
  isDue: boolean;
  /** The stream has ended, and its watches are being removed. */
  isClosed: boolean;
  /** The number of watches that are not synced. */
  laggingCount: number;
  /** Callbacks to run once no watch of the stream lags. */
  waiting: ((revision: number) => void)[];
};

/** The `end` of a watch on a single key. */
export const SINGLE_KEY = '';

/** The bit flags of `Watch.options`. */
export const WatchOption = { PrevKv: 1, NoPut: 2, NoDelete: 4 } as const;

/** One watch. There may be a million, so it has few fields. */
export type Watch = {
  readonly id: number;
  readonly stream: StreamState;
  /** Its first key, as latin-1. */
  readonly key: string;
  /** The exclusive range end as latin-1; SINGLE_KEY for one key; undefined if unbounded. */
  readonly end: string | undefined;
  /** Bits of WatchOption. */
  readonly options: number;
  /**
   * The position of the next event to deliver. If it is ahead of the cohort's position, the watch
   * skips earlier events. If it is behind, the cohort's position applies.
   */
  nextMain: number;
  nextSub: number;
  group: Group | undefined;
  /** Its index in `group.watches`. */
  slot: number;
  /** The last batch was a fragment, and the rest of that revision is still to be delivered. */
  isMidRevision: boolean;
  /** The watch has received a batch since the last round of progress notifications. */
  hasRecentEvents: boolean;
};

/** Watches of a cohort that get the same batches. */
export type Group = {
  readonly cohort: Cohort;
  readonly key: string;
  readonly end: string | undefined;
  readonly options: number;
  readonly watches: Watch[];
  /** The next group with the same keys but other options. */
  sibling: Group | undefined;
  /** The events that the current step has collected. */
  pending: Pending | undefined;
};

/** Events that wait for the batch to be full, or the step to end. */
export type Pending = {
  events: WatchEvent[];
  sizeBytes: number;
  /** How many of the events belong to complete revisions. */
  completeCount: number;
  completeBytes: number;
  /** Revision of the last event. */
  lastMain: number;
  /** Where a watch resumes if it cannot accept these events: at or before the first one. */
  fromMain: number;
  fromSub: number;
};

/** Watches that have received all events before a position. */
export type Cohort = HistoryPosition & {
  /** The first group of each key. The others are linked through `sibling`. */
  readonly singles: Map<string, Group>;
  readonly ranges: IntervalTree<Group>;
  /** The number of watches. */
  count: number;
  /** Watches that have received a fragment of the cohort's current revision. */
  midRevision: Watch[];
  /** The cohort was held, and gets its events even if compacted meanwhile (held-cohorts.ts). */
  wasHeld: boolean;
};

/** Creates an empty cohort at a position. */
export function createCohort(main: number, sub: number): Cohort {
  const singles = new Map<string, Group>();
  const ranges = new IntervalTree<Group>();
  return { main, sub, singles, ranges, count: 0, midRevision: [], wasHeld: false };
}

/** Counts the streams, their watches, and their lagging watches. */
export function countWatches(streams: ReadonlySet<StreamState>): WatchCounts {
  let watches = 0;
  let lagging = 0;
  for (const stream of streams) {
    watches += stream.watches.size;
    lagging += stream.laggingCount;
  }
  return { streams: streams.size, watches, lagging };
}

/** Returns the key range of a watch. */
export function keysOf(watch: Watch | undefined): KeySpan | undefined {
  if (watch === undefined) return undefined;
  const { key, end } = watch;
  const rangeEnd = end === undefined ? FROM_KEY : Buffer.from(end, 'latin1');
  return { key: Buffer.from(key, 'latin1'), rangeEnd };
}

/** Returns how many revisions up to `revision` a watch has yet to pass. */
export function lagOf(watch: Watch | undefined, revision: number): number {
  if (watch === undefined) return 0;
  return Math.max(0, revision + 1 - Math.max(watch.nextMain, watch.group?.cohort.main ?? 0));
}

/** Returns whether a stream accepts more events. A full stream stays blocked until it drains. */
export function canDeliver(stream: StreamState, sizeBytes: number = 0): boolean {
  if (!stream.isBlocked) stream.isBlocked = stream.sink.isFull(sizeBytes);
  return !stream.isBlocked;
}

/** Delivers a batch of events to a watch. */
export function deliver(watch: Watch, batch: WatchBatch): void {
  watch.isMidRevision = batch.isFragment;
  watch.hasRecentEvents = true;
  watch.stream.sink.events(watch.id, batch);
}
