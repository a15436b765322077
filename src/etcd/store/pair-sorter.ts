/**
 * An external merge sort for pairs, in bounded memory. Each full buffer is sorted and written to a
 * file as a run, and the runs are merged at the end. Each file is unlinked at once, so a process
 * that is killed leaves none behind.
 *
 *   pair   pair size u32 | key size u32 | key | rest
 *
 * Pairs with equal keys are ordered by `rest`.
 */

import { closeSync, openSync, readSync, unlinkSync, writeFileSync } from 'node:fs';
import { compareBytes } from '../../kvstore/map/slabs.ts';
import { readWord, SORTED_ENTRIES_MAX, sortEntries } from '../../kvstore/map/sort-entries.ts';

/** Size of the buffer in which a run is sorted. */
const RUN_BYTES = 64 * 1024 * 1024;

/** Size of each read from a run. */
const READ_BYTES = 1024 * 1024;

const HEADER_BYTES = 8;

/** Collects pairs and yields them in sorted order. */
export class PairSorter {
  /** The buffer in which `reserve` allocates space. */
  bytes: Buffer = Buffer.alloc(0);
  readonly #path: string;
  readonly #runBytes: number;
  #offsets: number[] = [];
  #used = 0;
  readonly #runs: number[] = [];

  /** @param path an unused path, at which each run's file is created */
  constructor(path: string, runBytes = RUN_BYTES) {
    this.#path = path;
    this.#runBytes = runBytes;
  }

  /** Adds a pair. Both buffers are copied. */
  put(key: Buffer, rest: Buffer): void {
    const offset = this.reserve(key.length, rest.length);
    this.bytes.set(key, offset);
    this.bytes.set(rest, offset + key.length);
  }

  /** Reserves space for a pair. @returns the offset for the key, which `rest` directly follows */
  reserve(keyBytes: number, restBytes: number): number {
    const pairBytes = HEADER_BYTES + keyBytes + restBytes;
    const isFull = this.#offsets.length === SORTED_ENTRIES_MAX;
    if (isFull || this.#used + pairBytes > this.bytes.length) this.#growOrSpill(pairBytes, isFull);
    const offset = this.#used;
    this.bytes.writeUInt32LE(pairBytes, offset);
    this.bytes.writeUInt32LE(keyBytes, offset + 4);
    this.#offsets.push(offset);
    this.#used = offset + pairBytes;
    return offset + HEADER_BYTES;
  }

  /** Yields all pairs in order. Call it after the last `put`. */
  *pairs(): Generator<SortedPair, void> {
    const cursors = [readBuffered(this.bytes, this.#sorted()), ...this.#runs.map(readRun)]
      .map((next) => new SortedPair(next))
      .filter((pair) => pair.advance());
    cursors.sort(compare);
    for (let least = cursors[0]; least !== undefined; least = cursors[0]) {
      yield least;
      if (least.advance()) sinkFirst(cursors);
      else cursors.shift();
    }
  }

  /** Frees the temporary files. */
  close(): void {
    for (const run of this.#runs) closeSync(run);
    this.#runs.length = 0;
    this.bytes = Buffer.alloc(0);
  }

  /** Grows the buffer while it is below the run size, and otherwise writes it out as a run. */
  #growOrSpill(pairBytes: number, isFull: boolean): void {
    const wanted = Math.max(this.bytes.length * 4, this.#used + pairBytes);
    const larger = Math.max(pairBytes, Math.min(this.#runBytes, wanted), 64 * 1024);
    if (this.bytes.length < larger && !isFull) {
      const bytes = Buffer.allocUnsafeSlow(larger);
      this.bytes.copy(bytes, 0, 0, this.#used);
      this.bytes = bytes;
      if (this.#used + pairBytes <= larger) return;
    }
    const run = openSync(this.#path, 'wx+', 0o600);
    this.#runs.push(run);
    unlinkSync(this.#path);
    const next = readBuffered(this.bytes, this.#sorted());
    const out = Buffer.allocUnsafe(Math.max(READ_BYTES, pairBytes));
    let used = 0;
    for (let offset = next.offset(); offset >= 0; offset = next.offset()) {
      const { bytes } = next;
      const end = offset + bytes.readUInt32LE(offset);
      if (used + end - offset > out.length) {
        writeFileSync(run, out.subarray(0, used));
        used = 0;
      }
      if (end - offset > out.length) writeFileSync(run, bytes.subarray(offset, end));
      else used += bytes.copy(out, used, offset, end);
    }
    writeFileSync(run, out.subarray(0, used));
    if (this.bytes.length < pairBytes) this.bytes = Buffer.allocUnsafeSlow(larger);
    this.#offsets = [];
    this.#used = 0;
  }

  /** Returns the offsets of the buffered pairs in sorted order. */
  #sorted(): Int32Array {
    const { bytes } = this;
    const keyBytes = (pair: number): number => bytes.readUInt32LE(pair + 4);
    return sortEntries(this.#offsets, {
      compare: (pair, other) => comparePairs(bytes, pair, bytes, other),
      commonBytes: (pair, other) => {
        const most = Math.min(keyBytes(pair), keyBytes(other));
        const [from, otherFrom] = [pair + HEADER_BYTES, other + HEADER_BYTES];
        let common = 0;
        while (common < most && bytes[from + common] === bytes[otherFrom + common]) common += 1;
        return common;
      },
      wordAt: (pair, offset) =>
        readWord(bytes, pair + HEADER_BYTES + offset, keyBytes(pair) - offset),
      keyBytes,
    });
  }
}

/** A source of pairs. Each pair is at an offset in `bytes`, which may change between pairs. */
type PairSource = {
  bytes: Buffer;
  /** Returns the offset of the next pair, or -1 at the end. */
  readonly offset: () => number;
};

/** A cursor on a pair, read in place. Its contents are valid until it advances. */
export class SortedPair {
  bytes: Buffer = Buffer.alloc(0);
  offset = 0;
  readonly #source: PairSource;

  constructor(source: PairSource) {
    this.#source = source;
  }

  get keyStart(): number {
    return this.offset + HEADER_BYTES;
  }

  /** The offset where the key ends and the rest begins. */
  get keyEnd(): number {
    return this.offset + HEADER_BYTES + this.bytes.readUInt32LE(this.offset + 4);
  }

  /** The key, as a view. */
  get key(): Buffer {
    return this.bytes.subarray(this.keyStart, this.keyEnd);
  }

  /** The bytes after the key, as a view. */
  get rest(): Buffer {
    return this.bytes.subarray(this.keyEnd, this.offset + this.bytes.readUInt32LE(this.offset));
  }

  /** Advances to the next pair; returns false at the end. */
  advance(): boolean {
    this.offset = this.#source.offset();
    this.bytes = this.#source.bytes;
    return this.offset >= 0;
  }
}

/** Returns a source for the pairs in memory. */
function readBuffered(bytes: Buffer, offsets: Int32Array): PairSource {
  let slot = 0;
  const offset = (): number => {
    slot += 1;
    return slot > offsets.length ? -1 : offsets[slot - 1]!;
  };
  return { bytes, offset };
}

/** Reads a run from its file. */
function readRun(run: number): PairSource {
  let offset = 0;
  let used = 0;
  let fileOffset = 0;
  /** Buffers at least `sizeBytes` bytes. Returns false if the file ends first. */
  const fill = (sizeBytes: number): boolean => {
    if (used - offset >= sizeBytes) return true;
    const isLarge = sizeBytes > source.bytes.length;
    const next = isLarge ? Buffer.allocUnsafe(Math.max(READ_BYTES, sizeBytes)) : source.bytes;
    used = source.bytes.copy(next, 0, offset, used);
    for (let readBytes = 1; readBytes > 0 && used < next.length; used += readBytes) {
      readBytes = readSync(run, next, used, next.length - used, fileOffset);
      fileOffset += readBytes;
    }
    source.bytes = next;
    offset = 0;
    return used >= sizeBytes;
  };
  const source: PairSource = {
    bytes: Buffer.alloc(0),
    offset: () => {
      if (!fill(HEADER_BYTES)) return -1;
      const pairBytes = source.bytes.readUInt32LE(offset);
      fill(pairBytes);
      offset += pairBytes;
      return offset - pairBytes;
    },
  };
  return source;
}

/** Moves the first cursor to its position in an otherwise sorted array. */
function sinkFirst(cursors: SortedPair[]): void {
  const first = cursors[0]!;
  let low = 1;
  let high = cursors.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (compare(cursors[middle]!, first) < 0) low = middle + 1;
    else high = middle;
  }
  for (let slot = 1; slot < low; slot += 1) cursors[slot - 1] = cursors[slot]!;
  cursors[low - 1] = first;
}

function compare(a: SortedPair, b: SortedPair): number {
  return comparePairs(a.bytes, a.offset, b.bytes, b.offset);
}

function comparePairs(bytes: Buffer, pair: number, otherBytes: Buffer, other: number): number {
  const key = pair + HEADER_BYTES;
  const keyBytes = bytes.readUInt32LE(pair + 4);
  const otherKey = other + HEADER_BYTES;
  const otherKeyBytes = otherBytes.readUInt32LE(other + 4);
  const byKey = compareBytes(bytes, key, keyBytes, otherBytes, otherKey, otherKeyBytes);
  if (byKey !== 0) return byKey;
  const rest = key + keyBytes;
  const restBytes = pair + bytes.readUInt32LE(pair) - rest;
  const otherRest = otherKey + otherKeyBytes;
  const otherRestBytes = other + otherBytes.readUInt32LE(other) - otherRest;
  return compareBytes(bytes, rest, restBytes, otherBytes, otherRest, otherRestBytes);
}
