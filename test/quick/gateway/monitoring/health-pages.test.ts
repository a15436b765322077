/** /health takes one round trip to a healthy node, and leaves no reads on one without a leader. */

import t from 'tap';
import { NO_NODE } from '../../../../include/node.ts';
import { FrameType } from '../../../../include/rpc.ts';
import type { NodeClient } from '../../../../src/gateway/calls/node-client.ts';
import type { Exchange } from '../../../../src/gateway/http/exchange.ts';
import { HealthCounts } from '../../../../src/gateway/monitoring/health-counts.ts';
import { healthPages } from '../../../../src/gateway/monitoring/health-pages.ts';

function healthyCounts(): HealthCounts {
  const counts = new HealthCounts({ wallMs: () => 0 });
  counts.count(true);
  return counts;
}

/** Requests /health from a node that responds when the test says so. */
function requestHealth(counts: HealthCounts) {
  const sent = new Map<FrameType, PromiseWithResolvers<unknown>>();
  const requestLocal = ({ type }: { type: FrameType }): Promise<unknown> =>
    sent.set(type, Promise.withResolvers()).get(type)!.promise;
  const node = { requestLocal } as unknown as NodeClient;
  const body = Promise.withResolvers<string>();
  const exchange = { search: '', respond: () => {}, write: body.resolve, end: () => {} };
  const pages = new Map(healthPages(node, counts, () => {}));
  pages.get('/health')!(exchange as unknown as Exchange);
  return { sent, body: body.promise };
}

t.test('the read is sent before the status arrives, and its failure is the reason', async (t) => {
  const { sent, body } = requestHealth(healthyCounts());
  sent.get(FrameType.Range)!.reject(new Error('too slow'));
  await new Promise(setImmediate);
  sent.get(FrameType.Status)!.resolve({ alarms: [], leader: 0 });
  t.match(await body, '"reason":"RANGE ERROR:too slow"');
});

t.test('a member without a leader responds at once, and sends no further reads', async (t) => {
  const counts = healthyCounts();
  for (const isFirst of [true, false]) {
    const { sent, body } = requestHealth(counts);
    sent.get(FrameType.Status)!.resolve({ alarms: [], leader: NO_NODE });
    t.match(await body, '"reason":"RAFT NO LEADER"');
    t.equal(sent.has(FrameType.Range), isFirst);
    sent.get(FrameType.Range)?.reject(new Error('too slow'));
  }
});
