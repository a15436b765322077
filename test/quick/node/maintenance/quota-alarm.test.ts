/** When a store above its quota raises NOSPACE. Removed but unflushed data does not count. */

import t from 'tap';
import { AlarmKind } from '../../../../include/kvstore.ts';
import { NO_LOG } from '../../../../include/log.ts';
import { DEADLINE_CHECK_MS, NO_NODE, Role } from '../../../../include/node.ts';
import { MAKING_ROOM_MS_MAX } from '../../../../include/room.ts';
import { Alarms } from '../../../../src/node/maintenance/alarms.ts';
import { RoomCompactor } from '../../../../src/node/maintenance/when-full.ts';

const QUOTA_BYTES = 100;

/** Creates the alarms of a leader whose store is described by `state`. */
function start(isMakingRoom = () => false) {
  const raised = [{ nodeId: 0, kind: AlarmKind.NoSpace }];
  const state = { applied: 7, durable: 7, inUseBytes: 200, alarms: raised, proposals: 0 };
  let nowMs = 0;
  const alarms = new Alarms({
    raft: {
      id: 0,
      role: Role.Leader,
      leader: NO_NODE,
      isContradicted: false,
      configuration: { voters: [0], outgoing: [], learners: [] },
    } as never,
    store: {
      alarms: () => state.alarms,
      size: () => ({ dbSizeBytes: 1_000, dbSizeInUseBytes: state.inUseBytes }),
      corruption: () => undefined,
      isHalted: () => false,
      applied: () => ({ index: state.applied }) as never,
      durableApplied: () => state.durable,
      unflushedBytes: () => state.applied - state.durable,
    },
    clock: { nowMs: () => nowMs },
    log: NO_LOG,
    proposer: {
      propose: () => {
        state.proposals += 1;
        return true;
      },
    } as never,
    transport: { report: () => {}, peers: () => [] } as never,
    quotaBytes: QUOTA_BYTES,
    isMakingRoom,
  });
  const look = (): void => {
    nowMs += 3 * DEADLINE_CHECK_MS;
    alarms.tick();
  };
  return { state, look };
}

t.test('a disarmed alarm is not raised again for removed, unflushed data', async (t) => {
  const { state, look } = start();
  look();
  Object.assign(state, { alarms: [], applied: 9 });
  look();
  look();
  t.equal(state.proposals, 0);
  Object.assign(state, { durable: 9, inUseBytes: 50 });
  look();
  t.equal(state.proposals, 0);
});

t.test('a store above its quota raises the alarm once it has flushed', async (t) => {
  const { state, look } = start();
  look();
  Object.assign(state, { alarms: [], applied: 9 });
  look();
  Object.assign(state, { applied: 12, durable: 9 });
  look();
  t.equal(state.proposals, 1, 'later unflushed writes do not delay the alarm');
});

t.test('a compaction delays the alarm only for as long as it makes progress', async (t) => {
  let [nowMs, compacted] = [0, 1];
  const room = { usedBytes: 200, limitBytes: QUOTA_BYTES, share: 2 };
  const compactor = new RoomCompactor({
    store: { durableCompacted: () => compacted, compactRevision: () => 9, hurryCompaction() {} },
    clock: { nowMs: () => nowMs },
    room,
    history: { currentBytes: 50 },
    quotaBytes: QUOTA_BYTES,
  });
  const { state, look } = start(() => compactor.isMakingRoom(QUOTA_BYTES));
  state.alarms = [];
  for (compacted of [1, 2, 3, 3]) {
    t.equal(state.proposals, 0);
    nowMs += MAKING_ROOM_MS_MAX;
    compactor.tick();
    look();
  }
  t.equal(state.proposals, 1);
  compacted = 4;
  compactor.tick();
  t.ok(compactor.isMakingRoom(QUOTA_BYTES));
  room.usedBytes = 1e9;
  t.notOk(compactor.isMakingRoom(QUOTA_BYTES), 'nor for a store that has outrun it');
});
