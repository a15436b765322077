/** Another process that reads the store file does not harm the process that owns it. */

import { closeSync, mkdirSync, openSync, readSync, statSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { type ByteMap, Table } from '../../../../include/kvstore.ts';
import { lockFileOf } from '../../../../src/kvstore/lmdb/lock-file.ts';
import { createLmdbLocation } from '../../../../src/kvstore/lmdb/store-directory.ts';
import { openLmdbTrees } from '../../../../src/kvstore/lmdb/trees.ts';
import { ALL_PAIRS } from '../../../../src/kvstore/map/pair-cursor.ts';
import { Child } from '../../../support/child.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';

const READER = join(import.meta.dirname, '../../../support/kvstore/lmdb/reader-child.ts');
const KEY = Buffer.from('key');

/** Offset of the last transaction's number in the lock file (liblmdb/mdb.c, MDB_txbody). */
const TRANSACTION_OFFSET = 8;

/** Starts a reader and waits until it has read. Returns a function that stops it. */
async function startReader(path: string): Promise<() => Promise<unknown>> {
  const child = new Child([process.execPath, READER, path], { isInteractive: true });
  await child.until(() => child.output);
  return () => {
    child.process.stdin!.end();
    return child.ended;
  };
}

function write(map: ByteMap, value: string): Promise<void> {
  map.put(Table.Keys, KEY, Buffer.from(value));
  return map.flush();
}

t.test('a reader in another process disturbs neither views nor flushes', async (t) => {
  const home = createLmdbLocation(temporaryDirectory(t));
  const map = await home.open();
  t.teardown(() => map.close());
  // The first flush starts the writer thread, which opens the file a second time.
  await write(map, 'first');
  const view = await map.snapshot();
  const stop = await startReader(join(home.path, 'store.lmdb'));
  await stop();
  for (let round = 0; round < 8; round += 1) await write(map, `round ${round}`);
  const seen: string[] = [];
  view.scan(Table.Keys, ALL_PAIRS, (_key, value) => seen.push(value.toString()) > 0);
  t.strictSame(seen, ['first']);
  t.equal(map.get(Table.Keys, KEY)?.toString(), 'round 7');
  view.close();
});

t.test('a reader of a replaced store does not keep the new store from reusing pages', async (t) => {
  const home = createLmdbLocation(temporaryDirectory(t));
  const old = await home.open();
  await write(old, 'old');
  const stop = await startReader(join(home.path, 'store.lmdb'));
  t.teardown(stop);
  const fill = await home.createIncoming();
  await fill.end();
  await fill.close();
  await old.close();
  await home.installIncoming();

  const map = await home.open();
  const value = 'v'.repeat(100_000);
  for (let round = 0; round < 30; round += 1) await write(map, value);
  const { dbSizeBytes } = map.size();
  t.ok(dbSizeBytes < 15 * value.length, `the file has ${dbSizeBytes} bytes`);
  await map.close();
});

t.test('a flush does not overwrite the last commit if the counter was set back', async (t) => {
  const home = createLmdbLocation(temporaryDirectory(t));
  const map = await home.open();
  await write(map, 'first');
  await write(map, 'second');
  const lock = openSync(lockFileOf(join(home.path, 'store.lmdb')), 'r+');
  const counter = Buffer.alloc(8);
  readSync(lock, counter, 0, counter.length, TRANSACTION_OFFSET);
  counter.writeBigUInt64LE(counter.readBigUInt64LE() - 1n);
  writeSync(lock, counter, 0, counter.length, TRANSACTION_OFFSET);
  closeSync(lock);
  map.put(Table.Leases, KEY, KEY);
  await t.rejects(map.flush(), { name: 'StoreError', message: /another process has changed/ });
  await map.close();

  const again = await home.open();
  t.equal(again.get(Table.Keys, KEY)?.toString(), 'second');
  await again.close();
});

t.test('the lock file is allocated in full, and must be a regular file', async (t) => {
  const directory = temporaryDirectory(t);
  await openLmdbTrees(join(directory, 'a')).root.close();
  const { size } = statSync(lockFileOf(join(directory, 'a')));
  t.equal(size, 16_384);
  mkdirSync(lockFileOf(join(directory, 'b')));
  t.throws(() => openLmdbTrees(join(directory, 'b')), { message: /not a regular file/ });
});
