/** Leases and sessions on a leader that cannot apply entries because a flush is slow. */

import t, { type Test } from 'tap';
import { UNFLUSHED_BYTES_MAX } from '../../../../include/kvstore.ts';
import { FrameType } from '../../../../include/rpc.ts';
import { createSystemClock } from '../../../../src/base/clock.ts';
import { putOf } from '../../../support/kvstore/store-requests.ts';
import { LoneMember } from '../../../support/node/lone-member.ts';
import { until } from '../../../support/wait.ts';

const TTL_SECONDS = 2;
const PUT = { type: FrameType.Put, body: putOf('a', 'v') } as const;

/** A member with leases 1 and 2 whose store can report a full write buffer. */
async function start(t: Test) {
  const system = createSystemClock();
  let skippedMs = 0;
  const lone = await LoneMember.start(t, {
    clock: { ...system, nowMs: () => system.nowMs() + skippedMs },
  });
  const { store } = lone.member;
  const { applier } = lone.member.applying;
  const { expiry } = lone.member.background;
  const { unflushedBytes } = store;
  for (const id of [1n, 2n]) {
    await lone.write({ type: FrameType.LeaseGrant, body: { id, ttlSeconds: TTL_SECONDS } });
  }
  return {
    lone,
    keepAlive: async (id: bigint) =>
      (await lone.read({ type: FrameType.LeaseKeepAlive, body: { id } })).ttlSeconds,
    stall: () => Object.assign(store, { unflushedBytes: () => UNFLUSHED_BYTES_MAX }),
    resume: () => {
      Object.assign(store, { unflushedBytes });
      lone.member.schedulePump();
    },
    committed: async (count: number) => {
      await until(() => applier.backlog >= count);
    },
    /** Lets time pass in steps that are too short to look like a paused process. */
    pass: (durationMs: number) => {
      for (let leftMs = durationMs; leftMs > 0; leftMs -= 100) {
        skippedMs += 100;
        expiry.tick();
      }
    },
  };
}

t.test('a keep-alive does not wait for the store, unless its lease is being revoked', async (t) => {
  const { lone, keepAlive, stall, resume, committed } = await start(t);
  stall();
  const revoked = lone.write({ type: FrameType.LeaseRevoke, body: { id: 2n } });
  await committed(1);
  const ofRevoked = keepAlive(2n);
  t.equal(await keepAlive(1n), TTL_SECONDS);
  t.equal(lone.member.applying.applier.backlog, 1);
  resume();
  await revoked;
  t.equal(await ofRevoked, 0);
});

t.test('a stall does not count against leases and sessions, but later time does', async (t) => {
  const { lone, keepAlive, stall, resume, committed, pass } = await start(t);
  const { store } = lone.member;
  const body = { ttlSeconds: TTL_SECONDS };
  const { session } = await lone.write({ type: FrameType.SessionOpen, body });
  await keepAlive(1n);
  stall();
  // It may time out.
  const stalled = lone.write(PUT).catch(() => {});
  await committed(1);
  pass(1_500 * TTL_SECONDS);
  resume();
  await stalled;
  await until(() => !lone.member.isWriteOverdue);
  await lone.write(PUT);
  t.ok(store.lease(1n));
  t.ok(store.session(session));

  pass(1_000 * TTL_SECONDS);
  await until(() => store.lease(1n) === undefined && store.session(session) === undefined);
});
