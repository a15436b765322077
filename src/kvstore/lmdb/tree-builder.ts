/**
 * Builds an LMDB tree bottom-up from sorted pairs: full leaves, and the branches above them.
 * pages.ts describes the page layout.
 *
 *   branch     [ a  m ]  <- open: one page per level
 *   leaves   [ a d ] [ m p ] [ t <- open
 *
 * A full page is closed: it gets a page number, is appended to the file, and becomes a child of the
 * level above. Memory use does not grow with the tree.
 *
 * Invariant: a branch has at least two children. Otherwise LMDB aborts the process.
 */

import { assert } from '../../base/assert.ts';
import { compareBytes, copyInto } from '../map/slabs.ts';
import { CHECKSUM_BYTES } from './checksum.ts';
import type { PageFile } from './page-file.ts';
import {
  BRANCH,
  FLAGS_OFFSET,
  LEAF,
  LOWER_OFFSET,
  NEW_PAGE_BYTES,
  NODE_HEADER_BYTES,
  OVERFLOW,
  OVERFLOW_NODE,
  OVERFLOW_POINTER_BYTES,
  PAGE_HEADER_BYTES,
  TREE_BYTES,
  UPPER_OFFSET,
} from './pages.ts';

/** Size of one entry in the offset array at the start of a page. */
const SLOT_BYTES = 2;

/** The largest node, such that two fit in a page. Larger data goes to overflow pages. */
const NODE_BYTES_MAX = (NEW_PAGE_BYTES - PAGE_HEADER_BYTES) / 2 - SLOT_BYTES;

const NO_KEY = Buffer.alloc(0);

/** A page being built. Nodes grow down from its end, and their offsets up from its start. */
export class PageBuilder {
  readonly bytes: Buffer = Buffer.alloc(NEW_PAGE_BYTES);
  count = 0;
  /** Where the last node begins. */
  upper: number = NEW_PAGE_BYTES;
  /** For a branch, the key of its first child, which the page itself does not store. */
  firstKey: Buffer = NO_KEY;

  hasSpace(nodeBytes: number): boolean {
    const lower = PAGE_HEADER_BYTES + SLOT_BYTES * (this.count + 1);
    return lower + even(nodeBytes) <= this.upper;
  }

  /**
   * Adds a node, which must fit. `headLow` and `headHigh` are the node's first 48 bits: the data
   * size and flags, or a child's page number.
   * @returns the offset at which to write the node's data
   */
  add(headLow: number, headHigh: number, key: Buffer, dataBytes: number): number {
    const { bytes } = this;
    const start = this.upper - even(NODE_HEADER_BYTES + key.length + dataBytes);
    const slotsEnd = PAGE_HEADER_BYTES + SLOT_BYTES * (this.count + 1);
    assert(start >= slotsEnd, 'a node fits in its page', key.length, dataBytes);
    bytes.writeUInt16LE(start - PAGE_HEADER_BYTES, PAGE_HEADER_BYTES + SLOT_BYTES * this.count);
    bytes.writeUInt32LE(headLow, start);
    bytes.writeUInt16LE(headHigh, start + 4);
    bytes.writeUInt16LE(key.length, start + 6);
    copyInto(bytes, start + NODE_HEADER_BYTES, key);
    this.upper = start;
    this.count += 1;
    return start + NODE_HEADER_BYTES + key.length;
  }

  /** Returns the key of a node, as a view. */
  keyAt(slot: number): Buffer {
    const start = this.#nodeAt(slot) + NODE_HEADER_BYTES;
    return this.bytes.subarray(start, start + this.bytes.readUInt16LE(start - 2));
  }

  /** Compares a key with the last node's key. Positive if `key` sorts after it. */
  compareToLast(key: Buffer): number {
    const start = this.upper + NODE_HEADER_BYTES;
    const lastBytes = this.bytes.readUInt16LE(start - 2);
    return compareBytes(key, 0, key.length, this.bytes, start, lastBytes);
  }

  /** Removes and returns the last child of a branch. */
  takeChild(): { readonly key: Buffer; readonly child: number } {
    const { bytes, upper } = this;
    const key = Buffer.from(this.keyAt(this.count - 1));
    this.count -= 1;
    this.upper = this.#nodeAt(this.count - 1);
    return { key, child: bytes.readUInt32LE(upper) + bytes.readUInt16LE(upper + 4) * 2 ** 32 };
  }

  /** Completes the page by writing its header. */
  close(kind: number, number: number, transaction: number): Buffer {
    const { bytes } = this;
    writePageHeader(bytes, 0, kind, number, transaction);
    bytes.writeUInt16LE(SLOT_BYTES * this.count, LOWER_OFFSET);
    bytes.writeUInt16LE(this.upper - PAGE_HEADER_BYTES, UPPER_OFFSET);
    return bytes;
  }

  /** Starts the next page in the same memory. */
  clear(): void {
    this.count = 0;
    this.upper = NEW_PAGE_BYTES;
  }

  #nodeAt(slot: number): number {
    return PAGE_HEADER_BYTES + this.bytes.readUInt16LE(PAGE_HEADER_BYTES + SLOT_BYTES * slot);
  }
}

/** Builds one tree from sorted pairs. */
export class TreeBuilder {
  readonly #file: PageFile;
  readonly #transaction: number;
  /** The open page of each level, starting with the leaf. */
  readonly #levels: PageBuilder[] = [new PageBuilder()];
  #branchPages = 0;
  #leafPages = 0;
  #overflowPages = 0;
  #pairCount = 0;

  /** @param transaction the LMDB transaction ID to write into the pages */
  constructor(file: PageFile, transaction: number) {
    this.#file = file;
    this.#transaction = transaction;
  }

  /** Copies a pair into the tree. @returns false if its key is not greater than the last one */
  put(key: Buffer, value: Buffer, checksum: number): boolean {
    const leaf = this.#levels[0]!;
    if (leaf.count > 0 && leaf.compareToLast(key) <= 0) return false;
    this.#pairCount += 1;
    const recordBytes = CHECKSUM_BYTES + value.length;
    const nodeBytes = NODE_HEADER_BYTES + key.length + recordBytes;
    if (nodeBytes > NODE_BYTES_MAX) {
      this.#putOverflow(leaf, key, value, checksum);
      return true;
    }
    if (!leaf.hasSpace(nodeBytes)) this.#close(0);
    const start = leaf.add(recordBytes, 0, key, recordBytes);
    leaf.bytes.writeUInt32BE(checksum, start);
    copyInto(leaf.bytes, start + CHECKSUM_BYTES, value);
    return true;
  }

  /** Completes the tree. @returns its record (pages.ts); undefined if it is empty */
  end(): Buffer | undefined {
    if (this.#pairCount === 0) return undefined;
    // Closing a page can add a level.
    for (let level = 0; level < this.#levels.length - 1; level += 1) this.#close(level);
    const depth = this.#levels.length;
    const root = this.#write(depth - 1);
    const record = Buffer.alloc(TREE_BYTES);
    record.writeUInt16LE(depth, 6);
    const counts = [this.#branchPages, this.#leafPages, this.#overflowPages, this.#pairCount, root];
    for (const [slot, count] of counts.entries()) writeNumber(record, 8 + 8 * slot, count);
    return record;
  }

  /** Adds a pair whose value goes to overflow pages. */
  #putOverflow(leaf: PageBuilder, key: Buffer, value: Buffer, checksum: number): void {
    const recordBytes = CHECKSUM_BYTES + value.length;
    const pageCount = Math.ceil((PAGE_HEADER_BYTES + recordBytes) / NEW_PAGE_BYTES);
    const number = this.#file.reserve(pageCount);
    const { bytes, offset } = this.#file;
    writePageHeader(bytes, offset, OVERFLOW, number, this.#transaction);
    bytes.writeUInt32LE(pageCount, offset + LOWER_OFFSET);
    const end = offset + PAGE_HEADER_BYTES + recordBytes;
    bytes.writeUInt32BE(checksum, offset + PAGE_HEADER_BYTES);
    bytes.set(value, end - value.length);
    bytes.fill(0, end, offset + pageCount * NEW_PAGE_BYTES);
    this.#overflowPages += pageCount;
    if (!leaf.hasSpace(NODE_HEADER_BYTES + key.length + OVERFLOW_POINTER_BYTES)) this.#close(0);
    const start = leaf.add(recordBytes, OVERFLOW_NODE, key, OVERFLOW_POINTER_BYTES);
    writeNumber(leaf.bytes, start, number);
    writeNumber(leaf.bytes, start + 8, this.#transaction);
    writeNumber(leaf.bytes, start + 16, pageCount);
  }

  /** Writes the open page of a level, and adds it as a child to the level above. */
  #close(level: number): void {
    const page = this.#levels[level]!;
    const key = level === 0 ? Buffer.from(page.keyAt(0)) : page.firstKey;
    const child = this.#write(level);
    page.clear();
    const above = level + 1;
    this.#levels[above] ??= new PageBuilder();
    const branch = this.#levels[above]!;
    if (branch.hasSpace(NODE_HEADER_BYTES + key.length)) {
      addChild(branch, key, child);
      return;
    }
    // Move this branch's last child to the next branch, so that the next one has two children.
    const moved = branch.takeChild();
    this.#close(above);
    addChild(branch, moved.key, moved.child);
    addChild(branch, key, child);
  }

  /** Appends the open page of a level to the file. @returns its page number */
  #write(level: number): number {
    const page = this.#levels[level]!;
    if (level === 0) assert(page.count >= 1, 'a leaf is not empty');
    else assert(page.count >= 2, 'a branch has at least two children', page.count, level);
    const number = this.#file.reserve(1);
    const { bytes, offset } = this.#file;
    const kind = level === 0 ? LEAF : BRANCH;
    bytes.set(page.close(kind, number, this.#transaction), offset);
    if (level === 0) this.#leafPages += 1;
    else this.#branchPages += 1;
    return number;
  }
}

function addChild(branch: PageBuilder, key: Buffer, child: number): void {
  if (branch.count === 0) branch.firstKey = key;
  const written = branch.count === 0 ? NO_KEY : key;
  branch.add(child % 2 ** 32, Math.floor(child / 2 ** 32), written, 0);
}

function writePageHeader(
  bytes: Buffer,
  offset: number,
  kind: number,
  number: number,
  transaction: number,
): void {
  writeNumber(bytes, offset, number);
  writeNumber(bytes, offset + 8, transaction);
  bytes.writeUInt16LE(0, offset + FLAGS_OFFSET - 2);
  bytes.writeUInt16LE(kind, offset + FLAGS_OFFSET);
}

/** Writes a little-endian u64. */
function writeNumber(bytes: Buffer, offset: number, value: number): void {
  bytes.writeUInt32LE(value % 2 ** 32, offset);
  bytes.writeUInt32LE(Math.floor(value / 2 ** 32), offset + 4);
}

/** Nodes begin at even offsets. */
function even(sizeBytes: number): number {
  return sizeBytes + (sizeBytes & 1);
}
