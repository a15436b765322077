/**
 * One quota run: three members apply bursts of writes while they crash, restart and install
 * snapshots. Deletions and counts take many slow steps, so the members' progress always differs.
 */

import { Role } from '../../../include/node.ts';
import { FrameType } from '../../../include/rpc.ts';
import { createRandom, type Random } from '../../../src/base/random.ts';
import { handleWrite } from '../../../src/node/admit/handlers.ts';
import type { Member } from '../../../src/node/member/member.ts';
import { NO_FLOW_CONTROL } from '../../../src/node/respond/responder.ts';
import { encodeCommand } from '../../../src/rpc/codecs/command.ts';
import { GroundTruth } from '../../../src/sim/checks/ground-truth.ts';
import { SimCluster } from '../../../src/sim/cluster/cluster.ts';
import type { MutationHooks } from '../../../src/sim/cluster/sim-node.ts';
import { LIMITS } from '../../../src/sim/cluster/store-limits.ts';
import { type RunOptions, SimFailure } from '../../../src/sim/run.ts';
import { EventKind } from '../../../src/sim/world/host.ts';
import { HostClock } from '../../../src/sim/world/host-clock.ts';
import { SimNetwork } from '../../../src/sim/world/network.ts';
import { LINES_MAX } from '../../../src/sim/world/trace.ts';
import { must } from '../../../src/sim/world/violation.ts';
import { World } from '../../../src/sim/world/world.ts';
import type { RecoveryOutcome } from '../recovery/run.ts';
import { Property, QuotaChecker } from './checker.ts';
import { pick, randomCommand } from './commands.ts';

const BURSTS = 20;
const CALM_MS_MAX = 30_000;

const NETWORK = {
  latencyMs: 0.5,
  jitterMs: 1,
  isFrameWise: false,
  lostPermille: 0,
  duplicatedPermille: 0,
  sendBufferBytes: 1_000_000,
};

/** The checker sees every outcome in the stores, so responses are dropped. */
const RESPONDER = { ...NO_FLOW_CONTROL, respond: () => {}, reject: () => {}, redirect: () => {} };

/** Runs a seed. @throws SimFailure */
export async function runQuotas(seed: number, options: RunOptions = {}): Promise<RecoveryOutcome> {
  const world = new World(options.linesMax ?? LINES_MAX);
  const random = createRandom(seed);
  const checker = new QuotaChecker(world.counters);
  const { mutationHooks } = options;
  const cluster = startCluster(world, random, {
    ...mutationHooks,
    store: (store, own) => checker.wrap(mutationHooks?.store?.(store, own) ?? store),
    started: ({ member }) => {
      const stepMs = pick(random, [1, 5, 20]);
      member.background.throttle.after = (_pauseMs, next) =>
        member.options.clock.after(stepMs, next);
    },
  });
  const play = async (): Promise<void> => {
    await runLoad(world, random, cluster);
    await converge(world, cluster);
    cluster.inspect();
    for (const { node } of cluster.nodes) {
      const { store } = node!.member;
      checker.checkCounters(store, store.applied().index);
    }
    world.end();
  };
  try {
    play().catch((cause: unknown) => world.fail(cause));
    await world.run();
  } catch (cause) {
    throw new SimFailure(seed, world, cause);
  }
  const { trace, nowMs: virtualMs, eventCount: events, counters } = world;
  return { seed, hash: trace.hash, virtualMs, events, counts: counters.counts };
}

function startCluster(world: World, random: Random, mutationHooks: MutationHooks): SimCluster {
  const fork = (): Random => createRandom(random.below(2 ** 32));
  const cluster = new SimCluster({
    world,
    network: new SimNetwork(world, NETWORK, fork()),
    nodeCount: 3,
    spareCount: 0,
    diskMs: 1,
    mutationHooks,
    createTime: () => new HostClock(world, random.below(1_000_000), 1),
    fork,
  });
  cluster.start({
    truth: new GroundTruth(() => []),
    heartbeatMs: 150,
    electionMs: 600,
    reads: 'quorum',
    logKept: { entriesMax: pick(random, [3, 3, 10_000]), bytesMax: 1024 * 1024 },
    segmentBytes: 1024 * 1024,
    watchProgressMs: 60_000,
    storeLimits: {
      ...LIMITS,
      deleteAtOnceKeysMax: pick(random, [1, 2, 8]),
      deleteStepKeysMax: pick(random, [1, 3]),
      quotaStepBytesMax: 30,
      readVisitsMax: pick(random, [2, 5]),
    },
  });
  return cluster;
}

async function runLoad(world: World, random: Random, { nodes }: SimCluster): Promise<void> {
  for (let left = BURSTS; left > 0; ) {
    await world.pause(undefined, pick(random, [5, 20, 100, 500]), EventKind.Fault);
    const leader = nodes.find(({ node }) => node?.member.raft.role === Role.Leader);
    if (leader === undefined) continue;
    left -= 1;
    world.after(leader.process, 0, EventKind.Work, () => sendBurst(random, leader.node!.member));
    if (random.below(10) > 0 || nodes.some(({ node }) => node === undefined)) continue;
    const victim = pick(random, nodes);
    world.counters.count('crash');
    victim.crash(pick(random, ['kill', 'power']));
    world.after(undefined, pick(random, [10, 2_000]), EventKind.Fault, () => victim.start());
  }
}

function sendBurst(random: Random, leader: Member): void {
  for (let id = 1 + random.below(10); id > 0; id -= 1) {
    const command = randomCommand(random, leader.store.revision() - 5);
    handleWrite(leader, RESPONDER, id, encodeCommand(command), command);
  }
  if (random.below(12) === 0) leader.writes.proposer.propose({ type: FrameType.HashCheck });
}

async function converge(world: World, cluster: SimCluster): Promise<void> {
  for (const untilMs = world.nowMs + CALM_MS_MAX; ; ) {
    await world.pause(undefined, 300, EventKind.Fault);
    const isBusy = cluster.nodes.some(
      ({ node }) => node?.member.isInstalling || node?.member.store.quotas.inactiveIds().length,
    );
    const reason = isBusy ? 'a member is counting or installing' : cluster.findUnconverged();
    if (reason === undefined) return;
    must(world.nowMs < untilMs, Property.Progress, () => reason);
  }
}
