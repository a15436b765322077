/**
 * The riskiest situation for lease-based reads: a leader loses its peer connections, and the peers
 * elect a new leader as early as they may, while clients can still reach the old one.
 */

import type { Member } from '../../../src/node/member/member.ts';
import type { MutationHooks } from '../../../src/sim/cluster/sim-node.ts';
import type { Fault } from '../../../src/sim/faults/fault-kinds.ts';
import { later, leaderOf } from '../../../src/sim/faults/fault-kinds.ts';
import { READS_BY_LEASE, type Scenario } from '../../../src/sim/plan.ts';

/** Partitions the leader from its peers. Only scenarios enable this fault. */
export const LEADER_PARTITIONED: Fault = {
  name: 'leader left by its peers',
  weight: 8,
  inject: (targets, random) => {
    const node = leaderOf(targets);
    if (node?.process === undefined) return undefined;
    const { world, network, cluster, clients } = targets;
    const { process, options } = node;
    // Some clients end up with the peers and write there. The rest keep reading from the old
    // leader.
    const leaving = [
      ...cluster.nodes.filter((peer) => peer !== node),
      ...clients().filter(() => random.below(2) === 0),
    ];
    network.resetConnections(
      process,
      leaving.map((one) => one.process),
    );
    // Let the resets arrive before the partition blocks them.
    later(targets, 2, () => {
      for (const { options: there } of leaving) {
        network.cut(options.host, there.host);
        network.cut(there.host, options.host);
        // Jump past the end of the promise given to the leader. Steady clocks ignore this.
        there.time.jump(options.electionMs);
      }
    });
    if (random.below(3) === 0) {
      world.freeze(process);
      later(targets, random.below(options.electionMs), () => world.thaw(process));
    }
    later(targets, 200 + random.below(2_000), () => network.heal());
    return options.host.name;
  },
};

/**
 * Three fixed members with a short election timeout, and clients that constantly write and read.
 */
export const READ_LEASE_SCENARIO: Scenario = {
  plan: {
    ...READS_BY_LEASE,
    nodeCount: 3,
    spareCount: 0,
    changePauseMs: undefined,
    clientCount: 4,
    networkProfile: {
      latencyMs: 0.5,
      jitterMs: 0.1,
      isFrameWise: false,
      lostPermille: 0,
      duplicatedPermille: 0,
      sendBufferBytes: 64_000,
    },
    heartbeatMs: 100,
    electionMs: 500,
    diskMs: 0.05,
    faultPauseMs: 1_000,
  },
  load: { keyCount: 2, workers: 1, pauseMs: 20 },
  faults: [LEADER_PARTITIONED, 'kill', 'clock drift', 'clock leap'],
};

/** The same scenario with clocks that jump, and drift further than read leases tolerate. */
const CLOCK_DRIFT_SCENARIO: Scenario = {
  ...READ_LEASE_SCENARIO,
  plan: { ...READ_LEASE_SCENARIO.plan, hasSteadyClocks: false },
};

/** A mutation and the scenario that reveals it. */
type LeaseMutation = { readonly mutationHooks: MutationHooks; readonly scenario: Scenario };

/** The mutations, keyed by a description of the bug. */
export const LEASE_MUTATIONS: ReadonlyMap<string, LeaseMutation> = new Map<string, LeaseMutation>([
  [
    'lease-based reads run on clocks that drift too far',
    { mutationHooks: {}, scenario: CLOCK_DRIFT_SCENARIO },
  ],
  [
    'a member forgets its lease promise when it loses its leader',
    {
      mutationHooks: {
        started: ({ member }) => {
          const peerLost = member.peerLost.bind(member);
          member.peerLost = (id) => {
            clearLeasePromise(member);
            peerLost(id);
          };
        },
      },
      scenario: READ_LEASE_SCENARIO,
    },
  ],
]);

function clearLeasePromise({ raft: { lease } }: Member): void {
  lease.boundUntilMs = 0;
}
