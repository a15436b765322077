/**
 * Advances a cohort through history. Each revision is read once, however many watches match it.
 *
 * A group's events are collected until a batch is full or the step ends, and all watches of the
 * group then get the same batch object. A watch whose client is not reading is parked with the
 * position of its first undelivered event; no events are buffered for it.
 *
 * A step ends between two revisions, unless a revision is too large for the memory or time budget.
 * The collected events are then sent as fragments. If a watch got a fragment and has no further
 * event in that revision, it gets an empty batch at the revision's end, so that its client knows
 * that the revision is complete without waiting for the next event. A fragment holds no earlier
 * revision, which the client would withhold while a progress response passes it.
 *
 * A step stops before a revision whose deletion is in progress; the hub decides which watches must
 * wait for it.
 *
 * Limits: a step visits about CATCH_UP_STEP_REVISIONS_MAX changes or CATCH_UP_STEP_BYTES_MAX, and
 * up to twice that to reach the end of a revision. A change counts once more per VISIT_GROUPS
 * groups that it matches. One change is always delivered to all of its watches in one step.
 */

import {
  CATCH_UP_STEP_BYTES_MAX,
  CATCH_UP_STEP_REVISIONS_MAX,
  Table,
  WATCH_BATCH_BYTES,
  WATCH_BATCH_EVENTS_MAX,
  type WatchBatch,
  type WatchEvent,
} from '../../../include/kvstore.ts';
import { assert } from '../../base/assert.ts';
import { countPassedBytes } from '../../base/garbage.ts';
import { keepShape } from '../../base/keep-shape.ts';
import { payloadBytes } from '../../model/event-size.ts';
import { lastCompleteRevision } from '../reads/live-keys.ts';
import { encodeRevisionKey, readCounter } from '../records/key.ts';
import { storedKey } from '../records/revision.ts';
import type { StoreState } from '../state/store-state.ts';
import { findGroups, removeFromCohort } from './cohort-groups.ts';
import { isWanted, toEvent, withPrevKv } from './revision-events.ts';
import {
  type Cohort,
  canDeliver,
  deliver,
  type Group,
  type Pending,
  type Watch,
  WatchOption,
} from './watch-state.ts';

/** Up to this many revisions are read by point lookups, which cost as much as starting a scan. */
const LOOK_UP_REVISIONS_MAX = 8;

/** Collecting a change for this many groups costs about as much as visiting another change. */
const VISIT_GROUPS = 4;

/**
 * Delivers one step's worth of events to a cohort, starting at its position.
 * @param park receives each watch whose client is not reading; the watch has left the cohort and
 *   has its resume position set
 * @returns whether a change matched many groups, so that few changes can cost a whole step
 */
export function advance(state: StoreState, cohort: Cohort, park: (watch: Watch) => void): boolean {
  const step = keepShape(new Step(state, cohort, park));
  step.run();
  return step.isWide;
}

class Step {
  isWide = false;
  readonly #state: StoreState;
  readonly #cohort: Cohort;
  readonly #park: (watch: Watch) => void;
  /** Groups with pending events. */
  #touched: Group[] = [];
  /** The last revision that this step may read. The next one may be incomplete. */
  readonly #lastMain: number;
  #visited = 0;
  #visitedBytes = 0;

  constructor(state: StoreState, cohort: Cohort, park: (watch: Watch) => void) {
    this.#state = state;
    this.#cohort = cohort;
    this.#park = park;
    this.#lastMain = lastCompleteRevision(state, cohort.main);
  }

  run(): void {
    const cohort = this.#cohort;
    const revision = this.#lastMain;
    assert(cohort.main <= revision, 'a step starts at a complete revision', cohort.main, revision);
    const isFew = revision - cohort.main < LOOK_UP_REVISIONS_MAX;
    if (isFew ? this.#lookUp() : this.#scan()) {
      cohort.main = revision + 1;
      cohort.sub = 0;
    }
    if (cohort.sub === 0) this.#endRevision();
    else this.#deliverPending();
  }

  /**
   * Visits the changes from the cohort's position on, with one lookup per change. A revision at or
   * above the compact revision has all its changes, numbered without gaps.
   * @returns whether the end was reached
   */
  #lookUp(): boolean {
    const { map } = this.#state;
    let { sub } = this.#cohort;
    for (let main = Math.max(this.#cohort.main, 0); main <= this.#lastMain; main += 1) {
      for (; ; sub += 1) {
        const record = map.get(Table.Revisions, encodeRevisionKey(main, sub));
        if (record === undefined) break;
        if (!this.#visit(main, sub, record)) return false;
      }
      sub = 0;
    }
    return true;
  }

  /** Like #lookUp, but uses one scan. */
  #scan(): boolean {
    const { map } = this.#state;
    const { main, sub } = this.#cohort;
    const bounds = {
      from: encodeRevisionKey(Math.max(main, 0), sub),
      to: encodeRevisionKey(this.#lastMain + 1, 0),
      reverse: false,
    };
    let isAtEnd = true;
    map.scan(Table.Revisions, bounds, (key, record) => {
      isAtEnd = this.#visit(readCounter(key, 0), key.readUInt32BE(8), record);
      return isAtEnd;
    });
    return isAtEnd;
  }

  /** Visits one change. Returns whether the step continues. */
  #visit(main: number, sub: number, record: Buffer): boolean {
    const cohort = this.#cohort;
    const isNew = main !== cohort.main;
    if (isNew) {
      if (cohort.midRevision.length > 0) this.#endRevision();
      cohort.main = main;
      cohort.sub = 0;
    }
    if (this.#isBudgetSpent(isNew ? 1 : 2)) {
      if (!isNew) cohort.sub = sub;
      return false;
    }
    this.#visited += 1;
    this.#visitedBytes += record.length;
    countPassedBytes(record.length);
    const found: Group[] = [];
    findGroups(cohort, storedKey(record).toString('latin1'), found);
    this.#visited += Math.floor(found.length / VISIT_GROUPS);
    this.isWide ||= found.length >= VISIT_GROUPS;
    if (found.length > 0) this.#collect(found, main, sub, record);
    return true;
  }

  #isBudgetSpent(times: number): boolean {
    return (
      this.#visited >= times * CATCH_UP_STEP_REVISIONS_MAX ||
      this.#visitedBytes >= times * CATCH_UP_STEP_BYTES_MAX
    );
  }

  #collect(groups: readonly Group[], main: number, sub: number, record: Buffer): void {
    const plain = toEvent(record, main);
    let full: WatchEvent | undefined;
    for (const group of groups) {
      if (!isWanted(group.options, record)) continue;
      let event = plain;
      if ((group.options & WatchOption.PrevKv) !== 0) {
        if (full === undefined) {
          full = withPrevKv(this.#state, record, plain);
          this.#visitedBytes += payloadBytes(full) - payloadBytes(plain);
        }
        event = full;
      }
      this.#append(group, event, main, sub);
    }
  }

  #append(group: Group, event: WatchEvent, main: number, sub: number): void {
    const sizeBytes = payloadBytes(event);
    let pending = group.pending;
    if (pending === undefined) {
      pending = startPending(main, sub);
      group.pending = pending;
      this.#touched.push(group);
    }
    if (pending.lastMain !== main) {
      pending.completeCount = pending.events.length;
      pending.completeBytes = pending.sizeBytes;
      pending.lastMain = main;
    }
    const isLong = pending.events.length >= WATCH_BATCH_EVENTS_MAX;
    if (pending.completeCount > 0 && (isLong || isTooLarge(pending, sizeBytes))) {
      this.#deliverComplete(group, pending);
    }
    if (pending.events.length > 0 && isTooLarge(pending, sizeBytes)) {
      this.#deliverToGroup(group, pending, pending.events, true);
      pending.events = [];
      pending.sizeBytes = 0;
      pending.fromMain = main;
      pending.fromSub = sub;
    }
    pending.events.push(event);
    pending.sizeBytes += sizeBytes;
  }

  /** Delivers the events of complete revisions, and keeps the rest pending. */
  #deliverComplete(group: Group, pending: Pending): void {
    this.#deliverToGroup(group, pending, pending.events.slice(0, pending.completeCount), false);
    pending.events = pending.events.slice(pending.completeCount);
    pending.sizeBytes -= pending.completeBytes;
    pending.completeCount = 0;
    pending.completeBytes = 0;
    pending.fromMain = pending.lastMain;
    pending.fromSub = 0;
  }

  #deliverPending(): void {
    const { main, sub } = this.#cohort;
    for (const group of this.#touched) {
      const pending = group.pending!;
      group.pending = undefined;
      const isFragment = sub > 0 && pending.lastMain === main;
      if (isFragment && pending.completeCount > 0) this.#deliverComplete(group, pending);
      if (pending.events.length > 0)
        this.#deliverToGroup(group, pending, pending.events, isFragment);
    }
    this.#touched = [];
  }

  /** Delivers the pending events once a revision has been visited completely. */
  #endRevision(): void {
    const cohort = this.#cohort;
    cohort.sub = 0;
    this.#deliverPending();
    if (cohort.midRevision.length === 0) return;
    const batch: WatchBatch = { revision: this.#state.revision, events: [], isFragment: false };
    for (const watch of cohort.midRevision) {
      const needsFinalBatch =
        watch.isMidRevision && watch.group?.cohort === cohort && !watch.stream.isClosed;
      // Send it even to a full sink: it is only a few bytes, once per watch.
      if (needsFinalBatch) deliver(watch, batch);
    }
    cohort.midRevision = [];
  }

  #deliverToGroup(
    group: Group,
    pending: Pending,
    events: readonly WatchEvent[],
    isFragment: boolean,
  ): void {
    const batch: WatchBatch = { revision: this.#state.revision, events, isFragment };
    const firstMain = events[0]!.kv.modRevision;
    // Iterate backwards, because a removed watch is replaced by the last one.
    for (let slot = group.watches.length - 1; slot >= 0; slot -= 1) {
      const watch = group.watches[slot]!;
      const isAhead = watch.nextMain > firstMain;
      const own = isAhead ? fromRevision(batch, watch.nextMain) : batch;
      if (own.events.length === 0 || watch.stream.isClosed) continue;
      if (canDeliver(watch.stream, pending.sizeBytes)) {
        if (isFragment && !watch.isMidRevision) this.#cohort.midRevision.push(watch);
        deliver(watch, own);
      } else {
        removeFromCohort(watch);
        if (!isAhead) {
          watch.nextMain = pending.fromMain;
          watch.nextSub = pending.fromSub;
        }
        this.#park(watch);
      }
    }
  }
}

function startPending(main: number, sub: number): Pending {
  return {
    events: [],
    sizeBytes: 0,
    completeCount: 0,
    completeBytes: 0,
    lastMain: main,
    fromMain: main,
    fromSub: sub,
  };
}

function isTooLarge(pending: Pending, sizeBytes: number): boolean {
  return pending.sizeBytes + sizeBytes > WATCH_BATCH_BYTES;
}

/** Returns the batch without the events before `revision`. */
function fromRevision(batch: WatchBatch, revision: number): WatchBatch {
  const events = batch.events.filter(({ kv }) => kv.modRevision >= revision);
  return { ...batch, events };
}
