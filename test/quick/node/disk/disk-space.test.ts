/** When a disk counts as low on space. */

import t from 'tap';
import { NO_LOG } from '../../../../include/log.ts';
import { DiskSpace } from '../../../../src/node/disk/disk-space.ts';

const MIB = 1024 * 1024;

/** A member on a disk of 100 GiB, whose margin is therefore 64 MiB. Sizes are in MiB. */
function start(revision = 1, storedChangeCount = 0) {
  const state = {
    free: 1_000,
    size: 100,
    inUse: 100,
    allocated: 0,
    keys: 0,
    isHung: false,
    walFree: -1,
  };
  const events: string[] = [];
  const note = (event: string): void => void events.push(event);
  let nowMs = 0;
  let measured = 0;
  const space = new DiskSpace({
    raft: { log: { startIndex: 0, head: 0, entries: [] } } as never,
    store: {
      size: () => ({ dbSizeBytes: state.size * MIB, dbSizeInUseBytes: state.inUse * MIB }),
      durableApplied: () => 0,
      keyCount: () => state.keys,
      storedChangeCount: () => storedChangeCount,
      revision: () => revision,
      compactRevision: () => 1,
    },
    clock: { nowMs: () => nowMs },
    log: { ...NO_LOG, info: note, warn: note },
    measure: async () => {
      measured += 1;
      if (state.isHung) await new Promise(() => {});
      const storeFileBytes = (state.size + state.allocated) * MIB;
      const wal =
        state.walFree < 0 ? undefined : { totalBytes: 256 * MIB, freeBytes: state.walFree * MIB };
      return { totalBytes: 102_400 * MIB, freeBytes: state.free * MIB, storeFileBytes, wal };
    },
  });
  const isLowWith = async (change: Partial<typeof state>): Promise<boolean> => {
    Object.assign(state, change);
    nowMs += 10_000;
    space.tick();
    await new Promise(setImmediate);
    return space.isLow;
  };
  return { space, events, isLowWith, measuredCount: () => measured };
}

t.test('a disk is low below the margin, and each change is logged once', async (t) => {
  const { events, isLowWith } = start();
  t.notOk(await isLowWith({ free: 65 }));
  t.ok(await isLowWith({ free: 63 }));
  t.strictSame(events, [], 'a flush may still end it');
  t.ok(await isLowWith({ free: 65 }), 'it does not flicker at the threshold');
  t.notOk(await isLowWith({ free: 70 }));
  t.strictSame(events, ['disk space low', 'disk space sufficient']);
});

t.test("the WAL's own disk has its own margin, here 32 MiB", async (t) => {
  const { space, isLowWith } = start();
  t.notOk(await isLowWith({ walFree: 129 }));
  t.notOk(space.isTight);
  t.notOk(await isLowWith({ walFree: 40 }));
  t.equal(space.logBytesMax, 4 * MIB, 'the WAL is kept short');
  space.reserve(7 * MIB);
  t.notOk(space.isLow);
  space.reserve(2 * MIB);
  t.ok(space.isLow, 'a burst counts before the next measurement');
  t.ok(await isLowWith({ walFree: 31 }));
  t.notOk(await isLowWith({ walFree: 40 }));
  t.ok(await isLowWith({ walFree: 200, free: 63 }), "the store's disk still counts");
});

t.test('a store with many keys reserves the space to delete them all', async (t) => {
  const { isLowWith } = start();
  t.ok(await isLowWith({ free: 380, keys: 1_000_000 }));
  t.notOk(await isLowWith({ allocated: 50 }), 'space that its file has allocated counts');
  t.ok(await isLowWith({ free: 60, allocated: 500 }), 'but not for the WAL');
});

t.test('revisions reserve space, unless a restore has skipped them', async (t) => {
  t.ok(await start(1_000_000, 1_000_000).isLowWith({ free: 380 }));
  t.notOk(await start(2e13, 100).isLowWith({ free: 380 }));
});

t.test('a compaction ends the shortage although the file does not shrink', async (t) => {
  const { isLowWith } = start();
  t.ok(await isLowWith({ free: 60 }));
  t.notOk(await isLowWith({ inUse: 50 }));
  t.ok(await isLowWith({ free: 10, inUse: 0 }), 'part of the margin always stays');
});

t.test('a burst of writes cannot outrun the measurements', async (t) => {
  const { space, isLowWith } = start();
  await isLowWith({ free: 114 });
  space.reserve(9 * MIB);
  t.notOk(space.isLow);
  space.reserve(2 * MIB);
  t.ok(space.isLow);
});

t.test('the WAL is shortened before the disk is low', async (t) => {
  const { space, isLowWith } = start();
  await isLowWith({ free: 300 });
  t.equal(space.logBytesMax, Number.POSITIVE_INFINITY);
  t.notOk(await isLowWith({ free: 200 }));
  t.equal(space.logBytesMax, 8 * MIB);
});

t.test('a hung disk has only one measurement in flight', async (t) => {
  const { isLowWith, measuredCount } = start();
  for (let count = 0; count < 3; count += 1) await isLowWith({ isHung: true });
  t.equal(measuredCount(), 1);
});

t.test("a store's limit is the size at which its disk would be low", async (t) => {
  const { space, isLowWith } = start();
  await isLowWith({ free: 200, size: 10, inUse: 10, keys: 100_000 });
  const limit = space.storeBytesMax / MIB;
  t.equal(Math.round(limit), Math.round((210 - 64) / 6));
  await isLowWith({ free: 600 });
  t.equal(Math.round(space.copiedStoreBytesMax / MIB), Math.round((610 - 256 - 128) / 4));
  const grownTo = (size) => isLowWith({ free: 210 - size, size, inUse: size });
  t.notOk(await grownTo(limit - 1));
  t.ok(await grownTo(limit + 1));
});

t.test('a temporary copy of the store does not lower its limit, but other files do', async (t) => {
  const { space, isLowWith } = start();
  await isLowWith({ free: 1_000 });
  const limitBytes = space.storeBytesMax;
  space.noteCopy();
  await isLowWith({ free: 900 });
  t.equal(space.storeBytesMax, limitBytes);
  await isLowWith({ free: 850 });
  t.equal(space.storeBytesMax, limitBytes - 50 * MIB);
});
