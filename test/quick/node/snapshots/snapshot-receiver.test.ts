/** A snapshot stream that fails leaves no import behind. */

import t from 'tap';
import { NO_LOG } from '../../../../include/log.ts';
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
