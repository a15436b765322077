/**
 * Responds to the clients whose writes were applied on this member. The response to a large
 * deletion or a physical compaction waits for the background steps that complete it.
 */

import {
  type CompactRequest,
  PermissionType,
  type V2Result,
  type WriteResult,
} from '../../../include/kvstore.ts';
import type { Entry, LogIndex, NodeId, Term } from '../../../include/node.ts';
import {
  ErrorCode,
  FrameType,
  type LoggedCommand,
  type Reply,
  type ReplyHeader,
} from '../../../include/rpc.ts';
import { assert } from '../../base/assert.ts';
import type { Clock } from '../../base/clock.ts';
import { checkV2Path } from '../../kvstore/auth/check-access.ts';
import type { Store } from '../../kvstore/store.ts';
import type { Lessor } from '../leases/lessor.ts';
import type { NodeMetrics } from '../metrics/node-metrics.ts';
import type { Proposal, Proposals } from '../propose/proposals.ts';
import type { Responder } from '../respond/responder.ts';
import type { ApplyResult } from '../state-machine/apply-command.ts';
import { handlerOf, isInternal } from '../state-machine/command-handlers.ts';
import { unwrapCommand } from '../state-machine/unwrap-command.ts';

/** The result of an applied command. */
export type Outcome =
  | { readonly kind: 'rejected'; readonly code: ErrorCode }
  /** A range deletion that continues in steps. Its result is known only at the end. */
  | { readonly kind: 'deleting'; readonly revision: number }
  /** A transaction whose result is known, but whose deletions continue in steps. */
  | { readonly kind: 'txn-deleting'; readonly result: WriteResult }
  | { readonly kind: 'done'; readonly result: WriteResult };

/** Tags a result of the store. */
export function outcomeOf(result: ApplyResult, isTxnDeleting = false): Outcome {
  if (typeof result === 'number') return { kind: 'rejected', code: result };
  if ('isInProgress' in result) return { kind: 'deleting', revision: result.revision };
  return { kind: isTxnDeleting ? 'txn-deleting' : 'done', result };
}

/** A write that this member has forwarded, and for which the leader of `term` has an entry. */
export type PlacedWrite = {
  readonly leader: NodeId;
  readonly term: Term;
  /** Receives the result of this member's own apply. */
  readonly onApplied: (result: Reply | { readonly code: ErrorCode }) => void;
};

/** Such writes by the index of their entry. Their forwarder adds and removes them. */
export type PlacedWrites = Map<LogIndex, PlacedWrite>;

/** What WriteReplies needs from its member. */
export type WriteRepliesOptions = {
  readonly store: Store;
  readonly clock: Pick<Clock, 'nowMs'>;
  readonly metrics: NodeMetrics;
  readonly proposals: Proposals;
  readonly lessor: Lessor;
  readonly latency: {
    readonly recordWrite: (proposal: Proposal, nowMs: number, isRejected: boolean) => void;
  };
  readonly member: {
    readonly header: (revision: number) => ReplyHeader;
    readonly redirect: (responder: Responder, id: number) => void;
  };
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

/** The responses to one member's proposals. */
export class WriteReplies {
  readonly placed: PlacedWrites = new Map();
  readonly #options: WriteRepliesOptions;
  #compactions: PhysicalCompaction[] = [];
  #deletions: WaitingDeletion[] = [];
  #txns: WaitingTxn[] = [];

  constructor(options: WriteRepliesOptions) {
    this.#options = options;
  }

  /** Takes the proposal that waits for an entry. Redirects those whose entries were overwritten. */
  take({ index, term }: Entry): Proposal | undefined {
    return this.#options.proposals.take(index, term, this.#onLost);
  }

  /** Responds to a proposal, unless the response has to wait. Returns whether it responded. */
  settle(proposal: Proposal, outcome: Outcome): boolean {
    switch (outcome.kind) {
      case 'rejected':
        this.#reject(proposal, outcome.code);
        return true;
      case 'deleting':
        this.#deletions.push({ revision: outcome.revision, proposal });
        return false;
      case 'txn-deleting':
        // If the client wrote to these keys right away, its write would hold up the whole log.
        this.#txns.push({ proposal, result: outcome.result });
        return false;
      case 'done': {
        const { result } = outcome;
        const command = unwrapCommand(proposal.command);
        const waits = command.type === FrameType.Compact && this.#awaitsRemoval(command.body);
        if (waits) this.#compactions.push({ revision: command.body.revision, proposal, result });
        else this.#respond(proposal, result);
        return !waits;
      }
    }
  }

  /** Passes an entry's result to its forwarded write, if it has one and is complete at once. */
  settlePlaced({ index, term }: Entry, logged: LoggedCommand, outcome: Outcome): void {
    const placed = this.placed.get(index);
    if (placed?.term !== term) return;
    if (outcome.kind === 'rejected') placed.onApplied(outcome);
    if (outcome.kind !== 'done') return;
    const { result } = outcome;
    const command = unwrapCommand(logged);
    if (isInternal(command)) return;
    // The client gets the same response as from the leader.
    const head = { ...this.#options.member.header(result.revision), nodeId: placed.leader };
    const body = handlerOf(command).reply(head, result);
    if (body !== false) placed.onApplied({ type: command.type, body } as Reply);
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
    const { store } = this.#options;
    const { deletions } = store;
    const hasMore = deletions.step();
    for (const { revision, answer } of deletions.takeFinished()) {
      const done = this.#deletions.filter((waiting) => waiting.revision === revision);
      this.#deletions = this.#deletions.filter((waiting) => waiting.revision !== revision);
      for (const { proposal } of done) {
        if (this.settle(proposal, outcomeOf(answer))) this.#record(proposal);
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

  readonly #onLost = ({ responder, id }: Proposal): void => {
    this.#options.metrics.proposalsFailed += 1;
    this.#options.member.redirect(responder, id);
  };

  #reject({ responder, id, command }: Proposal, code: ErrorCode): void {
    // An entry that was proposed before authentication was enabled names no user. Its retry will.
    const isUnnamed = code === ErrorCode.UserEmpty && command.type !== FrameType.As;
    if (isUnnamed && this.#options.store.auth.status().isEnabled)
      responder.reject(id, ErrorCode.NoLeader, 'kvorum: authentication was just enabled: retry');
    else responder.reject(id, code, this.#detailOf(code));
  }

  #detailOf(code: ErrorCode): string | undefined {
    return code === ErrorCode.QuotaExceeded ? this.#options.store.quotas.rejection() : undefined;
  }

  #record(proposal: Proposal): void {
    const { latency, clock } = this.#options;
    latency.recordWrite(proposal, clock.nowMs(), false);
  }

  #respondToTxns(): void {
    const { store } = this.#options;
    const waiting = this.#txns;
    this.#txns = waiting.filter(({ result }) => store.deletions.has(result.revision));
    for (const { proposal, result } of waiting) {
      if (store.deletions.has(result.revision)) continue;
      this.#respond(proposal, result);
      this.#record(proposal);
    }
  }

  #respondToCompactions(): void {
    const removed = this.#removedRevision();
    const done = this.#compactions.filter((waiting) => waiting.revision <= removed);
    this.#compactions = this.#compactions.filter((waiting) => waiting.revision > removed);
    for (const { proposal, result } of done) {
      this.#respond(proposal, result);
      this.#record(proposal);
    }
  }

  #awaitsRemoval({ physical, revision }: CompactRequest): boolean {
    return physical && this.#removedRevision() < revision;
  }

  /** A physical compaction does not wait for a client that is still reading an older revision. */
  #removedRevision(): number {
    const { store } = this.#options;
    return store.isSweepHeld() ? store.compactRevision() : store.compactedPhysically();
  }

  #respond(proposal: Proposal, result: WriteResult): void {
    const { responder, id, command: logged } = proposal;
    const head = this.#options.member.header(result.revision);
    const command = unwrapCommand(logged);
    if (command.type === FrameType.LeaseCheckpoint) {
      this.#respondToKeepAlive(proposal, command.body.checkpoints[0]!.id, head);
      return;
    }
    assert(!isInternal(command), 'no other internal command has a waiting client', command.type);
    const visible = 'v2' in result ? this.#redactV2(responder, result) : result;
    const body = handlerOf(command).reply(head, visible);
    if (body === false) responder.reject(id, ErrorCode.AnswerGiven, undefined);
    else responder.respond(id, { type: command.type, body } as Reply, true);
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
    const { lessor } = this.#options;
    if (lessor.term !== proposal.term) return this.#onLost(proposal);
    lessor.cleared(lease);
    const body = { ...head, id: lease, ttlSeconds: lessor.renew(lease) };
    proposal.responder.respond(proposal.id, { type: FrameType.LeaseKeepAlive, body });
  }
}
