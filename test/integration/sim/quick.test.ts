/** A few simulator seeds for the quick suite. The slow suites and `make sim` run many more. */

import t from 'tap';
import { runRecovery } from '../../support/sim/recovery/run.ts';
import { runSeed } from '../../support/sim/run-seed.ts';

for (const seed of [1, 2, 3]) {
  t.test(`seed ${seed} violates no guarantee (make sim SEED=${seed})`, async (t) => {
    const { answered, undecided } = await runSeed(seed);
    t.ok(answered > 0, 'requests are answered');
    t.equal(undecided, 0, 'every history is checked');
  });
}

for (const seed of [1, 2, 3]) {
  t.test(`seed ${seed} violates no recovery rule (make sim RECOVERY=1 SEED=${seed})`, async (t) => {
    const { counts } = await runRecovery(seed);
    t.ok((counts['write acknowledged'] ?? 0) > 0, 'writes are acknowledged');
  });
}
