/**
 * Pings idle clients, as grpc-go's server does, and disconnects those that do not respond. A
 * middlebox may have dropped their connection.
 *
 * One timer polls all connections, so idle time is accurate to a quarter of the shorter of the ping
 * interval and the ping timeout.
 */

import type { Limits } from '../../../include/limits.ts';
import type { Clock, Timer } from '../../base/clock.ts';

/** The operations that keepalive needs from a connection. */
export type KeepAliveTarget = {
  readonly ping: () => void;
  readonly destroy: () => void;
};

/** A socket whose byte counter shows client activity. */
export type ReadCounter = { readonly bytesRead: number };

/** How long a client has been idle. */
type IdleState = { readonly from: ReadCounter; lastBytesRead: number; ms: number };

/** Number of polls within the shorter of the ping interval and the ping timeout. */
const POLLS_PER_INTERVAL = 4;

/** Tracks the idle time of a gateway's connections. */
export class KeepAlive {
  readonly #limits: Pick<Limits, 'pingAfterMs' | 'pingTimeoutMs'>;
  readonly #pollMs: number;
  readonly #ticker: Timer | undefined;
  readonly #idleStates: Map<KeepAliveTarget, IdleState> = new Map();

  constructor(clock: Pick<Clock, 'every'>, limits: Pick<Limits, 'pingAfterMs' | 'pingTimeoutMs'>) {
    const { pingAfterMs, pingTimeoutMs } = limits;
    this.#limits = limits;
    this.#pollMs = Math.ceil(Math.min(pingAfterMs, pingTimeoutMs) / POLLS_PER_INTERVAL);
    this.#ticker = this.#pollMs > 0 ? clock.every(this.#pollMs, () => this.#poll()) : undefined;
  }

  /** Starts monitoring a connection. */
  add(connection: KeepAliveTarget, from: ReadCounter): void {
    this.#idleStates.set(connection, { from, lastBytesRead: from.bytesRead, ms: 0 });
  }

  /** Stops monitoring a closed connection. */
  delete(connection: KeepAliveTarget): void {
    this.#idleStates.delete(connection);
  }

  close(): void {
    this.#ticker?.cancel();
  }

  #poll(): void {
    const { pingAfterMs, pingTimeoutMs } = this.#limits;
    for (const [connection, idle] of this.#idleStates) {
      const { from, lastBytesRead, ms: before } = idle;
      const now = from.bytesRead === lastBytesRead ? before + this.#pollMs : 0;
      idle.lastBytesRead = from.bytesRead;
      idle.ms = now;
      if (now >= pingAfterMs + pingTimeoutMs) connection.destroy();
      else if (before < pingAfterMs && now >= pingAfterMs) connection.ping();
    }
  }
}
