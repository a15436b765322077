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
 *
 * A reservation keeps the place of a write that is still being prepared. Each time one that holds
 * up the list starts its write, the timeout of those behind it begins again. A long list of hashes
 * therefore only slows them down, and a preparation that hangs still fails them.
 */

import { ErrorCode, KvorumError } from '../../../include/rpc.ts';
import type { Clock, Timer } from '../../base/clock.ts';
import { DURATION_MS_MAX } from '../../base/go-duration.ts';
import { someRange } from '../../rpc/codecs/request-keys.ts';
import { CallState, type Turn as TurnOf } from './call.ts';
import { unreadError } from './call-errors.ts';
import type { Nodes } from './known-nodes.ts';
import type { Link, LinkCall } from './link.ts';
import type { Sessions } from './sessions.ts';

type Turn = TurnOf<Link>;

/** Earlier writes that are searched for a key. Any before them are taken to write it. */
const SEARCHED_MAX = 256;

const NEVER_SENT = Number.POSITIVE_INFINITY;

/** What the order needs of the dispatcher. */
export type WriteOrderOwner = {
  readonly clock: Pick<Clock, 'nowMs' | 'after'>;
  readonly nodes: Pick<Nodes, 'choose'>;
  readonly sessionsOf: (call: LinkCall) => Pick<Sessions, 'opening'>;
  readonly transmit: (call: LinkCall, nowMs: number) => void;
  readonly hold: (call: LinkCall) => void;
  readonly failAll: (calls: readonly LinkCall[], error: KvorumError) => void;
};

/** A place in the order, for writes that cannot start yet. */
export type Reservation = {
  /** Calls `start`, whose writes take the place. Call it once, even to write nothing. */
  readonly fill: <Result>(start: () => Result) => Result;
  /** Resolves once no earlier write can put the key. Rejects with DeadlineExceeded. */
  readonly awaitWritesOf: (key: Buffer, timeoutMs: number) => Promise<void>;
};

/** The reservation of a client that keeps no order. */
export const UNORDERED: Reservation = { fill: (start) => start(), awaitWritesOf: async () => {} };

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
  /** When a reservation that held up the later writes last started its own. */
  #unblockedMs = Number.NEGATIVE_INFINITY;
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
    if (this.#filling !== undefined && this.#filling === this.#next) this.#unblockedMs = nowMs;
    call.turn = this.#insert(call, undefined);
    this.#owner.hold(call);
    this.advance(nowMs);
  }

  /** Keeps a place for writes that may put these keys. Later writes wait behind it. */
  reserve(keys: readonly Buffer[]): Reservation {
    const turn = this.#insert(undefined, keys);
    return {
      fill: (start) => {
        const outer = this.#filling;
        this.#filling = turn;
        try {
          return start();
        } finally {
          this.#filling = outer;
          this.remove(turn);
          this.advance();
        }
      },
      awaitWritesOf: async (key, timeoutMs) => {
        const earlier = lastWriteOf(key, turn.older);
        if (earlier !== undefined) await this.#drain(earlier, timeoutMs);
      },
    };
  }

  /** Takes the time that a write has spent behind reservations out of its timeout. */
  restartTimeout(call: LinkCall): void {
    if (call.turn?.position === NEVER_SENT && call.startedMs < this.#unblockedMs)
      call.startedMs = this.#unblockedMs;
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
    const { older, newer, onDrained } = turn;
    if (older === undefined) this.#oldest = newer;
    else older.newer = newer;
    if (newer === undefined) this.#newest = older;
    else newer.older = older;
    if (this.#next === turn) this.#next = newer;
    if (this.#trial === turn) this.#trial = undefined;
    turn.older = undefined;
    turn.newer = undefined;
    if (onDrained === undefined) return;
    if (older === undefined) for (const notify of onDrained) notify();
    else older.onDrained = older.onDrained?.concat(onDrained) ?? onDrained;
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
      this.restartTimeout(call);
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

  /** Resolves once a write and all before it are done. It times out as a held write does. */
  #drain(turn: Turn, timeoutMs: number): Promise<void> {
    const { clock } = this.#owner;
    const startedMs = clock.nowMs();
    return new Promise((resolve, reject) => {
      let timer: Timer | undefined;
      const check = (): void => {
        const leftMs = Math.max(startedMs, this.#unblockedMs) + timeoutMs - clock.nowMs();
        if (leftMs <= 0) reject(unreadError());
        else timer = clock.after(Math.min(leftMs, DURATION_MS_MAX), check);
      };
      turn.onDrained ??= [];
      turn.onDrained.push(() => {
        timer?.cancel();
        resolve();
      });
      check();
    });
  }

  #rewindTo(turn: Turn): void {
    if (turn.position < (this.#next?.position ?? NEVER_SENT)) this.#next = turn;
  }

  #insert(call: Turn['call'], keys: Turn['keys']): Turn {
    const newer = this.#filling;
    const older = newer === undefined ? this.#newest : newer.older;
    const turn: Turn = { call, older, newer, position: NEVER_SENT, keys, onDrained: undefined };
    if (older === undefined) this.#oldest = turn;
    else older.newer = turn;
    if (newer === undefined) this.#newest = turn;
    else newer.older = turn;
    if (this.#next === newer) this.#next = turn;
    return turn;
  }
}

/** Returns the last write, up to `newest`, that may put a key. */
function lastWriteOf(key: Buffer, newest: Turn | undefined): Turn | undefined {
  const isKey = (other: Buffer): boolean => other.equals(key);
  const namesKey = ({ write }: LinkCall): boolean => write !== undefined && someRange(write, isKey);
  let turn = newest;
  for (let count = 0; turn !== undefined && count < SEARCHED_MAX; count += 1) {
    if (turn.keys?.some(isKey) ?? namesKey(turn.call!)) break;
    turn = turn.older;
  }
  return turn;
}
