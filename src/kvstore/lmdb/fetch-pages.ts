/**
 * Brings the pages of a key range into the page cache, in large or concurrent reads on I/O threads.
 *
 * The store is mapped for random access, so LMDB reads 4 KiB per fault. This follows the tree
 * itself (pages.ts has the layout): a branch names its leaves, and a leaf names the overflow pages
 * of its values. Pages that are close together in the file are read at once.
 *
 * Nothing that is read here is returned as data. A flush may overwrite a page meanwhile, so a page
 * that makes no sense only ends the fetch. Reads and the scrub find corruption.
 */

import { type FileHandle, open } from 'node:fs/promises';
import { FetchFor, type ScanBounds } from '../../../include/kvstore.ts';
import { Droppable } from '../../base/droppable-memory.ts';
import { keepShape } from '../../base/keep-shape.ts';
import { queueRead } from './fetch-queue.ts';
import {
  CorruptPageError,
  LOWER_OFFSET,
  NODE_HEADER_BYTES,
  OVERFLOW_NODE,
  PAGE_HEADER_BYTES,
  Pages,
  readTree,
  type TreeRecord,
} from './pages.ts';

/** The largest read. A sync of the WAL may queue behind it. */
const READ_BYTES_MAX = 512 * 1024;

/** Unwanted bytes between two pages that cost less than another read. */
const GAP_BYTES_MAX = 64 * 1024;

/** The most that is fetched of one value, because its length may be garbage. */
const VALUE_BYTES_MAX = 16 * 1024 * 1024;

/** Leaves that are read together. */
const LEAVES_MAX = 48;

/** Consecutive pages of the file. */
type Extent = { readonly first: number; count: number };

/** Receives the pages that are only wanted in the page cache. Its contents are never used. */
const sink: Droppable<Buffer> = new Droppable(() => Buffer.allocUnsafeSlow(READ_BYTES_MAX));

/**
 * Fetches about `bytesMax` of a tree's records within bounds. Never rejects.
 * @returns the first key after them, which is `from` after a failure; undefined at the end
 */
export async function fetchPages(
  path: string,
  treeName: string,
  bounds: ScanBounds,
  bytesMax: number,
): Promise<Buffer | undefined> {
  const file = await open(path, 'r').catch(() => undefined);
  if (file === undefined) return bounds.from;
  try {
    const pages = new Pages(file.fd);
    const record = pages.treeRecord(treeName);
    const tree = record && readTree(record, 0, pages.meta.pageCount);
    return (
      tree && (await keepShape(new Fetch(file, pages.meta.pageBytes, bytesMax)).run(tree, bounds))
    );
  } catch {
    return bounds.from;
  } finally {
    await file.close().catch(() => {});
  }
}

/** One window of a tree. */
class Fetch {
  readonly #file: FileHandle;
  readonly #pageBytes: number;
  readonly #leaves: Buffer;
  /** The overflow pages to fetch, and the reads of the last leaves, which may cover some. */
  readonly #values: Extent[] = [];
  #lastReads: readonly Extent[] = [];
  #bytesLeft: number;

  constructor(file: FileHandle, pageBytes: number, bytesMax: number) {
    this.#file = file;
    this.#pageBytes = pageBytes;
    this.#leaves = Buffer.allocUnsafeSlow(LEAVES_MAX * pageBytes);
    this.#bytesLeft = bytesMax;
  }

  async run(tree: TreeRecord, bounds: ScanBounds): Promise<Buffer | undefined> {
    const end = await this.#descend([tree.root], tree.depth, bounds);
    await this.#read(this.#values, new Map());
    return end;
  }

  /** Visits sibling pages with `depth` levels. Returns the key at which the window ends, if any. */
  async #descend(
    numbers: readonly number[],
    depth: number,
    bounds: ScanBounds,
  ): Promise<Buffer | undefined> {
    const stride = depth > 1 ? 1 : LEAVES_MAX;
    for (let start = 0; start < numbers.length; start += stride) {
      const batch = numbers.slice(start, start + stride);
      const pages = batch.map((_, slot) => this.#pageAt(slot));
      const targets = new Map(batch.map((number, slot) => [number, pages[slot]!]));
      await this.#read(
        batch.map((first) => ({ first, count: 1 })),
        targets,
      );
      for (const [slot, page] of pages.entries()) {
        if (page.readUIntLE(0, 6) !== batch[slot]) throw new CorruptPageError('not that page');
        const end =
          depth > 1
            ? await this.#descend(childrenWithin(page, bounds), depth - 1, bounds)
            : this.#addValues(page, bounds);
        if (end !== undefined) return end;
      }
    }
    return undefined;
  }

  /** Notes the overflow pages of a leaf. Returns the key at which the window ends, if any. */
  #addValues(leaf: Buffer, { from, to }: ScanBounds): Buffer | undefined {
    const count = nodeCount(leaf);
    const isInside = compareKey(leaf, 0, from) >= 0 && isBelow(leaf, count - 1, to);
    for (let slot = 0; slot < count; slot += 1) {
      if (!isInside && (compareKey(leaf, slot, from) < 0 || !isBelow(leaf, slot, to))) continue;
      const node = nodeAt(leaf, slot);
      const keyEnd = node + NODE_HEADER_BYTES + leaf.readUInt16LE(node + 6);
      if (this.#bytesLeft <= 0) return Buffer.from(leaf.subarray(node + NODE_HEADER_BYTES, keyEnd));
      const valueBytes = Math.min(leaf.readUInt32LE(node), VALUE_BYTES_MAX);
      this.#bytesLeft -= keyEnd - node + valueBytes;
      if (leaf.readUInt16LE(node + 4) !== OVERFLOW_NODE) continue;
      const value = {
        first: leaf.readUIntLE(keyEnd, 6),
        count: Math.ceil((PAGE_HEADER_BYTES + valueBytes) / this.#pageBytes),
      };
      if (!this.#lastReads.some((read) => covers(read, value))) this.#values.push(value);
    }
    return undefined;
  }

  #pageAt(slot: number): Buffer {
    return this.#leaves.subarray(slot * this.#pageBytes, (slot + 1) * this.#pageBytes);
  }

  /** Reads extents, and the small gaps between them. Only the pages of `targets` are kept. */
  async #read(extents: Extent[], targets: ReadonlyMap<number, Buffer>): Promise<void> {
    this.#lastReads = merge(extents, this.#pageBytes);
    const reads = this.#lastReads.map((extent) => {
      const buffers = this.#buffersOf(extent, targets);
      const offset = extent.first * this.#pageBytes;
      return queueRead(FetchFor.Scan, () => this.#file.readv(buffers, offset));
    });
    // Wait for all, even if one fails: the file must stay open for them.
    await Promise.allSettled(reads);
    await Promise.all(reads);
  }

  /** Returns the buffers that receive an extent: its targets, and the sink for the other pages. */
  #buffersOf({ first, count }: Extent, targets: ReadonlyMap<number, Buffer>): Buffer[] {
    const buffers: Buffer[] = [];
    let skippedBytes = 0;
    for (let page = first; page < first + count; page += 1) {
      const target = targets.get(page);
      if (target === undefined) skippedBytes += this.#pageBytes;
      else {
        buffers.push(sink.value.subarray(0, skippedBytes), target);
        skippedBytes = 0;
      }
    }
    return [...buffers, sink.value.subarray(0, skippedBytes)];
  }
}

function covers(outer: Extent, inner: Extent): boolean {
  return outer.first <= inner.first && inner.first + inner.count <= outer.first + outer.count;
}

/** Returns reads of at most READ_BYTES_MAX that cover the extents, in the order of the file. */
function merge(extents: Extent[], pageBytes: number): Extent[] {
  const countMax = READ_BYTES_MAX / pageBytes;
  const reads: Extent[] = [];
  for (const { first, count } of extents.sort((a, b) => a.first - b.first)) {
    for (let page = first; page < first + count; page += 1) {
      const last = reads.at(-1);
      const span = page + 1 - (last?.first ?? Number.NEGATIVE_INFINITY);
      const isNear = span <= countMax && (span - last!.count - 1) * pageBytes <= GAP_BYTES_MAX;
      if (isNear) last!.count = span;
      else reads.push({ first: page, count: 1 });
    }
  }
  return reads;
}

/** Returns the children of a branch that may hold keys within bounds. The first has no key. */
function childrenWithin(branch: Buffer, { from, to }: ScanBounds): number[] {
  const count = nodeCount(branch);
  const children: number[] = [];
  for (let slot = 0; slot < count && (slot === 0 || isBelow(branch, slot, to)); slot += 1) {
    if (children.length === 0 && slot + 1 < count && compareKey(branch, slot + 1, from) <= 0)
      continue;
    children.push(branch.readUIntLE(nodeAt(branch, slot), 6));
  }
  return children;
}

function nodeCount(page: Buffer): number {
  return page.readUInt16LE(LOWER_OFFSET) / 2;
}

function nodeAt(page: Buffer, slot: number): number {
  return PAGE_HEADER_BYTES + page.readUInt16LE(PAGE_HEADER_BYTES + 2 * slot);
}

/** Returns the sign of a node's key minus `key`. */
function compareKey(page: Buffer, slot: number, key: Buffer): number {
  const start = nodeAt(page, slot) + NODE_HEADER_BYTES;
  return page.compare(key, 0, key.length, start, start + page.readUInt16LE(start - 2));
}

function isBelow(page: Buffer, slot: number, to: Buffer | undefined): boolean {
  return to === undefined || compareKey(page, slot, to) < 0;
}
