/** Small buffers that live long must not keep a shared block in memory. */

import t from 'tap';
import { ServedWatch } from '../../../src/gateway/v3/served-watch.ts';
import { encodeResponse } from '../../../src/kvstore/records/response.ts';

t.test("a watch's key retains only its own bytes", async (t) => {
  const key = Buffer.from('key');
  const node = { limits: { requestBytesMax: 0 }, channel: {} };
  const request = { key, range_end: key, start_revision: 0, filters: [] };
  const watch = new ServedWatch(node, { outbox: {} }, {}, 0n, request);
  t.strictSame(Buffer.from(watch.key.buffer), key);
});

t.test("a session's cached response retains only its own bytes", async (t) => {
  const bytes = encodeResponse({ revision: 1, deleted: 0, prevKvs: [] });
  t.equal(bytes.buffer.byteLength, bytes.length);
});
