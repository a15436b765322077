/** The simulated disk keeps the contract of the real one. */

import t from 'tap';
import { Table } from '../../../../include/kvstore.ts';
import { createMemoryLocation } from '../../../../src/sim/disk/memory-base.ts';

t.test('reading ahead passes a corrupt record, which only a real read reports', async (t) => {
  const location = createMemoryLocation();
  const map = await location.open();
  const keyOf = (n) => Buffer.from([1, n]);
  for (let n = 0; n < 20; n += 1) map.put(Table.Keys, keyOf(n), Buffer.from('value'));
  await map.flush();
  location.rot(() => 0);

  const bounds = { from: keyOf(0), to: undefined, reverse: false };
  t.strictSame(await map.readAhead(Table.Keys, bounds, 1), keyOf(16));
  t.equal(await map.readAhead(Table.Keys, { ...bounds, from: keyOf(16) }, 1), undefined);
  t.throws(() => map.get(Table.Keys, keyOf(0)), /checksum mismatch/);
});
