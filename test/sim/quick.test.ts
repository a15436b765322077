/** A few simulator seeds for the quick suite. sim.test.ts and `make sim` run many more. */

import t from 'tap';
import { runSeed } from '../../src/sim/run.ts';

for (const seed of [1, 2, 3]) {
  t.test(`seed ${seed} violates no guarantee (make sim SEED=${seed})`, async (t) => {
    const { answered, undecided } = await runSeed(seed);
    t.ok(answered > 0, 'requests are answered');
    t.equal(undecided, 0, 'every history is checked');
  });
}
