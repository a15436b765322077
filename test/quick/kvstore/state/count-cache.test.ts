/** Which earlier page a list's count is derived from. */

import t from 'tap';
import { CountCache, PAGES_MAX } from '../../../../src/kvstore/state/count-cache.ts';

const page = (from) => ({ from: Buffer.of(from), to: Buffer.of(255), reverse: false });

t.test('readers at different pages of one list each find their nearest page', async (t) => {
  const cache = new CountCache();
  for (const from of [100, 10, 200]) cache.add(page(from), 7, 255 - from);
  const counts = [9, 10, 150, 201].map((from) => cache.find(page(from), 7)?.count);
  t.strictSame(counts, [undefined, 245, 155, 55]);
  t.equal(cache.find(page(10), 8), undefined);
});

t.test('a list keeps only its latest pages', async (t) => {
  const cache = new CountCache();
  for (let from = 0; from <= PAGES_MAX; from += 1) cache.add(page(from), 7, 255 - from);
  cache.add(page(2), 7, 253);
  t.equal(cache.find(page(0), 7), undefined);
  t.equal(cache.find(page(1), 7).count, 254);
});
