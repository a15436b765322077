/** Recognizing recipes by their keys. */

import t from 'tap';
import type { Pair } from '../../../../src/ui/api-client.ts';
import { findContended, recipeOf } from '../../../../src/ui/keys/recipes.ts';

const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);

function pair(key: string, revision: number, lease = 0): Pair {
  const revisions = { create_revision: `${revision}`, mod_revision: `${revision}`, version: '1' };
  return { key: btoa(key), ...revisions, ...(lease === 0 ? {} : { lease: `${lease}` }) };
}

t.test('lock contenders are ordered by create revision, with the holder first', async (t) => {
  const pairs = [pair('job/a', 7, 10), pair('job/ff', 5, 255), pair('job/b', 9, 11)];
  const contenders = [pairs[1], pairs[0], pairs[2]];
  t.strictSame(recipeOf(bytes('job/'), pairs), { kind: 'turns', contenders });
  t.equal(recipeOf(bytes('job/'), [...pairs, pair('job/a0', 10)]), undefined, 'on no lease');
  t.equal(recipeOf(bytes('job/'), []), undefined);
  t.equal(recipeOf(bytes('job'), pairs), undefined);
});

t.test('the keys of a barrier and of a queue are recognized', async (t) => {
  const inside = [pair('meet/waiters/a', 5, 10)];
  t.strictSame(recipeOf(bytes('meet/waiters/'), inside), { kind: 'barrier', inside });
  const items = [pair('q/0000/00000000000005-0badcafe', 6)];
  t.strictSame(recipeOf(bytes('q/'), items), { kind: 'queue', items });
});

t.test('locks and elections are found through the keys attached to leases', async (t) => {
  const leases = [
    { ID: '10', keys: [btoa('job/a'), btoa('other/key')] },
    { ID: '11', keys: [btoa('job/b'), btoa('é/b'), btoa('meet/waiters/b')] },
    { ID: '12' },
  ];
  t.strictSame(findContended(leases), [
    { prefix: btoa('job/'), count: 2 },
    { prefix: btoa('é/'), count: 1 },
  ]);
});
