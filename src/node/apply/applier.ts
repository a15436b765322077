/**
 * Applies committed entries to the store and responds to the clients that proposed them.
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

import {
  type CompactRequest,
  PermissionType,
  StoreCorruption,
  type V2Result,
  type WriteResult,
} from '../../../include/kvstore.ts';
import {
  APPLY_SLICE_ENTRIES,
  APPLY_SLICE_MS,
  type Configuration,
  type Entry,
  EntryType,
  type LogIndex,
} from '../../../include/node.ts';
import {
  ErrorCode,
  FrameType,
  type LoggedCommand,
  type ReplyHeader,
} from '../../../include/rpc.ts';
import { assert } from '../../base/assert.ts';
import type { Clock } from '../../base/clock.ts';
import { Ring } from '../../base/ring.ts';
import { checkV2Path } from '../../kvstore/auth/check-access.ts';
import type { Store } from '../../kvstore/store.ts';
import { decodeCommand } from '../../rpc/codecs/command.ts';
import type { Lessor } from '../leases/lessor.ts';
import type { NodeMetrics } from '../metrics/node-metrics.ts';
import type { Proposal, Proposals } from '../propose/proposals.ts';
import type { Responder } from '../respond/responder.ts';
import { writeReply } from '../respond/write-reply.ts';
import { type ApplyResult, applyCommand, prepareCommand } from '../state-machine/apply-command.ts';
import { isBlockedByDeletion } from '../state-machine/blocked-by-deletion.ts';
import { applyStamp } from '../state-machine/stamp.ts';
import { unwrapCommand } from '../state-machine/unwrap-command.ts';
import { KeyPrefetcher } from './key-prefetcher.ts';

/** What an Applier needs from its member. */
export type ApplierOptions = {
  readonly store: Store;
  readonly clock: Pick<Clock, 'nowMs' | 'after'>;
  readonly proposals: Proposals;
  /** Notified of changes to leases and sessions. */
  readonly lessor: Lessor;
  readonly metrics: NodeMetrics;
  /** Threshold in milliseconds for counting an apply as slow. */
  readonly slowApplyMs: number;
  /** Returns false while the store has too much unflushed data. */
  readonly mayApply: () => boolean;
  /** Called when an entry that was waiting for the disk can be applied. */
  readonly schedulePump: () => void;
  /** Returns a reply header for a revision. */
  readonly header: (revision: number) => ReplyHeader;
  /** Returns the configuration in effect at a log index. */
  readonly configurationAt: (index: LogIndex) => Configuration;
  /** Receives the milliseconds that an Expire entry took to apply, and its number of expiries. */
  readonly onExpired: (tookMs: number, count: number) => void;
  /** Called when a HashCheck entry is applied. The hash must start from the current state. */
  readonly onHashCheck: (index: LogIndex) => void;
  /** Called when a configuration entry is applied. */
  readonly onConfiguration: (entry: Entry, configuration: Configuration) => void;
  /** Called when a proposal has received its response or the store's rejection. */
  readonly onResponded: (proposal: Proposal, nowMs: number, isRejected: boolean) => void;
  /** Called for a proposal whose entry was overwritten, or that another leader must serve. */
  readonly onLost: (proposal: Proposal) => void;
};

/** A compaction request that waits until the compacted data is physically removed. */
type PhysicalCompaction = {
  readonly revision: number;
  readonly proposal: Proposal;
  readonly result: WriteResult;
};

/** A write that waits for the deletion begun by it, or by an earlier attempt of the same write. */
type WaitingDeletion = {
  /** The revision of the deletion. */
  readonly revision: number;
  readonly proposal: Proposal;
};

/** A transaction whose response waits until its deletions have finished. */
type WaitingTxn = { readonly proposal: Proposal; readonly result: WriteResult };

/** Queues and applies a member's committed entries. */
export class Applier {
  readonly #options: ApplierOptions;
  readonly #waiting = new Ring<Entry>();
  readonly #prefetcher: KeyPrefetcher;
  #compactions: PhysicalCompaction[] = [];
  #deletions: WaitingDeletion[] = [];
  #txns: WaitingTxn[] = [];
  /** The next entry is waiting for a deletion in progress. */
  #isBlocked = false;
  /** The decoded command of the next entry, while that is held up or being prepared. */
  #nextCommand: LoggedCommand | undefined = undefined;
  /** The type of the last entry if it was a write, and whether the store rejected it. */
  #appliedType: FrameType | undefined = undefined;
  #isRejected = false;

  constructor(options: ApplierOptions) {
    this.#options = options;
    this.#prefetcher = new KeyPrefetcher({ ...options, entryAt: (index) => this.entryAt(index) });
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
    const { store, clock, metrics, slowApplyMs, mayApply, onResponded } = this.#options;
    if (!store.isHalted()) this.#prefetcher.run(this.#waiting.peek()!.index);
    let beganMs = clock.nowMs();
    const untilMs = beganMs + APPLY_SLICE_MS;
    for (let count = 0; count < APPLY_SLICE_ENTRIES && !store.isHalted(); count += 1) {
      const entry = this.#waiting.peek();
      if (entry === undefined || this.#prefetcher.delays(entry.index) || !mayApply()) return;
      const command = this.#commandOf(entry);
      this.#isBlocked = false;
      if (command !== undefined && !this.#prepare(entry, command)) {
        this.#nextCommand = command;
        return;
      }
      this.#nextCommand = undefined;
      this.#waiting.shift();
      const responded = this.#apply(entry, command);
      const nowMs = clock.nowMs();
      this.#measure(command, nowMs - beganMs);
      if (responded !== undefined) onResponded(responded, nowMs, this.#isRejected);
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
  #prepare({ index, term }: Entry, command: LoggedCommand): boolean {
    const { store, proposals, onLost } = this.#options;
    try {
      this.#isBlocked = isBlockedByDeletion(store, command);
      return !this.#isBlocked && prepareCommand(store, command);
    } catch (cause) {
      if (cause instanceof StoreCorruption) {
        const proposal = proposals.take(index, term, onLost);
        proposal?.responder.reject(proposal.id, ErrorCode.DataLoss, undefined);
      }
      throw cause;
    }
  }

  /** Records the apply time of the last entry, if it was a write. */
  #measure(command: LoggedCommand | undefined, tookMs: number): void {
    if (this.#appliedType === undefined) return;
    if (command?.type === FrameType.Expire) {
      this.#options.onExpired(tookMs, command.body.leases.length + command.body.sessions.length);
    }
    const { applies } = this.#options.metrics;
    applies.observe(this.#appliedType, tookMs / 1_000);
    if (this.#isRejected) applies.rejected(this.#appliedType, tookMs / 1_000);
  }

  /** Whether `run` could make progress now. */
  get canRun(): boolean {
    const { store, mayApply } = this.#options;
    const entry = this.#waiting.peek();
    if (entry === undefined || this.#prefetcher.delays(entry.index)) return false;
    return !this.#isBlocked && !store.isHalted() && mayApply();
  }

  /** Discards the queued entries, because a snapshot replaces them. */
  clear(): void {
    this.#waiting.clear();
    this.#nextCommand = undefined;
    this.#isBlocked = false;
  }

  /**
   * Resolves the waiting requests after a snapshot is installed. The outcome of writes that it
   * covers, and of deletions that finished elsewhere, is unknown here. Those requests fail with
   * LeaderChanged, because a redirect would tell the client that they had no effect.
   */
  snapshotInstalled(): void {
    const { store, proposals, metrics } = this.#options;
    const { deletions } = store;
    const failUnknown = ({ responder, id }: Proposal): void => {
      metrics.proposalsFailed += 1;
      responder.reject(id, ErrorCode.LeaderChanged, undefined);
    };
    proposals.dropThrough(store.applied().index, failUnknown);
    const lost = this.#deletions.filter(({ revision }) => !deletions.has(revision));
    this.#deletions = this.#deletions.filter(({ revision }) => deletions.has(revision));
    for (const { proposal } of lost) failUnknown(proposal);
    this.#respondToTxns();
    this.#respondToCompactions();
  }

  /** Does one deletion step and responds to requests it completes. Returns whether more remains. */
  deleteStep(): boolean {
    const { store, clock, onResponded } = this.#options;
    const { deletions } = store;
    const hasMore = deletions.step();
    for (const { revision, answer } of deletions.takeFinished()) {
      const done = this.#deletions.filter((waiting) => waiting.revision === revision);
      this.#deletions = this.#deletions.filter((waiting) => waiting.revision !== revision);
      for (const { proposal } of done) {
        if (this.#settle(proposal, answer)) onResponded(proposal, clock.nowMs(), false);
      }
    }
    if (this.#txns.length > 0) this.#respondToTxns();
    return hasMore;
  }

  /**
   * Does one step of physical compaction and responds to the requests that it completes. Returns
   * whether more remains.
   */
  compactStep(): boolean {
    const hasMore = this.#options.store.compactStep();
    if (this.#compactions.length > 0) this.#respondToCompactions();
    return hasMore;
  }

  #respondToTxns(): void {
    const { store, clock, onResponded } = this.#options;
    const waiting = this.#txns;
    this.#txns = waiting.filter(({ result }) => store.deletions.has(result.revision));
    for (const { proposal, result } of waiting) {
      if (store.deletions.has(result.revision)) continue;
      this.#respond(proposal, result);
      onResponded(proposal, clock.nowMs(), false);
    }
  }

  #respondToCompactions(): void {
    const { store, clock, onResponded } = this.#options;
    const removed = store.compactedPhysically();
    const done = this.#compactions.filter((waiting) => waiting.revision <= removed);
    this.#compactions = this.#compactions.filter((waiting) => waiting.revision > removed);
    for (const { proposal, result } of done) {
      this.#respond(proposal, result);
      onResponded(proposal, clock.nowMs(), false);
    }
  }

  /** Returns the command of the next entry; undefined if it has none or was applied already. */
  #commandOf({ index, term, type, data }: Entry): LoggedCommand | undefined {
    const { store, proposals } = this.#options;
    if (type !== EntryType.Command || index <= store.applied().index) return undefined;
    return this.#nextCommand ?? proposals.commandOf(index, term) ?? decodeCommand(data);
  }

  /** Applies one entry. Returns its proposal if that has received its response. */
  #apply(entry: Entry, command: LoggedCommand | undefined): Proposal | undefined {
    const { store, proposals, onLost, configurationAt, onConfiguration, metrics } = this.#options;
    const { index, term } = entry;
    const applied = store.applied().index;
    if (index <= applied) return undefined;
    assert(index === applied + 1, 'entries are applied without a gap', index, applied);

    const proposal = proposals.take(index, term, onLost);
    let hasResponded = false;
    this.#appliedType = undefined;
    if (command !== undefined) {
      const deletionsBefore = store.deletions.count();
      const result = this.#execute(command, proposal);
      const write = unwrapCommand(command);
      metrics.writes.add(write, result, this.#options.lessor.term === term);
      this.#appliedType = write.type;
      this.#isRejected = typeof result === 'number';
      this.#notifyLessor(command, result);
      const isDeleting = write.type === FrameType.Txn && store.deletions.count() > deletionsBefore;
      if (proposal !== undefined && isDeleting && typeof result !== 'number') {
        // If the client wrote to these keys right away, its write would hold up the whole log.
        this.#txns.push({ proposal, result });
      } else if (proposal !== undefined) {
        hasResponded = this.#settle(proposal, result);
      }
      if (command.type === FrameType.HashCheck) this.#options.onHashCheck(index);
    } else {
      applyStamp(store, entry);
    }
    const configuration = configurationAt(index);
    store.setApplied({ index, term, configuration });
    if (entry.type === EntryType.Configuration) onConfiguration(entry, configuration);
    return hasResponded ? proposal : undefined;
  }

  /** Applies a command. Corruption aborts it midway, with an unknown outcome on other members. */
  #execute(command: LoggedCommand, proposal: Proposal | undefined): ApplyResult {
    try {
      return applyCommand(this.#options.store, command);
    } catch (cause) {
      if (cause instanceof StoreCorruption) {
        proposal?.responder.reject(proposal.id, ErrorCode.DataLoss, undefined);
      }
      throw cause;
    }
  }

  /** Notifies the lessor, even of rejections: a session write may be rejected only on its retry. */
  #notifyLessor(logged: LoggedCommand, result: ApplyResult): void {
    const { lessor } = this.#options;
    const command = unwrapCommand(logged);
    switch (command.type) {
      case FrameType.LeaseGrant:
      case FrameType.LeaseRevoke:
        return lessor.leaseChanged(command.body.id);
      case FrameType.SessionOpen:
        if (typeof result === 'object' && 'session' in result) lessor.sessionOpened(result.session);
        return;
      case FrameType.Expire:
        return lessor.expiryApplied(command.body);
    }
  }

  /** Responds to a proposal, unless the response has to wait. Returns whether it responded. */
  #settle(proposal: Proposal, result: ApplyResult): boolean {
    const { responder, id, command: logged } = proposal;
    const command = unwrapCommand(logged);
    if (typeof result === 'number') {
      responder.reject(id, result, undefined);
    } else if ('isInProgress' in result) {
      this.#deletions.push({ revision: result.revision, proposal });
      return false;
    } else if (command.type === FrameType.Compact && this.#awaitsRemoval(command.body)) {
      this.#compactions.push({ revision: command.body.revision, proposal, result });
      return false;
    } else {
      this.#respond(proposal, result);
    }
    return true;
  }

  #awaitsRemoval({ physical, revision }: CompactRequest): boolean {
    return physical && this.#options.store.compactedPhysically() < revision;
  }

  #respond(proposal: Proposal, result: WriteResult): void {
    const { responder, id, command: logged } = proposal;
    const head = this.#options.header(result.revision);
    const command = unwrapCommand(logged);
    if (command.type === FrameType.LeaseCheckpoint) {
      this.#respondToKeepAlive(proposal, command.body.checkpoints[0]!.id, head);
      return;
    }
    assert(
      command.type !== FrameType.ClusterVersion,
      'a cluster version entry has no waiting client',
    );
    const isExpiry = command.type === FrameType.Expire || command.type === FrameType.V2Expire;
    assert(!isExpiry, 'an expiry entry has no waiting client');
    assert(command.type !== FrameType.HashCheck, 'a hash check entry has no waiting client');
    const visible = 'v2' in result ? this.#redactV2(responder, result) : result;
    const reply = writeReply(head, command, visible);
    if (reply === undefined) responder.reject(id, ErrorCode.AnswerGiven, undefined);
    else responder.respond(id, reply);
  }

  /** Removes the previous value from a v2 result if the user may not read the key. */
  #redactV2({ principal }: Responder, { revision, v2 }: V2Result): V2Result {
    const { auth } = this.#options.store;
    if (!auth.status().isEnabled) return { revision, v2 };
    const events = v2.events.map((event) => {
      const { key } = event.node;
      const denial = checkV2Path(auth, principal, PermissionType.Read, key, false);
      return denial === 0 ? event : { ...event, prevNode: undefined };
    });
    return { revision, v2: { ...v2, events } };
  }

  /**
   * Responds to a keep-alive whose entry cleared a lease checkpoint. Only the leader that proposed
   * it may renew the lease; if the term has changed, the client is redirected.
   */
  #respondToKeepAlive(proposal: Proposal, lease: bigint, head: ReplyHeader): void {
    const { lessor, onLost } = this.#options;
    if (lessor.term !== proposal.term) return onLost(proposal);
    lessor.cleared(lease);
    const body = { ...head, id: lease, ttlSeconds: lessor.renew(lease) };
    proposal.responder.respond(proposal.id, { type: FrameType.LeaseKeepAlive, body });
  }
}
