/**
 * Makes a tree of LMDB from pairs in the order of their keys: leaf after leaf, each full, and the
 * branches above them. pages.ts says how pages lie.
 *
 *   branch     [ a  m ]  <- under way: one page a level
 *   leaves   [ a d ] [ m p ] [ t <- under way
 *
 * A page that is full is closed: it gets its number and its place in the file, and the level above
 * a child. Memory does not grow with the tree.
 *
 * Invariant: a branch has two children at least. LMDB ends the process where one has not.
 */

import { compareBytes, copyInto } from '../map/slabs.ts';
import type { PageFile } from './page-file.ts';
import {
  BRANCH,
  FLAGS_OFFSET,
  LARGE_BYTES,
  LARGE_NODE,
  LEAF,
  LOWER_OFFSET,
  NEW_PAGE_BYTES,
  NODE_HEAD_BYTES,
  OVERFLOW,
  PAGE_HEAD_BYTES,
  TREE_BYTES,
  UPPER_OFFSET,
} from './pages.ts';
import { SEAL_BYTES } from './seal.ts';

/** Bytes of a node's place among the offsets at a page's start. */
const SLOT_BYTES = 2;

/** The largest node: two fit into a page. What is larger has its data in pages of its own. */
const NODE_BYTES_MAX = (NEW_PAGE_BYTES - PAGE_HEAD_BYTES) / 2 - SLOT_BYTES;

const NO_KEY = Buffer.alloc(0);

/** A page under way: nodes lie from its end downwards, their offsets from its start upwards. */
export class PageBuilder {
  readonly bytes: Buffer = Buffer.alloc(NEW_PAGE_BYTES);
  count = 0;
  /** Where the last node begins. */
  upper: number = NEW_PAGE_BYTES;
  /** Of a branch, the key that leads to its first child: the page itself has none there. */
  firstKey: Buffer = NO_KEY;

  hasRoom(nodeBytes: number): boolean {
    const lower = PAGE_HEAD_BYTES + SLOT_BYTES * (this.count + 1);
    return lower + even(nodeBytes) <= this.upper;
  }

  /**
   * Adds a node, for which there is room.
   * @param head its first 48 bits, as two numbers: a size and flags, or the number of a child
   * @returns where its data belongs
   */
  add(headLow: number, headHigh: number, key: Buffer, dataBytes: number): number {
    const { bytes } = this;
    const start = this.upper - even(NODE_HEAD_BYTES + key.length + dataBytes);
    bytes.writeUInt16LE(start - PAGE_HEAD_BYTES, PAGE_HEAD_BYTES + SLOT_BYTES * this.count);
    bytes.writeUInt32LE(headLow, start);
    bytes.writeUInt16LE(headHigh, start + 4);
    bytes.writeUInt16LE(key.length, start + 6);
    copyInto(bytes, start + NODE_HEAD_BYTES, key);
    this.upper = start;
    this.count += 1;
    return start + NODE_HEAD_BYTES + key.length;
  }

  /** The key of a node; a view. */
  keyAt(slot: number): Buffer {
    const start = this.#nodeAt(slot) + NODE_HEAD_BYTES;
    return this.bytes.subarray(start, start + this.bytes.readUInt16LE(start - 2));
  }

  /** Orders a key and that of the last node: 0 or less when it does not come behind. */
  compareToLast(key: Buffer): number {
    const start = this.upper + NODE_HEAD_BYTES;
    const lastBytes = this.bytes.readUInt16LE(start - 2);
    return compareBytes(key, 0, key.length, this.bytes, start, lastBytes);
  }

  /** Takes the last child from a branch. */
  takeChild(): { readonly key: Buffer; readonly child: number } {
    const { bytes, upper } = this;
    const key = Buffer.from(this.keyAt(this.count - 1));
    this.count -= 1;
    this.upper = this.#nodeAt(this.count - 1);
    return { key, child: bytes.readUInt32LE(upper) + bytes.readUInt16LE(upper + 4) * 2 ** 32 };
  }

  /** Writes its head, by which it is whole. */
  close(kind: number, number: number, transaction: number): Buffer {
    const { bytes } = this;
    writePageHead(bytes, 0, kind, number, transaction);
    bytes.writeUInt16LE(SLOT_BYTES * this.count, LOWER_OFFSET);
    bytes.writeUInt16LE(this.upper - PAGE_HEAD_BYTES, UPPER_OFFSET);
    return bytes;
  }

  /** Starts the next page in the same memory. */
  clear(): void {
    this.count = 0;
    this.upper = NEW_PAGE_BYTES;
  }

  #nodeAt(slot: number): number {
    return PAGE_HEAD_BYTES + this.bytes.readUInt16LE(PAGE_HEAD_BYTES + SLOT_BYTES * slot);
  }
}

/** Takes the pairs of a tree. */
export class TreeBuilder {
  readonly #file: PageFile;
  readonly #transaction: number;
  /** The page under way of each level: the leaf first. */
  readonly #levels: PageBuilder[] = [new PageBuilder()];
  #branchPages = 0;
  #leafPages = 0;
  #largePages = 0;
  #pairCount = 0;

  /** @param transaction whose pages they are */
  constructor(file: PageFile, transaction: number) {
    this.#file = file;
    this.#transaction = transaction;
  }

  /** Takes a pair, and copies it. @returns false when its key is not behind the last one */
  put(key: Buffer, value: Buffer, seal: number): boolean {
    const leaf = this.#levels[0]!;
    if (leaf.count > 0 && leaf.compareToLast(key) <= 0) return false;
    this.#pairCount += 1;
    const recordBytes = SEAL_BYTES + value.length;
    const nodeBytes = NODE_HEAD_BYTES + key.length + recordBytes;
    if (nodeBytes > NODE_BYTES_MAX) {
      this.#putLarge(leaf, key, value, seal);
      return true;
    }
    if (!leaf.hasRoom(nodeBytes)) this.#close(0);
    const start = leaf.add(recordBytes, 0, key, recordBytes);
    leaf.bytes.writeUInt32BE(seal, start);
    copyInto(leaf.bytes, start + SEAL_BYTES, value);
    return true;
  }

  /** Ends the tree. @returns its record (pages.ts); undefined when it is empty */
  end(): Buffer | undefined {
    if (this.#pairCount === 0) return undefined;
    // Closing a page can add a level.
    for (let level = 0; level < this.#levels.length - 1; level += 1) this.#close(level);
    const depth = this.#levels.length;
    const root = this.#write(depth - 1);
    const record = Buffer.alloc(TREE_BYTES);
    record.writeUInt16LE(depth, 6);
    const counts = [this.#branchPages, this.#leafPages, this.#largePages, this.#pairCount, root];
    for (const [slot, count] of counts.entries()) writeNumber(record, 8 + 8 * slot, count);
    return record;
  }

  /** Data in pages of its own. */
  #putLarge(leaf: PageBuilder, key: Buffer, value: Buffer, seal: number): void {
    const recordBytes = SEAL_BYTES + value.length;
    const pageCount = Math.ceil((PAGE_HEAD_BYTES + recordBytes) / NEW_PAGE_BYTES);
    const number = this.#file.reserve(pageCount);
    const { bytes, offset } = this.#file;
    writePageHead(bytes, offset, OVERFLOW, number, this.#transaction);
    bytes.writeUInt32LE(pageCount, offset + LOWER_OFFSET);
    const end = offset + PAGE_HEAD_BYTES + recordBytes;
    bytes.writeUInt32BE(seal, offset + PAGE_HEAD_BYTES);
    bytes.set(value, end - value.length);
    bytes.fill(0, end, offset + pageCount * NEW_PAGE_BYTES);
    this.#largePages += pageCount;
    if (!leaf.hasRoom(NODE_HEAD_BYTES + key.length + LARGE_BYTES)) this.#close(0);
    const start = leaf.add(recordBytes, LARGE_NODE, key, LARGE_BYTES);
    writeNumber(leaf.bytes, start, number);
    writeNumber(leaf.bytes, start + 8, this.#transaction);
    writeNumber(leaf.bytes, start + 16, pageCount);
  }

  /** Writes the page under way of a level, and tells the level above. */
  #close(level: number): void {
    const page = this.#levels[level]!;
    const key = level === 0 ? Buffer.from(page.keyAt(0)) : page.firstKey;
    const child = this.#write(level);
    page.clear();
    const above = level + 1;
    this.#levels[above] ??= new PageBuilder();
    const branch = this.#levels[above]!;
    if (branch.hasRoom(NODE_HEAD_BYTES + key.length)) {
      addChild(branch, key, child);
      return;
    }
    // The next branch begins with the last child of this one, so that it has two.
    const moved = branch.takeChild();
    this.#close(above);
    addChild(branch, moved.key, moved.child);
    addChild(branch, key, child);
  }

  /** Gives the page under way of a level its place. @returns its number */
  #write(level: number): number {
    const number = this.#file.reserve(1);
    const { bytes, offset } = this.#file;
    const kind = level === 0 ? LEAF : BRANCH;
    bytes.set(this.#levels[level]!.close(kind, number, this.#transaction), offset);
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

function writePageHead(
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

/** Writes 64 bits. */
function writeNumber(bytes: Buffer, offset: number, value: number): void {
  bytes.writeUInt32LE(value % 2 ** 32, offset);
  bytes.writeUInt32LE(Math.floor(value / 2 ** 32), offset + 4);
}

/** Nodes begin at even offsets. */
function even(sizeBytes: number): number {
  return sizeBytes + (sizeBytes & 1);
}
