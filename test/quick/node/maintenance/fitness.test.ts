/** When a corrupt member may campaign. test/exhaustive/sim/fitness.test.ts runs whole clusters. */

import t from 'tap';
import { AlarmKind } from '../../../../include/kvstore.ts';
import { NO_LOG } from '../../../../include/log.ts';
import { type Configuration, EntryType, type NodeId } from '../../../../include/node.ts';
import { MAKING_ROOM_MS_MAX } from '../../../../include/room.ts';
import { ErrorCode, FrameType } from '../../../../include/rpc.ts';
import { encodeConfiguration } from '../../../../src/model/configuration.ts';
import { Fitness } from '../../../../src/node/maintenance/fitness.ts';
import * as core from '../../../../src/node/raft/raft.ts';
import { DEFAULT_SETTINGS } from '../../../../src/sim/interaction/cluster.ts';

const of = (voters: NodeId[], outgoing: NodeId[] = []): Configuration => ({
  voters,
  outgoing,
  learners: [],
});

/** Returns whether corrupt member 1 campaigns after a minute without a leader. */
function campaigns(corrupt: NodeId[], committed: Configuration, latest = committed): boolean {
  const { randomOf, ...settings } = DEFAULT_SETTINGS;
  const raft = core.createRaft({
    ...settings,
    id: 1,
    snapshot: { index: 1, term: 1, configuration: committed },
    hardState: { term: 1, vote: 1, commit: 1 },
    entries: [
      { index: 2, term: 1, type: EntryType.Configuration, data: encodeConfiguration(latest) },
    ],
    applied: 1,
    randomBelow: randomOf(1),
  });
  let nowMs = 0;
  const fitness = new Fitness({
    raft,
    store: {
      alarms: () => corrupt.map((nodeId) => ({ nodeId, kind: AlarmKind.Corrupt })),
      unflushedBytes: () => 0,
      durableApplied: () => 1,
    },
    clock: { nowMs: () => nowMs },
    log: NO_LOG,
    transport: {
      report: () => {},
      peers: () => raft.others.map(({ id }) => ({ id, isOnline: true })) as never,
    },
    space: { isLow: false, reserve: () => {}, tick: () => {} },
    flushPacer: { isOverdue: false },
    isDiskFull: () => false,
    isCorrupt: () => true,
    schedulePump: () => {},
  });
  for (; nowMs < 60_000; nowMs += 100) fitness.tick();
  return !raft.isAbstaining;
}

t.test('a corrupt member never campaigns if the healthy voters are a majority', async (t) => {
  t.notOk(campaigns([1], of([1, 2, 3])));
  t.notOk(campaigns([1, 2], of([1, 2, 3, 4, 5])));
  t.notOk(campaigns([1], of([1, 2, 4], [1, 2, 3])));
});

t.test('a corrupt member campaigns if no healthy majority can form', async (t) => {
  t.ok(campaigns([1], of([1])), 'alone');
  t.ok(campaigns([1], of([1, 2])), 'one of two');
  t.ok(campaigns([1, 2, 3], of([1, 2, 3])), 'all are corrupt');
  t.ok(campaigns([1, 2], of([1, 2, 3, 4, 5], [1, 2, 3])), 'in one half of a joint configuration');
  t.ok(campaigns([1], of([1, 2, 3], [1, 2]), of([1, 2, 3])), 'the others may lack the last change');
});

t.test('a low disk delays writes while history is discarded, and then rejects them', async (t) => {
  const { randomOf, ...settings } = DEFAULT_SETTINGS;
  const snapshot = { index: 1, term: 1, configuration: of([1]) };
  const log = { snapshot, hardState: { term: 1, vote: 1, commit: 1 }, entries: [], applied: 1 };
  let [nowMs, isMakingRoom, deferredCount] = [0, true, 0];
  const fitness = new Fitness({
    raft: core.createRaft({ ...settings, ...log, id: 1, randomBelow: randomOf(1) }),
    store: { alarms: () => [], unflushedBytes: () => 0, durableApplied: () => 1 },
    clock: { nowMs: () => nowMs },
    log: NO_LOG,
    transport: { report: () => {}, peers: () => [] },
    space: { isLow: true, reserve: () => {}, tick: () => {} },
    flushPacer: { isOverdue: false },
    isDiskFull: () => false,
    isCorrupt: () => false,
    isMakingRoom: () => isMakingRoom,
    onDeferred: () => deferredCount++,
    schedulePump: () => {},
  });
  const admit = () => {
    fitness.tick();
    return fitness.admit({ type: FrameType.Put, body: {} }, 1);
  };
  t.equal(admit(), ErrorCode.TooManyRequests);
  t.equal(deferredCount, 1);
  isMakingRoom = false;
  t.equal(admit(), ErrorCode.NoSpace);
  [nowMs, isMakingRoom] = [MAKING_ROOM_MS_MAX, true];
  t.equal(admit(), ErrorCode.NoSpace);
});
