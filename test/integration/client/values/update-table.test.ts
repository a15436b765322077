/** `update` stores the right value in every cell of its table. */

import t from 'tap';
import { jsonCodec } from '../../../../src/client/values/codecs.ts';
import { createCollection } from '../../../../src/client/values/collection.ts';
import { CELLS } from '../../../support/client/values/update-table.ts';

t.test('an edit has the effect that it has on the complete stored value', async (t) => {
  const wrong: string[] = [];
  for (const { name, run, isRefused } of CELLS) {
    const outcome = await run({ createCollection, jsonCodec });
    if (outcome !== (isRefused ? 'refused' : 'right')) wrong.push(`${name}: ${outcome}`);
  }
  t.strictSame(wrong.slice(0, 10), [], `${wrong.length} of ${CELLS.length} cells are wrong`);
});
