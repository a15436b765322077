import t from 'tap';
import { untilNextPeriod } from '../../../src/base/clock.ts';

const cases = [
  { name: 'is on time', nowMs: 7_000, leftMs: 500 },
  { name: 'fired slightly early', nowMs: 6_999.5, leftMs: 500.5 },
  { name: 'fired late', nowMs: 7_100, leftMs: 400 },
  { name: 'starts long before the next period', nowMs: 7_200, leftMs: 300 },
  { name: 'starts right before the next period', nowMs: 7_400, leftMs: 600 },
];
for (const { name, nowMs, leftMs } of cases) {
  t.test(`a periodic timer aligns to its period when it ${name}`, async (t) => {
    t.equal(untilNextPeriod(nowMs, 500), leftMs);
  });
}
