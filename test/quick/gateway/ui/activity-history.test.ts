/** The history behind the overview's charts. */

import t from 'tap';
import type { Clock } from '../../../../src/base/clock.ts';
import {
  ActivityHistory,
  HISTORY_SECONDS_MAX,
} from '../../../../src/gateway/ui/activity-history.ts';

t.test('the history keeps an hour in detail and a day in outline', async (t) => {
  let nowMs = 0;
  let tick = (): void => {};
  const every: Clock['every'] = (_, run) => {
    tick = run;
    return { cancel: () => {} } as ReturnType<Clock['every']>;
  };
  let ids = [0, 1];
  const history = new ActivityHistory({ every, wallMs: () => nowMs }, async () => {
    return new Map(ids.map((id) => [id, { families: [], atMs: nowMs, revision: nowMs }]));
  });
  const step = async (ms: number): Promise<void> => {
    nowMs += ms;
    tick();
    await Promise.resolve();
  };
  for (let count = 0; count < 10_000; count += 1) await step(10_000);
  t.equal(history.since(295).length, 30);
  const day = history.since(HISTORY_SECONDS_MAX);
  t.equal(day.length, 360 + 23 * 12);
  t.ok(day.every(({ atSeconds }, slot) => atSeconds > (day[slot - 1]?.atSeconds ?? 0)));

  ids = [0];
  await step(10_000);
  t.strictSame(Object.keys(history.since(1)[0]!.members), ['0'], 'a silent member is a gap');
  t.equal(history.lastHourOf(1).length, 359);
  t.equal(history.lastHourOf(0).at(-1)?.revision, nowMs);
  await step(-60_000);
  t.equal(history.since(1).length, 1, 'samples from before a clock change are dropped');
});
