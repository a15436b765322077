/** JSON's parts are counted without parsing it. */

import t from 'tap';
import { hasMoreParts } from '../../../src/base/json-parts.ts';

const COUNTS: readonly (readonly [text: string, count: number])[] = [
  ['{"a":[{},[]]}', 5],
  ['["{,[",1]', 2],
  [String.raw`["\",,,",1]`, 2],
  [String.raw`["\\",1,1]`, 3],
  [String.raw`["\\\",,",1]`, 2],
  ['[1,"unfinished,,,', 2],
];

for (const [text, count] of COUNTS) {
  t.test(`${text} has ${count} parts`, async (t) => {
    t.strictSame([hasMoreParts(text, count - 1), hasMoreParts(text, count)], [true, false]);
  });
}
