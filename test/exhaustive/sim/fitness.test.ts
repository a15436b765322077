/** Runs each trial: unfit disks, corrupt data, elections and reads, on the simulated clock. */

import t from 'tap';
import { scenarioOf, TRIALS } from '../../../src/sim/faults/trials.ts';
import { runSeed } from '../../../src/sim/run.ts';

t.setTimeout(240_000);

for (const trial of TRIALS) {
  t.test(trial.rule, async (t) => {
    const { counts } = await runSeed(1, { scenario: scenarioOf(trial) });
    t.equal(counts[trial.rule], 1, 'the fault struck');
  });
}
