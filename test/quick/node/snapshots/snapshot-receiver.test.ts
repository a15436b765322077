/** A snapshot stream that fails leaves no import behind. */

import t from 'tap';
import { NO_LOG } from '../../../../include/log.ts';
import { NodeMetrics } from '../../../../src/node/metrics/node-metrics.ts';
import { IncomingSnapshots } from '../../../../src/node/snapshots/snapshot-receiver.ts';

t.test('a stream that breaks while its file is being created discards that file', async (t) => {
  const abort = t.captureFn(async () => {});
  const receiver = new IncomingSnapshots({
    options: { log: NO_LOG, metrics: { snapshotsReceived: { begin: () => () => {} } } },
    raft: { leader: 0, outbox: {} },
    store: { importSnapshot: async () => ({ abort }) },
    snapshotWait: { begin: () => {}, end: () => {} },
  }).receiver(0);
  const beginning = receiver.onBegin({ index: 100, term: 1 });
  receiver.onFailed(new Error('the connection broke'));
  await beginning;
  t.equal(abort.calls.length, 1);
});

t.test('the progress of a stream ends when a newer one supersedes it', async (t) => {
  const metrics = new NodeMetrics();
  const progress = () => ({ doneBytes: 1, totalBytes: 2 });
  const incoming = new IncomingSnapshots({
    options: { log: NO_LOG, metrics, clock: { nowMs: () => 0 } },
    raft: { leader: 0, outbox: {} },
    store: { importSnapshot: async () => ({ progress }) },
    snapshotWait: { begin: () => {}, end: () => {} },
  });
  const older = incoming.receiver(0);
  await older.onBegin({ index: 100, term: 1 });
  older.onSizes([]);
  for (const nowMs of [0, 1_000]) metrics.tasks.tick(nowMs, NO_LOG);
  t.equal(metrics.tasks.families()[0].samples.length, 1);
  await incoming.receiver(0).onBegin({ index: 200, term: 2 });
  t.strictSame(metrics.tasks.families()[0].samples, []);
});
