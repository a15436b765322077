/**
 * Applies committed entries to the store, and passes their outcomes to WriteReplies.
 *
 * Entries are applied in log order, one slice per event-loop iteration, so that a long backlog does
 * not delay heartbeats. An entry proposed on this member produces a response. A rejection by the
 * store is a result like any other, and is the same on every member.
 *
 * During a large deletion, an entry that would write its keys waits, as do all later entries.
 * A transaction over many keys is first prepared in steps, and later entries wait for that too.
 *
 * Invariant: the store's applied index ascends by one. Entries already applied are skipped.
 */

import { StoreCorruption } from '../../../include/kvstore.ts';
import {
  APPLY_SLICE_ENTRIES,
  APPLY_SLICE_MS,
  type Configuration,
  type Entry,
  EntryType,
  type LogIndex,
} from '../../../include/node.ts';
import { ErrorCode, FrameType, type LoggedCommand } from '../../../include/rpc.ts';
import { assert } from '../../base/assert.ts';
import type { Clock } from '../../base/clock.ts';
import { Ring } from '../../base/ring.ts';
import { countServed } from '../../base/served-count.ts';
import { decodeCommand } from '../../rpc/codecs/command.ts';
import type { Expiry } from '../leases/expiry.ts';
import type { MemberMaintenance } from '../maintenance/maintenance.ts';
import type { Proposal } from '../propose/proposals.ts';
import {
  applyCommand,
  isBlockedByDeletion,
  prepareCommand,
} from '../state-machine/apply-command.ts';
import { applyStamp } from '../state-machine/stamp.ts';
import { unwrapCommand } from '../state-machine/unwrap-command.ts';
import type { FlushInterval } from './flush-interval.ts';
import type { FlushPacer } from './flush-pacer.ts';
import { KeyPrefetcher } from './key-prefetcher.ts';
import {
  type Outcome,
  outcomeOf,
  type WriteReplies,
  type WriteRepliesOptions,
} from './write-replies.ts';

/** What an Applier needs from its member. */
export type ApplierOptions = Pick<
  WriteRepliesOptions,
  'store' | 'metrics' | 'proposals' | 'latency'
> & {
  readonly clock: Pick<Clock, 'nowMs' | 'after'>;
  /** Threshold in milliseconds for counting an apply as slow. */
  readonly slowApplyMs: number;
  readonly replies: WriteReplies;
  readonly flushPacer: Pick<FlushPacer, 'mayApply'>;
  readonly flushInterval: Pick<FlushInterval, 'entryApplied'>;
  readonly expiry: Pick<Expiry, 'lessor'> & { readonly pacer: Pick<Expiry['pacer'], 'applied'> };
  readonly maintenance: Pick<MemberMaintenance, 'beginCheck'>;
  readonly membership: {
    readonly configurationAt: (index: LogIndex) => Configuration;
    readonly applied: (entry: Entry, configuration: Configuration) => void;
  };
  /** Called when an entry that was waiting for the disk can be applied. */
  readonly schedulePump: () => void;
};

/** Queues and applies a member's committed entries. */
export class Applier {
  readonly #options: ApplierOptions;
  readonly #waiting = new Ring<Entry>();
  readonly #prefetcher: KeyPrefetcher;
  /** The next entry is waiting for a deletion in progress. */
  #isBlocked = false;
  /** The decoded command of the next entry, while that is held up or being prepared. */
  #nextCommand: LoggedCommand | undefined = undefined;

  constructor(options: ApplierOptions) {
    this.#options = options;
    const { store, clock, schedulePump } = options;
    this.#prefetcher = new KeyPrefetcher({
      store,
      clock,
      schedulePump,
      entryAt: (index) => this.entryAt(index),
    });
  }

  /** The number of entries waiting to be applied. */
  get backlog(): number {
    return this.#waiting.count;
  }

  /** Returns the waiting entry with that index, if there is one. */
  entryAt(index: LogIndex): Entry | undefined {
    const first = this.#waiting.peek();
    if (first === undefined || index < first.index) return undefined;
    return this.#waiting.at(index - first.index);
  }

  /** Queues committed entries, in log order. */
  add(entries: readonly Entry[]): void {
    if (entries.length === 0) return;
    const first = entries[0]!.index;
    const next = (this.#waiting.peek()?.index ?? first) + this.#waiting.count;
    assert(first === next, 'committed entries arrive without a gap or an overlap', first, next);
    for (let slot = 0; slot < entries.length; slot += 1) this.#waiting.push(entries[slot]!);
  }

  /**
   * Applies one slice of entries. The slice is limited by count and also by time, because one entry
   * may expire hundreds of leases. Pauses while the store has too much unflushed data.
   */
  run(): void {
    if (this.#waiting.count === 0) return;
    const { store, clock, metrics, slowApplyMs, flushPacer, flushInterval } = this.#options;
    if (!store.isHalted()) this.#prefetcher.run(this.#waiting.peek()!.index);
    let beganMs = clock.nowMs();
    const untilMs = beganMs + APPLY_SLICE_MS;
    for (let count = 0; count < APPLY_SLICE_ENTRIES && !store.isHalted(); count += 1) {
      const entry = this.#waiting.peek();
      if (entry === undefined || this.#prefetcher.delays(entry.index) || !flushPacer.mayApply())
        return;
      const command = this.#commandOf(entry);
      this.#isBlocked = false;
      if (command !== undefined && !this.#prepare(entry, command)) {
        this.#nextCommand = command;
        return;
      }
      this.#nextCommand = undefined;
      this.#waiting.shift();
      const nowMs = this.#apply(entry, command, beganMs);
      countServed();
      flushInterval.entryApplied(entry, command, nowMs);
      if (nowMs - beganMs >= slowApplyMs) metrics.slowApplies += 1;
      if (nowMs >= untilMs) return;
      beganMs = nowMs;
    }
  }

  /**
   * Does one step of preparing the next entry. Returns whether it can be applied now.
   *
   * @throws StoreCorruption after failing the entry's proposal with DataLoss
   */
  #prepare(entry: Entry, command: LoggedCommand): boolean {
    const { store, replies } = this.#options;
    try {
      this.#isBlocked = isBlockedByDeletion(store, command);
      return !this.#isBlocked && prepareCommand(store, command);
    } catch (cause) {
      if (cause instanceof StoreCorruption) {
        const proposal = replies.take(entry);
        proposal?.responder.reject(proposal.id, ErrorCode.DataLoss, undefined);
      }
      throw cause;
    }
  }

  /** Whether `run` could make progress now. */
  get canRun(): boolean {
    const { store, flushPacer } = this.#options;
    const entry = this.#waiting.peek();
    if (entry === undefined || this.#prefetcher.delays(entry.index)) return false;
    return !this.#isBlocked && !store.isHalted() && flushPacer.mayApply();
  }

  /** Discards the queued entries, because a snapshot replaces them. */
  clear(): void {
    this.#waiting.clear();
    this.#nextCommand = undefined;
    this.#isBlocked = false;
  }

  /** Returns the command of the next entry; undefined if it has none or was applied already. */
  #commandOf({ index, term, type, data }: Entry): LoggedCommand | undefined {
    const { store, proposals } = this.#options;
    if (type !== EntryType.Command || index <= store.applied().index) return undefined;
    return this.#nextCommand ?? proposals.commandOf(index, term) ?? decodeCommand(data);
  }

  /** Applies one entry. Returns the time at which it finished, to save a reading of the clock. */
  #apply(entry: Entry, command: LoggedCommand | undefined, beganMs: number): number {
    const { store, clock, replies, maintenance, latency } = this.#options;
    const { index, term } = entry;
    const applied = store.applied().index;
    if (index <= applied) return clock.nowMs();
    assert(index === applied + 1, 'entries are applied without a gap', index, applied);

    const proposal = replies.take(entry);
    if (command === undefined) {
      applyStamp(store, entry);
      this.#setApplied(entry);
      return clock.nowMs();
    }
    const outcome = this.#execute(command, term, proposal);
    this.#notifyLessor(command, outcome);
    const hasResponded = proposal !== undefined && replies.settle(proposal, outcome);
    if (replies.placed.size > 0) replies.settlePlaced(entry, command, outcome);
    // The hash must start from the current state.
    if (command.type === FrameType.HashCheck) maintenance.beginCheck(index);
    this.#setApplied(entry);
    const nowMs = clock.nowMs();
    this.#measure(command, outcome, nowMs - beganMs);
    if (hasResponded) latency.recordWrite(proposal, nowMs, outcome.kind === 'rejected');
    return nowMs;
  }

  #setApplied(entry: Entry): void {
    const { store, membership } = this.#options;
    const { index, term } = entry;
    const configuration = membership.configurationAt(index);
    store.setApplied({ index, term, configuration });
    if (entry.type === EntryType.Configuration) membership.applied(entry, configuration);
  }

  /** Applies a command. Corruption aborts it midway, with an unknown outcome on other members. */
  #execute(command: LoggedCommand, term: number, proposal: Proposal | undefined): Outcome {
    const { store, metrics, expiry } = this.#options;
    const deletionsBefore = store.deletions.count();
    try {
      const result = applyCommand(store, command);
      const write = unwrapCommand(command);
      metrics.writes.add(write, result, expiry.lessor.term === term);
      const isTxn = write.type === FrameType.Txn;
      return outcomeOf(result, isTxn && store.deletions.count() > deletionsBefore);
    } catch (cause) {
      if (cause instanceof StoreCorruption) {
        proposal?.responder.reject(proposal.id, ErrorCode.DataLoss, undefined);
      }
      throw cause;
    }
  }

  /** Records the time that a command took to apply. */
  #measure(command: LoggedCommand, outcome: Outcome, tookMs: number): void {
    const { expiry, metrics } = this.#options;
    if (command.type === FrameType.Expire) {
      expiry.pacer.applied(tookMs, command.body.leases.length + command.body.sessions.length);
    }
    const { type } = unwrapCommand(command);
    metrics.applies.observe(type, tookMs / 1_000);
    if (outcome.kind === 'rejected') metrics.applies.rejected(type, tookMs / 1_000);
  }

  /** Notifies the lessor, even of rejections: a session write may be rejected only on its retry. */
  #notifyLessor(logged: LoggedCommand, outcome: Outcome): void {
    const { lessor } = this.#options.expiry;
    const command = unwrapCommand(logged);
    switch (command.type) {
      case FrameType.LeaseGrant:
      case FrameType.LeaseRevoke:
        return lessor.leaseChanged(command.body.id);
      case FrameType.Copy:
        if ('id' in command.body) lessor.leaseChanged(command.body.id);
        return lessor.followCopy(this.#options.store.copy);
      case FrameType.SessionOpen:
      case FrameType.SessionEnd:
        if (outcome.kind === 'done' && 'session' in outcome.result) {
          lessor.sessionChanged(outcome.result.session);
        }
        return;
      case FrameType.Expire:
        return lessor.expiryApplied(command.body);
    }
  }
}
