/** The WAL's disk and the store sync explicitly on platforms where O_DSYNC is not durable. */

import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { join } from 'node:path';
import { promisify } from 'node:util';
import t, { type Test } from 'tap';
import { Table } from '../../../include/kvstore.ts';
import { commitDurably } from '../../../src/kvstore/lmdb/commit.ts';
import { openLmdbTrees } from '../../../src/kvstore/lmdb/trees.ts';
import { createSystemDisk } from '../../../src/node/disk/disk.ts';

/** Calls `onSync` in place of each fdatasync of this test. What it throws is the call's error. */
function interceptSyncs(t: Test, onSync: (file: number) => void): void {
  const { fdatasync, fdatasyncSync } = fs;
  const replace = (functions: object): void => {
    Object.assign(fs, functions);
    syncBuiltinESMExports();
  };
  replace({
    fdatasyncSync: onSync,
    fdatasync: (file: number, done: (error: Error | null) => void) => {
      new Promise(setImmediate).then(() => onSync(file)).then(() => done(null), done);
    },
  });
  t.teardown(() => replace({ fdatasync, fdatasyncSync }));
}

function failSync(): never {
  throw Object.assign(new Error('i/o error'), { code: 'EIO' });
}

const chunks = (...texts: string[]): Buffer[] => texts.map((text) => Buffer.from(text));

for (const [platform, syncs, expected] of [
  ['darwin', true, ['ab', 'first', 'abc', 'second', 'abcde', 'third']],
  ['darwin', false, ['first', 'second', 'third']],
  ['linux', true, ['first', 'second', 'third']],
] as const) {
  const claim = expected.length > 3 ? 'completes after one fdatasync' : 'calls no fdatasync';
  t.test(`a WAL write on ${platform} ${syncs ? '' : 'without syncs '}${claim}`, async (t) => {
    const path = join(t.testdir(), 'segment');
    const events: string[] = [];
    interceptSyncs(t, () => events.push(fs.readFileSync(path, 'utf8')));
    const disk = createSystemDisk(syncs, platform);
    const file = disk.createNow(path);
    disk.writeNow(file, chunks('a', 'b'), 0);
    events.push('first');
    await promisify(disk.write)(file, chunks('c'), 2);
    events.push('second');
    await promisify(disk.write)(file, chunks('d', 'e'), 3);
    events.push('third');
    disk.closeNow(file);
    t.strictSame(events, expected);
  });
}

t.test(
  'a WAL write on darwin fails if its sync fails, and is not synced if it fails',
  async (t) => {
    interceptSyncs(t, failSync);
    const disk = createSystemDisk(true, 'darwin');
    const file = disk.createNow(join(t.testdir(), 'segment'));
    t.throws(() => disk.writeNow(file, chunks('a'), 0), { code: 'EIO' });
    await t.rejects(promisify(disk.write)(file, chunks('a'), 0), { code: 'EIO' });
    disk.closeNow(file);
    await t.rejects(promisify(disk.write)(file, chunks('a'), 0), { code: 'EBADF' });
  },
);

t.test('the store file is synced after each commit on darwin, but not on linux', async (t) => {
  const path = join(t.testdir(), 'store.lmdb');
  const { root, trees } = openLmdbTrees(path);
  const lastCommit = (): number => (root.getStats() as { lastTxnId: number }).lastTxnId;
  const put = (): void => {
    trees[Table.Revisions]!.putSync(Buffer.from('key'), Buffer.from('value'), { append: false });
  };
  const synced: { inode: number; commit: number }[] = [];
  let isFailing = false;
  interceptSyncs(t, (file) => {
    if (isFailing) failSync();
    synced.push({ inode: fs.fstatSync(file).ino, commit: lastCommit() });
  });
  const before = lastCommit();
  commitDurably(root, path, put, 'linux');
  commitDurably(root, path, put, 'darwin');
  t.strictSame(synced, [{ inode: fs.statSync(path).ino, commit: before + 2 }]);
  isFailing = true;
  t.throws(() => commitDurably(root, path, put, 'darwin'), { code: 'EIO' });
  await root.close();
});
