/**
 * Writes a bbolt database sequentially from sorted pairs. It keeps only the first key of each
 * page in memory, which is about a thousandth of the database.
 *
 *   meta | meta | the pages of each bucket in turn | free pages | freelist | root
 *
 * The meta pages refer to the last pages, so the page count is fixed in advance: by a trial run
 * (`pagesNeeded`), or at an upper bound (`pagesFor`). Unused pages go on the freelist. bbolt reuses
 * them for later writes, but etcd's quota counts them.
 *
 * A page is closed once it holds PAGE_FILL_BYTES, and takes as many overflow pages as it needs. So
 * all but its last overflow page are full, whatever the size of the pairs. bbolt splits such a page
 * when it modifies it.
 */

import { ErrorCode, KvorumError } from '../../../include/rpc.ts';
import {
  BUCKET_FLAG,
  BUCKET_HEADER_BYTES,
  ELEMENT_BYTES,
  encodeMeta,
  FREELIST_COUNT_OVERFLOW,
  PAGE_HEADER_BYTES,
  PageKind,
  writePageHeader,
  writeU64,
} from './page.ts';

/** The last transaction of a written file. etcd needs more just to create its buckets. */
export const WRITTEN_TRANSACTION = 1;

/** The page size of almost all machines. */
const PAGE_BYTES = 4_096;

/** A page is closed once it holds this many bytes. */
const PAGE_FILL_BYTES = 64 * 1024;

/** Number of elements that fit in PAGE_FILL_BYTES, plus one. */
const ELEMENTS_MAX = PAGE_FILL_BYTES / ELEMENT_BYTES + 1;

/** ID of the first bucket page. */
const FIRST_PAGE = 2;

/** Pages in every database besides those of its pairs: two meta pages, freelist and root. */
const FIXED_PAGES = 4;

/** More pages than any database has. */
const TRIAL_PAGES = 2 ** 40;

/** Zeros for the free pages that are yielded in one piece. */
const ZEROS = Buffer.alloc(256 * PAGE_BYTES);

/**
 * A child page that a branch will refer to. Its key is a Latin-1 string, because a small Buffer
 * would retain a whole block of Node's shared pool.
 */
type Child = { readonly key: string; readonly id: number };

/** Receives a piece of the file and takes ownership of it. */
type PieceSink = (piece: Buffer) => void;

/** The amount of data to write. */
export type DataSize = {
  readonly bucketCount: number;
  readonly pairCount: number;
  /** Total size of all keys and values. */
  readonly dataBytes: number;
};

/**
 * Returns an upper bound on the number of pages needed. Each closed page wastes less than
 * PAGE_BYTES and needs a key and an element in a branch, so one extra page is allowed for each of
 * the two. Each bucket also gets one last leaf and one last branch.
 */
export function pagesFor({ bucketCount, pairCount, dataBytes }: DataSize): number {
  const leafBytes = dataBytes + pairCount * ELEMENT_BYTES;
  const closedPages = Math.ceil(leafBytes / PAGE_FILL_BYTES) + bucketCount;
  const pages = Math.ceil(leafBytes / PAGE_BYTES) + 2 * closedPages + 2 * bucketCount;
  return FIXED_PAGES + pages + freelistPagesFor(pages);
}

/** Returns the number of pages that a freelist with `pageCount` entries needs. */
function freelistPagesFor(pageCount: number): number {
  return Math.ceil((PAGE_HEADER_BYTES + 8 * (1 + pageCount)) / PAGE_BYTES);
}

/** Returns a writer that discards its output, to find out `pagesNeeded`. */
export function createTrialWriter(): BoltWriter {
  return new BoltWriter(TRIAL_PAGES, () => {});
}

/** Writes a bbolt database. */
export class BoltWriter {
  readonly sizeBytes: number;
  readonly #sink: PieceSink;
  readonly #pageCount: number;
  readonly #freelistPage: number;
  #nextPage = FIRST_PAGE;
  /** Each bucket's value by name, in the order written. */
  readonly #buckets = new Map<string, Buffer>();
  /** The concatenated keys and values of the current page. */
  bytes: Buffer = Buffer.allocUnsafe(2 * PAGE_FILL_BYTES);
  #used = 0;
  #count = 0;
  readonly #keyBytes = new Uint32Array(ELEMENTS_MAX);
  readonly #valueBytes = new Uint32Array(ELEMENTS_MAX);
  #leaves: Child[] = [];

  /** @param pageCount at least `pagesNeeded` for the data to be written */
  constructor(pageCount: number, sink: PieceSink) {
    this.#sink = sink;
    this.#pageCount = pageCount;
    this.sizeBytes = pageCount * PAGE_BYTES;
    this.#freelistPage = pageCount - 1 - freelistPagesFor(pageCount);
    const meta = { pageBytes: PAGE_BYTES, rootPage: pageCount - 1, pageCount };
    for (const transaction of [0, WRITTEN_TRANSACTION]) {
      sink(encodeMeta(transaction, { ...meta, transaction, freelistPage: this.#freelistPage }));
    }
  }

  /** Appends a pair, whose key must sort after the bucket's last. Both buffers are borrowed. */
  put(key: Buffer, value: Buffer): void {
    const offset = this.reserve(key.length, value.length);
    key.copy(this.bytes, offset);
    value.copy(this.bytes, offset + key.length);
  }

  /**
   * Like `put`, but only reserves the space. The caller writes the pair.
   *
   * @returns the offset in `bytes` for the key, which the value directly follows
   */
  reserve(keyBytes: number, valueBytes: number): number {
    if (this.#used + this.#count * ELEMENT_BYTES >= PAGE_FILL_BYTES) this.#closeLeaf();
    const offset = this.#used;
    this.#used += keyBytes + valueBytes;
    if (this.#used > this.bytes.length) {
      const larger = Buffer.allocUnsafe(2 * this.#used);
      this.bytes.copy(larger, 0, 0, offset);
      this.bytes = larger;
    }
    this.#keyBytes[this.#count] = keyBytes;
    this.#valueBytes[this.#count] = valueBytes;
    this.#count += 1;
    return offset;
  }

  /** Ends a bucket, which contains the pairs put since the previous bucket ended. */
  endBucket(name: string): void {
    if (this.#count > 0) this.#closeLeaf();
    let level = this.#leaves;
    while (level.length > 1) level = this.#writeBranches(level);
    this.#leaves = [];
    const root = level[0]?.id ?? 0;
    // An empty bucket stores its page inline in its value.
    const value = Buffer.alloc(BUCKET_HEADER_BYTES + (root === 0 ? PAGE_HEADER_BYTES : 0));
    writeU64(value, 0, root);
    if (root === 0) {
      const page = { id: 0, kind: PageKind.Leaf, count: 0 };
      writePageHeader(value.subarray(BUCKET_HEADER_BYTES), page, 0);
    }
    this.#buckets.set(name, value);
  }

  /** Returns a page count that is enough for the buckets that have ended. */
  pagesNeeded(): number {
    const pageCount = this.#nextPage + 1;
    // The freelist's size depends on the page count, which includes it.
    return pageCount + freelistPagesFor(2 * pageCount);
  }

  /** Yields the rest of the file: free pages, freelist and root. */
  *end(): Generator<Buffer, void> {
    const free = { from: this.#nextPage, count: this.#freelistPage - this.#nextPage };
    for (let rest = free.count * PAGE_BYTES; rest > 0; rest -= ZEROS.length) {
      yield ZEROS.subarray(0, Math.min(rest, ZEROS.length));
    }
    yield this.#freelist(free);
    yield this.#root();
  }

  #freelist({ from, count }: { readonly from: number; readonly count: number }): Buffer {
    const pages = this.#pageCount - 1 - this.#freelistPage;
    const bytes = Buffer.alloc(pages * PAGE_BYTES);
    const isLong = count >= FREELIST_COUNT_OVERFLOW;
    const id = this.#freelistPage;
    const head = { id, kind: PageKind.Freelist, count: isLong ? FREELIST_COUNT_OVERFLOW : count };
    writePageHeader(bytes, head, pages - 1);
    if (isLong) writeU64(bytes, PAGE_HEADER_BYTES, count);
    const offset = PAGE_HEADER_BYTES + (isLong ? 8 : 0);
    for (let slot = 0; slot < count; slot += 1) writeU64(bytes, offset + slot * 8, from + slot);
    return bytes;
  }

  /** Builds the root page, which lists the buckets in name order. */
  #root(): Buffer {
    const names = [...this.#buckets.keys()].sort();
    for (const name of names) this.put(Buffer.from(name, 'latin1'), this.#buckets.get(name)!);
    const bytes = this.#leafPage(this.#pageCount - 1);
    for (let slot = 0; slot < names.length; slot += 1) {
      bytes.writeUInt32LE(BUCKET_FLAG, PAGE_HEADER_BYTES + slot * ELEMENT_BYTES);
    }
    return bytes;
  }

  #closeLeaf(): void {
    const key = this.bytes.toString('latin1', 0, this.#keyBytes[0]!);
    const page = this.#leafPage(this.#nextPage);
    this.#leaves.push({ key, id: this.#nextPage });
    this.#emit(page);
  }

  /** Builds a leaf page from the buffered pairs. */
  #leafPage(id: number): Buffer {
    const count = this.#count;
    const dataOffset = PAGE_HEADER_BYTES + count * ELEMENT_BYTES;
    const page = createPage(id, PageKind.Leaf, count, dataOffset + this.#used);
    let offset = dataOffset;
    for (let slot = 0; slot < count; slot += 1) {
      const element = PAGE_HEADER_BYTES + slot * ELEMENT_BYTES;
      page.writeUInt32LE(0, element);
      page.writeUInt32LE(offset - element, element + 4);
      page.writeUInt32LE(this.#keyBytes[slot]!, element + 8);
      page.writeUInt32LE(this.#valueBytes[slot]!, element + 12);
      offset += this.#keyBytes[slot]! + this.#valueBytes[slot]!;
    }
    this.bytes.copy(page, dataOffset, 0, this.#used);
    this.#used = 0;
    this.#count = 0;
    return page;
  }

  /** Writes one level of branch pages above `children`, and returns those pages. */
  #writeBranches(children: readonly Child[]): Child[] {
    const branches: Child[] = [];
    let from = 0;
    let usedBytes = 0;
    for (const [slot, { key }] of children.entries()) {
      usedBytes += ELEMENT_BYTES + key.length;
      const isLast = slot === children.length - 1;
      // Avoid a last branch with a single child, which would be a useless level.
      if (!isLast && (usedBytes < PAGE_FILL_BYTES || slot === children.length - 2)) continue;
      const held = children.slice(from, slot + 1);
      branches.push({ key: held[0]!.key, id: this.#nextPage });
      this.#emit(branchPage(this.#nextPage, held, usedBytes));
      from = slot + 1;
      usedBytes = 0;
    }
    return branches;
  }

  #emit(page: Buffer): void {
    this.#nextPage += page.length / PAGE_BYTES;
    if (this.#nextPage > this.#freelistPage) {
      const reason = `kvorum: the snapshot exceeds its announced size of ${this.sizeBytes} bytes`;
      throw new KvorumError(ErrorCode.SnapshotFailed, reason);
    }
    this.#sink(page);
  }
}

function branchPage(id: number, children: readonly Child[], usedBytes: number): Buffer {
  const page = createPage(id, PageKind.Branch, children.length, PAGE_HEADER_BYTES + usedBytes);
  let offset = PAGE_HEADER_BYTES + children.length * ELEMENT_BYTES;
  for (const [slot, child] of children.entries()) {
    const element = PAGE_HEADER_BYTES + slot * ELEMENT_BYTES;
    page.writeUInt32LE(offset - element, element);
    page.writeUInt32LE(child.key.length, element + 4);
    writeU64(page, element + 8, child.id);
    page.write(child.key, offset, 'latin1');
    offset += child.key.length;
  }
  return page;
}

/** Allocates a page with enough overflow pages for `usedBytes`, and zeroes the rest. */
function createPage(id: number, kind: number, count: number, usedBytes: number): Buffer {
  const pages = Math.ceil(usedBytes / PAGE_BYTES);
  const page = Buffer.allocUnsafe(pages * PAGE_BYTES);
  writePageHeader(page, { id, kind, count }, pages - 1);
  page.fill(0, usedBytes);
  return page;
}
