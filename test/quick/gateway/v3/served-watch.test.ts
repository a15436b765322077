/** The revisions that a served watch reports. */

import t from 'tap';
import { WatchCreateRequest } from '../../../../src/etcd/schema/watch.ts';
import { ServedWatch } from '../../../../src/gateway/v3/served-watch.ts';

t.test('a progress notification has the revision that the watch has reached', async (t) => {
  const notified = [];
  const node = { channel: {}, limits: { requestBytesMax: 1_000 }, recordHeader: () => {} };
  const owner = { onCreated: () => {}, onProgress: (_, revision) => notified.push(revision) };
  const watch = new ServedWatch(node, { outbox: {} }, owner, 0n, WatchCreateRequest.create());
  watch.onAccepted(25, { revision: 82 });
  for (const revision of [41, 82, 90]) watch.onBatch({ revision, events: [] }, revision);
  t.strictSame(notified, [82, 90], 'one that is behind an earlier header is left out');
});
