/**
 * Writes that wait for their entry to be applied.
 *
 * A proposal is identified by the index and term that its leader assigned. If that index is applied
 * with the same term, the write took effect. With another term, it was overwritten and never will.
 * Until then the outcome is unknown, even after leadership is lost, so the proposal waits until it
 * is known or times out. Neither a different entry in the local log nor a snapshot decides it.
 *
 * Invariant: indexes ascend from the head of the ring. A leader that lost and regained leadership
 * may reuse the index of an older proposal, which is then failed first.
 */

import { type LogIndex, MEMBER_TIMEOUT_MS, type Term } from '../../../include/node.ts';
import type { LoggedCommand } from '../../../include/rpc.ts';
import { assert } from '../../base/assert.ts';
import { Ring } from '../../base/ring.ts';
import type { Responder } from '../respond/responder.ts';

/** One waiting write. */
export type Proposal = {
  readonly index: LogIndex;
  readonly term: Term;
  readonly responder: Responder;
  readonly id: number;
  /** The decoded entry data, kept so that apply need not decode it again. */
  readonly command: LoggedCommand;
  /** When it was received, on the member's clock. It times out MEMBER_TIMEOUT_MS later. */
  readonly receivedMs: number;
};

/** Handles a proposal that is removed without being applied. */
export type SettleProposal = (proposal: Proposal) => void;

/** The waiting writes of a member, in the order of the log. */
export class Proposals {
  readonly #waiting = new Ring<Proposal>();

  /** The number of waiting proposals. */
  get count(): number {
    return this.#waiting.count;
  }

  /** When the oldest proposal was received, or infinity if there is none. */
  get oldestMs(): number {
    return this.#waiting.peek()?.receivedMs ?? Number.POSITIVE_INFINITY;
  }

  /**
   * Adds a write that was just appended to the log.
   *
   * @param onUnknown called for older proposals at or after its index. A new leader overwrote them
   *   here, but another member may still have them.
   */
  add(proposal: Proposal, onUnknown: SettleProposal): void {
    let newest = this.#waiting.peekLast();
    if (newest !== undefined && newest.index >= proposal.index) {
      const kept: Proposal[] = [];
      for (let old = this.#waiting.shift(); old !== undefined; old = this.#waiting.shift()) {
        if (old.index < proposal.index) kept.push(old);
        else onUnknown(old);
      }
      for (const old of kept) this.#waiting.push(old);
      newest = kept.at(-1);
    }
    assert(newest === undefined || newest.index < proposal.index, 'proposal indexes increase');
    this.#waiting.push(proposal);
  }

  /** Returns the decoded command of an entry, if it belongs to the oldest waiting proposal. */
  commandOf(index: LogIndex, term: Term): LoggedCommand | undefined {
    const oldest = this.#waiting.peek();
    return oldest?.index === index && oldest.term === term ? oldest.command : undefined;
  }

  /**
   * Removes the proposal that an applied entry decides.
   *
   * @param onLost called for each proposal whose entry was overwritten by another leader's
   * @returns the proposal of this entry, or undefined if none is waiting on this member
   */
  take(index: LogIndex, term: Term, onLost: SettleProposal): Proposal | undefined {
    while (this.#oldestIndex <= index) {
      const oldest = this.#waiting.shift()!;
      if (oldest.index === index && oldest.term === term) return oldest;
      onLost(oldest);
    }
    return undefined;
  }

  /** Removes the proposals up to a snapshot's index, whose entries will not be applied here. */
  dropThrough(index: LogIndex, onUnknown: SettleProposal): void {
    while (this.#oldestIndex <= index) onUnknown(this.#waiting.shift()!);
  }

  /** Removes the proposals that have timed out. They are ordered by time as well as by index. */
  expire(nowMs: number, onExpired: SettleProposal): void {
    while (nowMs - this.oldestMs >= MEMBER_TIMEOUT_MS) onExpired(this.#waiting.shift()!);
  }

  /** Removes all proposals. Called when the member stops. */
  drain(onDrained: SettleProposal): void {
    while (this.count > 0) onDrained(this.#waiting.shift()!);
  }

  get #oldestIndex(): LogIndex {
    return this.#waiting.peek()?.index ?? Number.POSITIVE_INFINITY;
  }
}
