/** The byte buffer in which audit lines are built. */

import t from 'tap';
import { AuditBuffer } from '../../../../src/node/audit/audit-buffer.ts';

const powers = Array.from({ length: 16 }, (_, power) => 10 ** power);
const counts = [0, 5, 123_456, Number.MAX_SAFE_INTEGER, ...powers.flatMap((one) => [one - 1, one])];

t.test('an integer is written with the same digits as String() gives', async (t) => {
  for (const count of counts) {
    const text = new AuditBuffer();
    text.count(count);
    t.equal(text.bytes.toString(), String(count));
  }
});
