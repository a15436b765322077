/** Leader priorities and zones in simulated time. `make sim ZONES=1 SEEDS=n` runs more seeds. */

import t from 'tap';
import type { Member } from '../../../src/node/member/member.ts';
import type { MutationHooks } from '../../../src/sim/cluster/sim-node.ts';
import { EPISODES } from '../../support/sim/zones/episodes.ts';
import { type Episode, runZones } from '../../support/sim/zones/run.ts';
import { Property, WAIT_MS } from '../../support/sim/zones/stage.ts';

const SEEDS = 5 * Object.keys(EPISODES).length;

/** Replaces methods of one part of every member. */
function replacing<Part extends object>(
  partOf: (member: Member) => Part,
  methods: Partial<Part>,
): MutationHooks {
  return { started: ({ member }) => void Object.assign(partOf(member), methods) };
}

const priority = (member: Member) => member.cluster.priority;
const fitness = (member: Member) => member.background.fitness;
const NO_BACK_OFF = replacing(priority, { waitMsOf: () => WAIT_MS });
const NO_REPORTS = replacing(priority, { handleReport: () => {} });

const MUTATIONS: readonly (readonly [string, MutationHooks, Episode, string])[] = [
  ['priorities', replacing(priority, { tick: () => {} }), 'zone loses power', Property.Settles],
  ['back-off', NO_BACK_OFF, 'best member crashes whenever it leads', Property.Bounded],
  ['back-off', NO_BACK_OFF, 'best member fails to take over', Property.Bounded],
  [
    'fitness',
    replacing(fitness, { isHealthy: () => true }),
    'best member is low on space',
    Property.Fit,
  ],
  ['reports', NO_REPORTS, 'best member is stopping', Property.Fit],
  ['reports', NO_REPORTS, 'operator moves the leader', Property.Held],
];

t.setTimeout(600_000);

t.test('leadership follows the priorities through every episode', async (t) => {
  for (let seed = 1; seed <= SEEDS; seed += 1) {
    await t.resolves(runZones(seed), `make sim ZONES=1 SEED=${seed}`);
  }
  t.strictSame(await runZones(1), await runZones(1), 'a seed gives the same run again');
});

for (const [what, mutationHooks, episode, property] of MUTATIONS) {
  t.test(`without ${what}, a check fails when the ${episode}`, async (t) => {
    const runSome = async (): Promise<void> => {
      for (let seed = 1; seed <= 5; seed += 1) await runZones(seed, { mutationHooks, episode });
    };
    await t.rejects(runSome(), { property });
  });
}
