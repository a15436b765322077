/** The reader of store files agrees with LMDB. */

import { readFileSync, writeFileSync } from 'node:fs';
import t from 'tap';
import { type ByteMap, type ScanBounds, Table } from '../../../../include/kvstore.ts';
import { createRandom } from '../../../../src/base/random.ts';
import { openReadOnly } from '../../../../src/kvstore/lmdb/read-only.ts';
import { createLmdbLocation, storeFileOf } from '../../../../src/kvstore/lmdb/store-directory.ts';

function scan(map: ByteMap, bounds: ScanBounds): string {
  const pairs: string[] = [];
  map.scan(
    Table.Keys,
    bounds,
    (key, value) => pairs.push(`${key.toString('hex')} ${value.length}`) > 0,
  );
  return pairs.join();
}

t.test('gets, counts and scans in both directions match, and corruption is found', async (t) => {
  const directory = t.testdir();
  const { below } = createRandom(1);
  const drawKey = (): Buffer =>
    Buffer.from(Array.from({ length: 1 + below(6) }, () => [0, 1, 0x61, 0xff][below(4)]!));
  const twin = await createLmdbLocation(directory).open();
  for (let count = 0; count < 1_500; count += 1) {
    twin.put(Table.Keys, drawKey(), Buffer.alloc(below(50) === 0 ? 9_000 : below(400), 'v'));
  }
  twin.put(Table.Leases, Buffer.from('k'), Buffer.from('precious'));
  await twin.flush();
  const file = openReadOnly(storeFileOf(directory));
  const map = await file.location.open();
  file.verify();
  const views = [map, twin].map((): unknown[] => []);
  for (let round = 0; round < 100; round += 1) {
    const [from, to] = [drawKey(), below(4) === 0 ? undefined : drawKey()];
    const bounds = { from, to, reverse: below(2) === 0 };
    for (const [slot, each] of [map, twin].entries()) {
      const count = each.count(Table.Keys, { ...bounds, reverse: false });
      views[slot]!.push(scan(each, bounds), count, each.get(Table.Keys, from)?.toString());
    }
  }
  t.strictSame(views[0], views[1]);
  map.put(Table.Keys, drawKey(), Buffer.from('new'));
  await t.rejects(async () => map.flush(), /for reading only/);
  file.close();
  await twin.close();

  const bytes = readFileSync(storeFileOf(directory));
  bytes[bytes.indexOf('precious')]! ^= 1;
  writeFileSync(storeFileOf(directory), bytes);
  const corrupt = openReadOnly(storeFileOf(directory));
  t.throws(corrupt.verify, /checksum mismatch/);
  corrupt.close();
});
