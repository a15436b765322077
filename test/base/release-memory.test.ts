/** What a thread does when a release is requested. */

import { getHeapSpaceStatistics } from 'node:v8';
import { getEnvironmentData } from 'node:worker_threads';
import t from 'tap';
import { releaseOnRequest, requestRelease, TURN_COUNT } from '../../src/base/release-memory.ts';
import { SlabPool } from '../../src/kvstore/map/slab-pool.ts';
import { SegmentPool } from '../../src/rpc/frames/segment-pool.ts';
import { until } from '../wait.ts';

let releaseCount = 0;
void releaseOnRequest(() => {
  releaseCount += 1;
});

async function release() {
  const before = releaseCount;
  for (let turn = 0; turn < TURN_COUNT; turn += 1) requestRelease();
  await until(() => releaseCount === before + 1);
}

function youngBytes() {
  const young = getHeapSpaceStatistics().find((space) => space.space_name === 'new_space');
  return young.space_used_size + young.space_available_size;
}

t.test('a release shrinks the young generation', async (t) => {
  const kept = [];
  for (let count = 0; count < 100_000; count += 1) kept[count % 20_000] = new Array(128).fill(0);
  kept.length = 0;
  const grownBytes = youngBytes();
  // A request may find another collection in progress.
  await until(() => release().then(() => youngBytes() < grownBytes));
  t.ok(youngBytes() < grownBytes);
});

t.test('a wake-up without a new turn releases nothing', async (t) => {
  const turn = getEnvironmentData('kvorum: turn to release memory');
  const before = releaseCount;
  for (let count = 0; count < TURN_COUNT; count += 1) {
    await until(() => Atomics.notify(turn, 0) === 1);
  }
  await release();
  t.equal(releaseCount, before + 1);
});

t.test('a release empties the pools, which then fill again', async (t) => {
  const [segments, slabs] = [new SegmentPool(), new SlabPool()];
  const cycle = () => {
    const taken = [segments.takeSmall(), segments.takeLarge(), slabs.take()];
    segments.release(taken[0]);
    segments.release(taken[1]);
    slabs.release([taken[2]]);
    return taken;
  };
  const countReused = (before) => cycle().filter((each) => before.includes(each)).length;
  const before = cycle();
  await release();
  t.equal(countReused(before), 0);
  t.equal(countReused(cycle()), 3);
});
