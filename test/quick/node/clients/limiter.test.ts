/** The token buckets of a rate limit, in simulated time. */

import t from 'tap';
import { LARGE_RANGES_MAX } from '../../../../include/clients.ts';
import { FrameType } from '../../../../include/rpc.ts';
import { healthProbe } from '../../../../src/model/health-probe.ts';
import { Limiter, type SizedRequest } from '../../../../src/node/clients/limiter.ts';

const RATE = 100_000;
const TICK_MS = 20;

/** A read, and the size of the response that it gets. */
type Read = SizedRequest & { readonly responseBytes: number };

function readOf(key: string, rangeEnd: string, responseBytes: number): Read {
  const body = { ...healthProbe(false), key: Buffer.from(key), rangeEnd: Buffer.from(rangeEnd) };
  return { request: { type: FrameType.Range, body }, sizeBytes: 50, responseBytes };
}

function limiterOf(requestsPerSecond = 0): Limiter {
  const levels = { requestsPerSecond, bytesPerSecond: RATE, watchesMax: 0, isLogOnly: false };
  return new Limiter({ scope: 'prefix', target: Buffer.alloc(0), ...levels }, 0);
}

/** Offers reads at once, so that none has its response before the last is admitted. */
function offer(limiter: Limiter, reads: readonly Read[], nowMs: number): Read[] {
  const admitted = reads.filter((read) => {
    if (limiter.exceeded(read, nowMs) !== undefined) return false;
    limiter.chargeRequest(read);
    return true;
  });
  for (const { request, responseBytes } of admitted) limiter.chargeResponse(request, responseBytes);
  return admitted;
}

const bytesOf = (reads: readonly Read[]): number =>
  reads.reduce((sum, read) => sum + read.sizeBytes + read.responseBytes, 0);

const times = (count: number, make: (slot: number) => Read): Read[] =>
  Array.from({ length: count }, (_, slot) => make(slot));

const SMALL = readOf('health', '', 200);

t.test('waiting lists are admitted at the byte rate, and not all at once', async (t) => {
  for (const responseBytes of [RATE / 5, RATE / 2]) {
    const limiter = limiterOf();
    const lists = times(64, () => readOf('a/', 'a0', responseBytes));
    offer(limiter, lists.slice(0, 1), 0);
    const counts: number[] = [];
    for (let ms = 0; ms < 100_000; ms += TICK_MS) counts.push(offer(limiter, lists, ms).length);
    t.equal(Math.max(...counts), RATE / responseBytes);
    const expected = (101 * RATE) / (responseBytes + 50);
    t.ok(Math.abs(counts.reduce((sum, count) => sum + count) - expected) <= 1);
  }
});

t.test('small requests pass during and after the debt of large ranges', async (t) => {
  const limiter = limiterOf();
  const large = [readOf('a/', 'a0', 500 * RATE), readOf('b/', 'b0', 9 * RATE)];
  for (const read of large) t.equal(offer(limiter, [read], 0).length, 1);
  const waiting = [...large, readOf('a/page-2', 'a0', 0), { ...SMALL, sizeBytes: RATE }];
  t.strictSame(offer(limiter, waiting, 50_000), []);
  const small = [SMALL, readOf('c/', 'c0', 5_000), readOf('a/key', '', 1_000)];
  let heldCount = 0;
  for (let ms = 50_000; ms < 900_000; ms += 500) heldCount += 3 - offer(limiter, small, ms).length;
  t.equal(heldCount, 0);
});

t.test('small requests count towards the limit on requests during a debt', async (t) => {
  const limiter = limiterOf(2);
  offer(limiter, [readOf('a/', 'a0', 9 * RATE)], 0);
  t.equal(offer(limiter, [SMALL, SMALL], 0).length, 1);
});

t.test('the rate holds for a client that mixes small and large requests', async (t) => {
  const size = 20 * RATE;
  const larges: Record<string, (slot: number) => Read> = {
    'one list': () => readOf('a/', 'a0', size),
    'one large value': () => readOf('a', '', size),
    'a few large values': (slot) => readOf(`a${slot % (LARGE_RANGES_MAX - 1)}`, '', size),
    'ever new large values': (slot) => readOf(`a${slot}`, '', size),
    'ever new lists': (slot) => readOf('a', `b${slot}`, size),
  };
  const seconds = 4_000;
  for (const [name, largeOf] of Object.entries(larges)) {
    for (const smallCount of [1, 20]) {
      const limiter = limiterOf();
      const smalls = times(smallCount, () => readOf('small', '', 2_000));
      let reads = times(8, largeOf);
      let [sentCount, smallBytes, largeBytes] = [reads.length, 0, 0];
      for (let ms = 0; ms < seconds * 1_000; ms += 500) {
        const admitted = offer(
          limiter,
          ms % 1_000 ? [...smalls, ...reads] : [...reads, ...smalls],
          ms,
        );
        reads = reads.map((read) => (admitted.includes(read) ? largeOf(sentCount++) : read));
        // The first half has the burst of the ranges that were not known yet.
        if (ms < seconds * 500) continue;
        smallBytes += bytesOf(admitted.filter((read) => read.responseBytes < size));
        largeBytes += bytesOf(admitted.filter((read) => read.responseBytes === size));
      }
      const allowed = (RATE * seconds) / 2;
      const share = (smallBytes + largeBytes) / allowed;
      t.ok(share <= 1.05, `${name}, ${smallCount} small: ${share.toFixed(2)} of the rate`);
      t.ok(largeBytes >= 0.4 * allowed, 'large requests get their turn');
    }
  }
});

t.test('a pause does not renew the burst of large ranges before it is paid for', async (t) => {
  const limiter = limiterOf();
  let sentBytes = 0;
  for (let minute = 0; minute < 600; minute += 1) {
    for (let slot = 0; slot < 30; slot += 1) {
      const read = readOf(`${minute} ${slot}`, '', 30 * RATE);
      sentBytes += bytesOf(offer(limiter, [read], minute * 62_000));
    }
  }
  t.ok(sentBytes <= 1.05 * 600 * 62 * RATE, `${sentBytes / (600 * 62 * RATE)} of the rate`);
});

t.test('a short last page does not let all waiting lists start at once', async (t) => {
  const limiter = limiterOf();
  const list = readOf('a/', 'a0', 20 * RATE);
  offer(limiter, [list], 0);
  limiter.chargeResponse(list.request, 100);
  const lists = times(32, () => list);
  t.equal(offer(limiter, lists, 19_500).length, 1);
});

t.test('small requests pass the debt of many pages, and of a large request', async (t) => {
  const paged = limiterOf();
  paged.update({ ...paged.limit, bytesPerSecond: 5_000_000 });
  const list = readOf('a/', 'a0', 1_000_000);
  offer(paged, [list], 0);
  for (let page = 1; page < 100; page += 1) paged.chargeResponse(list.request, 1_000_000);
  t.strictSame(offer(paged, [list, SMALL], 0), [SMALL]);

  const written = limiterOf();
  const large = { ...readOf('a', '', 0), sizeBytes: 10 * RATE };
  offer(written, [large], 0);
  t.strictSame(offer(written, [large, SMALL], 0), [SMALL]);
});

t.test('small reads of a range recover from its large response', async (t) => {
  const limiter = limiterOf();
  offer(limiter, [readOf('a/', 'a0', 8 * RATE)], 0);
  const poll = readOf('a/', 'a0', 500);
  let heldCount = 0;
  for (let ms = 0; ms < 600_000; ms += 2_000) heldCount += 1 - offer(limiter, [poll], ms).length;
  t.ok(heldCount <= 10, `${heldCount} of 300 were held`);
});
