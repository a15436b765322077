/**
 * Manages all watches of one member (WatchHub in include/watch.ts).
 *
 *   create ----------------------------> live cohort     synced: gets each applied batch
 *     |                                   |        ^
 *     | starts in the past                | full   | has caught up
 *     v                                   v        |
 *   queue of its stream <-- drained -- (blocked)   |
 *     |      |                                     |
 *     |      +--- single key: its own revisions ---+
 *     |                                            |
 *     +--- range: a lagging cohort ----------------+      reads the revisions of all keys
 *
 * `notify` advances the live cohort, and `catchUp` advances everything else. It serves the streams
 * round-robin, and alternates between the lagging cohort that is furthest behind and the one that
 * is closest to catching up.
 *
 * A watch that is ahead of its cohort skips the events before its own position. A watch may
 * therefore join any cohort behind it: one that starts at a future revision joins the live cohort.
 *
 * When a cohort reaches a revision whose deletion is in progress, the watches of those keys are
 * held back and the others continue (held-cohorts.ts).
 *
 * A compaction cancels watches that have not received the events that it removes, but never a
 * synced watch: the store notifies the live cohort before it removes anything. A watch that resumes
 * from a revision that a restore or a force has skipped is cancelled in the same way.
 */

import {
  CATCH_UP_STEP_REVISIONS_MAX,
  type Defer,
  type WatchCounts,
  type WatchHub,
  type WatchRequest,
  type WatchSink,
  type WatchStream,
} from '../../../include/kvstore.ts';
import { ErrorCode } from '../../../include/rpc.ts';
import { assert } from '../../base/assert.ts';
import { Ring } from '../../base/ring.ts';
import { firstUnskipped, resumesFromSkipped } from '../reads/skipped-revisions.ts';
import type { StoreState } from '../state/store-state.ts';
import { addToCohort, removeFromCohort, takeWatches } from './cohort-groups.ts';
import { advance } from './cohort-step.ts';
import { createWatch, WatchMemory } from './create-watch.ts';
import { HeldCohorts } from './held-cohorts.ts';
import { deletionAhead, deliverKeyHistory } from './key-history.ts';
import { isCompacted, LaggingCohorts } from './lagging-cohorts.ts';
import { ProgressNotifier } from './progress-notifier.ts';
import {
  type Cohort,
  canDeliver,
  countWatches,
  createCohort,
  keysOf,
  lagOf,
  SINGLE_KEY,
  STEP_WATCHES_MAX,
  type StreamState,
  type Watch,
} from './watch-state.ts';

/** Most changes that one stream's queue may visit before the next stream is served. */
const STREAM_VISITS_MAX = 200;

/** The hub's interface to its store. */
export type StoreWatches = Omit<WatchHub, 'notify'> & {
  /** As in WatchHub. Returns whether all applied events have been delivered. */
  readonly notify: () => boolean;
};

/**
 * Creates the watch hub of a store.
 * @param state returns the store's current state, which installing a snapshot replaces
 */
export function createWatchHub(state: () => StoreState): StoreWatches {
  const hub = new Hub(state);
  return {
    open: (sink) => hub.open(sink),
    notify: () => hub.notify(),
    isOverloaded: () => hub.isOverloaded,
    catchUp: (defer = (run) => run()) => hub.catchUp(defer),
    notifyProgress: () => hub.notifyProgress(),
    endAll: (code) => hub.endAll(code),
    counts: () => hub.counts(),
    storeReplaced: () => hub.storeReplaced(),
  };
}

class Hub {
  readonly #state: () => StoreState;
  /** Watches in sync, and those that start in the future. */
  #live: Cohort;
  readonly #lagging = new LaggingCohorts();
  readonly #held = new HeldCohorts((watch, from) => this.#onHeld(watch, from));
  readonly #streams = new Set<StreamState>();
  /** Streams with queued watches to serve, in round-robin order. */
  readonly #due = new Ring<StreamState>();
  /** Closed streams whose watches are not all removed. */
  readonly #closing = new Set<StreamState>();
  readonly #progress = new ProgressNotifier();
  readonly #memory = new WatchMemory();
  #isCohortsTurn = false;
  /** Whether a change matched many groups in the last step of `notify`. */
  #isWide = false;

  constructor(state: () => StoreState) {
    this.#state = state;
    this.#live = createCohort(state().revision + 1, 0);
  }

  open(sink: WatchSink): WatchStream {
    const stream: StreamState = {
      sink,
      watches: new Map(),
      queue: new Set(),
      unnotified: new Set(),
      isBlocked: false,
      isDue: false,
      isClosed: false,
      laggingCount: 0,
      waiting: [],
    };
    this.#streams.add(stream);
    return {
      create: (watchId, request) => this.#create(stream, watchId, request),
      cancel: (watchId) => this.#cancel(stream, watchId),
      whenInSync: (callback) => {
        stream.waiting.push(callback);
        this.#runSyncCallbacks(stream);
      },
      drained: () => {
        stream.isBlocked = false;
        this.#progress.resume(stream, this.#live);
        this.#schedule(stream);
      },
      count: () => (stream.isClosed ? 0 : stream.watches.size),
      ids: () => stream.watches.keys(),
      keysOf: (watchId) => keysOf(stream.watches.get(watchId)),
      lagOf: (watchId) => lagOf(stream.watches.get(watchId), this.#state().revision),
      close: () => this.#close(stream),
    };
  }

  get isOverloaded(): boolean {
    return this.#isWide && this.#live.main <= this.#state().revision;
  }

  counts(): WatchCounts {
    return countWatches(this.#streams);
  }

  notify(): boolean {
    const state = this.#state();
    this.#releaseHeld(state);
    this.#skipUnwatched(state);
    const live = this.#live;
    // Several calls are needed only for a revision too large for one step, or for many matches.
    while (live.main <= state.revision) {
      const { main } = live;
      this.#isWide = this.#advance(state, live, this.#parkLive);
      if (live.sub > 0 || live.main === main) return false;
      if (this.#isWide && live.main <= state.revision) return false;
    }
    return !this.#lagging.needsRevision(state.compactRevision);
  }

  catchUp(defer: Defer): boolean {
    const state = this.#state();
    this.#removeClosed();
    this.#progress.step(this.#live);
    this.#releaseHeld(state);
    this.#skipUnwatched(state);
    if (this.#live.main <= state.revision) this.#advance(state, this.#live, this.#parkLive);
    this.#isCohortsTurn = !this.#isCohortsTurn;
    if (this.#lagging.hasReady && (this.#isCohortsTurn || this.#due.count === 0)) {
      this.#advanceLagging(state);
    } else {
      this.#serveStreams(state, defer);
    }
    const isLate = this.#live.main <= state.revision || this.#progress.isInProgress;
    return isLate || this.#lagging.hasReady || this.#due.count > 0 || this.#closing.size > 0;
  }

  notifyProgress(): void {
    this.#progress.begin();
    this.#progress.step(this.#live);
  }

  endAll(code: ErrorCode): boolean {
    this.#removeClosed();
    let left = STEP_WATCHES_MAX;
    for (const stream of this.#streams) {
      if (stream.isClosed) continue;
      for (const watch of stream.watches.values()) {
        if (left === 0) return true;
        this.#end(watch, code, 0);
        left -= 1;
      }
    }
    return this.#closing.size > 0;
  }

  storeReplaced(): void {
    // The snapshot's sender did not keep the events that this member's held cohorts are owed.
    for (const cohort of [...this.#held.all, ...this.#lagging.all]) {
      if (isCompacted(this.#state(), cohort.main)) cohort.wasHeld = false;
    }
    const previous = this.#live;
    this.#live = createCohort(this.#state().revision + 1, 0);
    if (previous.count > 0) this.#lagging.add(previous);
    for (const stream of this.#streams) stream.laggingCount = stream.watches.size;
  }

  #create(stream: StreamState, id: number, request: WatchRequest): ErrorCode | 0 {
    assert(!stream.isClosed, 'no watch is added to a closed stream');
    const state = this.#state();
    const watch = createWatch(stream, id, request, state.revision);
    if (typeof watch === 'number') return watch;
    if (!this.#memory.reserve(watch, state.limits.watchesBytesMax)) return ErrorCode.TooManyWatches;
    stream.watches.set(id, watch);
    if (request.progressNotify) this.#progress.add(watch);
    this.#skipUnwatched(state);
    const { main, sub } = this.#live;
    if (watch.nextMain > main || (watch.nextMain === main && sub === 0)) {
      addToCohort(this.#live, watch);
    } else {
      stream.laggingCount += 1;
      this.#enqueue(watch);
    }
    return 0;
  }

  #cancel(stream: StreamState, id: number): boolean {
    const watch = stream.isClosed ? undefined : stream.watches.get(id);
    if (watch === undefined) return false;
    this.#leave(watch);
    this.#runSyncCallbacks(stream);
    return true;
  }

  /** Cancels a watch on the server's initiative, and notifies its client. */
  #end(watch: Watch, code: ErrorCode, compactRevision: number): void {
    const { stream, id } = watch;
    this.#leave(watch);
    stream.sink.cancelled(id, code, compactRevision);
    this.#runSyncCallbacks(stream);
  }

  /** Removes a watch from a stream that stays open. */
  #leave(watch: Watch): void {
    const isLagging = watch.group?.cohort !== this.#live;
    this.#remove(watch);
    if (isLagging) uncountLagging(watch.stream);
  }

  #remove(watch: Watch): void {
    const { stream, id } = watch;
    removeFromCohort(watch);
    this.#memory.release(watch);
    stream.queue.delete(watch);
    stream.watches.delete(id);
    this.#progress.delete(watch);
  }

  #close(stream: StreamState): void {
    stream.isClosed = true;
    stream.waiting = [];
    this.#closing.add(stream);
    this.#removeClosed();
  }

  /** Removes up to STEP_WATCHES_MAX watches of closed streams. */
  #removeClosed(): void {
    let left = STEP_WATCHES_MAX;
    for (const stream of this.#closing) {
      for (const watch of stream.watches.values()) {
        if (left === 0) return;
        this.#remove(watch);
        left -= 1;
      }
      this.#closing.delete(stream);
      this.#streams.delete(stream);
    }
  }

  /** Moves an empty live cohort to the current revision without reading any history. */
  #skipUnwatched(state: StoreState): void {
    if (this.#live.count > 0) return;
    this.#live.main = state.revision + 1;
    this.#live.sub = 0;
  }

  /** Delivers a cohort's next events, or holds back the watches that a deletion affects. */
  #advance(state: StoreState, cohort: Cohort, park: (watch: Watch) => void): boolean {
    const deletion = state.deletions.find(({ main }) => main === cohort.main);
    if (deletion === undefined) return advance(state, cohort, park);
    // A cohort may be partway through this revision from before a snapshot install. It then waits.
    if (cohort.sub === 0) this.#held.partition(state, cohort, deletion);
    return false;
  }

  #releaseHeld(state: StoreState): void {
    for (const cohort of this.#held.takeEnded(state)) this.#lagging.add(cohort);
  }

  readonly #onHeld = (watch: Watch, from: Cohort): void => {
    if (from === this.#live) watch.stream.laggingCount += 1;
  };

  readonly #parkLive = (watch: Watch): void => {
    watch.stream.laggingCount += 1;
    this.#enqueue(watch);
  };

  readonly #enqueue = (watch: Watch): void => {
    assert(watch.group === undefined, 'a queued watch is in no cohort', watch.id);
    watch.stream.queue.add(watch);
    this.#schedule(watch.stream);
  };

  #schedule(stream: StreamState): void {
    if (stream.isBlocked || stream.isDue || stream.isClosed || stream.queue.size === 0) return;
    stream.isDue = true;
    this.#due.push(stream);
  }

  #runSyncCallbacks(stream: StreamState): void {
    if (stream.laggingCount > 0 || stream.waiting.length === 0) return;
    // The callbacks tell clients that they have received every event up to a revision.
    assert(stream.queue.size === 0, 'a stream in sync has no queued watch', stream.queue.size);
    this.#skipUnwatched(this.#state());
    const callbacks = stream.waiting;
    stream.waiting = [];
    for (const callback of callbacks) callback(this.#live.main - 1);
  }

  /** Moves a watch to the live cohort, which must not have passed the watch's `nextMain`. */
  #join(watch: Watch): void {
    const { stream, nextMain } = watch;
    const { main } = this.#live;
    assert(nextMain >= main, 'a watch skips no revision to join the live cohort', nextMain, main);
    stream.queue.delete(watch);
    watch.nextSub = 0;
    addToCohort(this.#live, watch);
    uncountLagging(stream);
    this.#runSyncCallbacks(stream);
  }

  #serveStreams(state: StoreState, defer: Defer): void {
    let visits = 0;
    while (visits < CATCH_UP_STEP_REVISIONS_MAX) {
      const stream = this.#due.shift();
      if (stream === undefined) return;
      stream.isDue = false;
      visits += this.#serve(state, stream, defer);
      this.#schedule(stream);
    }
  }

  /** Advances the watches in a stream's queue. Returns the number of visits spent. */
  #serve(state: StoreState, stream: StreamState, defer: Defer): number {
    let visits = 1;
    for (const watch of stream.queue) {
      if (visits >= STREAM_VISITS_MAX || stream.isClosed || !canDeliver(stream)) break;
      visits += this.#advanceWatch(state, watch, defer);
    }
    return visits;
  }

  #advanceWatch(state: StoreState, watch: Watch, defer: Defer): number {
    if (isCompacted(state, watch.nextMain) || resumesFromSkipped(state, watch.nextMain)) {
      const oldest = firstUnskipped(state, Math.max(watch.nextMain, state.compactRevision));
      this.#end(watch, ErrorCode.Compacted, oldest);
      return 1;
    }
    if (watch.nextMain > state.revision) {
      this.#join(watch);
      return 1;
    }
    if (watch.end === SINGLE_KEY) return this.#advanceKeyWatch(state, watch);
    const { queue } = watch.stream;
    queue.delete(watch);
    if (!this.#lagging.take(watch, defer)) queue.add(watch);
    return 1;
  }

  #advanceKeyWatch(state: StoreState, watch: Watch): number {
    const { queue } = watch.stream;
    const deletion = deletionAhead(state, watch);
    if (deletion?.main === watch.nextMain) {
      queue.delete(watch);
      this.#held.hold(watch, deletion);
      return 1;
    }
    const last = deletion === undefined ? state.revision : deletion.main - 1;
    const visits = deliverKeyHistory(state, watch, last, STREAM_VISITS_MAX);
    if (watch.nextMain > state.revision) {
      this.#join(watch);
    } else {
      queue.delete(watch);
      queue.add(watch);
    }
    return visits;
  }

  #advanceLagging(state: StoreState): void {
    const cohort = this.#lagging.pick();
    if (isCompacted(state, cohort.main) && !cohort.wasHeld) {
      // A watch may be ahead of its cohort, so the queue checks whether it is compacted.
      for (const watch of takeWatches(cohort, STEP_WATCHES_MAX)) this.#enqueue(watch);
    } else if (cohort.main <= state.revision) {
      const { main, sub } = cohort;
      this.#advance(state, cohort, this.#enqueue);
      if (cohort.main <= state.revision) this.#lagging.advanced(cohort, { main, sub });
    }
    if (cohort.main > state.revision) {
      for (const watch of takeWatches(cohort, STEP_WATCHES_MAX)) this.#join(watch);
    }
    if (cohort.count === 0) this.#lagging.delete(cohort);
  }
}

/** Records that one watch of a stream no longer lags. A closed stream's count is not kept exact. */
function uncountLagging(stream: StreamState): void {
  assert(stream.laggingCount > 0 || stream.isClosed, 'a stream counts each of its lagging watches');
  stream.laggingCount -= 1;
}
