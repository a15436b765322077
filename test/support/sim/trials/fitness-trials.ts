/** One trial per rule of src/node/maintenance/fitness.ts that concerns a member's disk. */

import { AlarmKind, type ReportedAlarm, STALLED } from '../../../../include/kvstore.ts';
import { Role } from '../../../../include/node.ts';
import { ErrorCode, FrameType } from '../../../../include/rpc.ts';
import { transferLeader } from '../../../../src/node/raft/raft.ts';
import type { MutationHooks, SimNode } from '../../../../src/sim/cluster/sim-node.ts';
import { type DiskFaultFlag, injectDiskFault } from '../../../../src/sim/faults/disk-faults.ts';
import { later, leaderOf } from '../../../../src/sim/faults/fault-kinds.ts';
import type { FaultTargets } from '../../../../src/sim/faults/fault-targets.ts';
import { must } from '../../../../src/sim/world/violation.ts';
import {
  abstainWhile,
  cutBetween,
  FAULT_DURATION_MS,
  memberOf,
  propose,
  type Trial,
} from './trial.ts';

const REPLACED = 'an unfit leader is replaced within 3 seconds';
const STEADY = 'slow disks do not move leadership';
const BURST = 'a disk that is low on space only during a burst does not move leadership';
const ELECTED = 'a leader is elected even if only a member with an unfit disk has the latest log';

const NEVER_ASSESSED: MutationHooks = {
  started: ({ member }) => {
    member.background.fitness.tick = () => {};
  },
};

/** The trials of hung, full and slow disks. */
export const FITNESS_TRIALS: readonly Trial[] = [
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
      started: ({ member }) => {
        const { fitness } = member.background;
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
      started: ({ member }) => {
        const { fitness } = member.background;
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
      started: ({ member }) => {
        const { fitness } = member.background;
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
    rule: ELECTED,
    inject: (targets, leader, [unfit, lagging]) => {
      cutBetween(targets, leader, lagging!);
      propose(targets, leader, { type: FrameType.HashCheck });
      injectDiskFault(targets, unfit!, 'isLow', FAULT_DURATION_MS);
      later(targets, 1_000, () => leader.crash('kill'));
      later(targets, FAULT_DURATION_MS - 100, () => {
        must(leaderOf(targets) !== undefined, ELECTED, () => 'no member leads');
      });
    },
    mutation: 'a member that is low on space abstains even if no other member can win',
    mutationHooks: abstainWhile(({ options }) => options.space.isLow),
  },
];

function expectReplaced(
  targets: FaultTargets,
  old: SimNode,
  flag: DiskFaultFlag,
  kind: ReportedAlarm['kind'],
): void {
  const hasAlarm = (node: SimNode): boolean =>
    memberOf(node).background.maintenance.alarms.some(
      (alarm) => alarm.nodeId === old.id && alarm.kind === kind,
    );
  injectDiskFault(targets, old, flag, FAULT_DURATION_MS);
  for (const delayMs of [3_000, FAULT_DURATION_MS - 100]) {
    later(targets, delayMs, () => {
      const leader = leaderOf(targets);
      const isReplaced = leader !== undefined && memberOf(old).raft.role !== Role.Leader;
      must(isReplaced, REPLACED, () => `member ${old.id}, after ${delayMs} ms`);
      const isListed = memberOf(leader!).background.fitness.clusterAlarms.some(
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
