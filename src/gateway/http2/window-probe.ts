/**
 * Delays the answer to the PING with which grpc-go sizes its flow-control windows.
 *
 * The client sends that PING whenever it receives data and has none outstanding, and counts the
 * bytes until the answer. With small responses, a prompt answer thus doubles the system calls and
 * wake-ups on both sides, for a count too small to change a window. The answer therefore waits
 * until the count could matter. Other PINGs, such as keepalives, are answered at once.
 */

import type { Clock, Timer } from '../../base/clock.ts';

/** The payload of that PING. */
export const WINDOW_PROBE: Buffer = Buffer.of(2, 4, 16, 16, 9, 14, 7, 7);

/** DATA bytes since the last answer that end the wait. A window grows from about 43,000. */
export const PROBE_WAIT_BYTES = 16 * 1024;

/** The longest wait in milliseconds. It delays the next keepalive of the client by as much. */
export const PROBE_WAIT_MS = 500;

/** The unanswered probe of one connection. */
export class WindowProbe {
  readonly #clock: Pick<Clock, 'after'>;
  readonly #sendAck: (payload: Buffer) => void;
  /** Runs while an answer is owed. */
  #timer: Timer | undefined = undefined;
  #sentBytes = 0;

  constructor(clock: Pick<Clock, 'after'>, sendAck: (payload: Buffer) => void) {
    this.#clock = clock;
    this.#sendAck = sendAck;
  }

  /** Answers a PING, now or later. Answers keep the order of their PINGs. */
  onPing(payload: Buffer): void {
    if (this.#timer !== undefined) this.#answer();
    if (!payload.equals(WINDOW_PROBE)) this.#sendAck(payload);
    else if (this.#sentBytes >= PROBE_WAIT_BYTES) this.#answer();
    else this.#timer = this.#clock.after(PROBE_WAIT_MS, () => this.#answer());
  }

  /** Counts DATA that has been written. */
  onData(sizeBytes: number): void {
    this.#sentBytes += sizeBytes;
    if (this.#timer !== undefined && this.#sentBytes >= PROBE_WAIT_BYTES) this.#answer();
  }

  /** Drops the answer that is owed. */
  cancel(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  #answer(): void {
    this.cancel();
    this.#sentBytes = 0;
    this.#sendAck(WINDOW_PROBE);
  }
}
