/** The situations in which a client's write can be passed by its next, and bugs that allow it. */

import { ErrorCode } from '../../../include/rpc.ts';
import type { MutationHooks } from '../../../src/sim/cluster/sim-node.ts';
import { type Fault, later, leaderOf } from '../../../src/sim/faults/fault-kinds.ts';
import type { Scenario } from '../../../src/sim/plan.ts';

/** For a while, the leader rejects some writes and accepts the next, as a full queue does. */
const OVERLOAD: Fault = {
  name: 'overload',
  weight: 6,
  inject: (targets, random) => {
    const node = leaderOf(targets);
    const queue = node?.node?.member.writes.queue;
    if (queue === undefined) return undefined;
    const { add } = queue;
    const untilMs = targets.world.nowMs + random.below(3_000);
    queue.add = (responder, id, data, command) => {
      if (targets.world.nowMs > untilMs || random.below(5) > 0) add(responder, id, data, command);
      else responder.reject(id, ErrorCode.TooManyRequests, undefined);
    };
    return node.options.host.name;
  },
};

/** Makes the clients write through followers, one of which then stalls with their writes. */
const STALLED_FOLLOWER: Fault = {
  name: 'stalled follower',
  weight: 6,
  inject: (targets, random) => {
    const { world, network, cluster, clients } = targets;
    const leader = leaderOf(targets);
    if (leader === undefined) return undefined;
    for (const { options } of clients()) network.cut(options.host, leader.options.host);
    later(targets, 3_000 + random.below(3_000), () => {
      const followers = cluster.nodes.filter((node) => node !== leader);
      const process = followers[random.below(followers.length)]?.process;
      if (process !== undefined) world.freeze(process);
      later(targets, random.below(4_000), () => {
        if (process !== undefined) world.thaw(process);
        network.heal();
      });
    });
    return `beside ${leader.options.host.name}`;
  },
};

/** Three members whose clients send bursts, and often move the leader. */
export const WRITE_ORDER_SCENARIO: Scenario = {
  plan: { nodeCount: 3, spareCount: 0, changePauseMs: undefined, faultPauseMs: 1_000 },
  load: { burstWritesMax: 30, adminRequestOneIn: 15, watchers: 1, hasForwarding: true },
  faults: [OVERLOAD, STALLED_FOLLOWER, 'kill', 'freeze', 'partition', 'reset connections'],
};

/** Returns a bug of the store, which the leader's own check must not hide. */
function withHeader(change): { mutationHooks: MutationHooks; scenario: Scenario } {
  const mutationHooks: MutationHooks = {
    store: (store) => ({ ...store, once: (header, apply) => store.once(change(header), apply) }),
    started: ({ member }) => {
      member.writes.sequences.check = () => 0;
    },
  };
  return { mutationHooks, scenario: WRITE_ORDER_SCENARIO };
}

/** The mutations, keyed by a description of the bug. */
export const WRITE_ORDER_MUTATIONS = new Map([
  ["the store ignores a write's predecessor", withHeader(({ after: _, ...header }) => header)],
]);
