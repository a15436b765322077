/** When a leader repairs a corrupt member: one at a time, and only with a healthy majority. */

import t from 'tap';
import { AlarmAction, AlarmKind, type HashResult } from '../../../../include/kvstore.ts';
import { NO_LOG } from '../../../../include/log.ts';
import {
  type Configuration,
  type NodeId,
  type PeerStatus,
  ProgressState,
  REPAIR_RETRY_MS,
  Role,
} from '../../../../include/node.ts';
import { FrameType, type LoggedCommand } from '../../../../include/rpc.ts';
import { Repair } from '../../../../src/node/maintenance/repair.ts';
import { NodeMetrics } from '../../../../src/node/metrics/node-metrics.ts';
import type { OnSnapshotDone } from '../../../../src/node/peers/transport.ts';
import { createProgress } from '../../../../src/node/raft/progress.ts';

const SOUND: HashResult = { revision: 9, compactRevision: 1, hash: 7 };
const ODD: HashResult = { ...SOUND, hash: 8 };

/** Member 0 is the leader. The others are online by default. */
function ward(voters: readonly NodeId[], more: Partial<Configuration> = {}) {
  const configuration: Configuration = { voters, outgoing: [], learners: [], ...more };
  const ids = [...voters, ...configuration.learners];
  const state = {
    nowMs: 1_000_000,
    role: Role.Leader as Role,
    corrupt: new Set<NodeId>(),
    offline: new Set<NodeId>(),
    asked: 0,
    sent: [] as { readonly to: NodeId; readonly done: OnSnapshotDone }[],
    proposed: [] as LoggedCommand[],
  };
  const metrics = new NodeMetrics();
  const progress = new Map(ids.map((id) => [id, createProgress(id, 1, 1)]));
  const peer = (id: NodeId): PeerStatus => ({
    ...{ id, address: '', port: 1, isOnline: !state.offline.has(id), isLearner: false },
    ...{ roundTripMicros: 1, matchIndex: 0, snapshotSentBytes: 0, snapshotSizeBytes: 0 },
  });
  const healing = new Repair({
    raft: {
      id: 0,
      get role() {
        return state.role;
      },
      configuration,
      progress,
    },
    store: { applied: () => ({ index: 5, term: 1, configuration }) },
    clock: { nowMs: () => state.nowMs },
    log: NO_LOG,
    metrics,
    transport: {
      peers: () => ids.filter((id) => id !== 0).map(peer),
      sendSnapshot: (to, done) => state.sent.push({ to, done }),
    },
    proposer: { propose: (command) => state.proposed.push(command) > 0 },
    check: {
      request: () => {
        state.asked += 1;
      },
    },
    alarms: () => [...state.corrupt].map((nodeId) => ({ nodeId, kind: AlarmKind.Corrupt })),
  });
  const pass = (ms: number): void => {
    state.nowMs += ms;
    healing.tick();
  };
  const hear = (index: number, reports: Readonly<Record<NodeId, HashResult>>): void => {
    const heard = new Map(Object.entries(reports).map(([id, report]) => [Number(id), report]));
    const odd = [...heard].filter(([, { hash }]) => hash === ODD.hash).map(([id]) => id);
    healing.evaluateHashes(index, heard, odd);
  };
  /** Simulates a hash check in which all healthy members agree. */
  const agree = (): void => {
    const sound = voters.filter((id) => !state.corrupt.has(id));
    hear(10, Object.fromEntries(sound.map((id) => [id, SOUND])));
  };
  return { state, healing, metrics, progress, pass, hear, agree };
}

t.test(
  'a corrupt member is repaired, and its alarm is disarmed when a majority agrees',
  async (t) => {
    const { state, metrics, pass, hear } = ward([0, 1, 2]);
    pass(1_000);
    t.equal(state.sent.length, 0, 'no member is corrupt');
    state.corrupt.add(2);
    pass(1_000);
    t.equal(state.asked, 1);
    hear(10, { 0: ODD, 1: SOUND });
    hear(10, { 0: SOUND, 2: SOUND });
    pass(1_000);
    t.equal(state.sent.length, 0, "the leader's data may be corrupt too");
    hear(11, { 0: SOUND, 1: SOUND });
    pass(1_000);
    t.equal(state.sent.at(-1)?.to, 2);
    hear(20, { 0: SOUND, 1: SOUND, 2: SOUND });
    t.equal(state.proposed.length, 0, 'the snapshot is not installed yet');
    pass(10 * REPAIR_RETRY_MS);
    t.equal(state.sent.length, 1, 'a slow snapshot is not resent');
    state.sent[0]?.done(true, 30);
    pass(1_000);
    t.equal(state.asked, 3);
    hear(30, { 0: SOUND, 1: SOUND, 2: SOUND });
    hear(31, { 0: SOUND, 2: SOUND });
    hear(31, { 0: SOUND, 1: ODD, 2: SOUND });
    t.equal(state.proposed.length, 0, 'neither its own hash nor an older check counts');
    hear(32, { 0: SOUND, 1: SOUND, 2: SOUND });
    const body = { nodeId: 2, kind: AlarmKind.Corrupt, action: AlarmAction.Disarm };
    t.strictSame(state.proposed, [{ type: FrameType.AlarmSet, body }]);
    t.equal(metrics.membersRepaired, 1);
  },
);

t.test('two corrupt members are repaired one after the other', async (t) => {
  const { state, pass, hear, agree } = ward([0, 1, 2, 3, 4]);
  state.corrupt.add(4).add(3);
  pass(1_000);
  agree();
  pass(1_000);
  pass(REPAIR_RETRY_MS);
  t.strictSame(
    state.sent.map(({ to }) => to),
    [3],
  );
  state.sent[0]?.done(true, 30);
  pass(REPAIR_RETRY_MS);
  t.equal(state.sent.length, 1, 'the first repair is not yet verified');
  hear(31, { 0: SOUND, 1: SOUND, 2: SOUND, 3: SOUND, 4: ODD });
  state.corrupt.delete(3);
  pass(1_000);
  agree();
  pass(REPAIR_RETRY_MS);
  t.strictSame(
    state.sent.map(({ to }) => to),
    [3, 4],
  );
});

t.test('no member is repaired without a healthy online majority', async (t) => {
  const wards: readonly (readonly [string, ReturnType<typeof ward>, NodeId[], NodeId[]])[] = [
    ['alone', ward([0]), [0], []],
    ['one of two', ward([0, 1]), [1], []],
    ['two of three', ward([0, 1, 2]), [1, 2], []],
    ['one of three, another away', ward([0, 1, 2]), [1], [2]],
    ['a learner of two voters, one away', ward([0, 1], { learners: [2] }), [2], [1]],
    ['among those that go', ward([0, 1, 2], { outgoing: [0, 3, 4] }), [1], []],
    ['itself', ward([0, 1, 2]), [0], []],
    ['itself, and another', ward([0, 1, 2, 3, 4]), [0, 1], []],
    ['who is away', ward([0, 1, 2]), [1], [1]],
    ['a non-member', ward([0, 1, 2]), [7], []],
  ];
  for (const [name, { state, pass, agree }, corrupt, offline] of wards) {
    for (const id of corrupt) state.corrupt.add(id);
    for (const id of offline) state.offline.add(id);
    pass(1_000);
    agree();
    pass(REPAIR_RETRY_MS);
    t.equal(state.sent.length, 0, name);
  }
});

t.test('only a leader repairs, and not a member that is receiving a snapshot', async (t) => {
  const follower = ward([0, 1, 2]);
  follower.state.corrupt.add(1);
  follower.state.role = Role.Follower;
  follower.pass(1_000);
  follower.agree();
  follower.pass(1_000);
  t.equal(follower.state.sent.length, 0);

  const behind = ward([0, 1, 2]);
  behind.state.corrupt.add(1);
  behind.progress.get(1)!.state = ProgressState.Snapshot;
  behind.pass(1_000);
  behind.agree();
  behind.pass(1_000);
  t.equal(behind.state.sent.length, 0);
});

t.test(
  'a repair snapshot is resent if it fails, does not help, or the member reconnects',
  async (t) => {
    const { state, healing, pass, hear, agree } = ward([0, 1, 2]);
    state.corrupt.add(1);
    pass(1_000);
    agree();
    pass(1_000);
    state.sent[0]?.done(false, 0);
    pass(REPAIR_RETRY_MS - 1);
    t.equal(state.sent.length, 1);
    pass(1_000);
    t.equal(state.sent.length, 2, 'did not arrive');
    state.sent[1]?.done(true, 30);
    hear(31, { 0: SOUND, 1: ODD, 2: SOUND });
    pass(REPAIR_RETRY_MS);
    t.equal(state.sent.length, 3, 'did not help');
    state.sent[2]?.done(true, 40);
    pass(10 * REPAIR_RETRY_MS);
    t.equal(state.sent.length, 3, 'no hash check has run yet');
    healing.peerReconnected();
    pass(1_000);
    agree();
    pass(1_000);
    t.equal(state.sent.length, 4, 'it may have crashed before installing the snapshot');
  },
);
