/**
 * Limits the handshake work of one port per event-loop iteration, so that established connections
 * are served every few milliseconds however many clients connect.
 *
 * A handshake has two expensive *steps* on the server: answering the ClientHello (key exchange and
 * signature), and finishing (verifying the client's certificate). An iteration does at most
 * TLS_HANDSHAKE_STEPS_MAX of them.
 *
 *   queued --a step is left at the end of an iteration--> started --client responds--> finished
 *
 * Finishing comes first. OpenSSL does it as soon as the client's response is read, so once an
 * iteration has no steps left, the started connections are not read until the next one.
 *
 * Invariant: only work counts. A slow or silent client occupies nothing that others wait for.
 */

import type { Socket } from 'node:net';
import { TLS_HANDSHAKE_STEPS_MAX } from '../../include/tls.ts';
import type { Clock } from '../base/clock.ts';

/** A socket with Node's internal handle. `reading` is whether Node wants to read. */
type RawSocket = Socket & {
  readonly _handle?: {
    readonly reading?: boolean;
    readonly readStart: () => void;
    readonly readStop: () => void;
  } | null;
};

/** Schedules the handshakes of one port. */
export class HandshakePacer {
  readonly #clock: Pick<Clock, 'soon'>;
  readonly #start: (socket: Socket) => void;
  /** Connections whose ClientHello waits, the oldest first. They are not read. */
  readonly #queued: Set<Socket> = new Set();
  /** Connections that wait for the client. They are read while steps are left. */
  readonly #started: Set<Socket> = new Set();
  #stepsLeft = TLS_HANDSHAKE_STEPS_MAX;
  #isScheduled = false;

  /** @param start starts the handshake of a connection */
  constructor(clock: Pick<Clock, 'soon'>, start: (socket: Socket) => void) {
    this.#clock = clock;
    this.#start = start;
  }

  /** Queues a connection that has sent its first bytes. */
  add(socket: Socket): void {
    setReading(socket, false);
    this.#queued.add(socket);
    socket.once('close', () => this.remove(socket));
    this.#schedule();
  }

  /** Stops pacing a connection. */
  remove(socket: Socket): void {
    this.#queued.delete(socket);
    if (this.#started.delete(socket) && this.#stepsLeft <= 0) setReading(socket, true);
  }

  /** Counts a handshake that has succeeded or failed. */
  countFinished(): void {
    this.#stepsLeft -= 1;
    if (this.#stepsLeft === 0) for (const socket of this.#started) setReading(socket, false);
    this.#schedule();
  }

  #schedule(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.#clock.soon(this.#endIteration);
  }

  readonly #endIteration = (): void => {
    let startsLeft = this.#stepsLeft;
    this.#isScheduled = false;
    this.#stepsLeft = TLS_HANDSHAKE_STEPS_MAX;
    if (startsLeft <= 0) for (const socket of this.#started) setReading(socket, true);
    for (const socket of this.#queued) {
      if (startsLeft <= 0) break;
      this.#queued.delete(socket);
      if (socket.destroyed) continue;
      startsLeft -= 1;
      this.#started.add(socket);
      setReading(socket, true);
      this.#start(socket);
    }
    if (this.#queued.size > 0) this.#schedule();
  };
}

/**
 * Stops or resumes reading from the kernel. `Socket.pause` cannot do this: it keeps reading until
 * its buffer is full, and has no effect once TLS has taken over the handle.
 */
function setReading({ _handle: handle }: RawSocket, isReading: boolean): void {
  if (handle?.reading !== true) return;
  if (isReading) handle.readStart();
  else handle.readStop();
}
