/** The writes of one client take effect in the order of the calls. */

import t, { type Test } from 'tap';
import { CLIENT_WRITE_BYTES_MAX, type Client } from '../../../../include/client.ts';
import { SESSION_RESPONSES_MAX } from '../../../../include/kvstore.ts';
import { ErrorCode, FrameType, type Request } from '../../../../include/rpc.ts';
import { createRandom } from '../../../../src/base/random.ts';
import {
  connectTo,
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

/** Serves each request by the store's rule, and records the values that it puts. */
function applying(applied: string[]): Script {
  const lastOf = new Map<number, number>();
  return (incoming) => {
    const { request, sessionHeader } = incoming;
    if (sessionHeader === undefined) return serve(0)(incoming);
    const { session, sequence, acknowledged, after = 0 } = sessionHeader;
    const last = Math.max(lastOf.get(session) ?? 0, acknowledged);
    if (after > last) return incoming.reject(ErrorCode.OutOfOrder);
    if (sequence > last && request.type === FrameType.Put) applied.push(textOf(request));
    lastOf.set(session, Math.max(last, sequence));
    serve(0)(incoming);
  };
}

/** Returns a client whose writes stay unanswered, and a way to see all that it has sent. */
async function stalled(t: Test) {
  const writes: IncomingRequest[] = [];
  const node = await startFakeNode(0, serve(0));
  const client = connectTo(t, [node], PATIENT);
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
    const apply = applying(applied);
    // The node recovers in the middle of the retries.
    const node = await startFakeNode(0, (incoming) => {
      if (node.requests.length <= 53) incoming.reject(code);
      else apply(incoming);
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

for (const sessions of [true, false]) {
  t.test(`a renewal passes a burst of large writes, with sessions: ${sessions}`, async (t) => {
    const received: IncomingRequest[] = [];
    const node = await startFakeNode(0, serve(0));
    const client = connectTo(t, [node], { ...PATIENT, sessions });
    await client.put('opens', 'the session');
    node.script = (incoming) => {
      if (incoming.request.type === FrameType.Put) received.push(incoming);
      else incoming.reject(ErrorCode.PermissionDenied);
    };
    const values = numbers(20).map((n) => n.padEnd(CLIENT_WRITE_BYTES_MAX / 8));
    const puts = putAll(client, [...values, 'small'], 'key');
    await t.rejects(client.keepAliveLease(1n), { code: ErrorCode.PermissionDenied });
    t.equal(received.length, 8);
    const late = client.put('late', 'v', { timeoutMs: 50 });
    await t.rejects(late, /no response to .*did not take effect/);
    node.script = applying([]);
    for (const incoming of received) node.script(incoming);
    await puts;
    const sent = node.requests.filter(({ type }) => type === FrameType.Put).slice(1);
    t.strictSame(
      sent.map((request) => textOf(request).trim()),
      [...numbers(20), 'small'],
    );
  });
}

t.test('writes keep their order when the session is replaced', async (t) => {
  const applied: string[] = [];
  const apply = applying(applied);
  const node = await startFakeNode(0, (incoming) => {
    if (incoming.sessionHeader?.session !== 1) return apply(incoming);
    // The first write backs off, and learns only then that the session is over.
    incoming.reject(node.requests.length === 1 ? ErrorCode.NoLeader : ErrorCode.SessionExpired);
  });
  await putAll(connectTo(t, [node], PATIENT), numbers(20));
  t.strictSame(applied, numbers(20));
});

t.test('writes keep their numbers when the client must log in again', async (t) => {
  const applied: string[] = [];
  const apply = applying(applied);
  let loginCount = 0;
  const node = await startFakeNode(0, (incoming) => {
    const { request, sessionHeader, reject } = incoming;
    if (request.type === FrameType.Login) {
      loginCount += 1;
      return reject(ErrorCode.AuthNotEnabled);
    }
    if (loginCount === 1 && sessionHeader?.sequence === 3) reject(ErrorCode.AuthOldRevision);
    else apply(incoming);
  });
  await putAll(connectTo(t, [node], { ...PATIENT, user: 'ann', password: 'secret' }), numbers(10));
  t.strictSame(applied, numbers(10));
  t.equal(node.sessionHeaders.at(-1)?.sequence, 10);
});

t.test('random rejections and lost responses reorder nothing', async (t) => {
  const applied: string[] = [];
  const apply = applying(applied);
  const random = createRandom(5);
  const node = await startFakeNode(0, (incoming) => {
    const fate = random.below(16);
    if (fate === 0) incoming.reject(ErrorCode.TooManyRequests);
    else if (fate > 1) apply(incoming);
    else apply({ ...incoming, reply: () => incoming.reject(ErrorCode.TimedOut) });
  });
  await putAll(connectTo(t, [node], PATIENT), numbers(60));
  t.strictSame(applied, numbers(60));
});

t.test('all writes are pipelined, and each names its predecessor', async (t) => {
  const { client, sent } = await stalled(t);
  void Promise.allSettled([
    putAll(client, numbers(2), 'a'),
    client.delete('a', { prefix: true }),
    client.txn({ then: [{ put: 'a' }] }),
    client.v2.put('/a', ''),
    client.revokeLease(5n),
  ]);
  t.strictSame(
    (await sent()).map(({ sessionHeader }) => [sessionHeader?.sequence, sessionHeader?.after]),
    [2, 3, 4, 5, 6, 7].map((sequence) => [sequence, sequence === 2 ? undefined : sequence - 1]),
  );
});

t.test('a resent write names the nearest one that is still wanted', async (t) => {
  const { client, sent } = await stalled(t);
  const cancel = new AbortController();
  const signals = [undefined, cancel.signal, undefined];
  void Promise.allSettled(signals.map((signal) => client.put('a', '', { signal })));
  const writes = await sent();
  cancel.abort();
  writes[2]!.reject(ErrorCode.OutOfOrder);
  await until(() => writes.length === 4);
  t.strictSame(writes[3]!.sessionHeader, { session: 1, sequence: 4, acknowledged: 1, after: 2 });
});

t.test('a new limit does not wait for the writes that the old one delays', async (t) => {
  const { client, sent } = await stalled(t);
  void Promise.allSettled([client.put('a', ''), client.deleteRateLimit({ prefix: 'a' })]);
  const writes = await sent();
  await until(() => writes.length === 2);
  t.strictSame(writes[1]!.sessionHeader, { session: 2, sequence: 1, acknowledged: 0 });
});

t.test('a lost session drains before the next one is used', async (t) => {
  const { client, sent } = await stalled(t);
  void Promise.allSettled([putAll(client, numbers(2))]);
  const writes = await sent();
  writes[1]!.reject(ErrorCode.SessionExpired);
  await sent();
  void Promise.allSettled([putAll(client, ['2'])]);
  t.equal((await sent()).length, 2, 'the first write may still come back');
  writes[0]!.reject(ErrorCode.SessionExpired);
  await until(() => writes.length === 5);
  t.strictSame(
    writes.slice(2).map(({ request, sessionHeader }) => [textOf(request), sessionHeader?.session]),
    numbers(3).map((value) => [value, 2]),
  );
});

t.test('a full session waits for its oldest write, and is not replaced', async (t) => {
  let oldest: IncomingRequest | undefined;
  const node = await startFakeNode(0, (incoming) => {
    if (oldest === undefined) oldest = incoming;
    else serve(0)(incoming);
  });
  const client = connectTo(t, [node], PATIENT);
  const first = client.put('a', '');
  await putAll(client, numbers(SESSION_RESPONSES_MAX - 1));
  const last = client.put('a', '');
  await client.get('follows the writes on their connection');
  t.equal(node.sessionHeaders.length, SESSION_RESPONSES_MAX);
  serve(0)(oldest!);
  await Promise.all([first, last]);
  t.match(node.sessionHeaders.at(-1), { session: 1, sequence: SESSION_RESPONSES_MAX + 1 });
});

t.test('a write that is resent keeps the bytes that it was called with', async (t) => {
  const applied: string[] = [];
  const apply = applying(applied);
  const node = await startFakeNode(0, (incoming) => {
    if (node.requests.length === 2) incoming.reject(ErrorCode.TooManyRequests);
    else apply(incoming);
  });
  const client = connectTo(t, [node], PATIENT);
  await client.put('a', '0');
  const reused = Buffer.alloc(1);
  await Promise.all(['1', '2', '3'].map((digit) => client.put('a', reused.fill(digit))));
  t.strictSame(applied, numbers(4));
});

t.test('a member that rejects predecessors as too new gets the writes in order', async (t) => {
  const applied: string[] = [];
  const apply = applying(applied);
  const node = await startFakeNode(0, (incoming) => {
    if (incoming.sessionHeader?.after === undefined) apply(incoming);
    else incoming.reject(ErrorCode.ClusterTooOld);
  });
  await putAll(connectTo(t, [node], PATIENT), numbers(5));
  t.strictSame(applied, numbers(5));
});

t.test('a patient write on a full cluster does not hold back a deletion for ever', async (t) => {
  const node = await startFakeNode(0, (incoming) => {
    if (incoming.request.type !== FrameType.Put) return applying([])(incoming);
    incoming.reject(node.requests.length === 1 ? ErrorCode.LeaderChanged : ErrorCode.NoSpace);
  });
  const client = connectTo(t, [node], PATIENT);
  const put = client.put('a', '', { timeoutMs: Number.POSITIVE_INFINITY });
  const deletion = client.delete('b');
  await t.rejects(put, /space exceeded.*may or may not have taken effect/);
  t.match(await deletion, { deleted: 1 });
});
