/** The lease index agrees with a Map while it grows and shrinks. */

import t from 'tap';
import { createRandom } from '../../../../src/base/random.ts';
import { LEASE_ID_MIN, LeaseIndex } from '../../../../src/node/leases/lease-index.ts';

const random = createRandom(1);
const COUNT = 3_000;

/** Ascending IDs, with neighbours around zero and at both ends of the range. */
const IDS = [LEASE_ID_MIN, -500n, 2n ** 63n - 1_000n].flatMap((first) =>
  Array.from({ length: COUNT / 3 }, (_, slot) => first + BigInt(slot)),
);

const ORDERS = {
  ascending: (step) => IDS[step],
  descending: (step) => IDS[COUNT - 1 - step],
  scattered: (step) => IDS[(step * 7_919) % COUNT],
  random: () => IDS[random.below(COUNT)],
  repeating: (step) => IDS[step % 7],
};

function agrees(index, model) {
  const present = IDS.filter((id) => model.has(id));
  const from = ORDERS.random();
  const visited = [];
  index.visit(from, ({ id }) => visited.push(id) < 700);
  const expected = present.filter((id) => id >= from).slice(0, 700);
  return (
    index.count === model.size &&
    index.lastId === present.at(-1) &&
    visited.join() === expected.join() &&
    IDS.every((id) => index.get(id) === model.get(id))
  );
}

/** Adds an ID that is missing, or deletes one that is present. */
function toggle(index, model, id) {
  if (model.has(id)) {
    index.delete(model.get(id));
    model.delete(id);
  } else {
    index.add(model.set(id, { id }).get(id));
  }
}

for (const [name, first] of Object.entries(ORDERS)) {
  t.test(`IDs added in ${name} order can be deleted and added again in any order`, async (t) => {
    const index = new LeaseIndex();
    for (const [other, second] of Object.entries(ORDERS)) {
      const model = new Map();
      index.clear();
      let isSame = agrees(index, model);
      for (const order of [first, second, second]) {
        for (let step = 0; step < COUNT; step += 1) {
          toggle(index, model, order(step));
          if (step % 500 === 499) isSame &&= agrees(index, model);
        }
      }
      t.ok(isSame, other);
    }
  });
}
