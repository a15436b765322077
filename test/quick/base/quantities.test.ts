/** Counts, sizes, durations and times as people type them. */

import t from 'tap';
import {
  parseByteSize,
  parseCount,
  parseDuration,
  parseTime,
  parseTimeIn,
} from '../../../src/base/quantities.ts';

const DAY_MS = 86_400_000;
const NOW_MS = Date.UTC(2030, 2, 1);

const PARSERS: Record<
  string,
  [(text: string) => number | undefined, Record<string, number>, string[]]
> = {
  count: [
    parseCount,
    { '1,000': 1_000, '10k': 1e4, '1.1k': 1_100, '2M': 2e6, '1e6': 1e6, '-1': -1 },
    ['', '1,5', '0,100', '1,0000', '1.5', '1m', '10kB', '1e99'],
  ],
  size: [
    parseByteSize,
    { '1,024': 1_024, '1,000 KiB': 1_024_000, '2.5 MB': 2.5e6 },
    ['1,5MB', '-1'],
  ],
  duration: [
    parseDuration,
    { '1d': DAY_MS, '1d 12h': 1.5 * DAY_MS, '3 min': 180_000, '1.5 s': 1_500, '1,000ms': 1_000 },
    ['', '5', '-5s', '25d', '1 2s', 'd'],
  ],
  'number of seconds': [
    (text) => parseTimeIn(1_000, text),
    { '3,600': 3_600, '1m': 60, '30d': 2_592_000 },
    ['1M', '1.5s'],
  ],
  time: [
    (text) => parseTime(text, NOW_MS),
    {
      '2030-03-01': NOW_MS,
      '2030-03-01T02:00+02:00': NOW_MS,
      '28d': Date.UTC(2030, 1, 1),
      '2 days ago': NOW_MS - 2 * DAY_MS,
    },
    ['2030-02-30', '2030-13-01', '2030-03-01T02:00', 'yesterday'],
  ],
};

for (const [name, [parse, valid, invalid]] of Object.entries(PARSERS)) {
  t.test(`a ${name} is parsed, and ambiguous text is rejected`, async (t) => {
    for (const [text, value] of Object.entries(valid)) t.equal(parse(text), value, text);
    for (const text of invalid) t.equal(parse(text), undefined, text);
  });
}
