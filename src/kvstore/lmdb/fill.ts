/**
 * A file of LMDB filled without LMDB: pairs that come in order are written once, as the pages they
 * end in. LMDB would write pages again and again, sync them in between, and ask for room before.
 *
 * LMDB itself makes the file, with its trees and none in them. Our pages follow its last one; at
 * the end the trees' records and the file's last page are changed in their places. So the file is
 * nothing before `end` has resolved.
 */

import { type FileHandle, open } from 'node:fs/promises';
import type { Table } from '../../../include/kvstore.ts';
import { assert } from '../../assert.ts';
import { PageFile, writeAll } from './page-file.ts';
import { LEAF, META_LAST_PAGE_OFFSET, NEW_PAGE_BYTES, Pages, TREE_NODE } from './pages.ts';
import { sealOf } from './seal.ts';
import { PageBuilder, TreeBuilder } from './tree-builder.ts';
import { openLmdbTrees, TREE_NAMES } from './trees.ts';

/** Opens a new file to be filled. @throws StoreError, and what the system says */
export async function createFill(path: string): Promise<LmdbFill> {
  await openLmdbTrees(path).root.close();
  return new LmdbFill(await open(path, 'r+'));
}

/** Takes the pairs of all tables. */
export class LmdbFill {
  readonly #file: FileHandle;
  readonly #pages: Pages;
  readonly #out: PageFile;
  /** By table. */
  readonly #trees: TreeBuilder[] = [];
  #isOpen = true;

  constructor(file: FileHandle) {
    this.#file = file;
    this.#pages = new Pages(file.fd);
    const { pageBytes, pageCount, transaction } = this.#pages.meta;
    assert(
      pageBytes === NEW_PAGE_BYTES,
      'a new file has the page size it is filled with',
      pageBytes,
    );
    this.#out = new PageFile(file, pageCount);
    for (const table of TREE_NAMES.keys()) {
      this.#trees[table] = new TreeBuilder(this.#out, Number(transaction));
    }
  }

  /** As MapFill. */
  put(table: Table, key: Buffer, value: Buffer): boolean {
    return this.#trees[table]!.put(key, value, sealOf(table, key, value));
  }

  /** As MapFill. */
  settle(): Promise<void> {
    return this.#out.settle();
  }

  /** Makes it a store's file, which is closed. */
  async end(): Promise<void> {
    const records = new Map<string, Buffer>();
    for (const [table, name] of TREE_NAMES) {
      const record = this.#trees[table]!.end();
      // lmdb-js ends names with a zero.
      if (record !== undefined) records.set(`${name}\0`, record);
    }
    await this.#nameTrees(records);
    await this.#out.end();
    await this.close();
  }

  /** Closes the file, whatever it is. */
  async close(): Promise<void> {
    if (!this.#isOpen) return;
    this.#isOpen = false;
    await this.#out.stop();
    await this.#file.close();
  }

  /** Writes the leaf that names the trees again, and how long the file is. */
  async #nameTrees(records: ReadonlyMap<string, Buffer>): Promise<void> {
    const { main, transaction } = this.#pages.meta;
    assert(main?.depth === 1, 'the names of all trees have room in one page', main?.depth);
    const leaf = new PageBuilder();
    for (const { key, value } of this.#pages.leafAt(main, Buffer.alloc(1), Buffer.compare)
      .records) {
      const record = records.get(key.toString('latin1')) ?? value;
      leaf.bytes.set(record, leaf.add(record.length, TREE_NODE, key, record.length));
    }
    const page = leaf.close(LEAF, main.root, Number(transaction));
    await writeAll(this.#file, page, main.root * NEW_PAGE_BYTES);
    // LMDB writes the two meta pages by turns.
    const meta = Number(transaction % 2n) * NEW_PAGE_BYTES;
    const lastPage = Buffer.alloc(8);
    lastPage.writeBigUInt64LE(BigInt(this.#out.nextPage - 1));
    await writeAll(this.#file, lastPage, meta + META_LAST_PAGE_OFFSET);
  }
}
