/** All trials (trial.ts), with their faults, scenarios and mutations. */

import { FOUNDING_WAIT_MS } from '../../../../include/node.ts';
import type { MutationHooks } from '../../../../src/sim/cluster/sim-node.ts';
import { type Fault, leaderOf } from '../../../../src/sim/faults/fault-kinds.ts';
import type { Scenario } from '../../../../src/sim/plan.ts';
import { COMMIT_TRIALS } from './commit-trials.ts';
import { CORRUPTION_TRIALS } from './corruption-trials.ts';
import { ELECTION_TRIALS } from './election-trials.ts';
import { FITNESS_TRIALS } from './fitness-trials.ts';
import { READ_TRIALS } from './read-trials.ts';
import type { Trial } from './trial.ts';

/** A trial begins once the cluster has had this long to settle. */
const SETTLED_MS = FOUNDING_WAIT_MS + 2_000;

/** All trials. */
export const TRIALS: readonly Trial[] = [
  ...FITNESS_TRIALS,
  ...CORRUPTION_TRIALS,
  ...ELECTION_TRIALS,
  ...READ_TRIALS,
  ...COMMIT_TRIALS,
];

/** Returns the fault of a trial, named after its rule. */
function faultOf({ rule, inject }: Trial): Fault {
  return {
    name: rule,
    weight: 1,
    inject: (targets) => {
      const { world, cluster } = targets;
      const leader = leaderOf(targets);
      const isDue = world.nowMs >= SETTLED_MS && world.counters.counts[rule] === undefined;
      if (!isDue || leader === undefined) return undefined;
      const followers = cluster.nodes.filter((node) => node !== leader);
      inject(targets, leader, followers);
      return leader.options.host.name;
    },
  };
}

/** Returns a trial's scenario: a healthy cluster with default timeouts and one steady client. */
export function scenarioOf(trial: Trial): Scenario {
  const { nodeCount = 3, plan, load } = trial;
  return {
    plan: {
      nodeCount,
      spareCount: 0,
      changePauseMs: undefined,
      clientCount: 1,
      heartbeatMs: 100,
      electionMs: 1_000,
      diskMs: 1,
      faultPauseMs: 300,
      logEntriesKept: 10_000,
      networkProfile: {
        latencyMs: 0.5,
        jitterMs: 0.1,
        sendBufferBytes: 64_000,
        isFrameWise: false,
        lostPermille: 0,
        duplicatedPermille: 0,
      },
      ...plan,
    },
    load: {
      workers: 1,
      pauseMs: 200,
      watchers: 1,
      leaseHolders: 0,
      adminRequestOneIn: 2 ** 30,
      ...load,
    },
    faults: [faultOf(trial)],
  };
}

/** The mutations by name, each with the scenario that reveals it. */
export const TRIAL_MUTATIONS: ReadonlyMap<
  string,
  { readonly mutationHooks: MutationHooks; readonly scenario: Scenario }
> = new Map(
  TRIALS.map((trial) => [
    trial.mutation,
    { mutationHooks: trial.mutationHooks, scenario: scenarioOf(trial) },
  ]),
);
