/** The history that the live Raft page records, and the messages that it draws. */

import t from 'tap';
import type { RaftMemberView, RaftMessageView, RaftView } from '../../../../include/raft-view.ts';
import { HISTORY_MS, RaftHistory } from '../../../../src/ui/raft/history.ts';

const member = (id: number, changes: Partial<RaftMemberView> = {}): RaftMemberView => ({
  ...{ id, role: id === 0 ? 'leader' : 'follower', term: 1, commitIndex: 1, appliedIndex: 1 },
  log: [{ index: 1, term: 1, text: 'a' }],
  ...{ receivedCount: 0, unreached: [], readRounds: 1, voters: [0, 1, 2], outgoing: [] },
  ...{ snapshots: [], ...changes },
});

const message = (to: number, changes: Partial<RaftMessageView> = {}): RaftMessageView => ({
  ...{ from: 0, to, kind: 'entries', isReply: false, isRefusal: false, count: 2, ...changes },
});

const view = (atMs: number, changes: Partial<RaftView> = {}): RaftView => ({
  ...{ atMs, members: [member(0), member(1), member(2)], messages: [], ...changes },
});

t.test('the history keeps ten minutes of views and stores equal entries once', async (t) => {
  const history = new RaftHistory();
  for (let atMs = 0; atMs <= 2 * HISTORY_MS; atMs += 10_000) history.add(view(atMs));
  t.equal(history.views[0]?.atMs, HISTORY_MS);
  t.equal(history.at(HISTORY_MS + 15_000)?.atMs, HISTORY_MS + 10_000);
  t.equal(history.at(0)?.atMs, HISTORY_MS, 'before that there is nothing');
  const entries = new Set(
    history.views.flatMap(({ members }) => members.flatMap(({ log }) => log)),
  );
  t.equal(entries.size, 1);
});

t.test('leader changes are recorded, and a stale leader is ignored', async (t) => {
  const history = new RaftHistory();
  history.add(view(0));
  history.add(view(100));
  const torn = [member(0), member(1, { role: 'leader', term: 2 }), member(2, { term: 2 })];
  history.add(view(200, { members: torn }));
  t.strictSame(history.eras, [
    { fromMs: 0, leader: 0, term: 1 },
    { fromMs: 200, leader: 1, term: 2 },
  ]);
});

t.test('the history is cleared when the clock goes backwards', async (t) => {
  const history = new RaftHistory();
  history.add(view(3_600_000));
  history.add(view(100));
  t.equal(history.views.length, 1);
  t.strictSame(history.eras, [{ fromMs: 100, leader: 0, term: 1 }]);
});

t.test('replies are drawn after their requests, and lost messages are marked', async (t) => {
  const history = new RaftHistory();
  const members = [member(0, { unreached: [2] }), member(1), member(2)];
  const messages = [message(1), message(2), message(0, { from: 1, isReply: true })];
  history.add(view(1_200, { members, messages }));
  const shown = (atMs: number, isStill = false) =>
    history.flightsAt(atMs, isStill).map(({ to, progress, isLost }) => [to, progress, isLost]);
  t.strictSame(shown(1_350), [
    [1, 0.25, false],
    [2, 0.25, true],
  ]);
  t.strictSame(shown(1_950), [[0, 0.75, false]]);
  t.strictSame(shown(2_200), []);
  t.strictSame(shown(2_200, true), [
    [1, 0.5, false],
    [2, 0.5, true],
    [0, 0.5, false],
  ]);
  t.strictSame(history.lastSecond(1_700), { messageCount: 6, readRounds: 3 });
});

t.test('frequent messages are merged into one dot, but votes are not', async (t) => {
  const history = new RaftHistory();
  const messages = [message(1), message(1, { kind: 'vote' })];
  for (const atMs of [1_200, 1_300, 1_400]) history.add(view(atMs, { messages }));
  const counts = history.flightsAt(1_450, false).map(({ kind, count }) => `${count} ${kind}`);
  t.strictSame(counts.sort(), ['2 vote', '2 vote', '2 vote', '6 entries']);
});

t.test('above the drawing limit, heartbeats are dropped first', async (t) => {
  const history = new RaftHistory();
  const heartbeats = Array.from({ length: 60 }, (_, to) => message(to, { kind: 'heartbeat' }));
  history.add(view(0, { messages: [...heartbeats, message(2)] }));
  const flights = history.flightsAt(100, false);
  t.equal(flights.length, 50);
  t.equal(flights[0]?.kind, 'entries');
});

t.test('a membership change stays visible for longer than it takes', async (t) => {
  const voting = (atMs: number, voters: readonly number[], outgoing: readonly number[] = []) =>
    view(atMs, { members: [member(0, { voters, outgoing }), member(1), member(2)] });
  const history = new RaftHistory();
  history.add(voting(0, [0, 1, 2]));
  history.add(voting(10_000, [0, 1, 3]));
  t.strictSame(history.outgoingAt(9_999), []);
  t.strictSame(history.outgoingAt(10_500), [0, 1, 2], 'it was done between two views');
  t.strictSame(history.outgoingAt(13_500), []);
  history.add(voting(20_000, [0, 3], [0, 1, 3]));
  t.strictSame(history.outgoingAt(90_000), [0, 1, 3], 'while the joint configuration lasts');
});
