/**
 * Sends a client's writes in the order of the calls, also when it retries them.
 *
 *   waiting --no earlier write has its keys--> active --> done
 *
 * A node proposes the writes of a connection in the order of their arrival, but it may reject one
 * and accept the next, as under overload. Two rules follow:
 *
 * - A write waits until the earlier writes of its keys are done, and later writes wait behind it.
 *   No rejection can therefore reorder the writes of one key, and no other write passes them.
 * - Active writes are pipelined on one link. When one comes back for a retry, sending pauses until
 *   none is in flight. The oldest then goes alone, because a node that is about to serve would
 *   reject it and accept the next. The others follow once it has its final response.
 */

import type { Command } from '../../../include/rpc.ts';
import type { Clock } from '../../base/clock.ts';
import { Ring } from '../../base/ring.ts';
import { CallState, type CallTurn, copyBuffers, writeOf } from './call.ts';
import type { Link, LinkCall } from './link.ts';
import { spansOf, WrittenKeys } from './written-keys.ts';

type Turn = CallTurn<Link>;

const NO_SPANS: Turn['spans'] = [];

/** What the order needs of the dispatcher. */
export type WriteOrderOwner = {
  readonly clock: Pick<Clock, 'nowMs'>;
  readonly dispatch: (call: LinkCall) => void;
  readonly hold: (call: LinkCall) => void;
};

/** The writes of one client. */
export class WriteOrder {
  readonly #owner: WriteOrderOwner;
  /** Oldest first. A write that is done stays until it is the oldest. */
  readonly #waiting: Ring<Turn> = new Ring();
  /** The ends of the list of active writes. */
  #oldest: Turn | undefined = undefined;
  #newest: Turn | undefined = undefined;
  readonly #keys: WrittenKeys<Turn> = new WrittenKeys();
  /** The active write that the oldest waiting one waits for. */
  #blocker: Turn | undefined = undefined;
  /** When a write that others waited for last got its response. */
  #progressMs = Number.NEGATIVE_INFINITY;
  #link: Link | undefined = undefined;
  #inFlightCount = 0;
  #isPaused = false;
  /** The write that was sent alone during a pause. */
  #trial: Turn | undefined = undefined;
  /** Held writes are being sent. One that cannot be encoded completes meanwhile. */
  #isAdvancing = false;

  constructor(owner: WriteOrderOwner) {
    this.#owner = owner;
  }

  /** The oldest active write, which any held write waits for. */
  get oldest(): LinkCall | undefined {
    return this.#oldest?.call;
  }

  /** True if `advance` may have writes to send. */
  get isHolding(): boolean {
    return this.#isPaused || this.#waiting.count > 0;
  }

  /** Dispatches a new write, or holds it behind earlier ones. */
  add(call: LinkCall, write: Command): void {
    const turn: Turn = {
      call,
      spans: NO_SPANS,
      hasDefaultTimeout: false,
      isActive: false,
      older: undefined,
      newer: undefined,
      isInFlight: false,
    };
    turn.spans = spansOf(write, turn);
    call.turn = turn;
    if (this.#waiting.count === 0) this.#blocker = this.#keys.blockerOf(turn.spans);
    const waits = this.#waiting.count > 0 || this.#blocker !== undefined;
    if (waits || this.#isPaused) {
      copyBuffers(call);
      turn.spans = spansOf(writeOf(call.request)!, turn);
    }
    if (!waits) return this.#activate(turn);
    this.#waiting.push(turn);
    this.#owner.hold(call);
  }

  /** Returns the link to send a write on, given the chosen one, or undefined if it must be held. */
  admit(turn: Turn, chosen: Link): Link | undefined {
    if (turn.isInFlight) this.pause(turn);
    if (this.#isPaused) {
      if (this.#inFlightCount > 0 || turn.call !== this.oldest) return undefined;
      this.#trial = turn;
    }
    if (this.#inFlightCount === 0) this.#link = chosen;
    this.#inFlightCount += 1;
    turn.isInFlight = true;
    return this.#link;
  }

  /** Stops sending, because this write has come back or cannot be sent now. */
  pause(turn: Turn): void {
    this.#land(turn);
    if (this.#isPaused) return;
    this.#isPaused = true;
    for (const call of this.#link?.takeQueued() ?? []) {
      if (call.turn === undefined) this.#link?.send(call);
      else {
        this.#land(call.turn);
        this.#owner.hold(call);
      }
    }
  }

  /** Removes a write that is done. Call `advance` afterwards. */
  remove(turn: Turn): void {
    this.#land(turn);
    if (turn.isActive) this.#deactivate(turn);
    if (turn === this.#blocker || turn === this.#waiting.peek()) this.#blocker = undefined;
  }

  /** Removes a write that has its final response, and sends those that waited for it. */
  complete(turn: Turn): void {
    const endsPause = turn === this.#trial;
    if (turn === this.#blocker) this.#progressMs = this.#owner.clock.nowMs();
    this.remove(turn);
    this.advance(endsPause);
  }

  /** Sends the held writes whose turn has come. */
  advance(endsPause = false): void {
    if (this.#isAdvancing) return;
    this.#isAdvancing = true;
    if (endsPause) this.#resume();
    while (this.#isPaused && this.#inFlightCount === 0 && this.oldest?.state === CallState.Held) {
      this.#owner.dispatch(this.oldest);
    }
    this.#activateWaiting();
    this.#isAdvancing = false;
  }

  /**
   * Restarts the default timeout of a waiting write at the last awaited response. A long burst
   * of writes to one key thus takes its time, while an outage still fails all of them.
   */
  extendTimeout(turn: Turn): void {
    const { call } = turn;
    if (turn.isActive || !turn.hasDefaultTimeout) return;
    call.startedMs = Math.max(call.startedMs, this.#progressMs);
  }

  #activateWaiting(): void {
    while (this.#blocker === undefined && this.#waiting.count > 0) {
      const next = this.#waiting.peek()!;
      const isDone = next.call.state === CallState.Done;
      if (!isDone) this.#blocker = this.#keys.blockerOf(next.spans);
      if (this.#blocker !== undefined) return;
      this.extendTimeout(next);
      this.#waiting.shift();
      if (!isDone) this.#activate(next);
    }
  }

  #activate(turn: Turn): void {
    turn.isActive = true;
    turn.older = this.#newest;
    if (this.#newest === undefined) this.#oldest = turn;
    else this.#newest.newer = turn;
    this.#newest = turn;
    this.#keys.add(turn.spans);
    this.#owner.dispatch(turn.call);
  }

  #deactivate(turn: Turn): void {
    const { older, newer } = turn;
    if (older === undefined) this.#oldest = newer;
    else older.newer = newer;
    if (newer === undefined) this.#newest = older;
    else newer.older = older;
    turn.isActive = false;
    turn.older = undefined;
    turn.newer = undefined;
    this.#keys.delete(turn.spans);
  }

  #land(turn: Turn): void {
    if (!turn.isInFlight) return;
    turn.isInFlight = false;
    this.#inFlightCount -= 1;
    if (turn === this.#trial) this.#trial = undefined;
  }

  #resume(): void {
    this.#isPaused = false;
    const active: Turn[] = [];
    for (let turn = this.#oldest; turn !== undefined; turn = turn.newer) active.push(turn);
    for (const turn of active) {
      this.#owner.dispatch(turn.call);
      // The next write may already have a sequence number, and would pass this one.
      if (turn.call.state === CallState.Waiting) this.pause(turn);
      if (this.#isPaused) return;
    }
  }
}
