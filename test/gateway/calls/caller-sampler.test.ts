/** Sampling of calls by client address. */

import t from 'tap';
import { CALLS_PER_SAMPLE, CallerSampler } from '../../../src/gateway/calls/caller-sampler.ts';

t.test('samples are proportional to calls, and inactive addresses are dropped', async (t) => {
  const callers = new CallerSampler();
  const call = (origin: string, samples: number): void => {
    for (let count = 0; count < samples * CALLS_PER_SAMPLE; count += 1) callers.record({ origin });
  };
  call('10.0.0.1', 30);
  call('10.0.0.2', 3);
  t.strictSame(
    [...callers.counts()],
    [
      ['10.0.0.1', 30],
      ['10.0.0.2', 3],
    ],
  );
  call('10.0.0.3', 20_000);
  t.strictSame([...callers.counts().keys()], ['10.0.0.3']);
  for (let host = 0; host < 20_000; host += 1) call(`10.1.0.${host}`, 1);
  t.ok(callers.counts().size <= 4_096, `${callers.counts().size} are remembered`);
});
