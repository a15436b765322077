/** The sampling of load and the token buckets, in simulated time. */

import t from 'tap';
import { FrameType } from '../../../../include/rpc.ts';
import { putRequest } from '../../../../src/client/requests/key-requests.ts';
import type { Caller } from '../../../../src/node/clients/caller.ts';
import { Limiter } from '../../../../src/node/clients/limiter.ts';
import { LoadMeter } from '../../../../src/node/clients/load-meter.ts';

t.test('few samples estimate a flood, and do not miss rare large requests', async (t) => {
  const meter = new LoadMeter(0);
  const put = (key: string) => ({ type: FrameType.Put, body: putRequest(key, '', {}) });
  const [a, b, large] = [put('a'), put('b'), put('large')];
  const caller = {} as Caller;
  for (let ms = 0; ms < 10_000; ms += 1) {
    meter.tick(ms);
    for (let each = 0; each < 40; each += 1) meter.record(caller, 'writes', each % 4 ? a : b, 100);
    if (ms % 500 === 0) meter.record(caller, 'writes', large, 1_000_000);
  }
  const { samples, seconds } = meter.recent(10_000);
  const rateOf = (name: string) =>
    samples.reduce((sum, { key, count }) => sum + (key === name ? count : 0), 0) / seconds;
  t.ok(samples.length < 2_000);
  t.ok(Math.abs(rateOf('a') - 30_000) < 3_000);
  t.ok(Math.abs(rateOf('b') - 10_000) < 1_500);
  t.equal(rateOf('large'), 2);
});

t.test('waiting lists are admitted at the byte rate, and not all at once', async (t) => {
  const levels = { requestsPerSecond: 0, bytesPerSecond: 1e6, watchesMax: 0, isLogOnly: false };
  const limiter = new Limiter({ scope: 'prefix', target: Buffer.alloc(0), ...levels }, 0);
  limiter.chargeResponse(500_000);
  const counts: number[] = [];
  for (let ms = 0; ms < 100_000; ms += 10) {
    let count = 0;
    for (; count < 64 && limiter.exceeded(ms) === undefined; count += 1) limiter.chargeRequest(50);
    for (let each = 0; each < count; each += 1) limiter.chargeResponse(500_000);
    counts.push(count);
  }
  t.equal(Math.max(...counts), 2);
  t.equal(
    counts.reduce((sum, count) => sum + count),
    202,
  );
});
