import t from 'tap';
import { PagePool } from '../../../../src/rpc/frames/page-pool.ts';

const MIB = 1024 * 1024;

t.test('a released buffer serves one later page of about its size', async (t) => {
  const pool = new PagePool(8 * MIB);
  const first = pool.take(MIB - 10);
  pool.release(first.subarray(100));
  pool.release(first);
  t.not(pool.take(MIB / 2).buffer, first.buffer, 'not a much smaller one');
  const second = pool.take(MIB - 20);
  t.strictSame([second.buffer === first.buffer, second.length], [true, MIB - 20]);
  t.not(pool.take(MIB - 20).buffer, first.buffer);
});

t.test("the pool takes no other owner's buffer", async (t) => {
  const pool = new PagePool(8 * MIB);
  const foreign = Buffer.allocUnsafeSlow(MIB);
  pool.release(foreign);
  t.not(pool.take(MIB).buffer, foreign.buffer);
});

t.test('beyond its limit, the pool drops the buffers that were released first', async (t) => {
  const pool = new PagePool(2 * MIB);
  const pages = [0, 1, 2].map(() => pool.take(MIB));
  for (const page of pages) pool.release(page);
  const slots = pages
    .map(() => pool.take(MIB).buffer)
    .map((each) => pages.findIndex(({ buffer }) => buffer === each));
  t.strictSame(slots, [2, 1, -1]);
});
