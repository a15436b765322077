/**
 * One trial per rule of src/node/maintenance/fitness.ts. Each injects one fault into a healthy
 * cluster, so its time limits are exact, and each comes with a mutation that breaks the rule.
 */

import { AlarmAction, AlarmKind, type ReportedAlarm, STALLED } from '../../../include/kvstore.ts';
import { Role } from '../../../include/node.ts';
import { ErrorCode, FrameType } from '../../../include/rpc.ts';
import type { Member } from '../../node/member/member.ts';
import { setCampaignDisabled, transferLeader } from '../../node/raft/raft.ts';
import type { MutationHooks, SimNode } from '../cluster/sim-node.ts';
import type { Scenario } from '../plan.ts';
import { EventKind } from '../world/host.ts';
import { must } from '../world/violation.ts';
import { type DiskFaultFlag, injectDiskFault } from './disk-faults.ts';
import { type Fault, later, leaderOf } from './fault-kinds.ts';
import type { FaultTargets } from './fault-targets.ts';

/** A rule, the fault that tests it, and a mutation that breaks it. */
type Trial = {
  readonly rule: string;
  readonly nodeCount?: number;
  /** @param followers ascending by id, which is the order in which they campaign */
  readonly inject: (targets: FaultTargets, leader: SimNode, followers: readonly SimNode[]) => void;
  readonly mutation: string;
  readonly mutationHooks: MutationHooks;
};

/** A trial begins once the cluster has settled, and its fault lasts this long. */
const SETTLED_MS = 2_000;
const FAULT_DURATION_MS = 12_000;

const REPLACED = 'an unfit leader is replaced within 3 seconds';
const STEADY = 'slow disks do not move leadership';
const BURST = 'a disk that is low on space only during a burst does not move leadership';
const NOT_ELECTED = 'a corrupt member is not elected while a healthy one can be';
const ELECTED = 'a leader is elected even if only an unfit member has the latest log';

const NEVER_ASSESSED: MutationHooks = {
  started: ({ member }) => {
    member.fitness.tick = () => {};
  },
};

/** All trials. */
export const TRIALS: readonly Trial[] = [
  {
    rule: 'a leader whose disk hangs is replaced, and reports STALLED until the disk recovers',
    inject: (targets, leader) => expectReplaced(targets, leader, 'isHung', STALLED),
    mutation: 'a leader whose disk hangs keeps leading',
    mutationHooks: NEVER_ASSESSED,
  },
  {
    rule: 'a leader whose disk is full is replaced, and reports NOSPACE until there is space',
    inject: (targets, leader) => expectReplaced(targets, leader, 'isFull', AlarmKind.NoSpace),
    mutation: 'a leader whose disk is full keeps leading',
    mutationHooks: NEVER_ASSESSED,
  },
  {
    rule: 'a leader that is low on space is replaced, and the others keep accepting puts',
    inject: (targets, leader) => expectReplaced(targets, leader, 'isLow', AlarmKind.NoSpace),
    mutation: 'one member that is low on space stops all puts',
    mutationHooks: {
      started: ({ member: { fitness } }) => {
        const admit = fitness.admit.bind(fitness);
        fitness.admit = (...write) =>
          fitness.clusterAlarms.length > 0 ? ErrorCode.NoSpace : admit(...write);
      },
    },
  },
  {
    rule: 'a hung leader without a healthy majority hands over to a follower that has one',
    inject: (targets, leader, [first]) => {
      cutBetween(targets, leader, first!);
      later(targets, 3_000, () => injectDiskFault(targets, leader, 'isHung', FAULT_DURATION_MS));
    },
    mutation: 'a hung leader waits until it reaches a healthy majority itself',
    mutationHooks: {
      started: ({ member: { fitness } }) => {
        const hear = fitness.handleReport.bind(fitness);
        fitness.handleReport = (from, report) => hear(from, { ...report, hasQuorum: false });
      },
    },
  },
  {
    rule: STEADY,
    inject: (targets, leader, followers) => {
      const { term } = memberOf(leader).raft;
      const { latencyMs } = leader.options.diskCondition;
      const setLatency = (leaderMs: number, followerMs: number): void => {
        leader.options.diskCondition.latencyMs = leaderMs;
        for (const { options } of followers) options.diskCondition.latencyMs = followerMs;
      };
      // The leader passes the stall limit and the followers do not, but they are not much faster.
      setLatency(2_000, 1_400);
      later(targets, FAULT_DURATION_MS, () => {
        setLatency(latencyMs, latencyMs);
        const hasTried = targets.world.counters.counts['leader transfer aborted'] !== undefined;
        const isSteady = memberOf(leader).raft.term === term && !hasTried;
        must(isSteady, STEADY, () => `member ${leader.id} began a transfer`);
      });
    },
    mutation: 'a slow leader hands over to a follower that is almost as slow',
    mutationHooks: {
      started: ({ member: { fitness } }) => {
        const hear = fitness.handleReport.bind(fitness);
        fitness.handleReport = (from, report) => hear(from, { ...report, latencyMs: 0 });
      },
    },
  },
  {
    rule: BURST,
    inject: (targets, leader) => {
      const { term } = memberOf(leader).raft;
      for (let atMs = 0; atMs < FAULT_DURATION_MS; atMs += 1_700) {
        later(targets, atMs, () => injectDiskFault(targets, leader, 'isLow', 600));
      }
      later(targets, FAULT_DURATION_MS, () => {
        must(memberOf(leader).raft.term === term, BURST, () => `term ${term} has ended`);
      });
    },
    mutation: 'a leader hands over as soon as its disk is low on space',
    mutationHooks: {
      settled: ({ member: { raft, options } }) => {
        const successor = raft.others[0];
        if (options.space.isLow && successor !== undefined) transferLeader(raft, successor.id);
      },
    },
  },
  {
    rule: NOT_ELECTED,
    nodeCount: 5,
    inject: (targets, leader, [first]) => {
      raiseCorrupt(targets, leader, first!);
      first!.onEvent = (node, event) => {
        // Kill the leader before it can repair the corrupt member.
        if (event.startsWith('alarm raised')) later(targets, 1, () => leader.crash('kill'));
        const isWrong = event.startsWith('became leader') && memberOf(node).isCorrupt;
        if (isWrong) later(targets, 0, () => must(false, NOT_ELECTED, () => `member ${node.id}`));
      };
    },
    mutation: 'a corrupt member campaigns',
    mutationHooks: { settled: ({ member }) => setCampaignDisabled(member.raft, false) },
  },
  {
    rule: ELECTED,
    inject: (targets, leader, [corrupt, lagging]) => {
      cutBetween(targets, leader, lagging!);
      raiseCorrupt(targets, leader, corrupt!);
      later(targets, 500, () => leader.crash('kill'));
      later(targets, FAULT_DURATION_MS, () => {
        must(leaderOf(targets) === lagging, ELECTED, () => `member ${lagging!.id} does not lead`);
      });
    },
    mutation: 'a corrupt member abstains even if no other member can win',
    mutationHooks: {
      started: ({ member }) => {
        const { raft, fitness } = member;
        const tick = fitness.tick.bind(fitness);
        fitness.tick = () => {
          tick();
          if (member.isCorrupt) setCampaignDisabled(raft, true);
        };
      },
    },
  },
];

/** The faults of the trials, named after their rules. Only their own scenarios enable them. */
export const TRIAL_FAULTS: readonly Fault[] = TRIALS.map(({ rule, inject }) => ({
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
}));

/** Returns a trial's scenario: a healthy cluster with default timeouts and one steady client. */
export function scenarioOf({ rule, nodeCount = 3 }: Trial): Scenario {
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
    },
    load: { workers: 1, pauseMs: 200, watchers: 1, leaseHolders: 0, adminRequestOneIn: 2 ** 30 },
    faults: [rule],
  };
}

/** The mutations by name, each with the scenario that reveals it. */
export const FITNESS_MUTATIONS: ReadonlyMap<
  string,
  { readonly mutationHooks: MutationHooks; readonly scenario: Scenario }
> = new Map(
  TRIALS.map((trial) => [
    trial.mutation,
    { mutationHooks: trial.mutationHooks, scenario: scenarioOf(trial) },
  ]),
);

function expectReplaced(
  targets: FaultTargets,
  old: SimNode,
  flag: DiskFaultFlag,
  kind: ReportedAlarm['kind'],
): void {
  const hasAlarm = (node: SimNode): boolean =>
    memberOf(node).maintenance.alarms.some(
      (alarm) => alarm.nodeId === old.id && alarm.kind === kind,
    );
  injectDiskFault(targets, old, flag, FAULT_DURATION_MS);
  for (const delayMs of [3_000, FAULT_DURATION_MS - 100]) {
    later(targets, delayMs, () => {
      const leader = leaderOf(targets);
      const isReplaced = leader !== undefined && memberOf(old).raft.role !== Role.Leader;
      must(isReplaced, REPLACED, () => `member ${old.id}, after ${delayMs} ms`);
      const isListed = memberOf(leader!).fitness.clusterAlarms.some(
        (alarm) => alarm.nodeId === old.id && alarm.kind === kind,
      );
      const isReported = hasAlarm(old) && isListed && !hasAlarm(leader!);
      must(isReported, 'a disk alarm is listed, and fails only its own member', () => `${old.id}`);
    });
  }
  later(targets, FAULT_DURATION_MS + 1_500, () => {
    must(!hasAlarm(old), 'a disk alarm ends with its cause', () => `member ${old.id}`);
  });
}

function raiseCorrupt({ world }: FaultTargets, leader: SimNode, { id: nodeId }: SimNode): void {
  const body = { nodeId, kind: AlarmKind.Corrupt, action: AlarmAction.Raise };
  world.after(leader.process, 0, EventKind.Work, () => {
    memberOf(leader).proposer.propose({ type: FrameType.AlarmSet, body });
  });
}

function cutBetween({ network }: FaultTargets, one: SimNode, other: SimNode): void {
  network.cut(one.options.host, other.options.host);
  network.cut(other.options.host, one.options.host);
}

function memberOf({ id, node }: SimNode): Member {
  if (node === undefined) throw new Error(`member ${id} does not run`);
  return node.member;
}
