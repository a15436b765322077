/** A large flush is synced while it is being written. */

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import t, { type Test } from 'tap';
import { Table } from '../../../../include/kvstore.ts';
import { isDiskFullError } from '../../../../src/base/errors.ts';
import { createLmdbBase } from '../../../../src/kvstore/lmdb/base.ts';
import { NO_RETRY } from '../../../../src/kvstore/lmdb/preallocate.ts';
import { openLmdbTrees } from '../../../../src/kvstore/lmdb/trees.ts';
import {
  estimateFlushBytes,
  needsWriteBack,
  WRITE_BACK_BYTES_MIN,
  withWriteBack,
} from '../../../../src/kvstore/lmdb/write-back.ts';
import { Overlay } from '../../../../src/kvstore/map/overlay.ts';
import { encodeRevisionKey } from '../../../../src/kvstore/records/key.ts';
import { interceptFileCalls } from '../../../support/kvstore/lmdb/file-calls.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';

/** Returns the path of an empty file, and calls `onSync` before each sync of it. */
async function watchedFile(t: Test, onSync: () => void): Promise<string> {
  const directory = temporaryDirectory(t);
  writeFileSync(join(directory, 'store.lmdb'), '');
  const restore = interceptFileCalls(directory, (call) => {
    if (call === 'datasync store.lmdb') onSync();
  });
  t.teardown(restore);
  // A real write keeps the process alive. The pauses between the syncs do not.
  const keepAlive = setInterval(() => {}, 1000);
  t.teardown(() => clearInterval(keepAlive));
  return join(directory, 'store.lmdb');
}

t.test('the file is synced repeatedly until the write ends', async (t) => {
  const write = Promise.withResolvers<string>();
  let syncCount = 0;
  const path = await watchedFile(t, () => {
    syncCount += 1;
    if (syncCount === 3) write.resolve('written');
  });
  t.equal(await withWriteBack(path, () => write.promise), 'written');
  await sleep(50);
  t.equal(syncCount, 3);
});

t.test('a failed sync is reported once the write has ended, and is not repeated', async (t) => {
  const events: string[] = [];
  const failed = Promise.withResolvers<void>();
  const path = await watchedFile(t, () => {
    events.push('sync');
    failed.resolve();
    throw Object.assign(new Error('ENOSPC'), { code: 'ENOSPC' });
  });
  const write = async () => {
    await failed.promise;
    await sleep(50);
    events.push('written');
  };
  const error = await withWriteBack(path, write).catch((cause) => cause);
  t.match(error.message, /ENOSPC/);
  t.notOk(isDiskFullError(error), 'the caller does not retry either');
  t.strictSame(events, ['sync', 'written']);
});

t.test("the write's error is reported", async (t) => {
  const path = await watchedFile(t, () => {});
  await t.rejects(
    withWriteBack(path, () => Promise.reject(new Error('ENOSPC'))),
    /ENOSPC/,
  );
});

t.test('only Linux uses write-back', async (t) => {
  t.ok(needsWriteBack(WRITE_BACK_BYTES_MIN, 'linux'));
  t.notOk(needsWriteBack(WRITE_BACK_BYTES_MIN, 'darwin'));
});

t.test('a store writes back a large flush, but not a small one', async (t) => {
  const directory = temporaryDirectory(t);
  const path = join(directory, 'store.lmdb');
  const base = createLmdbBase(path, openLmdbTrees(path), NO_RETRY);
  const calls = new Set<string>();
  t.teardown(interceptFileCalls(directory, (call) => calls.add(call)));
  const flush = async (pairCount: number) => {
    const overlay = new Overlay();
    for (let count = 0; count < pairCount; count += 1) {
      overlay.write(Table.Keys, Buffer.from(`${count}`), Buffer.alloc(1024));
    }
    await base.write(overlay.share());
    base.refresh();
  };
  await flush(100);
  t.notOk(calls.has('datasync store.lmdb'));
  await flush(WRITE_BACK_BYTES_MIN / 1024);
  t.equal(calls.has('datasync store.lmdb'), process.platform === 'linux');
  t.equal(base.get(Table.Keys, Buffer.from('30000'))?.length, 1024);
  await base.close();
});

t.test('a long history counts only if the flush deletes', async (t) => {
  const MIB = 1024 * 1024;
  const use = { pageBytes: 4096, revisionsBytes: 1024 * MIB, otherBytes: 6 * MIB };
  const puts = { count: 40_960, deletionCount: 0, sizeBytes: 8 * MIB };
  t.equal(estimateFlushBytes(use, puts), 14 * MIB);
  t.equal(estimateFlushBytes(use, { ...puts, deletionCount: 10_240 }), 54 * MIB);
  t.equal(estimateFlushBytes({ ...use, otherBytes: 1024 * MIB }, puts), 168 * MIB);
});

t.test('a store does not write back updates of a few keys with a long history', async (t) => {
  const directory = temporaryDirectory(t);
  const path = join(directory, 'store.lmdb');
  const base = createLmdbBase(path, openLmdbTrees(path), NO_RETRY);
  let main = 0;
  const flush = async (valueBytes: number) => {
    const overlay = new Overlay();
    for (let count = 0; count < 10_000; count += 1) {
      main += 1;
      overlay.write(Table.Revisions, encodeRevisionKey(main, 0), Buffer.alloc(valueBytes));
      overlay.write(Table.Keys, Buffer.from(`${count}`), Buffer.alloc(32));
    }
    await base.write(overlay.share());
    base.refresh();
  };
  await flush(4_000);
  const calls = new Set<string>();
  t.teardown(interceptFileCalls(directory, (call) => calls.add(call)));
  await flush(256);
  t.ok(calls.size > 0);
  t.notOk(calls.has('datasync store.lmdb'));
  await base.close();
});
