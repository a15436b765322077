/** Detecting that the store's reads go to the disk. */

import t from 'tap';
import { PageFaults, QUIET_CHECK_MS, QUIET_CHECKS } from '../../../src/kvstore/lmdb/page-faults.ts';

function stage() {
  const system = { nowMs: 0, faultCount: 7, callCount: 0 };
  const faults = new PageFaults({ nowMs: () => system.nowMs }, () => {
    system.callCount += 1;
    return system.faultCount;
  });
  return { system, areRecent: faults.areRecent };
}

t.test('without page faults, the system is polled at most once per interval', async (t) => {
  const { system, areRecent } = stage();
  system.callCount = 0;
  const results = new Set<boolean>();
  for (; system.nowMs < 3 * QUIET_CHECK_MS; system.nowMs += 1) results.add(areRecent());
  t.strictSame([...results], [false]);
  t.equal(system.callCount, 3);
});

t.test('a page fault is noticed within the interval, and counts for several checks', async (t) => {
  const { system, areRecent } = stage();
  t.equal(areRecent(), false);
  system.faultCount += 1;
  system.nowMs += QUIET_CHECK_MS;
  const results = Array.from({ length: QUIET_CHECKS + 1 }, areRecent);
  t.strictSame(results, [...Array(QUIET_CHECKS).fill(true), false]);
});
