import t from 'tap';
import type { LogFields } from '../../../../include/log.ts';
import { NO_LOG } from '../../../../include/log.ts';
import {
  type Entry,
  EntryType,
  LOCAL_READS_PER_SAMPLE,
  SLOW_REQUESTS_LOG_MS,
  SLOW_REQUESTS_LOGGED_MAX,
} from '../../../../include/node.ts';
import { FrameType } from '../../../../include/rpc.ts';
import { createRandom } from '../../../../src/base/random.ts';
import { RequestLatency } from '../../../../src/node/member/request-latency.ts';
import { NodeMetrics } from '../../../../src/node/metrics/node-metrics.ts';
import type { Proposal } from '../../../../src/node/propose/proposals.ts';
import type { Read, ReadRequest } from '../../../../src/node/read/read-index-queue.ts';
import { UNTIMED } from '../../../../src/node/read/read-index-queue.ts';
import { SILENT_RESPONDER } from '../../../support/node/responders.ts';
import { drawPut, drawRange } from '../../../support/rpc/codecs/generate-requests.ts';

const responder = SILENT_RESPONDER;
const body = { ...drawPut(createRandom(1)), key: Buffer.from('key') };
const point: ReadRequest = {
  type: FrameType.Range,
  body: { ...drawRange(createRandom(1)), key: Buffer.from('k'), rangeEnd: Buffer.alloc(0) },
};

function createStage() {
  const time = { nowMs: 0 };
  const clock = { nowMs: () => time.nowMs };
  const lines: LogFields[] = [];
  const events: string[] = [];
  const warn = (event: string, fields: LogFields = {}): void => {
    events.push(event);
    lines.push(fields);
  };
  const log = { ...NO_LOG, warn };
  const metrics = new NodeMetrics();
  const times = new RequestLatency({ clock, metrics, log, slowRequestMs: 300 });
  const at = (ms: number): void => {
    time.nowMs = ms;
  };
  return { at, events, lines, metrics, times };
}

function proposal(index: number, receivedMs: number): Proposal {
  const command = { type: FrameType.Put, body } as const;
  return { index, term: 1, responder, id: 1, command, receivedMs };
}

function read(request: ReadRequest, receivedMs: number): Read {
  return { responder, id: 1, request, term: 1, receivedMs };
}

const entry = (index: number): Entry => ({
  ...{ index, term: 1, type: EntryType.Command, data: Buffer.alloc(0) },
});

t.test('a slow write is logged with its phases', async (t) => {
  const { at, lines, metrics, times } = createStage();
  at(110);
  times.appended([entry(6), entry(7)], 3);
  at(150);
  times.synced(3);
  at(300);
  times.committed([entry(6), entry(7)]);
  times.recordWrite(proposal(7, 100), 420);
  t.strictSame(lines, [
    {
      ...{ type: 'put', key: 'key', tookMs: 320 },
      ...{ queueMs: 10, syncMs: 40, replicationMs: 190, applyMs: 120 },
    },
  ]);
  t.equal(metrics.slowRequests, 1);
  t.equal(metrics.requests.of(FrameType.Put)?.count, 1);
});

t.test('a write below the threshold counts and is not logged', async (t) => {
  const { lines, metrics, times } = createStage();
  times.recordWrite(proposal(7, 0), 299);
  t.strictSame(lines, []);
  t.equal(metrics.requests.of(FrameType.Put)?.count, 1);
});

t.test('a slow linearizable read is logged with its phases', async (t) => {
  const { lines, times } = createStage();
  const round = { index: 1, requestedMs: 20, grantedMs: 320, reads: [] };
  times.read(read(point, 10), round, 321);
  t.strictSame(lines, [
    { type: 'range', key: 'k', tookMs: 311, queueMs: 10, confirmationMs: 300, applyMs: 1 },
  ]);
});

const givenUp: readonly (readonly [
  what: string,
  reached: readonly ('appended' | 'synced' | 'committed')[],
  parts: LogFields,
])[] = [
  ['before it is appended', [], { queueMs: 4000 }],
  ['unsynced and without a majority', ['appended'], { syncMs: 3990, replicationMs: 3990 }],
  ['without a majority', ['appended', 'synced'], { syncMs: 10, replicationMs: 3990 }],
  [
    'before the local sync',
    ['appended', 'committed'],
    { syncMs: 3990, replicationMs: 10, applyMs: 3980 },
  ],
  [
    'before it is applied',
    ['appended', 'synced', 'committed'],
    { syncMs: 10, replicationMs: 10, applyMs: 3980 },
  ],
];
for (const [what, reached, parts] of givenUp) {
  t.test(`a write that times out ${what} is logged with its phases`, async (t) => {
    const { at, events, lines, metrics, times } = createStage();
    at(110);
    if (reached.includes('appended')) times.appended([entry(7)], 3);
    at(120);
    if (reached.includes('synced')) times.synced(3);
    if (reached.includes('committed')) times.committed([entry(7)]);
    times.recordWriteTimeout(proposal(7, 100), 4_100);
    const queueMs = 10;
    t.strictSame(lines, [{ type: 'put', key: 'key', tookMs: 4000, queueMs, ...parts }]);
    t.strictSame(events, ['request timed out']);
    t.equal(metrics.slowRequests, 1);
  });
}

t.test('a read that times out is logged with its phases', async (t) => {
  const { events, lines, times } = createStage();
  const given = read(point, 100);
  times.recordReadTimeout(given, {}, 4_100);
  times.recordReadTimeout(given, { requestedMs: 110 }, 4_100);
  times.recordReadTimeout(given, { requestedMs: 110, grantedMs: 120 }, 4_100);
  const head = { type: 'range', key: 'k', tookMs: 4000 };
  t.strictSame(lines, [
    { ...head, queueMs: 4000 },
    { ...head, queueMs: 10, confirmationMs: 3990 },
    { ...head, queueMs: 10, confirmationMs: 10, applyMs: 3980 },
  ]);
  t.strictSame(new Set(events), new Set(['request timed out']));
});

t.test('logging of slow requests is rate-limited, and the rest are counted', async (t) => {
  const { lines, metrics, times } = createStage();
  const count = SLOW_REQUESTS_LOGGED_MAX + 5;
  for (let each = 0; each < count; each += 1) times.recordWrite(proposal(each, 0), 1_000);
  t.equal(lines.length, SLOW_REQUESTS_LOGGED_MAX);
  times.recordWrite(proposal(count, 0), 1_000 + SLOW_REQUESTS_LOG_MS);
  t.equal(lines.length, SLOW_REQUESTS_LOGGED_MAX + 1);
  t.equal(lines.at(-1)?.notLogged, 5);
  t.equal(metrics.slowRequests, count + 1);
});

t.test('local single-key reads are sampled and weighted', async (t) => {
  const { metrics, times } = createStage();
  for (let each = 0; each < 3 * LOCAL_READS_PER_SAMPLE; each += 1) {
    const receivedMs = times.beginLocal(point);
    if (receivedMs !== UNTIMED) times.read(read(point, receivedMs), undefined, 1);
  }
  t.equal(metrics.requests.of(FrameType.Range)?.count, 3 * LOCAL_READS_PER_SAMPLE);
});

t.test('every read of a range is timed', async (t) => {
  const { metrics, times } = createStage();
  const range = { ...point, body: { ...point.body, rangeEnd: Buffer.from('z') } } as ReadRequest;
  for (let each = 0; each < 5; each += 1) {
    const receivedMs = times.beginLocal(range);
    t.not(receivedMs, UNTIMED);
    times.read(read(range, receivedMs), undefined, 1);
  }
  t.equal(metrics.requests.of(FrameType.Range)?.count, 5);
});
