/** A client's writes keep their order on real members, also on those of the previous release. */

import t from 'tap';
import { ErrorCode, PROTOCOL_VERSION } from '../../../../include/rpc.ts';
import { lastIndex } from '../../../../src/node/raft/raft.ts';
import { GrowingCluster } from '../../../support/node/growing-cluster.ts';
import { until } from '../../../support/wait.ts';

t.setTimeout(300_000);

const putMany = (client, count, prefix = 'k') =>
  Array.from({ length: count }, (_, n) => client.put(`${prefix}${n % 7}`, `${n}`));

function ascends(replies) {
  return replies.every(({ revision }, at) => at === 0 || replies[at - 1].revision < revision);
}

async function start(t) {
  const cluster = await GrowingCluster.start(t);
  const { member } = cluster.nodes.get(0);
  await until(() => member.store.clusterVersion() === PROTOCOL_VERSION);
  const client = cluster.client();
  await client.put('opens', 'the session');
  return { cluster, client, member };
}

t.test('the successors of a rejected write stay out of the log, and follow in order', async (t) => {
  const { client, member } = await start(t);
  const { add } = member.writes.queue;
  let count = 0;
  member.writes.queue.add = (responder, id, ...rest) => {
    count += 1;
    if (count === 3) responder.reject(id, ErrorCode.TooManyRequests, undefined);
    else add(responder, id, ...rest);
  };
  const before = lastIndex(member.raft);
  t.ok(ascends(await Promise.all(putMany(client, 500))));
  t.equal(count, 500 + 498, 'each bounces once');
  t.ok(lastIndex(member.raft) - before < 550, 'only stamps add to the 500 entries');
});

t.test('a write that fails, before the log or in it, does not stop the next ones', async (t) => {
  const { client } = await start(t);
  const outcomes = await Promise.allSettled([
    ...[client.put('a', '1'), client.put('', 'no key'), client.put('a', '2')],
    ...[client.put('a', '3', { lease: 7n }), client.put('a', '4')],
  ]);
  t.strictSame(
    outcomes.map(({ reason }) => reason?.codeName),
    [undefined, 'KeyEmpty', undefined, 'LeaseNotFound', undefined],
  );
  t.match(await client.get('a'), { version: 3, value: Buffer.from('4') });
});

t.test('writes behind an aborted one use up none of a rate limit', async (t) => {
  const { client, member } = await start(t);
  await client.setRateLimit({ prefix: 'k' }, { requestsPerSecond: 10 });
  const { limits } = member.clients;
  const take = limits.take.bind(limits);
  let takenCount = 0;
  limits.take = (limiters, ...rest) => {
    const reason = take(limiters, ...rest);
    if (reason === undefined && limiters.length > 0) takenCount += 1;
    return reason;
  };
  const patient = { timeoutMs: Number.POSITIVE_INFINITY };
  const put = (options) => client.put('k', '', { ...patient, ...options });
  const cancel = new AbortController();
  const before = Array.from({ length: 15 }, () => put());
  const aborted = put({ signal: cancel.signal });
  const behind = Array.from({ length: 10 }, () => put());
  cancel.abort();
  await t.rejects(aborted, { name: 'AbortError' });
  t.ok(ascends(await Promise.all([...before, ...behind])));
  t.equal(takenCount, 25);
});

t.test('a lease is renewed until the writes before its release are done', async (t) => {
  const { client, member } = await start(t);
  const lease = await client.holdLease(1);
  const { add } = member.writes.queue;
  const held = [];
  member.writes.queue.add = (...write) => held.push(write);
  const writes = [client.put('a', '', { lease: lease.id }), lease.release()];
  await new Promise((resolve) => lease.onRenewed(resolve));
  member.writes.queue.add = add;
  for (const write of held) add(...write);
  await Promise.all(writes);
  t.equal(await client.get('a'), undefined);
  t.equal(lease.lost.aborted, false);
});
