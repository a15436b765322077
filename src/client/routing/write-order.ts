/**
 * Sends a client's writes in the order of the calls, and names each one's predecessor, so that the
 * store applies them in that order (include/session.ts).
 *
 *   oldest ... sent ... | next ... held, or still out from an earlier round ... newest
 *
 * The list has the writes that the client still wants. When one comes back for a retry, `next`
 * returns to it, and the later ones are sent again as they come back in turn.
 *
 * Invariant: a write is sent only if it is the oldest, or its predecessor is in flight on the same
 * connection and in the same session. An old session therefore drains before a new one is used.
 */

import { ErrorCode, KvorumError } from '../../../include/rpc.ts';
import type { Clock } from '../../base/clock.ts';
import { CallState, type Turn as TurnOf } from './call.ts';
import type { Nodes } from './known-nodes.ts';
import type { Link, LinkCall } from './link.ts';
import type { Sessions } from './sessions.ts';

type Turn = TurnOf<Link>;

const NEVER_SENT = Number.POSITIVE_INFINITY;

/** What the order needs of the dispatcher. */
export type WriteOrderOwner = {
  readonly clock: Pick<Clock, 'nowMs'>;
  readonly nodes: Pick<Nodes, 'choose'>;
  readonly sessionsOf: (call: LinkCall) => Pick<Sessions, 'opening'>;
  readonly transmit: (call: LinkCall, nowMs: number) => void;
  readonly hold: (call: LinkCall) => void;
  readonly failAll: (calls: readonly LinkCall[], error: KvorumError) => void;
};

/** Calls `start`, whose writes take a reserved place. Call it once, even to write nothing. */
export type Reservation = <Result>(start: () => Result) => Result;

/** The writes of one client. */
export class WriteOrder {
  readonly #owner: WriteOrderOwner;
  #oldest: Turn | undefined = undefined;
  #newest: Turn | undefined = undefined;
  #next: Turn | undefined = undefined;
  /** The reservation whose writes are being started. */
  #filling: Turn | undefined = undefined;
  /** A write that has backed off goes alone, so that an outage does not repeat the whole list. */
  #trial: Turn | undefined = undefined;
  #sentCount = 0;
  /** Held writes are being sent. One may come back or end meanwhile. */
  #isAdvancing = false;

  constructor(owner: WriteOrderOwner) {
    this.#owner = owner;
  }

  /** The oldest write, which any held write waits for; undefined if that is a reservation. */
  get oldest(): LinkCall | undefined {
    return this.#oldest?.call;
  }

  /** True if `advance` may have writes to send. */
  get isHolding(): boolean {
    return this.#next !== undefined;
  }

  /** Sends a new write, or holds it behind earlier ones. */
  add(call: LinkCall, nowMs: number): void {
    call.turn = this.#insert(call);
    this.#owner.hold(call);
    this.advance(nowMs);
  }

  /** Keeps a place for writes that cannot start yet. Later writes wait behind it. */
  reserve(): Reservation {
    const turn = this.#insert(undefined);
    return (start) => {
      const outer = this.#filling;
      this.#filling = turn;
      try {
        return start();
      } finally {
        this.#filling = outer;
        this.remove(turn);
        this.advance();
      }
    };
  }

  /** Sends a write that has come back, once its turn has come. */
  resend(call: LinkCall, turn: Turn, nowMs: number): void {
    this.#owner.hold(call);
    this.#rewindTo(turn);
    this.advance(nowMs);
  }

  /** Returns false if a write that has come back need not back off, because an earlier one has. */
  pauseAt(turn: Turn): boolean {
    this.#rewindTo(turn);
    if (this.#next === turn) this.#trial = turn;
    return this.#next === turn;
  }

  /** Removes a write that is done. Call `advance` afterwards. */
  remove(turn: Turn): void {
    const { older, newer } = turn;
    if (older === undefined) this.#oldest = newer;
    else older.newer = newer;
    if (newer === undefined) this.#newest = older;
    else newer.older = older;
    if (this.#next === turn) this.#next = newer;
    if (this.#trial === turn) this.#trial = undefined;
    turn.older = undefined;
    turn.newer = undefined;
  }

  /** Sends the held writes whose turn has come. */
  advance(atMs?: number): void {
    if (this.#isAdvancing || this.#next === undefined) return;
    this.#isAdvancing = true;
    try {
      this.#sendHeld(atMs ?? this.#owner.clock.nowMs());
    } finally {
      this.#isAdvancing = false;
    }
  }

  #sendHeld(nowMs: number): void {
    while (this.#next?.call?.state === CallState.Held) {
      const turn = this.#next;
      const call = turn.call!;
      if (call.isOutcomeUnknown && call.session?.isOver) {
        this.#owner.failAll([call], new KvorumError(ErrorCode.SessionExpired));
        continue;
      }
      if (turn.older !== undefined && !this.#mayFollow(turn.older, call, nowMs)) return;
      this.#next = turn.newer;
      if (turn.position === NEVER_SENT) turn.position = this.#sentCount++;
      this.#owner.transmit(call, nowMs);
    }
  }

  #mayFollow(older: Turn, call: LinkCall, nowMs: number): boolean {
    const { state, session, link } = older.call!;
    // Both wait for the same session, and come back when it is open.
    if (state === CallState.Waiting) return this.#owner.sessionsOf(call).opening !== undefined;
    if (state !== CallState.Sent || older === this.#trial) return false;
    if (session === undefined || session.isOver) return false;
    if (session.isFull && call.session !== session) return false;
    return link?.isReady === true && link === this.#owner.nodes.choose(false, nowMs);
  }

  #rewindTo(turn: Turn): void {
    if (turn.position < (this.#next?.position ?? NEVER_SENT)) this.#next = turn;
  }

  #insert(call: LinkCall | undefined): Turn {
    const newer = this.#filling;
    const older = newer === undefined ? this.#newest : newer.older;
    const turn: Turn = { call, older, newer, position: NEVER_SENT };
    if (older === undefined) this.#oldest = turn;
    else older.newer = turn;
    if (newer === undefined) this.#newest = turn;
    else newer.older = turn;
    if (this.#next === newer) this.#next = turn;
    return turn;
  }
}
