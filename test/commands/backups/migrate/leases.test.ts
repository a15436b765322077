/** Lease mirroring in a migration: no lease ends at the destination before its keys are deleted. */

import t from 'tap';
import { LeaseMirror } from '../../../../src/commands/backups/migrate/leases.ts';
import type { Side, SideLease } from '../../../../src/commands/backups/migrate/side.ts';
import { until } from '../../../wait.ts';

/** Leases that are there until they are revoked, and what was done with them. */
function leaseHome(leases: Record<string, SideLease>) {
  const there = new Map(Object.entries(leases).map(([id, lease]) => [BigInt(id), lease]));
  const done: string[] = [];
  const unused = () => Promise.reject(new Error('not asked for here'));
  const side: Side = {
    ...{
      revision: unused,
      write: unused,
      countKeys: unused,
      readPage: unused,
      writesInFlightMax: 1,
    },
    changes: () => {
      throw new Error('not asked for here');
    },
    leases: async () => [...there.keys()],
    findLease: async (id) => there.get(id),
    grantLease: async (id, ttlSeconds) => {
      there.set(id, { ttlSeconds, hasKeys: false });
      done.push(`grant ${id} ${ttlSeconds}`);
    },
    renewLease: async (id) => {
      const { ttlSeconds = 0 } = there.get(id) ?? {};
      if (ttlSeconds > 0) done.push(`renew ${id}`);
      return ttlSeconds;
    },
    revokeLease: async (id) => {
      there.delete(id);
      done.push(`revoke ${id}`);
    },
  };
  /** Resolves when something was done so often. */
  const untilDone = (text: string, count: number) =>
    until(() => done.filter((each) => each === text).length >= count);
  return { side, there, done, untilDone };
}

t.test('the leases of the source are granted at the destination with their TTL', async (t) => {
  const source = leaseHome({ 1: { ttlSeconds: 60, hasKeys: true } });
  const destination = leaseHome({ 2: { ttlSeconds: 60, hasKeys: true } });
  const mirror = new LeaseMirror(source.side, destination.side);
  await mirror.compare(5);
  t.strictSame(destination.done, ['renew 2', 'grant 1 60']);
  t.strictSame(source.done, []);
});

t.test('a lease that ended at the source is revoked only after its keys are gone', async (t) => {
  const source = leaseHome({});
  const destination = leaseHome({ 2: { ttlSeconds: 60, hasKeys: true } });
  const mirror = new LeaseMirror(source.side, destination.side);
  await mirror.compare(5);
  t.ok(destination.there.has(2n));
  destination.there.set(2n, { ttlSeconds: 60, hasKeys: false });
  await mirror.ensure([2n], 7);
  await mirror.compare(6);
  t.ok(destination.there.has(2n), 'it is to have keys at revision 7');
  await mirror.compare(7);
  t.strictSame(destination.done, ['renew 2', 'revoke 2']);
});

t.test('a lease that the source no longer has is granted if a revision needs it', async (t) => {
  const destination = leaseHome({});
  const mirror = new LeaseMirror(leaseHome({}).side, destination.side);
  await mirror.ensure([9n], 4);
  t.match(destination.done, [/^grant 9 \d+$/]);
});

t.test('leases are renewed while the source does not respond', async (t) => {
  const source = leaseHome({});
  const destination = leaseHome({ 2: { ttlSeconds: 1, hasKeys: true } });
  let answer: (ids: readonly bigint[]) => void = () => {};
  const leases = () => new Promise<readonly bigint[]>((resolve) => (answer = resolve));
  const mirror = new LeaseMirror({ ...source.side, leases }, destination.side);
  const over = new AbortController();
  const keeping = mirror.maintain(over.signal, () => 1);
  await destination.untilDone('renew 2', 3);
  over.abort();
  answer([]);
  await keeping;
  t.ok(destination.there.has(2n));
});
