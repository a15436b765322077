/** The writes of one client take effect in the order of the calls. */

import t, { type Test } from 'tap';
import type { Client } from '../../../../include/client.ts';
import { ErrorCode, FrameType, type Request } from '../../../../include/rpc.ts';
import { createSystemClock } from '../../../../src/base/clock.ts';
import { createRandom } from '../../../../src/base/random.ts';
import {
  connectTo,
  headerOf,
  type IncomingRequest,
  redirectTo,
  type Script,
  serve,
  startFakeNode,
} from '../../../support/client/fake-node.ts';
import { until } from '../../../support/wait.ts';

const FIRST_ENDPOINT = { random: { below: () => 0 } };
const PATIENT = { requestTimeoutMs: 60_000 };

const numbers = (count: number): string[] => Array.from({ length: count }, (_, n) => `${n}`);

const putAll = (client: Client, values: readonly string[], key?: string): Promise<unknown> =>
  Promise.all(values.map((value) => client.put(key ?? `key ${value}`, value)));

function textOf(request: Request): string {
  return request.type === FrameType.Put ? request.body.value.toString() : `type ${request.type}`;
}

/** Serves each request, and records the values that it puts. */
function applying(applied: string[]): Script {
  return (incoming) => {
    if (incoming.request.type === FrameType.Put) applied.push(textOf(incoming.request));
    serve(0)(incoming);
  };
}

/** Returns a client whose writes stay unanswered, and a way to see all that it has sent. */
async function stalled(t: Test, options = PATIENT, environment?: Parameters<typeof connectTo>[3]) {
  const writes: IncomingRequest[] = [];
  const node = await startFakeNode(0, serve(0));
  const client = connectTo(t, [node], options, environment);
  await client.put('opens', 'the session');
  node.script = (incoming) => {
    if (incoming.request.type === FrameType.Range) serve(0)(incoming);
    else writes.push(incoming);
  };
  const sent = async (): Promise<IncomingRequest[]> => {
    await client.get('follows the writes on their connection');
    return writes;
  };
  return { client, sent };
}

for (const code of [ErrorCode.NoLeader, ErrorCode.LeaderChanged, ErrorCode.TooManyRequests]) {
  t.test(`writes that were all rejected with code ${code} are retried in order`, async (t) => {
    const applied: string[] = [];
    // The node recovers in the middle of the retries.
    const node = await startFakeNode(0, (incoming) => {
      if (node.requests.length <= 53) incoming.reject(code);
      else applying(applied)(incoming);
    });
    await putAll(connectTo(t, [node], PATIENT), numbers(50));
    t.strictSame(applied, numbers(50));
  });
}

t.test('a new write does not pass those that a redirect has yet to return', async (t) => {
  const applied: string[] = [];
  const received: IncomingRequest[] = [];
  const leader = await startFakeNode(1, applying(applied));
  const former = await startFakeNode(0, (incoming) => void received.push(incoming));
  let hasRedirect = false;
  const onEvent = ({ kind }: { kind: string }): void => {
    hasRedirect ||= kind === 'redirect';
  };
  const client = connectTo(t, [former, leader], { ...PATIENT, onEvent }, FIRST_ENDPOINT);
  const early = putAll(client, ['0', '1', '2']);
  await until(() => received.length === 3);
  received.pop()!.redirect(redirectTo(leader));
  await until(() => hasRedirect);
  const late = putAll(client, ['3']);
  for (const incoming of received.reverse()) incoming.redirect(redirectTo(leader));
  await Promise.all([early, late]);
  t.strictSame(applied, numbers(4));
});

t.test('the writes of a broken connection are retried in order', async (t) => {
  const applied: string[] = [];
  const second = await startFakeNode(1, applying(applied));
  const first = await startFakeNode(0, serve(0));
  const client = connectTo(t, [first, second], PATIENT, FIRST_ENDPOINT);
  // The next writes reuse the link's slots in another order.
  await putAll(client, numbers(20));
  first.script = ({ hangUp }) => hangUp();
  await putAll(client, numbers(20));
  t.strictSame(applied, numbers(20));
});

t.test('writes that wait for a full connection do not pass a rejected one', async (t) => {
  const applied: string[] = [];
  const received: IncomingRequest[] = [];
  const node = await startFakeNode(0, (incoming) => {
    if (incoming.request.type === FrameType.Put) received.push(incoming);
  });
  const puts = putAll(connectTo(t, [node], PATIENT), numbers(4_100));
  await until(() => received.length === 4_032);
  node.script = applying(applied);
  for (const { reject } of received) reject(ErrorCode.NoLeader);
  await puts;
  t.strictSame(applied, numbers(4_100));
});

t.test('writes keep their order when the session is replaced', async (t) => {
  const applied: string[] = [];
  const node = await startFakeNode(0, (incoming) => {
    if (incoming.sessionHeader?.session !== 1) return applying(applied)(incoming);
    // The first write backs off, and learns only then that the session is over.
    incoming.reject(node.requests.length === 1 ? ErrorCode.NoLeader : ErrorCode.SessionExpired);
  });
  await putAll(connectTo(t, [node], PATIENT), numbers(20));
  t.strictSame(applied, numbers(20));
});

t.test('writes keep their order when the client must log in again', async (t) => {
  const applied: string[] = [];
  const node = await startFakeNode(0, (incoming) => {
    const { request, sessionHeader, reject, reply } = incoming;
    if (request.type === FrameType.Login) return reject(ErrorCode.AuthNotEnabled);
    if (request.type !== FrameType.Put) return;
    // The session remembers that it has rejected these.
    if (sessionHeader!.sequence <= 10) return reject(ErrorCode.AuthOldRevision);
    applied.push(textOf(request));
    reply({ type: FrameType.Put, body: { ...headerOf(0), prevKv: undefined } });
  });
  const client = connectTo(t, [node], { ...PATIENT, user: 'ann', password: 'secret' });
  await Promise.all([putAll(client, numbers(10)), putAll(client, ['9', '10'], 'key 9')]);
  t.strictSame(applied, [...numbers(10), '9', '10']);
});

for (const sessions of [true, false]) {
  t.test(`random rejections do not reorder one key's puts; sessions: ${sessions}`, async (t) => {
    const applied: string[] = [];
    const random = createRandom(5);
    const node = await startFakeNode(0, (incoming) => {
      if (random.below(4) === 0) incoming.reject(ErrorCode.TooManyRequests);
      else applying(applied)(incoming);
    });
    await putAll(connectTo(t, [node], { ...PATIENT, sessions }), numbers(30), 'one');
    t.strictSame(applied, numbers(30));
  });
}

type Write = (client: Client) => Promise<unknown>;

const put =
  (key: string): Write =>
  (client) =>
    client.put(key, '');
const deletePrefix =
  (key: string): Write =>
  (client) =>
    client.delete(key, { prefix: true });

const PAIRS: readonly (readonly [name: string, first: Write, second: Write, waits: boolean])[] = [
  ['a put of another key', put('a'), put('b'), false],
  ['a delete of the key', put('a'), (client) => client.delete('a'), true],
  ['a delete of its prefix', put('a/1'), deletePrefix('a/'), true],
  ['a delete of another prefix', put('a0'), deletePrefix('a/'), false],
  ['a put below a deleted prefix', deletePrefix('a/'), put('a/1'), true],
  ['a put after an open range', (client) => client.delete('a', { fromKey: true }), put('z'), true],
  ['a delete of an enclosing prefix', deletePrefix('a/b/'), deletePrefix('a/'), true],
  ['a delete of a neighbouring prefix', deletePrefix('a'), deletePrefix('b'), false],
  [
    'a nested put',
    put('a'),
    (c) => c.txn({ otherwise: [{ txn: { then: [{ put: 'a' }] } }] }),
    true,
  ],
  ['a read of the key', put('a'), (c) => c.txn({ then: [{ get: 'a' }, { put: 'b' }] }), false],
  ['a v2 put of the path', (c) => c.v2.put('/a', ''), (c) => c.v2.put('a', ''), true],
  [
    'a v2 put below',
    (c) => c.v2.delete('/a', { recursive: true }),
    (c) => c.v2.put('/a/b', ''),
    true,
  ],
];

for (const [name, first, second, waits] of PAIRS) {
  t.test(`${name} ${waits ? 'waits for the earlier write' : 'is pipelined'}`, async (t) => {
    const { client, sent } = await stalled(t);
    void Promise.allSettled([first(client), second(client), put('0')(client)]);
    t.equal((await sent()).length, waits ? 1 : 3);
  });
}

t.test('no other key or revocation passes a burst to one key, but a new limit does', async (t) => {
  const { client, sent } = await stalled(t);
  void Promise.allSettled([
    putAll(client, numbers(5), 'a'),
    client.put('b', ''),
    client.revokeLease(5n),
    client.deleteRateLimit({ prefix: 'a' }),
  ]);
  const { Put, QuotaChange } = FrameType;
  const types = (await sent()).map(({ request }) => request.type);
  t.strictSame(types, [Put, QuotaChange]);
});

t.test('no write is sent before the earlier ones of its keys are done', async (t) => {
  const { client, sent } = await stalled(t);
  const random = createRandom(11);
  const cancel = new AbortController();
  // The condition identifies the call. There are more ranges than the client compares.
  const calls = numbers(400).map((_, id) => {
    const [from, length] = [random.below(250), random.below(2) * (1 + random.below(3))];
    const then = [
      { delete: Buffer.of(from), rangeEnd: Buffer.from(length ? [from + length] : []) },
    ];
    const isCancelled = random.below(10) === 0;
    const signal = isCancelled ? cancel.signal : undefined;
    const result = client.txn({ when: [{ key: 'id', version: id }], then }, { signal });
    result.catch(() => {});
    return { from, to: from + (length || 1), isDone: isCancelled };
  });
  cancel.abort();
  const early: number[] = [];
  while (calls.some(({ isDone }) => !isDone)) {
    const batch = (await sent()).splice(0);
    const ids = batch.map(({ request }) =>
      request.type === FrameType.Txn ? request.body.compares[0]!.counter : -1,
    );
    for (const id of ids) {
      const { from, to, isDone } = calls[id]!;
      const passes = calls
        .slice(0, id)
        .some((call) => !call.isDone && call.from < to && from < call.to);
      if (passes && !isDone) early.push(id);
    }
    for (const id of ids) calls[id]!.isDone = true;
    batch.forEach(serve(0));
  }
  t.strictSame(early, []);
});

t.test('a write that waits keeps the bytes that it was called with', async (t) => {
  const applied: string[] = [];
  const client = connectTo(t, [await startFakeNode(0, applying(applied))], PATIENT);
  await client.put('a', '0');
  const reused = Buffer.alloc(1);
  await Promise.all(['1', '2', '3'].map((digit) => client.put('a', reused.fill(digit))));
  t.strictSame(applied, numbers(4));
});

t.test('a cancelled write is skipped, and the next one is sent', async (t) => {
  const { client, sent } = await stalled(t);
  const cancel = new AbortController();
  const cancelled = ['0', '1'].map((value) => client.put('a', value, { signal: cancel.signal }));
  void client.put('a', '2').catch(() => {});
  cancel.abort();
  await Promise.allSettled(cancelled);
  const writes = await sent();
  await until(() => writes.length === 2);
  t.strictSame(
    writes.map(({ request }) => textOf(request)),
    ['0', '2'],
  );
});

t.test('a burst to one key outlasts the timeout, but not an outage', async (t) => {
  let nowMs = 0;
  const { client, sent } = await stalled(
    t,
    { requestTimeoutMs: 50 },
    {
      clock: { ...createSystemClock(), nowMs: () => nowMs },
    },
  );
  const puts = numbers(6).map((value) => client.put('a', value));
  const outcomes = Promise.allSettled(puts);
  const explicit = client.put('a', 'late', { timeoutMs: 50 }).catch(() => nowMs);
  for (let answered = 0; answered < 4; answered += 1) {
    nowMs += 30;
    // A read with an expired deadline shows that the client has checked all deadlines.
    await client.status({ timeoutMs: 0 }).catch(() => {});
    const isNext = ({ request }: IncomingRequest): boolean => textOf(request) === `${answered}`;
    serve(0)((await sent()).find(isNext)!);
    await puts[answered];
  }
  t.equal(await explicit, 60, 'the timeout of a single call does not restart');
  nowMs += 50;
  t.match(await outcomes, [
    ...numbers(4).map(() => ({ status: 'fulfilled' })),
    { reason: { code: ErrorCode.DeadlineExceeded, message: /may or may not have taken effect$/ } },
    { reason: { code: ErrorCode.DeadlineExceeded, message: /it did not take effect$/ } },
  ]);
});
