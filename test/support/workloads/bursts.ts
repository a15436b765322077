/**
 * Bursts of clients that have a deadline, and try again when it passes.
 *
 * The deadline is the time that the member needs for one burst, so that burst is its capacity.
 * It then gets twice as many calls. Time is the member's CPU time, so other load matters little.
 *
 * Serving a call must cost much more than receiving it. Otherwise, receiving the calls uses up most
 * of the deadline, on etcd too, and chance decides the result. A put therefore has a condition,
 * and each watch has a range of its own, because equal watches share their work.
 */

import { equal, ok } from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { AuthService } from '../../../src/etcd/schema/auth.ts';
import { Compare, KVService, PutRequest } from '../../../src/etcd/schema/kv.ts';
import { WatchCreateRequest, WatchService } from '../../../src/etcd/schema/watch.ts';
import { PacedClient } from '../conformance/paced-client.ts';
import { DATA, fill, times } from './table.ts';

/** A member that keeps its capacity needs two attempts. With half of it, it needs four. */
const ATTEMPTS_MAX = 4;

const CONNECTIONS_MAX = 160;

function cpuTicks({ member }) {
  const fields = readFileSync(`/proc/${member.pid}/stat`, 'utf8').split(') ')[1].split(' ');
  return Number(fields[11]) + Number(fields[12]);
}

/** Resolves with whether a call succeeds. A stream does once `wantedBytes` have arrived. */
function outcomeOf(call, wantedBytes) {
  let leftBytes = wantedBytes;
  return new Promise((resolve) => {
    call.stream.on('close', () => resolve(call.code === '0' || leftBytes <= 0));
    call.stream.on('readable', () => {
      for (let chunk = call.stream.read(); chunk; chunk = call.stream.read())
        leftBytes -= chunk.length;
      if (leftBytes <= 0) call.cancel();
    });
  });
}

function burst({ capacity, prepare, start, wantedBytes = Infinity }) {
  return async (stage) => {
    await prepare?.(stage);
    const clients = await times(CONNECTIONS_MAX, () => new PacedClient(stage.endpoint, 2 ** 22));
    const attempt = async (slots, deadlineTicks) => {
      const dueTicks = cpuTicks(stage) + deadlineTicks;
      const calls = slots.map((slot) => start(clients[slot % clients.length], slot));
      const timer = setInterval(() => {
        if (!stage.member.isRunning || cpuTicks(stage) > dueTicks)
          for (const call of calls) call.cancel();
      }, 10);
      const outcomes = await Promise.all(calls.map((call) => outcomeOf(call, wantedBytes)));
      clearInterval(timer);
      return slots.filter((_, at) => !outcomes[at]);
    };
    try {
      let deadlineTicks = 0;
      const slots = await times(4 * capacity, (slot) => slot);
      // The first round warms the member up.
      for (const round of [slots.splice(0, capacity), slots.splice(0, capacity)]) {
        const beganTicks = cpuTicks(stage);
        equal((await attempt(round, Infinity)).length, 0);
        deadlineTicks = cpuTicks(stage) - beganTicks;
      }
      let left = slots;
      for (let count = 1; count <= ATTEMPTS_MAX && left.length > 0; count += 1) {
        left = await attempt(left, deadlineTicks);
        stage.t.comment(`${left.length} of ${2 * capacity} are left after attempt ${count}`);
      }
      equal(left.length, 0, `${left.length} of ${2 * capacity} calls missed every deadline`);
    } finally {
      for (const client of clients) client.close();
    }
  };
}

const LOGIN_COUNT = 20;

async function addUsers(stage) {
  const { auth } = stage.client(stage);
  for (const name of ['root', ...(await times(4 * LOGIN_COUNT, (slot) => `user${slot}`))]) {
    await auth.userAdd({ name, password: name });
  }
  await auth.roleAdd({ name: 'root' });
  await auth.userGrantRole({ user: 'root', role: 'root' });
  await auth.authEnable();
}

const VALUE = randomBytes(10_000);

/** Holds if every key of DATA has its first version. The member must read each of them. */
const UNCHANGED = { ...Compare.create(), ...DATA, version: 1 };

function conditionalPut(slot) {
  const request_put = { ...PutRequest.create(), key: Buffer.from(`${slot}`), value: VALUE };
  return { compare: [UNCHANGED], success: [{ request_put }] };
}

function watchOfHistory(slot) {
  const range = { key: DATA.key, range_end: Buffer.from(`${DATA.range_end}${slot}`) };
  return { create_request: { ...WatchCreateRequest.create(), ...range, start_revision: 1 } };
}

async function meetCondition(stage) {
  await fill(stage, 1_000, 20);
  const client = new PacedClient(stage.endpoint);
  const reply = await client.call(KVService.Txn, conditionalPut('first'));
  client.close();
  ok(reply.succeeded, 'the condition holds, so the puts take effect');
}

/** The bursts. Each rejects if a call misses all its deadlines. */
export const BURSTS = {
  'lists of 6 MB': burst({
    capacity: 80,
    prepare: (stage) => fill(stage, 600, 10_000),
    start: (client) => client.start(KVService.Range, DATA),
  }),
  'conditional puts of 10 kB': burst({
    capacity: 1_500,
    prepare: meetCondition,
    start: (client, slot) => client.start(KVService.Txn, conditionalPut(slot)),
  }),
  'new watches that catch up on 200 kB': burst({
    capacity: 1_000,
    wantedBytes: 200_000,
    prepare: (stage) => fill(stage, 100, 2_000),
    start: (client, slot) => client.open(WatchService.Watch).send(watchOfHistory(slot)),
  }),
  logins: burst({
    capacity: LOGIN_COUNT,
    prepare: addUsers,
    start: (client, slot) =>
      client.start(AuthService.Authenticate, { name: `user${slot}`, password: `user${slot}` }),
  }),
};
