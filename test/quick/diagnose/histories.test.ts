/** Grouping sources by their history. */

import t from 'tap';
import { BLANK_SOURCE } from '../../../src/diagnose/facts.ts';
import { groupByHistory } from '../../../src/diagnose/histories.ts';

t.test("a history's ancestors keep a directory's order beside a timeline", async (t) => {
  const source = { ...BLANK_SOURCE, history: '00000000000c', lastIndex: 20, hasData: true };
  const ancestors = [
    { history: '00000000000a', index: 5 },
    { history: '00000000000b', index: 9 },
  ];
  const [history] = groupByHistory([
    { ...source, kind: 'backup', ancestors: [{ history: '00000000000b', index: undefined }] },
    { ...source, kind: 'directory', ancestors },
  ]);
  t.strictSame(history.ancestors, ancestors);
});
