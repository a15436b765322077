/** Runs each trial: unfit disks, corrupt data, elections and reads, on the simulated clock. */

import t from 'tap';
import { runSeed } from '../../support/sim/run-seed.ts';
import { scenarioOf, TRIALS } from '../../support/sim/trials/trials.ts';

t.setTimeout(240_000);

for (const trial of TRIALS) {
  t.test(trial.rule, async (t) => {
    const { counts } = await runSeed(1, { scenario: scenarioOf(trial) });
    t.equal(counts[trial.rule], 1, 'the fault struck');
  });
}
