import t from 'tap';
import { Table } from '../../../../include/kvstore.ts';
import { createRandom } from '../../../../src/base/random.ts';
import { Overlay } from '../../../../src/kvstore/map/overlay.ts';
import { SLAB_BYTES } from '../../../../src/kvstore/map/slab-pool.ts';
import { visitSortedRecords } from '../../../../src/kvstore/map/sorted-records.ts';
import { encodeRevisionKey } from '../../../../src/kvstore/records/key.ts';

const hex = (bytes) => bytes && Buffer.from(bytes).toString('hex');

/** Reads all records as [table, key, value]. */
function readAll(overlay) {
  const records = [];
  visitSortedRecords(overlay.share(), (table, key, value) =>
    records.push([table, hex(key), hex(value)]),
  );
  return records;
}

t.test('returns the newest record of each key, by table and key', async (t) => {
  const random = createRandom(1);
  const overlay = new Overlay();
  const newest = new Map();
  for (let count = 0; count < 3_000; count += 1) {
    const table = [Table.Tombstones, Table.Keys, Table.Leases][count % 3];
    const key = Buffer.from(`app/${random.below(500).toString(3)}`);
    const sizeBytes = count % 1_000 === 999 ? 2 * SLAB_BYTES + 1 : random.below(300);
    const value = count % 7 === 0 ? undefined : Buffer.alloc(sizeBytes, `${count}`);
    overlay.write(table, key, value);
    newest.set(`${table} ${key}`, [table, hex(key), hex(value)]);
  }
  const expected = [...newest.values()].sort((a, b) => a[0] - b[0] || (a[1] < b[1] ? -1 : 1));
  t.equal(JSON.stringify(readAll(overlay)), JSON.stringify(expected));
});

t.test('revisions keep their write order', async (t) => {
  const overlay = new Overlay();
  const writes = [[9], [3], [9, Buffer.from('new')], [4]].map(([main, value]) => {
    const key = Buffer.from(encodeRevisionKey(main, 0));
    overlay.write(Table.Revisions, key, value);
    return [Table.Revisions, hex(key), hex(value)];
  });
  t.strictSame(readAll(overlay), writes.slice(1), 'the put replaces the deletion');
});
