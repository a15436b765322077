/** The methods of maps that the lab adds to older browsers. */

import t from 'tap';

t.test('a map without the methods gets ones that insert only once', async (t) => {
  for (const { prototype } of [Map, WeakMap])
    for (const name of ['getOrInsert', 'getOrInsertComputed']) delete prototype[name];
  await import('../../../../src/sim/browser/maps.ts');
  const [first, second] = [{}, {}];
  for (const map of [new Map(), new WeakMap()]) {
    t.equal(map.getOrInsert(first, undefined), undefined);
    t.equal(map.getOrInsert(first, 1), undefined);
    const computed = map.getOrInsertComputed(second, (key) => key);
    t.equal(computed, second);
    t.equal(map.getOrInsertComputed(second, t.fail), second);
  }
});
