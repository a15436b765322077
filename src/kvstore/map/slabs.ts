/**
 * Stores writes as consecutive records in slabs of shared memory, in write order. The number of
 * heap objects stays small however many writes there are, and the writer thread (lmdb/writer.ts)
 * reads the same memory.
 *
 *   word  field
 *   0     table; STALE is set when a later record holds the same key
 *   1     key length in bytes
 *   2     value length in bytes; DELETED for a deletion
 *   3     the key, then the value; padded to whole words
 *
 * A record's address is its slab's number times the words per slab, plus its word offset. The value
 * of a large record continues in the following slabs.
 *
 * The Records class returns copies of keys and values, because slabs are reused.
 */

import type { Table } from '../../../include/kvstore.ts';
import { assert } from '../../base/assert.ts';
import { copyFrom } from './copy-from.ts';
import { SLAB_BYTES, type Slab, SlabPool, slabOver } from './slab-pool.ts';
import { readWord } from './sort-entries.ts';

/** Size of a word, the unit in which records are aligned and slabs are measured. */
export const WORD_BYTES = 4;
const SLAB_WORDS = SLAB_BYTES / WORD_BYTES;
const SLAB_SHIFT = Math.log2(SLAB_WORDS);
const WORD_MASK = SLAB_WORDS - 1;

/** Shared, because each new empty buffer has an ArrayBuffer of its own. */
const EMPTY = Buffer.alloc(0);

/** Larger records are split at slab boundaries, so that no slab is left half empty. */
const SHARED_WORDS_MAX = SLAB_WORDS / 4;

const KEY_BYTES_WORD = 1;
const VALUE_BYTES_WORD = 2;
/** Where the key starts. */
const KEY_WORD = 3;
const KEY_OFFSET = KEY_WORD * WORD_BYTES;

const TABLE_MASK = 0xff;
const STALE = 0x100;
const DELETED = -1;

/** Up to this many bytes are copied in a loop, which is faster than a native call. */
const LOOP_BYTES_MAX = 24;

/**
 * Copies of at least this many bytes use `fill`. With shared memory, `set` copies byte by byte if
 * source and target are aligned differently, which takes 13 times as long for 4 kB.
 */
const FILL_BYTES_MIN = 192;

/** The first bytes of a value, which `SharedRecords.tailBytes` leaves out. */
export const VALUE_HEAD_BYTES = 4_096;

/** Records in the form that is passed to another thread. */
export type SharedRecords = {
  /** The number of records, including stale ones. */
  readonly count: number;
  /** How many of them are deletions. */
  readonly deletionCount: number;
  /** Total size of the records. */
  readonly sizeBytes: number;
  /** The part of that size which lies beyond the first VALUE_HEAD_BYTES of a value. */
  readonly tailBytes?: number;
  readonly slabs: readonly SharedArrayBuffer[];
  /** While this stays the same, the slabs of earlier records are still in use or in their pool. */
  readonly dropCount?: number;
  /** The number of words in use, per slab. */
  readonly usedWords: readonly number[];
};

/** Called for each record. Key and value are views, valid only during the call. */
export type VisitRecord = (table: Table, key: Uint8Array, value: Uint8Array | undefined) => void;

/** The append-only record storage of one overlay. */
export class Records {
  readonly #pool: SlabPool;
  readonly #slabs: Slab[] = [];
  readonly #usedWords: number[] = [];
  #usedBytes = 0;
  #tailBytes = 0;
  #count = 0;
  #deletionCount = 0;
  /** Buffer in which `visitAt` reassembles a value that spans slabs. */
  #whole = Buffer.alloc(0);

  /** @param pool supplies the slabs and takes them back */
  constructor(pool: SlabPool = new SlabPool()) {
    this.#pool = pool;
  }

  /** Opens records that another thread has shared, for reading only. */
  static fromShared({ slabs, usedWords }: SharedRecords): Records {
    const records = new Records();
    for (const [slot, memory] of slabs.entries()) {
      records.#slabs.push(slabOver(memory));
      records.#usedWords.push(usedWords[slot]!);
    }
    return records;
  }

  /** Total size of the records. */
  get sizeBytes(): number {
    return this.#usedBytes;
  }

  /**
   * Appends a record; both buffers are borrowed.
   * @param value undefined for a deletion
   * @returns its address
   */
  add(table: Table, key: Uint8Array, value: Uint8Array | undefined): number {
    const valueBytes = value === undefined ? 0 : value.length;
    const recordWords = wordsOf(key.length, valueBytes);
    const isSplit = recordWords > SHARED_WORDS_MAX;
    const slot = this.#slabFor(isSplit ? wordsOf(key.length, 0) : recordWords);
    const word = this.#usedWords[slot]!;
    this.#use(slot, word + recordWords);
    this.#usedBytes += recordWords * WORD_BYTES;
    this.#tailBytes += Math.max(0, valueBytes - VALUE_HEAD_BYTES);
    this.#count += 1;
    if (value === undefined) this.#deletionCount += 1;
    const { words, bytes } = this.#slabs[slot]!;
    words[word] = table;
    words[word + KEY_BYTES_WORD] = key.length;
    words[word + VALUE_BYTES_WORD] = value === undefined ? DELETED : valueBytes;
    const start = word * WORD_BYTES + KEY_OFFSET;
    copyInto(bytes, start, key);
    if (isSplit) this.#copyAcrossSlabs(slot, start + key.length, value!);
    else if (value !== undefined) copyInto(bytes, start + key.length, value);
    return (slot << SLAB_SHIFT) | word;
  }

  /** Marks a record as superseded by a later record with the same key. */
  markStale(address: number): void {
    this.#slabOf(address).words[address & WORD_MASK]! |= STALE;
  }

  /** Returns a copy of a record's key. */
  keyAt(address: number): Buffer {
    return copyOf(this.#slabOf(address).bytes, keyStart(address), this.keyBytesAt(address));
  }

  /** Returns a copy of a record's value, or undefined for a deletion. */
  valueAt(address: number): Buffer | undefined {
    const { words, bytes } = this.#slabOf(address);
    const word = address & WORD_MASK;
    const valueBytes = words[word + VALUE_BYTES_WORD]!;
    if (valueBytes === DELETED) return undefined;
    const start = keyStart(address) + words[word + KEY_BYTES_WORD]!;
    if (start + valueBytes <= SLAB_BYTES) return copyOf(bytes, start, valueBytes);
    return this.#join(address, start, Buffer.allocUnsafe(valueBytes));
  }

  /** Returns the addresses of the records that no later one supersedes, in write order. */
  newestAddresses(): number[] {
    const addresses: number[] = [];
    let word = 0;
    for (const [slot, { words }] of this.#slabs.entries()) {
      while (word < this.#usedWords[slot]!) {
        if ((words[word]! & STALE) === 0) addresses.push((slot << SLAB_SHIFT) | word);
        const valueBytes = Math.max(0, words[word + VALUE_BYTES_WORD]!);
        word += wordsOf(words[word + KEY_BYTES_WORD]!, valueBytes);
      }
      // The next slab may begin with the rest of a split record.
      word = Math.max(0, word - SLAB_WORDS);
    }
    return addresses;
  }

  /** Visits one record without copying it. */
  visitAt(address: number, visit: VisitRecord): void {
    const { memory, words } = this.#slabOf(address);
    const key = new Uint8Array(memory, keyStart(address), this.keyBytesAt(address));
    const start = keyStart(address) + key.length;
    const valueBytes = words[(address & WORD_MASK) + VALUE_BYTES_WORD]!;
    const table = this.tableAt(address);
    if (valueBytes === DELETED) return visit(table, key, undefined);
    if (start + valueBytes <= SLAB_BYTES) {
      return visit(table, key, new Uint8Array(memory, start, valueBytes));
    }
    if (this.#whole.length < valueBytes) this.#whole = Buffer.alloc(valueBytes);
    visit(table, key, this.#join(address, start, this.#whole.subarray(0, valueBytes)));
  }

  tableAt(address: number): Table {
    return (this.#slabOf(address).words[address & WORD_MASK]! & TABLE_MASK) as Table;
  }

  isDeletion(address: number): boolean {
    const { words } = this.#slabOf(address);
    return words[(address & WORD_MASK) + VALUE_BYTES_WORD] === DELETED;
  }

  /** Returns whether a record has this key. */
  hasKey(address: number, key: Uint8Array): boolean {
    const { words, bytes } = this.#slabOf(address);
    if (words[(address & WORD_MASK) + KEY_BYTES_WORD] !== key.length) return false;
    const start = keyStart(address);
    for (let at = 0; at < key.length; at += 1) if (bytes[start + at] !== key[at]) return false;
    return true;
  }

  /** Compares a record's key with `key`. Negative if the record's key sorts first. */
  compareKey(address: number, key: Uint8Array): number {
    const { bytes } = this.#slabOf(address);
    const start = keyStart(address);
    return compareBytes(bytes, start, this.keyBytesAt(address), key, 0, key.length);
  }

  /** Compares the keys of two records. */
  compareKeys(address: number, other: number): number {
    const { bytes } = this.#slabOf(address);
    const start = keyStart(address);
    const { bytes: otherBytes } = this.#slabOf(other);
    const size = this.keyBytesAt(address);
    return compareBytes(bytes, start, size, otherBytes, keyStart(other), this.keyBytesAt(other));
  }

  /** Returns the length of the common prefix of two records' keys. */
  commonBytes(address: number, other: number): number {
    const { bytes } = this.#slabOf(address);
    const start = keyStart(address);
    const { bytes: otherBytes } = this.#slabOf(other);
    const otherStart = keyStart(other);
    const most = Math.min(this.keyBytesAt(address), this.keyBytesAt(other));
    let common = 0;
    while (common < most && bytes[start + common] === otherBytes[otherStart + common]) common += 1;
    return common;
  }

  /** Returns four bytes of a record's key, starting at `offset`, as `readWord` reads them. */
  keyWordAt(address: number, offset: number): number {
    const { bytes } = this.#slabOf(address);
    return readWord(bytes, keyStart(address) + offset, this.keyBytesAt(address) - offset);
  }

  keyBytesAt(address: number): number {
    return this.#slabOf(address).words[(address & WORD_MASK) + KEY_BYTES_WORD]!;
  }

  /** Returns the records for another thread to read. Do not add records while it reads. */
  share(): SharedRecords {
    return {
      count: this.#count,
      tailBytes: this.#tailBytes,
      deletionCount: this.#deletionCount,
      sizeBytes: this.sizeBytes,
      slabs: this.#slabs.map(({ memory }) => memory),
      dropCount: this.#pool.dropCount,
      usedWords: [...this.#usedWords],
    };
  }

  /** Removes all records, and returns their slabs to the pool. */
  clear(): void {
    this.#pool.release(this.#slabs);
    this.#slabs.length = 0;
    this.#usedWords.length = 0;
    this.#usedBytes = 0;
    this.#count = 0;
    this.#tailBytes = 0;
    this.#deletionCount = 0;
  }

  #slabOf(address: number): Slab {
    return this.#slabs[address >>> SLAB_SHIFT]!;
  }

  /** Returns the slot of a slab with at least `words` contiguous free words. */
  #slabFor(words: number): number {
    const last = this.#slabs.length - 1;
    if (last >= 0 && words <= SLAB_WORDS - this.#usedWords[last]!) return last;
    return this.#addSlab();
  }

  #addSlab(): number {
    const slot = this.#slabs.length;
    assert(slot < 2 ** (31 - SLAB_SHIFT), 'a slab address fits in 31 bits', slot);
    this.#slabs.push(this.#pool.take());
    this.#usedWords.push(0);
    return slot;
  }

  /** Marks a slab as used up to `endWord`, and adds slabs if that is past its end. */
  #use(slot: number, endWord: number): void {
    let last = slot;
    let end = endWord;
    for (; end > SLAB_WORDS; end -= SLAB_WORDS) {
      this.#usedWords[last] = SLAB_WORDS;
      last = this.#addSlab();
    }
    this.#usedWords[last] = end;
  }

  /** Copies a value across slabs, starting at byte `start` of the first. */
  #copyAcrossSlabs(slot: number, start: number, value: Uint8Array): void {
    let offset = start;
    let at = 0;
    for (let next = slot; at < value.length; next += 1) {
      const piece = value.subarray(at, at + SLAB_BYTES - offset);
      copyInto(this.#slabs[next]!.bytes, offset, piece);
      at += piece.length;
      offset = 0;
    }
  }

  /** Fills `value` from consecutive slabs, starting at byte `start` of the record's slab. */
  #join(address: number, start: number, value: Buffer): Buffer {
    let offset = start;
    let at = 0;
    for (let slot = address >>> SLAB_SHIFT; at < value.length; slot += 1) {
      const piece = this.#slabs[slot]!.bytes.subarray(offset, offset + value.length - at);
      copyInto(value, at, piece);
      at += piece.length;
      offset = 0;
    }
    return value;
  }
}

/** Returns the byte offset of a record's key within its slab. */
function keyStart(address: number): number {
  return (address & WORD_MASK) * WORD_BYTES + KEY_OFFSET;
}

/** Returns the 32-bit FNV-1a hash of a key, with a final mixing step. */
export function hashKey(key: Uint8Array): number {
  let hash = 0x811c_9dc5 | 0;
  for (let at = 0; at < key.length; at += 1) {
    hash = Math.imul(hash ^ key[at]!, 0x0100_0193);
  }
  // Mix the high bits into the low bits, which select the slot.
  return hash ^ (hash >>> 15);
}

function wordsOf(keyBytes: number, valueBytes: number): number {
  return KEY_WORD + ((keyBytes + valueBytes + WORD_BYTES - 1) >>> 2);
}

/** Copies `from` into `bytes` at `start`, using the fastest method for its size. */
export function copyInto(bytes: Buffer, start: number, from: Uint8Array): void {
  if (from.length >= FILL_BYTES_MIN) bytes.fill(from, start, start + from.length);
  else if (from.length > LOOP_BYTES_MAX) bytes.set(from, start);
  else for (let at = 0; at < from.length; at += 1) bytes[start + at] = from[at]!;
}

function copyOf(bytes: Buffer, start: number, sizeBytes: number): Buffer {
  return sizeBytes === 0 ? EMPTY : copyFrom(bytes, start, Buffer.allocUnsafe(sizeBytes));
}

/** Compares two byte ranges. Negative if the first sorts first. */
export function compareBytes(
  a: Uint8Array,
  aStart: number,
  aBytes: number,
  b: Uint8Array,
  bStart: number,
  bBytes: number,
): number {
  const common = Math.min(aBytes, bBytes);
  for (let at = 0; at < common; at += 1) {
    const order = a[aStart + at]! - b[bStart + at]!;
    if (order !== 0) return order;
  }
  return aBytes - bBytes;
}
