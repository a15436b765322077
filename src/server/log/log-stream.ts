/**
 * Writes log lines to stdout or stderr. Neither a full disk nor a stalled reader stops the server.
 *
 * A line is written at once, so the last lines of a crashing node are kept. If that fails, the
 * lines wait in memory and are tried again. Beyond WAITING_BYTES_MAX they are dropped and counted.
 * The attempts never end, even after EPIPE, because a named pipe can get a new reader.
 */

import { constants, fstatSync, openSync, writeSync } from 'node:fs';
import { createSystemClock, type Timer } from '../../base/clock.ts';
import { codeTextOf } from '../../base/errors.ts';
import { Ring } from '../../base/ring.ts';

/** Bytes that may wait for the destination. */
export const WAITING_BYTES_MAX = 1024 * 1024;

/** The error of a full pipe, which is normal for a moment. */
const PIPE_FULL = 'EAGAIN';

/** Milliseconds until the next attempt, for a full pipe and for any other error. */
const RETRY_MS = { pipeFull: 10, failed: 1_000 } as const;

/** Attempts that an exiting process makes to write to a full pipe: one second's worth. */
const EXIT_ATTEMPTS = 100;

const ownDescriptors = new Map<number, number>();

/**
 * Opens an inherited pipe again, once per thread. The inherited descriptor shares its mode with
 * other processes, any of which can make it blocking.
 */
function ownDescriptorOf(inherited: number): number {
  try {
    if (!ownDescriptors.has(inherited) && fstatSync(inherited).isFIFO()) {
      const flags = constants.O_WRONLY | constants.O_NONBLOCK;
      ownDescriptors.set(inherited, openSync(`/proc/self/fd/${inherited}`, flags));
    }
  } catch {
    // There is no /proc, or the pipe belongs to another user.
  }
  return ownDescriptors.get(inherited) ?? inherited;
}

/** A log destination that the process has inherited. */
export class LogStream {
  readonly #descriptor: number;
  readonly #onDropped: (droppedLines: number) => void;
  readonly #waiting = new Ring<Buffer>();
  #waitingBytes = 0;
  /** The bytes of the oldest waiting line that are already written. */
  #offset = 0;
  #droppedLines = 0;
  /** The error of the last attempt; undefined if it wrote everything. */
  #error: string | undefined;
  #retry: Timer | undefined;

  /** @param onDropped called when the destination works again, if lines were dropped */
  constructor(descriptor: number, onDropped: (droppedLines: number) => void) {
    this.#descriptor = ownDescriptorOf(descriptor);
    this.#onDropped = onDropped;
  }

  /** Writes a line, which must include its line feed. */
  write(line: string): void {
    if (this.#waitingBytes >= WAITING_BYTES_MAX) {
      this.#droppedLines += 1;
      return;
    }
    const bytes = Buffer.from(line);
    this.#waiting.push(bytes);
    this.#waitingBytes += bytes.length;
    this.#writeOrWait();
  }

  readonly #writeOrWait = (): void => {
    const previous = this.#error;
    this.#writeWaiting();
    if (this.#error !== undefined) {
      if (this.#error !== previous && this.#error !== PIPE_FULL) {
        reportLogFailure(`cannot write the log (${this.#error}): check where it is redirected to`);
      }
      this.#scheduleRetry();
    } else if (this.#droppedLines > 0) {
      const droppedLines = this.#droppedLines;
      this.#droppedLines = 0;
      this.#onDropped(droppedLines);
    }
  };

  #scheduleRetry(): void {
    if (this.#retry !== undefined) return;
    process.on('exit', this.#finish);
    const delayMs = this.#error === PIPE_FULL ? RETRY_MS.pipeFull : RETRY_MS.failed;
    this.#retry = createSystemClock().after(delayMs, () => {
      process.off('exit', this.#finish);
      this.#retry = undefined;
      this.#writeOrWait();
    });
  }

  /** Gives a slow reader the last lines, which say why the process exits. */
  readonly #finish = (): void => {
    const never = new Int32Array(new SharedArrayBuffer(4));
    for (let count = 0; count < EXIT_ATTEMPTS; count += 1) {
      this.#writeWaiting();
      if (this.#error !== PIPE_FULL) return;
      Atomics.wait(never, 0, 0, RETRY_MS.pipeFull);
    }
  };

  #writeWaiting(): void {
    try {
      for (let line = this.#waiting.peek(); line !== undefined; line = this.#waiting.peek()) {
        this.#offset += writeSync(this.#descriptor, line, this.#offset);
        if (this.#offset < line.length) continue;
        this.#waiting.shift();
        this.#waitingBytes -= line.length;
        this.#offset = 0;
      }
      this.#error = undefined;
    } catch (cause) {
      this.#error = codeTextOf(cause);
    }
  }
}

/** Reports a failure of the log on stderr, which may still be read. */
export function reportLogFailure(text: string): void {
  try {
    writeSync(ownDescriptorOf(2), `${text}\n`);
  } catch {
    // Stderr is often redirected to the same place as the log.
  }
}
