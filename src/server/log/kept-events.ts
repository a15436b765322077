/**
 * Persists a node's recent log events across restarts, as JSON lines in the file `events` in its
 * data directory.
 *
 * The whole file is rewritten WRITE_DELAY_MS after an event is logged. The write runs in the thread
 * pool, so a hung disk blocks nothing. Only `close` writes synchronously; it also runs when the
 * process exits, so that a fatal error is kept. The file is never synced, so a power failure loses
 * the newest events.
 *
 * Limit: EVENTS_FILE_BYTES_MAX; beyond it the oldest events are dropped.
 */

import { writeFileSync } from 'node:fs';
import { readFile, rename, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { LOG_LEVELS, type LoggedEvent, type LogLevel } from '../../../include/log.ts';
import type { Clock, Timer } from '../../base/clock.ts';
import type { LogTail } from '../../node/member/log-tail.ts';

/** How long events are batched before a write, in milliseconds. */
const WRITE_DELAY_MS = 1_000;

/** Maximum size of the file, in bytes. */
export const EVENTS_FILE_BYTES_MAX = 256 * 1024;

/** The file is private, because slow-request events contain keys. */
const FILE = { mode: 0o600 };

/** Persists the recent log events of one node. */
export class KeptEvents {
  readonly #path: string;
  readonly #tail: LogTail;
  readonly #clock: Pick<Clock, 'after'>;
  /** Set while a write is scheduled or in progress. */
  #timer: Timer | undefined;
  /** Whether an event was logged since the last write began. */
  #isDirty = false;

  private constructor(path: string, tail: LogTail, clock: Pick<Clock, 'after'>) {
    this.#path = path;
    this.#tail = tail;
    this.#clock = clock;
  }

  /** Loads the events of earlier runs into `tail`. */
  static async open(
    dataDir: string,
    tail: LogTail,
    clock: Pick<Clock, 'after'>,
  ): Promise<KeptEvents> {
    const path = join(dataDir, 'events');
    // The file is missing on the first start. An unreadable file is replaced later.
    const text = await readFile(path, 'utf8').catch(() => '');
    tail.restore(text.slice(-EVENTS_FILE_BYTES_MAX).split('\n').flatMap(readEvent));
    return new KeptEvents(path, tail, clock);
  }

  /** Starts persisting events. Called once the node owns the data directory. */
  begin(): void {
    this.#tail.onRecorded = this.#onLogged;
    process.on('exit', this.close);
    this.#onLogged('info');
  }

  /** Writes the events synchronously and stops persisting. */
  readonly close = (): void => {
    process.off('exit', this.close);
    this.#tail.onRecorded = undefined;
    this.#writeNow();
  };

  readonly #onLogged = (level: LogLevel): void => {
    this.#isDirty = true;
    const delayMs = level === 'error' ? 0 : WRITE_DELAY_MS;
    this.#timer ??= this.#clock.after(delayMs, () => void this.#write());
  };

  async #write(): Promise<void> {
    const timer = this.#timer;
    const draft = `${this.#path}.tmp`;
    this.#isDirty = false;
    try {
      await writeFile(draft, this.#text(), FILE);
      // If the timer has changed, a newer version was written meanwhile.
      if (this.#timer === timer) await rename(draft, this.#path);
    } catch {
      // Components that depend on the disk report that it is full or broken.
    }
    if (this.#timer !== timer) return;
    this.#timer = undefined;
    if (this.#isDirty) this.#onLogged('info');
  }

  #writeNow(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
    try {
      writeFileSync(this.#path, this.#text(), FILE);
    } catch {
      // Components that depend on the disk report that it is full or broken.
    }
  }

  #text(): string {
    const lines = this.#tail.events().map((event) => `${JSON.stringify(event)}\n`);
    let sizeBytes = 0;
    const first = lines.findLastIndex((line) => {
      sizeBytes += Buffer.byteLength(line);
      return sizeBytes > EVENTS_FILE_BYTES_MAX;
    });
    return lines.slice(first + 1).join('');
  }
}

/** Parses one line into an event. Returns none if the line is truncated or corrupt. */
function readEvent(line: string): readonly LoggedEvent[] {
  try {
    const { atMs, level, event, fields } = JSON.parse(line) as Partial<LoggedEvent>;
    const isEvent = typeof atMs === 'number' && typeof event === 'string';
    if (!isEvent || level === undefined || !LOG_LEVELS.includes(level)) return [];
    JSON.parse(String(fields));
    return [{ atMs, level, event, fields: String(fields) }];
  } catch {
    return [];
  }
}
