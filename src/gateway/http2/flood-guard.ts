/**
 * Disconnects an HTTP/2 client that floods the server with frames that do no work.
 *
 * Real clients send such frames in proportion to their traffic, at any rate: grpc-go follows each
 * DATA frame with a WINDOW_UPDATE and a PING to estimate bandwidth, and resets every stream that it
 * is done with. So each response frame earns the client credit, and only frames beyond that credit
 * count towards a rate limit.
 *
 * Keepalive pings follow grpc-go's server policy: the third ping that arrives too early, with no
 * response sent in between, closes the connection.
 */

import type { Clock } from '../../base/clock.ts';
import {
  CONTROL_FRAMES_MAX,
  ConnectionError,
  FLOOD_WINDOW_MS,
  H2Error,
  RAPID_RESET_MS,
  RAPID_RESETS_MAX,
} from './frames.ts';

/** Minimum time between pings while no request is in flight. */
const IDLE_PING_INTERVAL_MIN_MS = 2 * 60 * 60 * 1_000;

/** Early pings that are tolerated. */
const PING_STRIKES_MAX = 2;

/** Control frames earned per response frame: two window updates, a ping and a reset. */
const CREDIT_PER_FRAME = 4;

/** Response bytes that earn one more control frame: some clients update windows per small read. */
const BYTES_PER_CREDIT = 512;

/** Most credit that can be saved: ten control frames for each of the default 100,000 streams. */
const CREDIT_MAX = 1_000_000;

/** A budget of events: saved credit first, then a fixed number per FLOOD_WINDOW_MS. */
class Allowance {
  readonly #countMax: number;
  #credit = 0;
  #count = 0;
  #sinceMs = Number.NEGATIVE_INFINITY;

  constructor(countMax: number) {
    this.#countMax = countMax;
  }

  earn(credit: number): void {
    this.#credit = Math.min(this.#credit + credit, CREDIT_MAX);
  }

  /** Returns false if the event exceeds the budget. */
  spend(nowMs: number): boolean {
    if (this.#credit > 0) {
      this.#credit -= 1;
      return true;
    }
    if (nowMs - this.#sinceMs >= FLOOD_WINDOW_MS) {
      this.#sinceMs = nowMs;
      this.#count = 0;
    }
    this.#count += 1;
    return this.#count <= this.#countMax;
  }
}

/** The flood limits of one connection. The `count` methods throw ConnectionError. */
export class FloodGuard {
  /** When the frames being processed were read from the socket. */
  readMs = 0;

  readonly #clock: Pick<Clock, 'nowMs'>;
  readonly #pingMinMs: number;
  readonly #controlFrames: Allowance = new Allowance(CONTROL_FRAMES_MAX);
  readonly #rapidResets: Allowance = new Allowance(RAPID_RESETS_MAX);
  #pingMs = Number.NEGATIVE_INFINITY;
  #pingStrikes = 0;
  #hasResponded = false;

  /** @param pingMinMs minimum time between pings while requests are in flight */
  constructor(clock: Pick<Clock, 'nowMs'>, pingMinMs: number) {
    this.#clock = clock;
    this.#pingMinMs = pingMinMs;
  }

  /** Notes the time of a socket read, so that the clock is not read per frame. */
  onRead(): void {
    this.readMs = this.#clock.nowMs();
  }

  /** Credits the client for a HEADERS or DATA frame of a response. */
  onResponseFrame(payloadBytes: number): void {
    this.#hasResponded = true;
    this.#controlFrames.earn(CREDIT_PER_FRAME + Math.floor(payloadBytes / BYTES_PER_CREDIT));
    this.#rapidResets.earn(1);
  }

  /** Counts a frame that carries no request. */
  countControlFrame(): void {
    if (!this.#controlFrames.spend(this.readMs)) throw flood('too many frames');
  }

  /**
   * Counts a RST_STREAM. Cancelling a request that has waited is free: while a cluster has no
   * leader, every call of a client ends that way.
   *
   * @param openedMs when the stream was opened; undefined if it is already closed
   */
  countReset(openedMs: number | undefined): void {
    if (openedMs === undefined) return this.countControlFrame();
    if (this.readMs - openedMs >= RAPID_RESET_MS) return;
    if (!this.#rapidResets.spend(this.readMs)) throw flood('too many resets');
  }

  countPing(hasStreams: boolean): void {
    this.countControlFrame();
    const elapsedMs = this.readMs - this.#pingMs;
    this.#pingMs = this.readMs;
    if (this.#hasResponded) {
      this.#hasResponded = false;
      this.#pingStrikes = 0;
      return;
    }
    const intervalMinMs = hasStreams ? this.#pingMinMs : IDLE_PING_INTERVAL_MIN_MS;
    if (elapsedMs < intervalMinMs) this.#pingStrikes += 1;
    if (this.#pingStrikes > PING_STRIKES_MAX) throw flood('too_many_pings');
  }
}

function flood(text: string): ConnectionError {
  return new ConnectionError(H2Error.EnhanceYourCalm, text);
}
