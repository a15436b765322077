/**
 * The rules of leader priority that take minutes. test/exhaustive/sim/zones.test.ts runs whole
 * clusters.
 */

import t from 'tap';
import { AlarmKind } from '../../../../include/kvstore.ts';
import { NO_LOG } from '../../../../include/log.ts';
import { NO_NODE, ProgressState, Role } from '../../../../include/node.ts';
import { LEADER_HOLD_MS } from '../../../../include/placement.ts';
import { Fitness } from '../../../../src/node/maintenance/fitness.ts';
import { LeaderPriority } from '../../../../src/node/membership/leader-priority.ts';
import { parseNodesConf } from '../../../../src/node/peers/nodes-conf.ts';
import { firstConfiguration } from '../../../../src/node/peers/roster.ts';
import * as core from '../../../../src/node/raft/raft.ts';
import { DEFAULT_SETTINGS } from '../../../../src/sim/interaction/cluster.ts';

/** Member 0 leads with the default priority, and member 1 has caught up. */
function createLeader(peer: object = { leaderPriority: 2 }, alarms: object[] = []) {
  const configuration = firstConfiguration(parseNodesConf('c', '0 a 1\n1 b 1').nodes);
  Object.assign(configuration.roster!.members[1]!, peer);
  const { randomOf, ...settings } = DEFAULT_SETTINGS;
  const raft = core.createRaft({
    ...settings,
    electionTicks: 100,
    id: 0,
    snapshot: { index: 1, term: 1, configuration },
    hardState: { term: 1, vote: 0, commit: 1 },
    entries: [],
    applied: 1,
    randomBelow: randomOf(0),
  });
  Object.assign(raft, { role: Role.Leader, leader: 0, termStartIndex: 1 });
  Object.assign(raft.progress.get(1)!, { state: ProgressState.Replicate, match: 1 });
  let nowMs = 0;
  const transport = { report: () => {}, peers: () => [{ id: 1, isOnline: true }] };
  const common = { raft, transport, log: NO_LOG, clock: { nowMs: () => nowMs } };
  const fitness = new Fitness({ ...common, store: { alarms: () => alarms } } as never);
  const { successors } = fitness;
  const priority = new LeaderPriority({ ...common, successors, metrics: { priorityTransfers: 0 } });
  /** Returns the seconds until the next transfer, which fails; undefined after an hour. */
  const nextAttempt = (): number | undefined => {
    for (let seconds = 0; seconds < 3_600; seconds += 1, nowMs += 1_000) {
      priority.tick(nowMs);
      if (raft.transferTarget === NO_NODE) continue;
      raft.transferTarget = NO_NODE;
      priority.handleRaftEvent({ kind: 'transfer-aborted', target: 1, reason: '' });
      return seconds;
    }
    return undefined;
  };
  return { raft, fitness, priority, nextAttempt };
}

t.test('the wait doubles up to a limit, and is forgotten later', async (t) => {
  const { raft, nextAttempt } = createLeader();
  t.strictSame(Array.from({ length: 9 }, nextAttempt), [5, 10, 20, 40, 80, 160, 320, 640, 640]);
  raft.progress.get(1)!.match = 0;
  t.equal(nextAttempt(), undefined, 'a member that lags is not a target');
  raft.progress.get(1)!.match = 1;
  t.equal(nextAttempt(), 5);
});

t.test("an operator's choice is held for the stated time", async (t) => {
  const { priority, nextAttempt } = createLeader();
  priority.holdLeader(0);
  t.equal(nextAttempt(), LEADER_HOLD_MS / 1_000);
});

t.test('only a healthy member of higher priority that stays is a target', async (t) => {
  t.equal(createLeader({ zone: 'a' }).nextAttempt(), undefined);
  t.equal(createLeader({ leaderPriority: 0 }).nextAttempt(), undefined);
  t.equal(createLeader({ leaderPriority: 2, name: 'b (leaving)' }).nextAttempt(), undefined);
  for (const kind of [AlarmKind.NoSpace, AlarmKind.Corrupt]) {
    t.equal(createLeader(undefined, [{ nodeId: 1, kind }]).nextAttempt(), undefined);
  }
  for (const report of [{ latencyMs: 800 }, { isFull: true }, { isStalled: true }]) {
    const { fitness, nextAttempt } = createLeader();
    fitness.handleReport(1, { latencyMs: 0, ...report } as never);
    t.equal(nextAttempt(), undefined, JSON.stringify(report));
  }
});
