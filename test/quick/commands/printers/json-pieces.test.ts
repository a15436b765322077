/** The JSON printer's output of a large response. */

import t from 'tap';
import { createJsonPrinter } from '../../../../src/commands/printers/json-printer.ts';

t.test('a large JSON response is output in pieces that form one line', async (t) => {
  const pieces: string[] = [];
  const names = Array.from({ length: 20_000 }, (_, count) => `user-${count}`);
  const header = { clusterId: 0n, nodeId: 1, revision: 0, term: 0 };
  createJsonPrinter((piece) => pieces.push(String(piece))).userList({ ...header, names });
  t.equal(pieces.length, 4);
  t.ok(pieces.join('') === `${JSON.stringify({ header: { member_id: 1 }, users: names })}\n`);
});
