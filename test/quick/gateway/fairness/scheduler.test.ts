/** The gateway's fair queues, in front of a node that responds only when the test says so. */

import t from 'tap';
import { THROTTLE_MS_MAX, WINDOW_WORK_MAX, WINDOW_WORK_MIN } from '../../../../include/fairness.ts';
import { ErrorCode, FrameType, KvorumError } from '../../../../include/rpc.ts';
import { createRandom } from '../../../../src/base/random.ts';
import { Scheduler } from '../../../../src/gateway/fairness/scheduler.ts';
import { Window } from '../../../../src/gateway/fairness/window.ts';
import { ProtectedKeys } from '../../../../src/rpc/codecs/protected-keys.ts';
import { putOf, putOp, rangeOf, txnOf, txnOp } from '../../../support/kvstore/store-requests.ts';
import { ManualClock } from '../../../support/rpc/manual-clock.ts';

const TIMEOUT_MS = 7_000;
/** The smallest window takes four requests of this size. */
const LARGE = WINDOW_WORK_MIN;

const put = (key, bytes = 1) => ({ type: FrameType.Put, body: putOf(key, 'v'.repeat(bytes)) });
const get = (key) => ({ type: FrameType.Range, body: rangeOf(key) });
const list = (key) => ({ ...get(key), body: { ...rangeOf(key), rangeEnd: Buffer.of(0) } });
const nameOf = ({ type, body }) => String(body.key ?? type);
const times = (count, make) => Array.from({ length: count }, (_, at) => make(at));

function start(queuedWorkMax = Number.POSITIVE_INFINITY) {
  const clock = new ManualClock();
  const inFlight = new Set();
  const failed = [];
  const scheduler = new Scheduler({
    clock,
    queuedWorkMax,
    protectedKeys: new ProtectedKeys(['leases/']),
    send: (request, _caller, resolve, reject) => {
      const sent = { request, resolve, reject };
      inFlight.add(sent);
      return () => inFlight.delete(sent);
    },
  });
  const connect =
    (accounts = new Map()) =>
    (request) => {
      const fail = ({ code }) => failed.push([nameOf(request), code]);
      return scheduler.submit(request, { outbox: { accounts } }, () => {}, fail, TIMEOUT_MS);
    };
  /** Responds to the oldest request, with a body or an error code, and returns its name. */
  const respond = (outcomeOf = (_name) => ({ kvs: [], count: 0 })) => {
    const [sent] = inFlight;
    inFlight.delete(sent);
    const body = outcomeOf(nameOf(sent.request));
    if (typeof body === 'number') sent.reject(new KvorumError(body));
    else if (body instanceof KvorumError) sent.reject(body);
    else sent.resolve({ type: sent.request.type, body });
    return nameOf(sent.request);
  };
  const sent = () => [...inFlight].map(({ request }) => nameOf(request));
  return { clock, scheduler, connect, respond, sent, failed };
}

t.test('a quiet client passes a flood, whose writes keep their order', async (t) => {
  const { connect, respond, sent } = start();
  const flood = connect();
  times(20, (at) => flood(put(`f${at}`, at < 10 ? LARGE : 1)));
  connect()(put('quiet'));
  t.strictSame(sent(), ['f0', 'f1', 'f2', 'f3', 'quiet']);
  const order = times(21, () => respond()).filter((name) => name !== 'quiet');
  t.strictSame(
    order,
    times(20, (at) => `f${at}`),
  );
});

t.test('protected requests and reads pass a flood on their own connection', async (t) => {
  const { connect, sent } = start();
  const send = connect();
  times(5, () => send(put('flood', LARGE)));
  const { LeaseKeepAlive, LeaseRevoke, Compact, MemberChange, Txn } = FrameType;
  const types = [LeaseKeepAlive, LeaseRevoke, Compact, MemberChange];
  for (const type of types) send({ type, body: {} });
  for (const request of [put('lease'), put('leases/a'), get('read')]) send(request);
  for (const key of ['leases/b', 'other']) {
    const inner = txnOp([], [putOp(key, 'v')]);
    send({ type: Txn, body: txnOf([], [putOp('leases/c', 'v')], [inner]) });
  }
  t.strictSame(sent().slice(4), [...types, 'leases/a', 'read', Txn].map(String));
});

t.test('health checks pass a flood of gets on their own connection', async (t) => {
  const { connect, sent } = start();
  const send = connect();
  times(10_000, () => send(get('flood')));
  for (const key of ['healthy', 'health', '/registry/health']) send(get(key));
  t.strictSame(sent().slice(-3), ['flood', 'health', '/registry/health']);
});

t.test('a flood of a protected prefix is queued too', async (t) => {
  const { connect, sent } = start();
  const send = connect();
  times(5, () => send(put('leases/a', LARGE)));
  send(put('other'));
  t.strictSame(sent(), [...times(4, () => 'leases/a'), 'other']);
});

t.test('busy connections get equal bytes, not equal requests', async (t) => {
  const { connect, respond } = start();
  const [large, small] = [connect(), connect()];
  times(50, () => large(put('large', LARGE)));
  times(500, () => small(put('small', LARGE / 10)));
  const largeCount = times(220, () => respond()).filter((name) => name === 'large').length;
  t.ok(largeCount >= 20 && largeCount <= 25, `${largeCount}`);
});

t.test('scanned keys and watch events count against a reader', async (t) => {
  const { scheduler, connect, respond } = start();
  const watcher = new Map();
  const readers = { scans: connect(), watches: connect(watcher), light: connect() };
  for (const [name, send] of Object.entries(readers)) times(200, () => send(list(name)));
  const kv = { key: Buffer.of(1), value: Buffer.alloc(4_000_000) };
  scheduler.chargeEvents(watcher, [{ kv }]);
  const bodyOf = (name) => ({ kvs: [], count: name === 'scans' ? 1_000_000 : 1 });
  const served = times(200, () => respond(bodyOf));
  t.strictSame([...new Set(served.slice(18))], ['light'], 'after the first window');
});

t.test('the heaviest caller is rejected first, from its newest request', async (t) => {
  const { scheduler, connect, failed } = start(4.5 * LARGE);
  t.equal(scheduler.shed(), false);
  const flood = connect();
  times(8, (at) => flood(put(`f${at}`, LARGE)));
  t.strictSame(failed, []);
  connect()(put('other', LARGE));
  t.equal(scheduler.shed(), true);
  t.strictSame(
    failed,
    ['f7', 'f6'].map((name) => [name, ErrorCode.TooManyRequests]),
  );
});

t.test('the queued requests of a caller that has gone never reach the node', async (t) => {
  const { clock, connect, sent } = start();
  const send = connect();
  const cancels = times(6, (at) => send(put(`f${at}`, LARGE)));
  for (const at of [3, 5, 0, 1, 2]) cancels[at]();
  clock.advance(100);
  t.strictSame(sent(), ['f4']);
  t.equal(clock.alarmCount, 0, 'no timer is left');
});

t.test('requests without a response do not block the queue, and the rest time out', async (t) => {
  const { clock, connect, sent, failed } = start();
  const send = connect();
  times(100, () => send(put('f', LARGE)));
  clock.advance(500);
  t.equal(sent().length, 8);
  clock.advance(TIMEOUT_MS);
  t.strictSame(
    failed,
    times(100 - sent().length, () => ['f', ErrorCode.TimedOut]),
  );
});

t.test('a rate limit delays only the requests that meet it, and fails them last', async (t) => {
  const { clock, connect, respond, sent, failed } = start();
  const send = connect();
  const limit = () => respond(() => ErrorCode.RateLimited);
  for (const key of ['a', 'b', 'free']) send(put(key));
  times(2, limit);
  t.equal(respond(), 'free');
  clock.advance(25);
  t.strictSame([respond(), sent(), failed], ['a', ['b'], []]);
  clock.advance(THROTTLE_MS_MAX);
  limit();
  t.strictSame(failed, [['b', ErrorCode.RateLimited]]);
});

t.test('a large request that meets a rate limit is sent again less often', async (t) => {
  const attemptsOf = (bytes) => {
    const { clock, connect, respond, sent } = start();
    connect()(put('a', bytes));
    const rejected = times(80, () => {
      const name = sent().length > 0 && respond(() => ErrorCode.RateLimited);
      clock.advance(25);
      return name;
    });
    return rejected.filter(Boolean).length;
  };
  t.strictSame([4_000, 1_000_000, 8_000_000].map(attemptsOf), [80, 5, 4]);
});

t.test('a request does not wait behind those of another limit', async (t) => {
  const { clock, connect, respond, sent } = start();
  const send = connect();
  const lookUp = { type: FrameType.LeaseTimeToLive, body: { id: 1n, keys: false } };
  for (const request of [put('a'), put('a'), put('b'), lookUp]) send(request);
  // All errors have the same text.
  const limitOf = (name) =>
    Object.assign(new KvorumError(ErrorCode.RateLimited), {
      limitId: ['a', 'b'].indexOf(name) + 1,
    });
  times(4, () => respond(limitOf));
  clock.advance(25);
  t.strictSame(sent().sort(), [nameOf(lookUp), 'a', 'b']);
});

t.test('a health check passes a flood of gets, even of protected keys', async (t) => {
  const { connect, sent } = start();
  const send = connect();
  for (const key of ['a', 'leases/a']) times(1_000, () => send(get(key)));
  for (const key of ['health', '/registry/health']) send(get(key));
  t.strictSame(sent().slice(-2), ['health', '/registry/health']);
});

t.test('a window grows with distance, and shrinks when requests queue in the node', async (t) => {
  const clock = new ManualClock();
  const window = new Window(clock);
  const sizeAfter = (tookMs, isLimiting) => {
    times(10, () => {
      const request = { occupied: 0, generation: 0 };
      window.enter(request, 1);
      clock.advance(tookMs);
      window.replied(request, isLimiting);
      window.leave(request);
    });
    return window.size;
  };
  t.equal(sizeAfter(80, false), WINDOW_WORK_MIN);
  t.equal(sizeAfter(80, true), WINDOW_WORK_MAX);
  t.equal(sizeAfter(400, true), WINDOW_WORK_MIN);
});

t.test('under random load, each request that is not cancelled ends exactly once', async (t) => {
  const { clock, scheduler, connect, respond, sent, failed } = start(20 * LARGE);
  const random = createRandom(1);
  const senders = times(5, () => connect());
  const cancels = new Map();
  const replied = [];
  const serve = () => {
    const error = [undefined, ErrorCode.RateLimited, ErrorCode.NoLeader][random.below(3)];
    const name = respond(() => error ?? { kvs: [], count: random.below(10_000) });
    if (error === undefined) replied.push(name);
  };
  const cancelled = times(2_000, (at) => {
    const request = [get, list, (key) => put(key, random.below(LARGE))][random.below(3)](`${at}`);
    cancels.set(`${at}`, senders[random.below(senders.length)](request));
    if (random.below(2) === 0 && sent().length > 0) serve();
    clock.advance(random.below(5));
    if (at % 10 !== 9) return [];
    const name = `${at - random.below(10)}`;
    cancels.get(name)();
    return name;
  }).flat();
  for (; sent().length + scheduler.queuedCount > 0; clock.advance(1)) if (sent().length) serve();
  const ended = [...replied, ...failed.map(([name]) => name)];
  t.equal(new Set(ended).size, ended.length);
  t.equal(new Set([...ended, ...cancelled]).size, cancels.size);
});
