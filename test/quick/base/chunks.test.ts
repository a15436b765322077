/** The chunks of a message are joined as they arrive. */

import t from 'tap';
import { Chunks } from '../../../src/base/chunks.ts';

t.test('any number of chunks comes out in order', async (t) => {
  const chunks = new Chunks();
  for (const length of [0, 1, 255, 256, 257, 512, 70_000]) {
    const bytes = Buffer.from(Array.from({ length }, (_, at) => at % 251));
    for (let at = 0; at < length; at += 1) chunks.push(bytes.subarray(at, at + 1));
    t.equal(chunks.length, length);
    t.ok(chunks.take().equals(bytes));
  }
});

t.test('an early chunk is not retained', async (t) => {
  const chunks = new Chunks();
  const first = Buffer.from('a');
  chunks.push(first);
  for (let count = 0; count < 1_000; count += 1) chunks.push(Buffer.from('b'));
  first.fill('x');
  t.equal(chunks.take().toString('latin1', 0, 2), 'ab');
});
