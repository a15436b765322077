/** While the store reads from disk, other threads fetch the pages of reads and of ending leases. */

import t from 'tap';
import { FetchFor, Table } from '../../../../include/kvstore.ts';
import { ErrorCode, FrameType } from '../../../../include/rpc.ts';
import { openStore } from '../../../../src/kvstore/store.ts';
import { createMemoryLocation } from '../../../../src/sim/disk/memory-base.ts';
import { putOf, rangeOf } from '../../../support/kvstore/store-requests.ts';
import { LoneMember } from '../../../support/node/lone-member.ts';
import { nextTick } from '../../../support/wait.ts';

const GET = { type: FrameType.Range, body: { ...rangeOf('a'), serializable: true } };

async function start(t) {
  const disk = { tables: [], purposes: [], read: async () => {} };
  const prefetch = (table, keys, purpose) => {
    disk.purposes.push(purpose);
    disk.tables.push(...keys.map(() => table));
    return disk.read();
  };
  const home = createMemoryLocation({ reads: { isReadingFromDisk: () => true, prefetch } });
  const lone = await LoneMember.start(t, {}, { openStore: () => openStore(home) });
  await lone.write({ type: FrameType.LeaseGrant, body: { id: 1n, ttlSeconds: 600 } });
  await lone.write({ type: FrameType.Put, body: { ...putOf('a', 'v'), lease: 1n } });
  disk.tables.length = 0;
  disk.purposes.length = 0;
  return { lone, disk };
}

t.test('a read and a revoke fetch their pages first', async (t) => {
  const { lone, disk } = await start(t);
  t.equal(String((await lone.read(GET)).kvs[0].value), 'v');
  t.strictSame(disk.tables.splice(0), [Table.Keys, Table.Revisions]);
  await lone.write({ type: FrameType.LeaseRevoke, body: { id: 1n } });
  t.strictSame(disk.tables, [Table.Leases, Table.LeaseKeys, Table.Keys]);
});

t.test('the lookups of puts and revokes are more urgent than those of reads', async (t) => {
  const { lone, disk } = await start(t);
  await lone.read(GET);
  t.strictSame(disk.purposes.splice(0), [FetchFor.Read, FetchFor.Read]);
  await lone.write({ type: FrameType.Put, body: putOf('b', 'v') });
  await lone.write({ type: FrameType.LeaseRevoke, body: { id: 1n } });
  t.strictSame(disk.purposes, Array(4).fill(FetchFor.Write));
});

t.test('a read is served if its pages never arrive, and fails if the member stops', async (t) => {
  const { lone, disk } = await start(t);
  const pages = Promise.withResolvers();
  disk.read = () => pages.promise;
  t.equal((await lone.read(GET)).count, 1);
  const stopped = t.rejects(lone.read(GET), { code: ErrorCode.Stopped });
  lone.member.stop();
  await stopped;
  await lone.stop();
  pages.resolve();
  await nextTick();
  t.strictSame(disk.tables, [Table.Keys], 'a closed store is not read');
});
