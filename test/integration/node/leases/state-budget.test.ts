/** The leader keeps sessions, leases, users and roles within its memory. */

import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import t, { type Test } from 'tap';
import { AuthAction } from '../../../../include/kvstore.ts';
import { LIMITS } from '../../../../include/limits.ts';
import { LEASE_BYTES, MEMORY_BYTES_MIN, SESSION_BYTES } from '../../../../include/memory.ts';
import { type Command, ErrorCode, FrameType } from '../../../../include/rpc.ts';
import { memoryBudget } from '../../../../src/base/memory.ts';
import { NO_TERM } from '../../../../src/node/leases/lessor.ts';
import { putOf } from '../../../support/kvstore/store-requests.ts';
import { clientOf } from '../../../support/node/admit/auth-fixture.ts';
import { LoneMember } from '../../../support/node/lone-member.ts';
import { grant, times } from '../../../support/node/member/large-member.ts';
import { until } from '../../../support/wait.ts';

const limits = { ...LIMITS, memoryBytes: MEMORY_BYTES_MIN };
const { sessionsBytesMax, leasesBytesMax } = memoryBudget(limits);
const OPEN = { type: FrameType.SessionOpen, body: { ttlSeconds: 600 } } as const;
const GRANT = { type: FrameType.LeaseGrant, body: { id: 0n, ttlSeconds: 600 } } as const;
const PUT = { type: FrameType.Put, body: putOf('a', 'v') } as const;
const BATCH = 1_000;

const start = (t: Test): Promise<LoneMember> => LoneMember.start(t, { limits });

/** Sends batches of writes until one is rejected. Returns how many were not, and the error. */
async function fill(write: (slot: number) => Promise<unknown>, batch = BATCH) {
  for (let count = 0; count < 200_000; count += batch) {
    const results = await Promise.allSettled(times(batch, (slot) => write(count + slot)));
    const slot = results.findIndex(({ status }) => status === 'rejected');
    if (slot >= 0) return { count: count + slot, code: results[slot].reason.code };
  }
  throw new Error('no write was rejected');
}

function heapBytes(): number {
  setFlagsFromString('--expose-gc');
  runInNewContext('gc')();
  return process.memoryUsage().heapUsed;
}

t.setTimeout(300_000);

t.test('full sessions reject a further one, until the idle ones have made room', async (t) => {
  const lone = await start(t);
  const { store } = lone.member;
  const { session: busy } = await lone.write(OPEN);
  const { count, code } = await fill(() => lone.write(OPEN));
  t.equal(code, ErrorCode.TooManySessions);
  t.ok(Math.abs(count - sessionsBytesMax / SESSION_BYTES) <= BATCH, `${count} sessions`);
  const put = clientOf(t, [lone.endpoint]).put('b', 'v', { timeoutMs: 60_000 });
  let sequence = 0;
  await until(async () => {
    await lone.once(busy, ++sequence, PUT, sequence - 1);
    return store.sessionsBytes() <= 0.75 * sessionsBytesMax;
  });
  await t.resolves(put, 'the library waits for its session');
  t.ok(store.session(busy), 'the oldest session stays, because it is in use');
  t.ok(store.sessionsBytes() > sessionsBytesMax / 2, 'no more end than is needed');
});

t.test('a write that would add a response to full sessions waits for its retry', async (t) => {
  const lone = await start(t);
  // A flush between the two measurements would free the written keys and log entries too.
  lone.member.writes.flushPacer.run = () => {};
  const { session } = await lone.write(OPEN);
  const { count, code } = await fill((slot) => lone.once(session, slot + 1, PUT));
  t.equal(code, ErrorCode.TooManyRequests);
  await t.resolves(lone.write(OPEN), 'another session opens');
  const { revision } = await lone.once(session, 1, PUT);
  t.equal(revision, 2, 'a retry gets its cached response');
  const fullBytes = heapBytes();
  await t.resolves(lone.once(session, count + 1, PUT, count), 'an acknowledgement passes');
  const freedBytes = fullBytes - heapBytes();
  t.ok(freedBytes < 1.1 * sessionsBytesMax, `a response takes ${freedBytes / count} bytes`);
});

t.test("a library's burst that exceeds the sessions' memory is applied in order", async (t) => {
  const lone = await start(t);
  const client = clientOf(t, [lone.endpoint]);
  const options = { prevKv: true, timeoutMs: 120_000 };
  const value = 'x'.repeat(100);
  await Promise.all(times(sessionsBytesMax / SESSION_BYTES - 500, () => lone.write(OPEN)));
  const results = await Promise.all(times(10_000, () => client.put('b', value, options)));
  t.ok(lone.member.metrics.rejectedRequests > 0);
  t.ok(results.every(({ revision }, slot) => revision === results[0].revision + slot));
});

t.test('the leader forgets a session that has ended', async (t) => {
  const lone = await start(t);
  const { session } = await lone.write(OPEN);
  await lone.write({ type: FrameType.SessionEnd, body: { session } });
  t.equal(lone.member.background.expiry.lessor.count, 0);
});

t.test("full leases reject a grant, but no other write of the client's", async (t) => {
  const lone = await start(t);
  const { id } = await lone.write(GRANT);
  const { count, code } = await fill(() => lone.write(GRANT));
  t.equal(code, ErrorCode.QuotaExceeded);
  t.ok(Math.abs(count - leasesBytesMax / LEASE_BYTES) <= BATCH, `${count} leases`);
  const client = clientOf(t, [lone.endpoint]);
  const results = await Promise.allSettled([
    client.put('a', '1'),
    client.grantLease(60),
    client.put('a', '2'),
    client.revokeLease(id),
  ]);
  t.strictSame(
    results.map(({ status }) => status === 'fulfilled'),
    [true, false, true, true],
  );
  t.match(results[1].reason.message, /too many leases.*--memory-limit-bytes/);
  t.equal(results[2].value.revision, results[0].value.revision + 1);
  const fullBytes = heapBytes();
  lone.member.background.expiry.lessor.setTerm(NO_TERM);
  const freedBytes = fullBytes - heapBytes();
  t.ok(freedBytes < 1.1 * leasesBytesMax, `a lease takes ${freedBytes / count} bytes`);
});

t.test('full roles reject a permission, until one is deleted', async (t) => {
  const lone = await start(t);
  const change = (body: unknown) => lone.write({ type: FrameType.Auth, body } as Command);
  const addRole = async (slot: number): Promise<void> => {
    await change({ action: AuthAction.RoleAdd, role: `r${slot}` });
    await change(grant(`r${slot}`, 'k'.repeat(1_000_000)));
  };
  const { count, code } = await fill(addRole, 1);
  t.strictSame([count, code], [Math.ceil(leasesBytesMax / 2e6), ErrorCode.AuthFull]);
  const sizeBytes = lone.member.store.auth.sizeBytes();
  await lone.restart();
  t.equal(lone.member.store.auth.sizeBytes(), sizeBytes);
  await change({ action: AuthAction.RoleDelete, role: 'r0' });
  await t.resolves(addRole(count));
});

t.test('cached values delay neither a new session nor its pipelined writes', async (t) => {
  const lone = await start(t);
  const large = { type: FrameType.Put, body: putOf('a', 'x'.repeat(60_000), { prevKv: true }) };
  const opened = await Promise.all(times(3, () => lone.write(OPEN)));
  await Promise.allSettled(
    opened.flatMap(({ session }) => times(65, (slot) => lone.once(session, slot + 1, large))),
  );
  t.ok(lone.member.store.sessionsBytes() > sessionsBytesMax);
  const { session } = await lone.write(OPEN);
  for (const sequence of [1, 2, 3]) await t.resolves(lone.once(session, sequence, PUT));
  await until(() => lone.member.store.sessionsBytes() <= 0.75 * sessionsBytesMax);
});
