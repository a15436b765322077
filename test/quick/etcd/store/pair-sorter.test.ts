/** The external merge sort yields pairs in order, whether or not it spills to disk. */

import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { createRandom } from '../../../../src/base/random.ts';
import { PairSorter } from '../../../../src/etcd/store/pair-sorter.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';

const directory = temporaryDirectory(t);

t.test('pairs are sorted by key, then by their remaining bytes', async (t) => {
  const random = createRandom(7);
  for (const [runBytes, count] of [
    [64 * 1024, 20_000],
    [1024 * 1024, 20_000],
    [64 * 1024, 0],
  ]) {
    const sorter = new PairSorter(join(directory, 'run'), runBytes);
    const expected: string[] = [];
    for (let at = 0; at < count!; at += 1) {
      const key = `${'same/'.repeat(random.below(3))}${random.below(500)}`.slice(
        0,
        random.below(30),
      );
      const rest = String(random.below(1_000)).padStart(3, '0') + 'x'.repeat(random.below(20));
      sorter.put(Buffer.from(key), Buffer.from(rest));
      expected.push(`${key}\0${rest}`);
    }
    t.ok(sorter.bytes.length <= runBytes, 'the rest is on disk');
    t.strictSame(readdirSync(directory), [], 'a kill would leave no file');
    const found = Array.from(sorter.pairs(), ({ key, rest }) => `${key}\0${rest}`);
    t.ok(found.join('\n') === expected.sort().join('\n'), `${found.length} pairs`);
    sorter.close();
  }
});

t.test('pairs larger than the sort buffer are sorted too', async (t) => {
  const sorter = new PairSorter(join(directory, 'run'), 64 * 1024);
  for (const key of ['c', 'a', 'b']) sorter.put(Buffer.from(key), Buffer.alloc(3_000_000, key));
  t.strictSame(
    Array.from(sorter.pairs(), ({ key, rest }) => `${key} ${rest.length}`),
    ['a 3000000', 'b 3000000', 'c 3000000'],
  );
  sorter.close();
});
