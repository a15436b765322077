/** After a crash or a disk failure, the store holds exactly one of its flushed states. */

import { mkdir, readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import t from 'tap';
import { Table } from '../../../include/kvstore.ts';
import { createRandom } from '../../../src/base/random.ts';
import { createLmdbLocation } from '../../../src/kvstore/lmdb/store-directory.ts';
import { openStore } from '../../../src/kvstore/store.ts';
import { createMemoryLocation } from '../../../src/sim/disk/memory-base.ts';
import { Child } from '../../support/child.ts';
import { applyEntry, CRASH_LIMITS } from '../../support/kvstore/crash-entries.ts';
import { putOf, rangeOf } from '../../support/kvstore/store-requests.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

const KILLS = 12;

/** Runs and kills the child. Returns the last applied index that it reported as durable. */
async function runAndKill(directory: string, seed: number, afterLines: number): Promise<number> {
  const script = join(import.meta.dirname, '../../support/kvstore/crash-child.ts');
  const child = new Child([process.execPath, script, directory, String(seed)]);
  await child.until(() => child.output.split('\n').length > afterLines || !child.isRunning);
  await child.stop('SIGKILL');
  return Number(child.output.trimEnd().split('\n').at(-1));
}

t.test('after kill -9 the store is in the state of its applied index', async (t) => {
  const directory = temporaryDirectory(t);
  const seed = 7;
  const random = createRandom(seed);
  const twin = await openStore(createMemoryLocation(), CRASH_LIMITS);
  let durableBefore = 0;
  let underWay = 0;
  for (let kill = 0; kill < KILLS; kill += 1) {
    const said = await runAndKill(directory, seed, 1 + random.below(12));
    const store = await openStore(createLmdbLocation(directory), CRASH_LIMITS);
    const applied = store.applied();
    underWay += store.deletions.count();
    t.ok(applied.index >= said, `durable entries survive: ${applied.index} of ${said}`);
    t.ok(applied.index >= durableBefore);
    durableBefore = applied.index;
    while (twin.applied().index < applied.index) applyEntry(twin, seed);
    t.equal(store.hash(), twin.hash(), `the state after ${applied.index} entries`);
    t.strictSame(applied, twin.applied());
    await store.close();
  }
  t.ok(durableBefore > 500, `${durableBefore} entries were applied`);
  t.ok(underWay > 0, 'some crashes interrupted a deletion');
});

t.test('a flush fails with the path and a remedy if the file cannot grow', async (t) => {
  const directory = temporaryDirectory(t);
  const script = join(import.meta.dirname, '../../support/kvstore/full-disk-child.ts');
  // Drop the test runner's NODE_OPTIONS, which would make the process exit on SIGXFSZ.
  const shell = `unset NODE_OPTIONS; trap '' XFSZ; ulimit -f 4000; exec "$0" "$@"`;
  const { output } = await new Child([
    '/bin/sh',
    '-c',
    shell,
    process.execPath,
    script,
    directory,
  ]).outcome();
  const seen: unknown = JSON.parse(output);
  const path = join(directory, 'store', 'store.lmdb');
  t.match(seen, { path, message: /cannot write the store .*free some space/, isFinal: true });
  const store = await openStore(createLmdbLocation(directory));
  t.match(seen, { durableApplied: store.applied().index }, 'the last successful flush survives');
  t.match(store.range(rangeOf('large-', 'large.')), { count: store.applied().index });
  await store.close();
});

t.test('a store that cannot be opened reports its path and the cause', async (t) => {
  const directory = temporaryDirectory(t);
  const good = await openStore(createLmdbLocation(directory));
  for (let count = 0; count < 50; count += 1) applyEntry(good, 1);
  await good.close();
  const path = join(directory, 'store', 'store.lmdb');
  const bytes = await readFile(path);
  const wrongVersion = Buffer.from(bytes);
  wrongVersion.writeUInt32LE(99, 28);
  const secondMeta = Buffer.from(bytes).fill(0, 4096, 8192);
  const files: readonly [Buffer, RegExp][] = [
    [Buffer.alloc(16_384, 0x5a), /corrupt or not a store/],
    [Buffer.alloc(8_192), /corrupt or not a store/],
    [Buffer.from('short'), /too small to be a store \(5 bytes\)/],
    [Buffer.from(bytes.subarray(0, 4096)), /truncated at 4096 bytes/],
    [Buffer.from(bytes.subarray(0, 8192)), /truncated at 8192 bytes/],
    [wrongVersion, /LMDB format 99/],
    [secondMeta, /second meta page/],
  ];
  for (const [content, message] of files) {
    await writeFile(path, content);
    const opened = openStore(createLmdbLocation(directory));
    await t.rejects(opened, { name: 'StoreError', path, message }, String(message));
  }
  await rm(path);
  await mkdir(path);
  const refused = openStore(createLmdbLocation(directory));
  await t.rejects(refused, { name: 'StoreError', path, message: /EISDIR.*make the file readable/ });

  const missing = join(temporaryDirectory(t), 'none');
  await writeFile(missing, '');
  await t.rejects(openStore(createLmdbLocation(missing)), {
    name: 'StoreError',
    message: /check the/,
  });

  const newer = createMemoryLocation();
  const map = await newer.open();
  for (const version of [2, 99]) {
    map.put(Table.Meta, Buffer.from('state'), Buffer.from([0, 0, 0, version]));
    // The format version is checked before the content of any other table.
    map.put(Table.Sessions, Buffer.from('?'), Buffer.from('?'));
    await map.flush();
    const message = new RegExp(
      `has format ${version}, but this release reads format 3 or 4; run the release`,
    );
    await t.rejects(openStore(newer), { name: 'StoreError', message });
  }
});

t.test('a crash while a snapshot is installed leaves the old state or the new one', async (t) => {
  const position = { term: 1, configuration: { voters: [], outgoing: [], learners: [] } };
  /** Fills an incoming map, simulates a crash at a point, and returns which state survives. */
  const crashAt = async (point: 'written' | 'closed' | 'renamed'): Promise<number> => {
    const directory = temporaryDirectory(t);
    const home = createLmdbLocation(directory);
    const store = await openStore(home);
    store.put(putOf('old', 'x'));
    store.setApplied({ index: 1, ...position });
    await store.close();
    const map = await home.open();
    const incoming = await home.createIncoming();
    const received = await openStore({ ...home, open: incoming.end });
    received.put(putOf('new', 'y'));
    for (let index = 1; index <= 50; index += 1) received.setApplied({ index, ...position });
    await received.flush();
    if (point !== 'written') await incoming.close();
    await map.close();
    if (point === 'renamed') await home.installIncoming();
    if (point === 'written') await incoming.close();
    const found = await openStore(createLmdbLocation(directory));
    const { index } = found.applied();
    await found.close();
    return index;
  };
  t.equal(await crashAt('written'), 1);
  t.equal(await crashAt('closed'), 1);
  t.equal(await crashAt('renamed'), 50);
});
