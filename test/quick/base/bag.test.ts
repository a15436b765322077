import t from 'tap';
import { Bag, type BagItem, NOT_IN_BAG } from '../../../src/base/bag.ts';
import { createRandom } from '../../../src/base/random.ts';

const create = (): BagItem => ({ place: NOT_IN_BAG });

t.test('a bag behaves like a Set under random adds and deletes', async (t) => {
  const random = createRandom(7);
  const things = Array.from({ length: 20 }, create);
  const bag = new Bag();
  const set = new Set<BagItem>();
  for (let step = 0; step < 2_000; step += 1) {
    const thing = things[random.below(things.length)]!;
    if (set.has(thing)) {
      set.delete(thing);
      if (!bag.delete(thing)) t.fail(`step ${step}: a present element was not deleted`);
    } else if (bag.delete(thing)) {
      t.fail(`step ${step}: an absent element was deleted`);
    } else {
      set.add(thing);
      bag.add(thing);
    }
    const isSame = bag.size === set.size && bag.all().every((each) => set.has(each));
    if (!isSame) t.fail(`step ${step}: the contents differ`);
  }
  t.pass();
});

t.test('an item cannot be in two bags at once', async (t) => {
  const thing = create();
  const bag = new Bag();
  bag.add(thing);
  t.throws(() => new Bag().add(thing), /in at most one bag/);
  t.equal(new Bag().delete(thing), false);
  t.equal(bag.size, 1);
});

t.test('all() returns a copy, so items can be deleted during iteration', async (t) => {
  const bag = new Bag();
  const things = [create(), create(), create()];
  for (const thing of things) bag.add(thing);
  for (const thing of bag.all()) bag.delete(thing);
  t.equal(bag.size, 0);
  t.ok(things.every(({ place }) => place === NOT_IN_BAG));
});
