/**
 * Scrubs an LMDB file leaf by leaf: validates the page structure (lmdb/pages.ts) and each record's
 * checksum. Each step of a scrub reads the newest state, and no write may run during a step.
 */

import { closeSync, openSync } from 'node:fs';
import {
  SCRUB_BEGIN,
  type ScrubPosition,
  type ScrubStep,
  type Table,
} from '../../../include/kvstore.ts';
import { CHECKSUM_BYTES, type CorruptionTracker } from './checksum.ts';
import { CorruptPageError, type Leaf, Pages, readTree, type TreeRecord } from './pages.ts';
import { storedChecksum, TREE_NAMES } from './trees.ts';

/** The tables, in scrub order. */
const TABLES: readonly Table[] = [...TREE_NAMES.keys()];

/**
 * Validates the pages and record checksums of the leaf at `place`.
 * @throws StoreCorruption
 */
export function scrubLeaf(
  path: string,
  place: ScrubPosition,
  corruptions: CorruptionTracker,
): ScrubStep {
  try {
    return withPages(path, (pages) => scrub(pages, place, corruptions));
  } catch (fault) {
    throw fault instanceof CorruptPageError ? corruptions.corruption(fault.message) : fault;
  }
}

function scrub(
  pages: Pages,
  { table, from }: ScrubPosition,
  corruptions: CorruptionTracker,
): ScrubStep {
  const tree = treeOf(pages, TREE_NAMES.get(table)!);
  const leaf = tree === undefined ? undefined : pages.leafAt(tree, from, Buffer.compare);
  for (const { key, value } of leaf?.records ?? []) {
    const bytes = value.subarray(Math.min(CHECKSUM_BYTES, value.length));
    corruptions.check(table, key, bytes, storedChecksum(value, value.length));
  }
  const { readBytes } = pages;
  // Copy the key, because a view would retain its page.
  if (leaf?.next !== undefined) return { next: { table, from: Buffer.from(leaf.next) }, readBytes };
  const after = TABLES[TABLES.indexOf(table) + 1];
  return { next: after === undefined ? undefined : { ...SCRUB_BEGIN, table: after }, readBytes };
}

/**
 * Validates the structure of all pages of a file that is not open. Skips record checksums.
 * @returns a description of the fault; undefined if LMDB can safely read the pages
 */
export function findCorruptPage(path: string): string | undefined {
  try {
    return withPages(path, (pages) => {
      const { free, main } = pages.meta;
      if (free !== undefined) walk(pages, free, compareNumbers);
      const names = main === undefined ? [] : walk(pages, main, Buffer.compare);
      for (const tree of names) walk(pages, tree, Buffer.compare);
      return undefined;
    });
  } catch (fault) {
    if (fault instanceof CorruptPageError) return fault.message;
    throw fault;
  }
}

/** Visits all leaves of a tree. Returns the trees whose records it holds. */
function walk(
  pages: Pages,
  tree: TreeRecord,
  compare: (a: Buffer, b: Buffer) => number,
): TreeRecord[] {
  const found: TreeRecord[] = [];
  let from: Buffer | undefined = SCRUB_BEGIN.from;
  while (from !== undefined) {
    const leaf: Leaf = pages.leafAt(tree, from, compare);
    for (const { value, isTree } of leaf.records) {
      const inner = isTree ? readTree(value, 0, pages.meta.pageCount) : undefined;
      if (inner !== undefined) found.push(inner);
    }
    from = leaf.next;
  }
  return found;
}

/** Returns the tree with this name, or undefined if it is empty. */
function treeOf(pages: Pages, name: string): TreeRecord | undefined {
  const { main, pageCount } = pages.meta;
  if (main === undefined) return undefined;
  const record = pages.treeRecord(name);
  if (record === undefined) throw new CorruptPageError(`the tree ${name} is missing`);
  return readTree(record, 0, pageCount);
}

/** Compares keys of the free list, which are transaction IDs. */
function compareNumbers(a: Buffer, b: Buffer): number {
  const [one, other] = [a, b].map((key) => (key.length < 8 ? 0n : key.readBigUInt64LE(0)));
  return one! < other! ? -1 : Number(one! > other!);
}

function withPages<T>(path: string, run: (pages: Pages) => T): T {
  const file = openSync(path, 'r');
  try {
    return run(new Pages(file));
  } finally {
    closeSync(file);
  }
}
