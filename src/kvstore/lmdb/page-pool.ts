/**
 * Frees the pages that LMDB keeps for its transactions.
 *
 * LMDB puts the dirty pages of a finished transaction into a pool that never shrinks, so one large
 * flush would hold up to 512 MiB until the store is closed. Only the commit of a nested transaction
 * frees pages: it takes its own from the pool, and frees the parent's copies that they replace.
 */

import { ABORT } from 'lmdb';
import { Table } from '../../../include/kvstore.ts';
import type { LmdbTrees } from './trees.ts';

/** The most dirty pages that LMDB holds. */
const POOL_PAGES_MAX = 131_071;

/** Pages that one nested transaction replaces. */
const STEP_PAGES = 32;

/** Frees at least `pageCount` pooled pages, in a transaction that is aborted and writes nothing. */
export function freePooledPages({ root, trees }: LmdbTrees, pageCount: number): void {
  const { pageSize } = root.getStats() as { readonly pageSize: number };
  // A value of more than half a page takes a page of its own.
  const value = Buffer.alloc(0.75 * pageSize);
  const dirtyPages = (): void => {
    for (let page = 0; page < STEP_PAGES; page += 1) {
      trees[Table.Meta]!.putSync(Buffer.from([0xff, page]), value, { append: false });
    }
  };
  root.transactionSync(() => {
    dirtyPages();
    const stepCount = Math.min(pageCount, POOL_PAGES_MAX) / STEP_PAGES;
    for (let step = 0; step < stepCount; step += 1) root.transactionSync(dirtyPages);
    return ABORT;
  });
}
