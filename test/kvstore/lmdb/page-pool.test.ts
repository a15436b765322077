/** A release frees the pages that LMDB keeps after a large flush. */

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { Table } from '../../../include/kvstore.ts';
import { anonymousBytes } from '../../../src/base/memory-use.ts';
import { requestRelease, TURN_COUNT } from '../../../src/base/release-memory.ts';
import { openLmdbTrees } from '../../../src/kvstore/lmdb/trees.ts';
import { LmdbWriter } from '../../../src/kvstore/lmdb/writer.ts';
import { Overlay } from '../../../src/kvstore/map/overlay.ts';
import { trimAllocator } from '../../../src/server/threads/trim-allocator.ts';
import { temporaryDirectory } from '../../temporary-directory.ts';
import { until } from '../../wait.ts';

const [PAGE_COUNT, PAGE_BYTES] = [12_000, 4_096];

const hasGlibc = process.report.getReport().header.glibcVersionRuntime !== undefined;
const options = { skip: !hasGlibc && 'only glibc can be trimmed' };

t.test('a release frees the pooled pages, and leaves the file as it was', options, async (t) => {
  const path = join(temporaryDirectory(t), 'file');
  const { root, trees } = openLmdbTrees(path);
  const writer = new LmdbWriter(path);
  t.teardown(() => writer.close().then(() => root.close()));
  // Each value takes a page. The records stay allocated, so only LMDB can free memory.
  const overlay = new Overlay();
  const value = Buffer.alloc(0.6 * PAGE_BYTES, 'v');
  for (let key = 0; key < PAGE_COUNT; key += 1) {
    overlay.write(Table.Keys, Buffer.from(`${key}`), value);
  }
  // Overwriting gives the file free pages, which the aborted transaction must not use up.
  for (let count = 0; count < 3; count += 1) await writer.write(overlay.share());
  const file = readFileSync(path);
  trimAllocator();
  const beforeBytes = anonymousBytes();

  for (let turn = 0; turn < TURN_COUNT; turn += 1) requestRelease();
  await until(() => {
    trimAllocator();
    return beforeBytes - anonymousBytes() > 0.75 * PAGE_COUNT * PAGE_BYTES;
  });
  t.ok(readFileSync(path).equals(file));

  await writer.write(overlay.share());
  root.resetReadTxn();
  const stored = [...trees[Table.Keys].getRange({})];
  t.equal(stored.filter((pair) => pair.value.equals(value)).length, PAGE_COUNT);
  t.equal(trees[Table.Meta].getKeysCount(), 0);
});
