/** Lease mirroring in a migration: no lease ends at the destination before its keys are deleted. */

import t from 'tap';
import { createSystemClock } from '../../../src/base/clock.ts';
import { LeaseMirror } from '../../../src/migration/leases.ts';
import { until } from '../../support/wait.ts';

/** A mirror from a source with these TTLs to a destination that has lease 2, with keys. */
function createMirror(ttls: Record<string, number>) {
  const [done, withKeys] = [[] as string[], new Set([2n])];
  const mirror = new LeaseMirror(
    { leaseTtl: async (id) => ttls[`${id}`] ?? 0 },
    {
      setLease: async (id, ttlSeconds) => void done.push(`set ${id} ${ttlSeconds}`),
      dropLease: async (id) => !withKeys.has(id) && done.push(`drop ${id}`) > 0,
    },
  );
  mirror.adopt([[2n, 30]]);
  return { mirror, done, withKeys };
}

t.test('the leases of the source are granted at the destination with their TTL', async (t) => {
  const { mirror, done } = createMirror({ 1: 15, 2: 30 });
  await mirror.match(new Map([1n, 2n].map((id) => [id, 0])));
  await mirror.match(new Map([1n, 2n].map((id) => [id, 15])));
  t.strictSame(done, ['set 1 15', 'set 2 15']);
});

t.test('a lease that ended at the source is dropped once its keys are gone', async (t) => {
  const { mirror, done, withKeys } = createMirror({});
  await mirror.match(new Map());
  withKeys.clear();
  await mirror.match(new Map());
  await mirror.match(new Map());
  t.strictSame(done, ['drop 2']);
});

t.test(
  'an ended lease is granted if a revision needs it, and corrected if it returns',
  async (t) => {
    const ttls: Record<string, number> = {};
    const { mirror, done } = createMirror(ttls);
    await mirror.ensure([0n, 2n, 9n]);
    ttls[9] = 5;
    await mirror.match(new Map([[9n, 0]]));
    t.strictSame(done, ['set 9 60', 'set 9 5']);
  },
);

t.test('a lease that has ended since a snapshot gets its TTL from there', async (t) => {
  const { mirror, done } = createMirror({});
  const ttls = new Map([[9n, 5]]);
  await mirror.ensure([9n], ttls);
  await mirror.match(ttls);
  t.strictSame(done, ['set 9 5']);
});

t.test('leases are renewed, and one that has expired is granted again', async (t) => {
  const { mirror, done } = createMirror({ 2: 30 });
  const [over, ttls] = [new AbortController(), [1, 1, 0]];
  const keeping = mirror.keepAlive(async () => ttls.shift()!, {
    clock: createSystemClock(),
    signal: over.signal,
  });
  await until(() => ttls.length === 0);
  over.abort();
  await keeping;
  await mirror.ensure([2n]);
  t.strictSame(done, ['set 2 30']);
});
