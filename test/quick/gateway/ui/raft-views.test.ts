/** Combining the members' observations into views for the live Raft page. */

import t from 'tap';
import { MessageType, NO_NODE, Role } from '../../../../include/node.ts';
import type { Observation, ObservedTraffic } from '../../../../include/rpc.ts';
import { type MemberObservation, RaftViews } from '../../../../src/gateway/ui/raft-views.ts';

const traffic = (sentCount: number, changes: Partial<ObservedTraffic> = {}): ObservedTraffic => ({
  ...{ peer: 1, type: MessageType.Append, isRefusal: false, sentCount, receivedCount: 0 },
  ...changes,
});

function seen(id: number, changes: Partial<Observation> = {}, ageMs = 0): MemberObservation {
  const said = {
    ...{ term: 3, role: Role.Follower, leader: 0, vote: NO_NODE, commitIndex: 7, appliedIndex: 7 },
    ...{ electionLeftMs: 800, electionTimeoutMs: 1_500, readRounds: 40, entries: [] },
    ...{ voters: [0, 1], outgoing: [], learners: [2], unreached: [], snapshots: [], traffic: [] },
  };
  return { id, ageMs, seen: { ...said, ...changes } };
}

t.test('a view counts the messages sent since the previous view', async (t) => {
  const views = new RaftViews();
  const counts = (...rows: ObservedTraffic[]): string[] => {
    const { messages } = views.next(0, [seen(0, { traffic: rows })]);
    return messages.map(({ kind, isReply, isRefusal, count }) => {
      return `${count} ${kind}${isReply ? ' answered' : ''}${isRefusal ? ' no' : ''}`;
    });
  };
  t.strictSame(counts(traffic(1_000)), [], 'the first view has no baseline');
  const vote = { type: MessageType.VoteReply, isRefusal: true };
  t.strictSame(counts(traffic(1_002), traffic(1, vote)), ['2 entries', '1 vote answered no']);
  t.strictSame(counts(traffic(1_002), traffic(1, vote)), []);
  t.strictSame(counts(traffic(3)), ['3 entries'], 'the counter was reset');
  const preVote = traffic(1, { type: MessageType.PreVote });
  const both = counts(traffic(3), preVote, traffic(1, { type: MessageType.Vote }));
  t.strictSame(both, ['2 vote'], 'pre-votes count as votes');
  const heartbeats = [false, true].map((isRefusal) =>
    traffic(1, { type: MessageType.Heartbeat, isRefusal }),
  );
  t.strictSame(counts(traffic(3), ...heartbeats), ['2 heartbeat'], 'with or without a response');
});

t.test('a view shows the current role, timer and counts of each member', async (t) => {
  const views = new RaftViews();
  const leader = seen(0, { role: Role.Leader, vote: 0, electionLeftMs: 0, electionTimeoutMs: 0 });
  const away = { id: 3, seen: undefined, ageMs: 900 };
  views.next(0, [leader, seen(1), seen(2), away]);
  const later = seen(1, { readRounds: 43, traffic: [traffic(0, { receivedCount: 5 })] }, 100);
  const { members } = views.next(200, [leader, later, seen(2), away]);
  t.strictSame(
    members.map(({ role }) => role),
    ['leader', 'follower', 'learner', 'unreachable'],
  );
  t.match(members[0], { vote: 0, electionLeftMs: undefined });
  const joining = views.next(400, [leader, seen(2, { learners: [] })]).members[1];
  t.equal(joining?.role, 'learner', 'a joining member is shown as a learner');
  t.match(members[1], { vote: undefined, electionLeftMs: 700, readRounds: 3, receivedCount: 5 });
});
