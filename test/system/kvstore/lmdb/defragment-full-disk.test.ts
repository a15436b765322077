/** Defragmentation on a real disk that is too small gives its space back and harms nothing. */

import { statfsSync } from 'node:fs';
import { join } from 'node:path';
import { setImmediate } from 'node:timers/promises';
import t, { type Test } from 'tap';
import { Table } from '../../../../include/kvstore.ts';
import { ErrorCode } from '../../../../include/rpc.ts';
import type { FullDiskRetry } from '../../../../src/kvstore/lmdb/preallocate.ts';
import { createLmdbLocation } from '../../../../src/kvstore/lmdb/store-directory.ts';
import { Cleanup } from '../../../support/chaos/cleanup.ts';
import { probeMachine } from '../../../support/chaos/machine.ts';
import { SmallDisk } from '../../../support/chaos/small-disk.ts';
import { interceptFileCalls } from '../../../support/kvstore/lmdb/file-calls.ts';
import { controlOf, digestOf, ModelledMap } from '../../../support/kvstore/lmdb/modelled-map.ts';
import { needsAll } from '../../../support/requirements.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';

const needsMounts = needsAll({ 'permission to mount a tmpfs': probeMachine().hasMounts });

async function openOnSmallDisk(t: Test, retry?: FullDiskRetry) {
  const place = join(temporaryDirectory(t), 'mount');
  const cleanup = new Cleanup();
  t.teardown(() => cleanup.putAway());
  const disk = new SmallDisk(place, 64, cleanup);
  const model = new ModelledMap(await createLmdbLocation(place, retry).open());
  await model.fragment();
  return { place, disk, model, map: model.map };
}

t.test('a disk that fills up at any stage fails only the copy', needsMounts, async (t) => {
  const { place, disk, model, map } = await openOnSmallDisk(t);
  const stages = [
    'mkdir store/defragment',
    'write store/defragment/store.lmdb',
    'read store/defragment/journal',
  ];
  for (const stage of stages) {
    const stop = interceptFileCalls(place, (call) => {
      if (call === stage) disk.fill();
    });
    model.writeRandomly(20);
    const failed = { code: ErrorCode.DefragmentFailed, message: /no space left/i };
    await t.rejects(map.defragment(controlOf(() => map.flush())), failed, stage);
    stop();
    disk.clear();
    t.equal(digestOf(map), model.digest);
  }
  const before = statfsSync(place);
  await map.defragment(controlOf());
  const freedBytes = (statfsSync(place).bavail - before.bavail) * before.bsize;
  t.ok(freedBytes > 8_000_000, 'the file system has the space when the call returns');
  await map.close();
});

t.test('cancelling gives the space to a flush that waits for it', needsMounts, async (t) => {
  const isWaiting = Promise.withResolvers<void>();
  const retry: FullDiskRetry = async (attempt) => {
    while (
      await attempt().then(
        () => false,
        () => true,
      )
    ) {
      isWaiting.resolve();
      await setImmediate();
    }
  };
  const { place, disk, model, map } = await openOnSmallDisk(t, retry);
  for (let key = 0; key < 6; key += 1) model.write(Table.V2, `big ${key}`, Buffer.alloc(1_000_000));
  await map.flush();
  // This leaves no preallocated space in the file.
  await map.defragment(controlOf());

  let flushed: Promise<void> | undefined;
  const stop = interceptFileCalls(place, (call) => {
    if (call !== 'datasync store/defragment/store.lmdb') return;
    disk.fill();
    model.writeRandomly(1);
    flushed = map.flush();
  });
  const aborter = new AbortController();
  const running = map.defragment({ ...controlOf(), signal: aborter.signal });
  await isWaiting.promise;
  aborter.abort(new Error('the disk is full'));
  await t.rejects(running, { code: ErrorCode.DefragmentFailed });
  stop();
  await flushed;
  t.equal(digestOf(map), model.digest);
  await map.close();
});
