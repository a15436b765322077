/** Snapshot and backup streams: concurrency limit, throttling and aborts. */

import t from 'tap';
import type { SnapshotReader, Store } from '../../../../include/kvstore.ts';
import { ErrorCode, SNAPSHOT_QUEUED_BYTES, SNAPSHOT_STREAMS_MAX } from '../../../../include/rpc.ts';
import { STORE_LIMITS } from '../../../../src/kvstore/state/store-state.ts';
import { openStore } from '../../../../src/kvstore/store.ts';
import { Throttle } from '../../../../src/node/maintenance/throttle.ts';
import { NodeMetrics } from '../../../../src/node/metrics/node-metrics.ts';
import {
  SnapshotExports,
  type SnapshotSink,
} from '../../../../src/node/snapshots/snapshot-exports.ts';
import {
  BACKUP_LIMITS,
  PEER_SNAPSHOT_LIMITS,
  SnapshotViews,
} from '../../../../src/node/snapshots/snapshot-views.ts';
import { createMemoryLocation } from '../../../../src/sim/disk/memory-base.ts';
import { account } from '../../../support/kvstore/entries.ts';
import { treeDelete, treePut } from '../../../support/kvstore/v2/tree-requests.ts';
import { clientOf } from '../../../support/node/admit/auth-fixture.ts';
import { LoneMember } from '../../../support/node/lone-member.ts';
import { ManualClock } from '../../../support/rpc/manual-clock.ts';
import { nextTick } from '../../../support/wait.ts';

const pressure = { runLargeTask: (task) => task() };

const QUOTA_BYTES = 1_000_000_000;
const APPLIED = { index: 1, term: 1, configuration: { voters: [], outgoing: [], learners: [] } };

/** A store with one endless snapshot after the other; reading a chunk takes a while. */
function createExports(chunkMs = 0, sizeBytes = 1_000) {
  const clock = new ManualClock();
  const open: SnapshotReader[] = [];
  const state = { isOpen: true, closedCount: 0, isFlushFailing: false };
  const fatal: unknown[] = [];
  const file = { dbSizeBytes: QUOTA_BYTES / 2, dbSizeInUseBytes: QUOTA_BYTES / 2 };
  const store: Pick<Store, 'exportSnapshot' | 'size'> = {
    size: () => file,
    exportSnapshot: async () => {
      if (state.isFlushFailing) throw new Error('disk full');
      let doneBytes = 0;
      const reader: SnapshotReader = {
        applied: APPLIED,
        revision: 7,
        sizes: [{ pairCount: 1, sizeBytes }],
        position: () => undefined,
        next: () => {
          clock.advance(chunkMs);
          doneBytes += 1_000;
          return Buffer.alloc(1_000);
        },
        progress: () => ({ doneBytes, totalBytes: sizeBytes }),
        checksum: () => 0,
        rewind: () => {},
        close: () => {
          state.closedCount += 1;
        },
      };
      open.push(reader);
      return reader;
    },
  };
  let servedCount = 0;
  const busy = new Throttle(clock, () => (servedCount += 1));
  const exports = new SnapshotExports({
    store: store as Store,
    clock,
    throttle: busy,
    pressure,
    metrics: new NodeMetrics(),
    quotaBytes: QUOTA_BYTES,
    origin: () => ({ ancestors: [] }),
    isOpen: () => state.isOpen,
    onFatal: (cause) => fatal.push(cause),
  });
  return { clock, exports, open, state, fatal, file };
}

function createSink() {
  const told = { isClosed: false, queuedBytes: 0, chunkCount: 0 };
  const sink: SnapshotSink = {
    isClosed: () => told.isClosed,
    queuedBytes: () => told.queuedBytes,
    sizes: () => {},
    chunk: () => {
      told.chunkCount += 1;
    },
    end: () => {},
  };
  return { sink, told };
}

/** Lets promises that are due settle. */
async function settle(): Promise<void> {
  for (let turn = 0; turn < 10; turn += 1) await Promise.resolve();
}

t.test('at most SNAPSHOT_STREAMS_MAX backups are sent at once', async (t) => {
  const { exports, state } = createExports();
  const { sink, told } = createSink();
  const running = Array.from({ length: SNAPSHOT_STREAMS_MAX }, () => exports.stream(sink));
  await t.rejects(exports.stream(createSink().sink), { code: ErrorCode.TooManyRequests });
  t.equal(state.closedCount, 0);
  told.isClosed = true;
  await Promise.all(running.map((stream) => Promise.race([stream, settle()])));
});

t.test('on a busy member a backup pauses 25 times as long as a chunk takes', async (t) => {
  const { clock, exports } = createExports(3);
  const { sink, told } = createSink();
  void exports.stream(sink);
  await settle();
  t.equal(told.chunkCount, 1);
  clock.advance(74);
  await settle();
  t.equal(told.chunkCount, 1);
  clock.advance(1);
  await settle();
  t.equal(told.chunkCount, 2);
});

t.test('a large backup pauses less, to finish in five minutes', async (t) => {
  const { clock, exports } = createExports(30, 1_000_000);
  const { sink, told } = createSink();
  void exports.stream(sink);
  for (let chunkCount = 1; chunkCount < 5; chunkCount += 1) {
    await settle();
    t.equal(told.chunkCount, chunkCount);
    clock.advance(269);
    await settle();
    t.equal(told.chunkCount, chunkCount);
    clock.advance(1);
  }
});

t.test('a backup of any size leaves half of the time to other work', async (t) => {
  const { clock, exports } = createExports(30, 1_000_000_000);
  const { sink, told } = createSink();
  void exports.stream(sink);
  await settle();
  clock.advance(29);
  await settle();
  t.equal(told.chunkCount, 1);
  clock.advance(1);
  await settle();
  t.equal(told.chunkCount, 2);
});

t.test('a backup waits for a client that does not read', async (t) => {
  const { clock, exports } = createExports();
  const { sink, told } = createSink();
  told.queuedBytes = SNAPSHOT_QUEUED_BYTES;
  void exports.stream(sink);
  for (let round = 0; round < 5; round += 1) {
    await settle();
    clock.advance(100);
  }
  t.equal(told.chunkCount, 0);
  told.queuedBytes = SNAPSHOT_QUEUED_BYTES - 1;
  clock.advance(100);
  await settle();
  t.equal(told.chunkCount, 1);
});

t.test('a backup ends when the client disconnects or the store closes', async (t) => {
  const { clock, exports, state } = createExports();
  const gone = createSink();
  const left = exports.stream(gone.sink);
  await settle();
  gone.told.isClosed = true;
  clock.advance(1);
  await left;
  t.equal(state.closedCount, 1);

  const failed = t.rejects(exports.stream(createSink().sink), { code: ErrorCode.SnapshotFailed });
  await settle();
  state.isOpen = false;
  clock.advance(1);
  await failed;
  t.equal(state.closedCount, 2);
});

t.test('a failed flush for a snapshot is fatal', async (t) => {
  const { exports, state, fatal } = createExports();
  state.isFlushFailing = true;
  await t.rejects(exports.stream(createSink().sink), { message: 'disk full' });
  t.match(fatal, [{ message: 'disk full' }]);
});

t.test('a stalled backup is aborted only when the file grows beyond the quota', async (t) => {
  const { clock, exports, state, file } = createExports();
  const { sink, told } = createSink();
  told.queuedBytes = SNAPSHOT_QUEUED_BYTES;
  const failed = t.rejects(exports.stream(sink), {
    code: ErrorCode.SnapshotFailed,
    message: /stalled.*1000000001 bytes \(quota 1000000000\)/,
  });
  await settle();
  exports.tick();
  clock.advance(BACKUP_LIMITS.stallMsMax);
  file.dbSizeBytes = QUOTA_BYTES;
  exports.tick();
  t.equal(state.closedCount, 0);
  file.dbSizeBytes += 1;
  exports.tick();
  t.equal(state.closedCount, 1);
  await settle();
  clock.advance(100);
  await failed;
  t.equal(state.closedCount, 1);
});

t.test('a file that is beyond the quota but does not grow aborts nothing', async (t) => {
  const { clock, exports, state, file } = createExports();
  file.dbSizeBytes = 5 * QUOTA_BYTES;
  await exports.open(BACKUP_LIMITS);
  exports.tick();
  clock.advance(3_600_000);
  exports.tick();
  t.equal(state.closedCount, 0);
});

t.test('unused space above the quota aborts a backup but not a peer snapshot', async (t) => {
  const { clock, exports, state, file } = createExports();
  const backup = await exports.open(BACKUP_LIMITS);
  const peer = await exports.open(PEER_SNAPSHOT_LIMITS);
  for (let step = 0; step < 10; step += 1) {
    exports.tick();
    backup.next();
    peer.next();
    clock.advance(BACKUP_LIMITS.stallMsMax - 1);
    file.dbSizeBytes += QUOTA_BYTES / 10;
  }
  exports.tick();
  t.equal(state.closedCount, 0);
  file.dbSizeBytes += 1;
  exports.tick();
  t.throws(() => backup.next(), /took too long/);
  t.ok(peer.next());

  clock.advance(PEER_SNAPSHOT_LIMITS.stallMsMax);
  exports.tick();
  t.equal(state.closedCount, 2);
  t.throws(() => peer.next(), /stalled/);
});

t.test('a backup pauses minimally while the file grows beyond the quota', async (t) => {
  const { clock, exports, file } = createExports(3);
  const { sink, told } = createSink();
  void exports.stream(sink);
  await settle();
  exports.tick();
  file.dbSizeBytes = QUOTA_BYTES + 1;
  exports.tick();
  for (const restMs of [75, 3]) {
    clock.advance(restMs);
    await settle();
  }
  t.equal(told.chunkCount, 3);
});

t.test('the read transaction ends with the last chunk, before the peer responds', async (t) => {
  const close = t.captureFn(() => {});
  const reader = { applied: APPLIED, revision: 7, sizes: [], next: () => undefined, close };
  const size = () => ({ dbSizeBytes: 0, dbSizeInUseBytes: 0 });
  const views = new SnapshotViews({ size }, new ManualClock(), QUOTA_BYTES);
  views.add(reader, PEER_SNAPSHOT_LIMITS).next();
  t.equal(close.calls.length, 1);
});

t.test('a member aborts a stalled snapshot, and its file stops growing', async (t) => {
  const quotaBytes = 4_000_000;
  const { endpoint, member } = await LoneMember.start(t, { maintenance: { quotaBytes } });
  const client = clientOf(t, [endpoint]);
  const view = await member.background.snapshots.open({ ...BACKUP_LIMITS, stallMsMax: 0 });
  const overwrite = async (): Promise<number> => {
    const { revision } = await client.put('k', Buffer.alloc(500_000));
    await client.compact(revision, { physical: true });
    await member.store.flush();
    return member.store.size().dbSizeBytes;
  };
  for (let round = 0; round < 100 && !view.isUnderPressure; round += 1) {
    await overwrite();
    await nextTick();
  }
  t.throws(() => view.next(), /snapshot aborted/);
  const abortedBytes = member.store.size().dbSizeBytes;
  for (let round = 0; round < 12; round += 1) await overwrite();
  t.ok((await overwrite()) < abortedBytes + quotaBytes);
});

t.test('a snapshot waits for the removal of a v2 directory', async (t) => {
  const clock = new ManualClock();
  const store = await openStore(createMemoryLocation(), {
    ...STORE_LIMITS,
    deleteAtOnceKeysMax: 0,
  });
  t.teardown(() => store.close());
  store.raiseClusterVersion(6);
  store.v2.write(treePut('/d/a'));
  store.v2.write(treeDelete('/d', { isRecursive: true }));
  account(store);
  const exports = new SnapshotExports({
    ...{
      store,
      clock,
      pressure,
      throttle: new Throttle(clock, () => 0),
      metrics: new NodeMetrics(),
    },
    ...{ quotaBytes: QUOTA_BYTES, isOpen: () => true, onFatal: () => t.fail('fatal') },
  });
  const opening = exports.open(PEER_SNAPSHOT_LIMITS);
  t.notOk(await Promise.race([opening.then(() => true), nextTick().then(() => false)]));
  while (store.deletions.step());
  clock.advance(1_000);
  (await opening).close();
});
