/**
 * Pings idle clients, as grpc-go's server does, and disconnects those that do not respond. A
 * middlebox may have dropped their connection.
 *
 * One timer polls all connections, so idle time is accurate to a quarter of the shorter of the ping
 * interval and the ping timeout.
 */

import type { Limits } from '../../../include/limits.ts';
import type { Clock, Timer } from '../../clock.ts';

/** The operations that keepalive needs from a connection. */
export type Pinged = {
  readonly ping: () => void;
  readonly destroy: () => void;
};

/** A socket whose byte counter shows client activity. */
export type Heard = { readonly bytesRead: number };

/** How long a client has been idle. */
type Silence = { readonly from: Heard; heardBytes: number; ms: number };

/** Number of polls within the shorter of the ping interval and the ping timeout. */
const LOOKS = 4;

/** Tracks the idle time of a gateway's connections. */
export class KeepAlive {
  readonly #limits: Pick<Limits, 'pingAfterMs' | 'pingTimeoutMs'>;
  readonly #lookMs: number;
  readonly #ticker: Timer | undefined;
  readonly #silences: Map<Pinged, Silence> = new Map();

  constructor(clock: Pick<Clock, 'every'>, limits: Pick<Limits, 'pingAfterMs' | 'pingTimeoutMs'>) {
    const { pingAfterMs, pingTimeoutMs } = limits;
    this.#limits = limits;
    this.#lookMs = Math.ceil(Math.min(pingAfterMs, pingTimeoutMs) / LOOKS);
    this.#ticker = this.#lookMs > 0 ? clock.every(this.#lookMs, () => this.#look()) : undefined;
  }

  /** Starts monitoring a connection. */
  add(connection: Pinged, from: Heard): void {
    this.#silences.set(connection, { from, heardBytes: from.bytesRead, ms: 0 });
  }

  /** Stops monitoring a closed connection. */
  delete(connection: Pinged): void {
    this.#silences.delete(connection);
  }

  close(): void {
    this.#ticker?.cancel();
  }

  #look(): void {
    const { pingAfterMs, pingTimeoutMs } = this.#limits;
    for (const [connection, silence] of this.#silences) {
      const { from, heardBytes, ms: before } = silence;
      const now = from.bytesRead === heardBytes ? before + this.#lookMs : 0;
      silence.heardBytes = from.bytesRead;
      silence.ms = now;
      if (now >= pingAfterMs + pingTimeoutMs) connection.destroy();
      else if (before < pingAfterMs && now >= pingAfterMs) connection.ping();
    }
  }
}
