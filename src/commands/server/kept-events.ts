/**
 * What a node remembers of its log, over its restarts: the file `events` in its data directory, an
 * event a line as JSON.
 *
 * It is written whole, KEPT_AFTER_MS after something was logged, in the thread pool: a disk that
 * hangs delays nobody. Only `close` writes synchronously; it also runs when the process
 * exits, so that a fatal error is kept. The file is never synced, so a power failure loses the
 * newest events.
 *
 * Limit: KEPT_BYTES_MAX; beyond it the oldest events are left out.
 */

import { writeFileSync } from 'node:fs';
import { readFile, rename, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { LOG_LEVELS, type LoggedEvent, type LogLevel } from '../../../include/log.ts';
import type { Clock, Timer } from '../../clock.ts';
import type { LogTail } from '../../node/member/log-tail.ts';

/** Milliseconds in which events gather for one write. */
const KEPT_AFTER_MS = 1_000;

/** Bytes of the file. */
export const KEPT_BYTES_MAX = 256 * 1024;

/** Slow requests name keys. */
const FILE = { mode: 0o600 };

/** Keeps the events of one node. */
export class KeptEvents {
  readonly #path: string;
  readonly #tail: LogTail;
  readonly #clock: Pick<Clock, 'after'>;
  /** Runs out, or has and is written for, when there is something to write. */
  #timer: Timer | undefined;
  /** Whether something came since the last write began. */
  #isBehind = false;

  private constructor(path: string, tail: LogTail, clock: Pick<Clock, 'after'>) {
    this.#path = path;
    this.#tail = tail;
    this.#clock = clock;
  }

  /** Has a node remember what it knew before. */
  static async open(
    dataDir: string,
    tail: LogTail,
    clock: Pick<Clock, 'after'>,
  ): Promise<KeptEvents> {
    const path = join(dataDir, 'events');
    // There is none at the first start. One that cannot be read is made anew.
    const text = await readFile(path, 'utf8').catch(() => '');
    tail.restore(text.slice(-KEPT_BYTES_MAX).split('\n').flatMap(readEvent));
    return new KeptEvents(path, tail, clock);
  }

  /** Keeps what is remembered from now on. Called once the directory is this node's. */
  begin(): void {
    this.#tail.onNoted = this.#noted;
    process.on('exit', this.close);
    this.#noted('info');
  }

  /** Writes what is not written yet, and keeps nothing more. */
  readonly close = (): void => {
    process.off('exit', this.close);
    this.#tail.onNoted = undefined;
    this.#writeNow();
  };

  readonly #noted = (level: LogLevel): void => {
    this.#isBehind = true;
    const delayMs = level === 'error' ? 0 : KEPT_AFTER_MS;
    this.#timer ??= this.#clock.after(delayMs, () => void this.#write());
  };

  async #write(): Promise<void> {
    const timer = this.#timer;
    const draft = `${this.#path}.tmp`;
    this.#isBehind = false;
    try {
      await writeFile(draft, this.#text(), FILE);
      // Another one, or none, when newer ones were written meanwhile.
      if (this.#timer === timer) await rename(draft, this.#path);
    } catch {
      // A disk that is full or broken is told of by those who cannot do without it.
    }
    if (this.#timer !== timer) return;
    this.#timer = undefined;
    if (this.#isBehind) this.#noted('info');
  }

  #writeNow(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
    try {
      writeFileSync(this.#path, this.#text(), FILE);
    } catch {
      // As above.
    }
  }

  #text(): string {
    const lines = this.#tail.events().map((event) => `${JSON.stringify(event)}\n`);
    let sizeBytes = 0;
    const first = lines.findLastIndex((line) => {
      sizeBytes += Buffer.byteLength(line);
      return sizeBytes > KEPT_BYTES_MAX;
    });
    return lines.slice(first + 1).join('');
  }
}

/** The event of a line; none where the file was cut off or damaged. */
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
