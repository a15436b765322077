/**
 * Limits connections that have not completed their handshake. Each has TLS_HANDSHAKE_TIMEOUT_MS to
 * do so. Beyond TLS_HANDSHAKES_MAX the oldest is closed, so that silent connections cannot lock out
 * other clients.
 */

import type { Socket } from 'node:net';
import { TLS_HANDSHAKE_TIMEOUT_MS, TLS_HANDSHAKES_MAX } from '../../include/tls.ts';
import type { Clock, Timer } from '../base/clock.ts';

/** The handshakes in progress on one port. */
export class Handshakes {
  readonly #clock: Clock;
  readonly #max: number;
  /** The oldest first. */
  readonly #timers: Map<Socket, Timer> = new Map();
  /** Number of connections closed for timing out or exceeding the limit. */
  droppedCount = 0;

  constructor(clock: Clock, max: number = TLS_HANDSHAKES_MAX) {
    this.#clock = clock;
    this.#max = max;
  }

  /** Number of handshakes in progress. */
  get count(): number {
    return this.#timers.size;
  }

  /** Starts tracking a handshake. The socket is closed unless `end` is called in time. */
  begin(socket: Socket): void {
    if (this.#timers.size >= this.#max) {
      const [oldest] = this.#timers.keys();
      this.#drop(oldest!);
    }
    const timer = this.#clock.after(TLS_HANDSHAKE_TIMEOUT_MS, () => this.#drop(socket));
    this.#timers.set(socket, timer);
    socket.once('close', () => this.end(socket));
  }

  /** Stops tracking a handshake that has succeeded or failed. */
  end(socket: Socket): void {
    this.#timers.get(socket)?.cancel();
    this.#timers.delete(socket);
  }

  /** Closes all connections that are still in their handshake. */
  close(): void {
    for (const socket of [...this.#timers.keys()]) {
      this.end(socket);
      socket.destroy();
    }
  }

  #drop(socket: Socket): void {
    this.end(socket);
    this.droppedCount += 1;
    socket.destroy();
  }
}
