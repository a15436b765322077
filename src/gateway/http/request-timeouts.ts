/**
 * Closes HTTP/1 connections whose request does not arrive in time.
 *
 * node:http enforces its own timeouts only in a server that listens, and its request timeout cannot
 * exempt a streaming request. So both HTTP/1 servers register their connections here. They are
 * polled, which costs a request no timer; a timeout fires up to POLL_MS late. Time is counted in
 * polls, so a blocked event loop does not count against a client.
 */

import type { Socket } from 'node:net';
import type { Clock, Timer } from '../../base/clock.ts';

/** How long an idle connection stays open. */
export const IDLE_MS = 180_000;

/** Time limit for receiving a request's headers. */
export const HEADERS_MS = 60_000;

/** Time limit for receiving a request's body. */
export const BODY_MS = 300_000;

/** Longest pause allowed within a request's body. */
export const BODY_SILENCE_MS = 60_000;

/** The polling interval. */
export const POLL_MS = 10_000;

/** The input that a connection expects from its client. */
export type ExpectedInput = 'nothing' | 'headers' | 'body';

/** A connection whose requests are timed. */
export type TimedConnection = {
  readonly socket: Socket;
  /** Number of requests whose headers have arrived. */
  readonly requestCount: number;
  readonly awaited: () => ExpectedInput;
};

/** A connection's state at the last poll, and how long it has been in that state. */
type Wait = {
  readonly awaited: ExpectedInput;
  readonly requestCount: number;
  bytesRead: number;
  totalMs: number;
  silentMs: number;
};

/** The timeouts of all HTTP/1 connections of a gateway thread. */
export class RequestTimeouts {
  readonly #clock: Pick<Clock, 'every'>;
  readonly #waits: Map<TimedConnection, Wait | undefined> = new Map();
  #timer: Timer | undefined;

  constructor(clock: Pick<Clock, 'every'>) {
    this.#clock = clock;
  }

  /** Times a connection until it is deleted. */
  add(connection: TimedConnection): void {
    this.#waits.set(connection, undefined);
    this.#timer ??= this.#clock.every(POLL_MS, () => this.#poll());
  }

  delete(connection: TimedConnection): void {
    this.#waits.delete(connection);
  }

  /** Stops polling until the next connection is added. */
  stop(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  #poll(): void {
    if (this.#waits.size === 0) this.stop();
    for (const [connection, wait] of this.#waits) {
      const { socket, requestCount } = connection;
      const { bytesRead } = socket;
      const awaited = connection.awaited();
      if (wait?.awaited !== awaited || wait.requestCount !== requestCount) {
        this.#waits.set(connection, { awaited, requestCount, bytesRead, totalMs: 0, silentMs: 0 });
        continue;
      }
      wait.totalMs += POLL_MS;
      wait.silentMs = bytesRead === wait.bytesRead ? wait.silentMs + POLL_MS : 0;
      wait.bytesRead = bytesRead;
      if (isOverdue(wait)) socket.destroy();
    }
  }
}

function isOverdue({ awaited, requestCount, totalMs, silentMs }: Wait): boolean {
  switch (awaited) {
    case 'nothing':
      return false;
    case 'headers':
      // node:http does not report when a later request begins, so the idle time is included.
      return totalMs >= (requestCount === 0 ? HEADERS_MS : IDLE_MS + HEADERS_MS);
    case 'body':
      return totalMs >= BODY_MS || silentMs >= BODY_SILENCE_MS;
  }
}
