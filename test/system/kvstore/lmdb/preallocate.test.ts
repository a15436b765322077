/** A flush preallocates disk space before LMDB writes, and can wait for free space. */

import { readFileSync, statSync, truncateSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { Table } from '../../../../include/kvstore.ts';
import { createRandom, type Random } from '../../../../src/base/random.ts';
import { createLmdbBase } from '../../../../src/kvstore/lmdb/base.ts';
import { NO_RETRY } from '../../../../src/kvstore/lmdb/preallocate.ts';
import { createLmdbLocation } from '../../../../src/kvstore/lmdb/store-directory.ts';
import { openLmdbTrees } from '../../../../src/kvstore/lmdb/trees.ts';
import { Overlay } from '../../../../src/kvstore/map/overlay.ts';
import { openStore } from '../../../../src/kvstore/store.ts';
import { Cleanup } from '../../../support/chaos/cleanup.ts';
import { probeMachine } from '../../../support/chaos/machine.ts';
import { SmallDisk } from '../../../support/chaos/small-disk.ts';
import { run } from '../../../support/chaos/system.ts';
import { CONFIGURATION } from '../../../support/kvstore/entries.ts';
import { putOf, rangeOf } from '../../../support/kvstore/store-requests.ts';
import { needsAll } from '../../../support/requirements.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';

const needsMounts = needsAll({ 'permission to mount a tmpfs': probeMachine().hasMounts });

const noRoom = (): Error => Object.assign(new Error('ENOSPC: no space'), { code: 'ENOSPC' });

function drawOverlay(random: Random): Overlay {
  const overlay = new Overlay();
  const pairs = 1 + random.below(random.below(3) === 0 ? 3_000 : 100);
  const valueBytes = [10, 300, 1_500, 6_000, 20_000][random.below(5)]!;
  const keyBytes = [4, 30, 966, 1_800][random.below(4)]!;
  for (let count = 0; count < pairs; count += 1) {
    const key = `${random.below(20_000)}`.padStart(keyBytes, '0');
    const isDeletion = random.below(10) === 0;
    const value = isDeletion ? undefined : Buffer.alloc(random.below(valueBytes), 1);
    overlay.write(random.below(2) === 0 ? Table.Keys : Table.Leases, Buffer.from(key), value);
  }
  return overlay;
}

/** Opens a new file. `write` returns the preallocated bytes that its transaction left unused. */
async function openMeasured(t) {
  const path = join(temporaryDirectory(t), 'store.lmdb');
  let reservedBytes = 0;
  const base = createLmdbBase(path, openLmdbTrees(path), async (reserve) => {
    await reserve();
    reservedBytes = statSync(path).size;
  });
  const write = async (overlay) => {
    // What an earlier transaction left over would hide a bound that is too low.
    truncateSync(path, base.size().dbSizeBytes);
    await base.write(overlay.share());
    base.refresh();
    return reservedBytes - base.size().dbSizeBytes;
  };
  return { path, base, write };
}

t.test('large values get enough space, and few spare pages each', async (t) => {
  for (const [count, keyBytes, valueBytes] of [
    [1_000, 8, 4_097],
    [1_000, 8, 8_192],
    [1_000, 1_800, 8_192],
    [20, 8, 262_144],
  ]) {
    const { base, write } = await openMeasured(t);
    const overlay = new Overlay();
    for (let at = 0; at < count; at += 1) {
      overlay.write(Table.Keys, Buffer.from(`${at}`.padStart(keyBytes)), Buffer.alloc(valueBytes));
    }
    const sparePages = (await write(overlay)) / 4_096;
    t.ok(sparePages >= 0 && sparePages < 300 + 2 * count, `${valueBytes}: ${sparePages} pages`);
    await base.close();
  }
});

t.test('no transaction grows the file beyond its preallocated size', async (t) => {
  const random = createRandom(8);
  const { path, base, write } = await openMeasured(t);
  for (let round = 0; round < 60; round += 1) {
    const spareBytes = await write(drawOverlay(random));
    t.ok(spareBytes > 0, `round ${round}: ${spareBytes}`);
  }
  await base.close();
  const again = createLmdbBase(path, openLmdbTrees(path), NO_RETRY);
  t.ok(again.size().dbSizeBytes > 0, 'the zeros at the end do no harm');
  await again.close();
});

t.test('a flush waits for disk space while the store keeps serving', async (t) => {
  const directory = temporaryDirectory(t);
  const waiting = Promise.withResolvers<void>();
  const freed = Promise.withResolvers<void>();
  const home = createLmdbLocation(directory, async (attempt) => {
    // The disk is full once.
    waiting.resolve();
    await freed.promise;
    await attempt();
  });
  const store = await openStore(home);
  store.put(putOf('a', '1'));
  store.setApplied({ index: 1, term: 1, configuration: CONFIGURATION });
  const flushed = store.flush();
  await waiting.promise;
  store.put(putOf('b', '2'));
  store.setApplied({ index: 2, term: 1, configuration: CONFIGURATION });
  t.match(store.range(rangeOf('a', 'c')), { count: 2 });
  t.equal(store.durableApplied(), 0);
  freed.resolve();
  await flushed;
  t.equal(store.durableApplied(), 1);
  await store.close();
  const next = await openStore(createLmdbLocation(directory));
  t.match(next.range(rangeOf('a', 'c')), { count: 2 });
  await next.close();
});

t.test('on a full disk, a flush that may not wait fails before LMDB writes', async (t) => {
  const home = createLmdbLocation(temporaryDirectory(t), async () => {
    throw noRoom();
  });
  const store = await openStore(home);
  store.put(putOf('a', '1'));
  store.setApplied({ index: 1, term: 1, configuration: CONFIGURATION });
  await t.rejects(store.flush(), { name: 'StoreError', message: /ENOSPC.*free some space/ });
  t.match(store.range(rangeOf('a')), { count: 1 });
  await t.rejects(store.close());
});

t.test('on a real full disk, a flush waits until space has been freed', needsMounts, async (t) => {
  const place = join(temporaryDirectory(t), 'mount');
  const leavings = new Cleanup();
  t.teardown(() => leavings.putAway());
  const disk = new SmallDisk(place, 32, leavings);
  let attempts = 0;
  const home = createLmdbLocation(place, async (attempt) => {
    for (;;) {
      attempts += 1;
      if (attempts === 3) disk.clear();
      try {
        return await attempt();
      } catch (error) {
        t.match(error, { code: 'ENOSPC' });
      }
    }
  });
  const store = await openStore(home);
  disk.fill();
  store.put(putOf('a', 'v'.repeat(100_000)));
  store.setApplied({ index: 1, term: 1, configuration: CONFIGURATION });
  await store.flush();
  t.equal(attempts, 3);
  await store.close();
  const next = await openStore(createLmdbLocation(place));
  t.match(next.range(rangeOf('a')), { count: 1 });
  await next.close();
});

t.test(
  'on a real full disk, creating an incoming store fails with an error about space',
  needsMounts,
  async (t) => {
    const place = join(temporaryDirectory(t), 'mount');
    const leavings = new Cleanup();
    t.teardown(() => leavings.putAway());
    const disk = new SmallDisk(place, 32, leavings);
    const home = createLmdbLocation(place);
    const store = await openStore(home);
    await store.close();
    // The directories exist, but there is no space for their files.
    disk.fill();
    await t.rejects(home.createIncoming(), { name: 'StoreError', message: /space/ });
    await t.rejects(home.createIncoming(), { name: 'StoreError', message: /space/ });
    disk.clear();
    const map = await home.createIncoming();
    await map.close();
    const again = await openStore(home);
    await again.close();
  },
);

t.test('a new file that does not fit on its disk is closed', needsMounts, async (t) => {
  const directory = join(temporaryDirectory(t), 'disk');
  const cleanup = new Cleanup();
  t.teardown(() => cleanup.putAway());
  const { path } = new SmallDisk(directory, 1, cleanup);
  // Enough for the lock file and the meta pages, but not for the trees.
  run('mount', ['-o', 'remount,size=28k', directory]);
  t.throws(() => openLmdbTrees(path), /No space left/);
  t.notMatch(readFileSync('/proc/self/maps', 'utf8'), path);
});
