/**
 * The trace of a run: a hash over all events, and the most recent lines of each host for debugging.
 *
 * The hash consumes numbers and bytes in order, so two runs of a seed that differ anywhere have
 * different hashes. Lines are formatted lazily.
 */

import { crc32 } from 'node:zlib';

/** The default number of lines kept per host. */
export const LINES_MAX = 60;

type Line = { readonly atMs: number; readonly text: () => string };

/** Scratch space for reading a timestamp as two 32-bit words. */
const moment = new Float64Array(1);
const halves = new Uint32Array(moment.buffer);

/** Mixes in one word with a round of MurmurHash3's finalizer, which is far cheaper than zlib. */
function mixWord(hash: number, word: number): number {
  const mixed = Math.imul(hash ^ word, 0x85ebca6b);
  return Math.imul(mixed ^ (mixed >>> 13), 0xc2b2ae35);
}

/** The trace of a run. */
export class Trace {
  /** Called for each line that the hash covers. */
  onNote: (name: string, text: string) => void = () => {};
  readonly #nowMs: () => number;
  readonly #linesMax: number;
  readonly #lines: Map<string, Line[]> = new Map();
  #hash = 0;

  constructor(nowMs: () => number, linesMax: number) {
    this.#nowMs = nowMs;
    this.#linesMax = linesMax;
  }

  /** The hash so far, as eight hexadecimal digits. */
  get hash(): string {
    return (this.#hash >>> 0).toString(16).padStart(8, '0');
  }

  /** Adds an event to the hash. */
  mix(place: number, kind: number, atMs: number): void {
    moment[0] = atMs;
    let hash = this.#hash;
    hash = mixWord(hash, place);
    hash = mixWord(hash, kind);
    hash = mixWord(hash, halves[0]!);
    this.#hash = mixWord(hash, halves[1]!);
  }

  /** Adds bytes or text to the hash. */
  mixBytes(bytes: Buffer | string): void {
    this.#hash = crc32(bytes, this.#hash >>> 0);
  }

  /** Adds a line to a host's trace and to the hash. */
  note(name: string, text: string): void {
    this.mixBytes(text);
    this.onNote(name, text);
    this.line(name, () => text);
  }

  /** Adds a lazily formatted line to a host's trace. The hash does not cover it. */
  line(name: string, text: () => string): void {
    const lines = this.#lines.getOrInsert(name, []);
    lines.push({ atMs: this.#nowMs(), text });
    if (lines.length >= 2 * this.#linesMax) lines.splice(0, lines.length - this.#linesMax);
  }

  /** Formats the most recent lines of each host, oldest first. */
  format(): string {
    const output: string[] = [];
    for (const [name, lines] of this.#lines) {
      output.push(`--- ${name}`);
      for (const { atMs, text } of lines.slice(-this.#linesMax)) {
        output.push(`${atMs.toFixed(3).padStart(10)}  ${text()}`);
      }
    }
    return output.join('\n');
  }
}
