/**
 * Bulk-loads an LMDB file without using LMDB: sorted pairs are written once, as their final pages.
 * LMDB would rewrite pages repeatedly, sync between transactions, and need preallocated space.
 *
 * LMDB creates the file with empty trees, and the new pages are appended to it. Finally, the tree
 * records and the last page number are updated in place. The file is not a valid store until `end`
 * has resolved.
 */

import { type FileHandle, open } from 'node:fs/promises';
import type { Table } from '../../../include/kvstore.ts';
import { assert } from '../../base/assert.ts';
import { checksumOf } from './checksum.ts';
import { PageFile, writeAll } from './page-file.ts';
import { LEAF, META_LAST_PAGE_OFFSET, NEW_PAGE_BYTES, Pages, TREE_NODE } from './pages.ts';
import { PageBuilder, TreeBuilder } from './tree-builder.ts';
import { openLmdbTrees, TREE_NAMES } from './trees.ts';

/**
 * Creates a file for bulk loading.
 * @param isBackground see PageFile
 * @throws StoreError, or the system's error
 */
export async function createBulkLoader(
  path: string,
  isBackground = false,
): Promise<LmdbBulkLoader> {
  await openLmdbTrees(path, true).root.close();
  const file = await open(path, 'r+');
  try {
    return new LmdbBulkLoader(file, isBackground);
  } catch (cause) {
    await file.close();
    throw cause;
  }
}

/** Bulk-loads the pairs of all tables. */
export class LmdbBulkLoader {
  readonly #file: FileHandle;
  readonly #pages: Pages;
  readonly #out: PageFile;
  /** By table. */
  readonly #trees: TreeBuilder[] = [];
  #isOpen = true;

  constructor(file: FileHandle, isBackground: boolean) {
    this.#file = file;
    this.#pages = new Pages(file.fd);
    const { pageBytes, pageCount, transaction } = this.#pages.meta;
    assert(
      pageBytes === NEW_PAGE_BYTES,
      'a new store file has the page size that the bulk load uses',
      pageBytes,
    );
    this.#out = new PageFile(file, pageCount, isBackground);
    for (const table of TREE_NAMES.keys()) {
      this.#trees[table] = new TreeBuilder(this.#out, Number(transaction));
    }
  }

  /** As BulkLoad.put. A record from another store file brings its checksum. */
  put(
    table: Table,
    key: Buffer,
    value: Buffer,
    checksum: number = checksumOf(table, key, value),
  ): boolean {
    return this.#trees[table]!.put(key, value, checksum);
  }

  /** As BulkLoad.settle. */
  settle(): Promise<void> {
    return this.#out.settle();
  }

  /** Completes the store file, syncs it and closes it. */
  async end(): Promise<void> {
    const records = new Map<string, Buffer>();
    for (const [table, name] of TREE_NAMES) {
      const record = this.#trees[table]!.end();
      // lmdb-js terminates tree names with a zero byte.
      if (record !== undefined) records.set(`${name}\0`, record);
    }
    await this.#writeTreeRecords(records);
    await this.#out.end();
    await this.close();
  }

  /** Closes the file, complete or not. */
  async close(): Promise<void> {
    if (!this.#isOpen) return;
    this.#isOpen = false;
    await this.#out.stop();
    await this.#file.close();
  }

  /** Rewrites the main tree's leaf with the new tree records, and updates the last page number. */
  async #writeTreeRecords(records: ReadonlyMap<string, Buffer>): Promise<void> {
    const { main, transaction } = this.#pages.meta;
    assert(main?.depth === 1, 'all tree names fit in one page', main?.depth);
    const leaf = new PageBuilder();
    for (const { key, value } of this.#pages.leafAt(main, Buffer.alloc(1), Buffer.compare)
      .records) {
      const record = records.get(key.toString('latin1')) ?? value;
      leaf.bytes.set(record, leaf.add(record.length, TREE_NODE, key, record.length));
    }
    const page = leaf.close(LEAF, main.root, Number(transaction));
    await writeAll(this.#file, page, main.root * NEW_PAGE_BYTES);
    // LMDB alternates between the two meta pages.
    const meta = Number(transaction % 2n) * NEW_PAGE_BYTES;
    const lastPage = Buffer.alloc(8);
    lastPage.writeBigUInt64LE(BigInt(this.#out.nextPage - 1));
    await writeAll(this.#file, lastPage, meta + META_LAST_PAGE_OFFSET);
  }
}
