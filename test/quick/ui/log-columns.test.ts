/** The columns of the log drawing. */

import t from 'tap';
import { UNREACHABLE_VIEW } from '../../../src/gateway/ui/raft-views.ts';
import { logColumns } from '../../../src/ui/log-columns.ts';

/** Draws logs in which `s` is a session entry, as the index ranges of their columns. */
function draw(width: number, ...logs: readonly string[]): string {
  const members = logs.map((letters, id) => ({
    ...{ ...UNREACHABLE_VIEW, id },
    log: [...letters].map((letter, slot) => {
      return { index: slot + 1, term: 1, text: letter === 's' ? '(session)' : letter };
    }),
  }));
  return logColumns(members, width)
    .map(({ first, last, isFolded }) => (isFolded ? `${first}-${last}` : first))
    .join(' ');
}

t.test('session entries are folded, so that earlier writes stay visible', async (t) => {
  t.equal(draw(3, 'abcd'), '2 3 4');
  t.equal(draw(3, 'assssbss'), '1 2-5 6 7-8');
  t.equal(draw(4, 'asss', 'asb'), '1 2-2 3 4-4', 'a write on any member has its own column');
  t.equal(draw(3, ''), '');
});
