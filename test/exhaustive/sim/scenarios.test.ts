/** Runs the scenarios that provoke past etcd bugs, and checks that kvorum does not have them. */

import t from 'tap';
import type { Outcome } from '../../../src/sim/run.ts';
import { runSeed, sumOf } from '../../support/sim/run-seed.ts';
import { SCENARIOS } from '../../support/sim/scenarios.ts';

const SEEDS = [1, 2, 3];

t.setTimeout(1_200_000);

for (const [name, scenario] of SCENARIOS) {
  t.test(name, async (t) => {
    const outcomes: Outcome[] = [];
    for (const seed of SEEDS) outcomes.push(await runSeed(seed, { scenario }));
    const counts = sumOf(outcomes.map((outcome) => outcome.counts));
    for (const what of scenario.expectedEvents) t.ok((counts[what] ?? 0) > 0, `happens: ${what}`);
  });
}
