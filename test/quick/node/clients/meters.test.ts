/** The sampling of load, in simulated time. */

import t from 'tap';
import { FrameType } from '../../../../include/rpc.ts';
import { putRequest } from '../../../../src/client/requests/key-requests.ts';
import type { Caller } from '../../../../src/node/clients/caller.ts';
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
