/** The cached responses of all sessions have a shared limit, and are evicted in log order. */

import t from 'tap';
import { type Store, type StoreLocation, Table } from '../../../../include/kvstore.ts';
import { ALL_RESPONSES_BYTES_MAX } from '../../../../include/session.ts';
import { createRandom } from '../../../../src/base/random.ts';
import { RULE_VERSIONS } from '../../../../src/kvstore/records/replay-rules.ts';
import { STORE_LIMITS, type StoreLimits } from '../../../../src/kvstore/state/store-state.ts';
import { openStore } from '../../../../src/kvstore/store.ts';
import { createMemoryLocation } from '../../../../src/sim/disk/memory-base.ts';
import { installSnapshotOf, shownEntry } from '../../../support/kvstore/entries.ts';
import { HOMES } from '../../../support/kvstore/map/map-homes.ts';
import { putOf } from '../../../support/kvstore/store-requests.ts';

/** The response to a put of a one-byte key is 51 bytes larger than the previous value. */
const VALUE_BYTES = 49;
const ANSWER_BYTES = 100;
const FACT_BYTES = 5;

/** Space for three responses. */
const LIMITS: StoreLimits = {
  ...STORE_LIMITS,
  responsesBytesMax: 3 * ANSWER_BYTES,
  responsesMax: 12,
};

/** Opens a session; returns its id. */
function open(store: Store): number {
  shownEntry(store, () => store.sessionOpen({ ttlSeconds: 60 }));
  return store.applied().index;
}

/** Applies a write in a session. Its response takes ANSWER_BYTES. */
function write(store: Store, session: number, sequence: number, acknowledged = 0): string {
  const sessionHeader = { session, sequence, acknowledged };
  const put = () => store.put(putOf('a', 'v'.repeat(VALUE_BYTES), { prevKv: true }));
  return shownEntry(store, () => store.once(sessionHeader, put));
}

function raise(store: Store): void {
  shownEntry(store, () => store.raiseClusterVersion(RULE_VERSIONS['response-limits']));
}

/** Creates a store with sessions, and a previous value for puts to return. */
async function begin(home: StoreLocation, count: number, limits = LIMITS) {
  const store = await openStore(home, limits);
  shownEntry(store, () => store.put(putOf('a', 'v'.repeat(VALUE_BYTES))));
  return { store, sessions: Array.from({ length: count }, () => open(store)) };
}

/** Copies a store through a snapshot. */
async function copy(store: Store): Promise<Store> {
  return installSnapshotOf(store, await openStore(createMemoryLocation(), LIMITS));
}

for (const home of HOMES) {
  t.test(`${home.name}: the oldest responses are evicted, across all sessions`, async (t) => {
    const place = await home.create(t);
    const { store: first, sessions } = await begin(place, 2);
    const [a = 0, b = 0] = sessions;
    raise(first);
    write(first, b, 1);
    write(first, a, 1);
    const kept = write(first, b, 2);
    t.equal(first.listSessions(0).answerBytes, 3 * ANSWER_BYTES);
    const newest = write(first, a, 2);
    t.equal(write(first, b, 1), 'AnswerForgotten');
    t.equal(write(first, b, 2), kept);
    await first.close();

    const store = await openStore(place, LIMITS);
    const other = await copy(store);
    for (const each of [store, other]) {
      t.equal(write(each, a, 2), newest, 'the order survives a restart and a snapshot');
      write(each, b, 3);
      t.equal(write(each, a, 1), 'AnswerForgotten');
      t.equal(write(each, b, 2), 'AnswerForgotten', 'eviction markers take space too');
      t.equal(write(each, a, 2), newest);
      const bytes = 2 * ANSWER_BYTES + 3 * FACT_BYTES;
      t.match(each.listSessions(0), { count: 2, answers: 5, answerBytes: bytes });
    }
    t.equal(store.hash(), other.hash());
    await store.close();
    await other.close();
  });
}

t.test('acknowledging responses frees cache space', async (t) => {
  const { store, sessions } = await begin(createMemoryLocation(), 1);
  const [a = 0] = sessions;
  raise(store);
  const answers = [1, 2, 3, 4, 5].map((sequence) => write(store, a, sequence, sequence - 2));
  t.equal(write(store, a, 5, 3), answers[4]);
  t.equal(write(store, a, 4, 3), answers[3]);
  t.match(store.listSessions(0), { answers: 2, answerBytes: 2 * ANSWER_BYTES });
  await store.close();
});

t.test('no response is evicted until the cluster version supports the limit', async (t) => {
  const home = createMemoryLocation();
  const { store: first, sessions } = await begin(home, 2);
  const [a = 0, b = 0] = sessions;
  const answers = [b, a, b, a, b].map((session, slot) => write(first, session, slot + 1));
  t.equal(first.listSessions(0).answerBytes, 5 * ANSWER_BYTES);
  t.equal(write(first, b, 1), answers[0]);
  await first.close();

  // The format of an earlier release: sequence number, length, response.
  const map = await home.open();
  const block = Buffer.from(`000000000000000${a}0000000000000000`, 'hex');
  const bytes = map.get(Table.Sessions, block);
  t.equal(bytes?.length, 2 * (12 + ANSWER_BYTES));
  t.equal(bytes?.subarray(0, 12).toString('hex'), '000000000000000200000064');
  await map.close();

  // Their log order is unknown, so they are evicted by session and then by sequence number.
  const store = await openStore(home, LIMITS);
  const other = await copy(store);
  for (const each of [store, other]) {
    raise(each);
    t.equal(write(each, a, 2), 'AnswerForgotten');
    t.equal(write(each, a, 4), 'AnswerForgotten');
    t.equal(write(each, b, 1), 'AnswerForgotten');
    t.equal(write(each, b, 3), answers[2]);
    write(each, a, 6);
    t.equal(write(each, b, 5), answers[4], 'a later response is evicted later');
  }
  t.equal(store.hash(), other.hash());
  await store.close();
  await other.close();
});

t.test('above the response count limit, the session with the oldest response ends', async (t) => {
  const { store, sessions } = await begin(createMemoryLocation(), 3);
  const [a = 0, b = 0, c = 0] = sessions;
  raise(store);
  for (let sequence = 1; sequence <= 6; sequence += 1) write(store, b, sequence);
  for (let sequence = 1; sequence <= 6; sequence += 1) write(store, a, sequence);
  t.equal(store.listSessions(0).answers, LIMITS.responsesMax);
  t.match(write(store, c, 1), /revision/);
  t.equal(write(store, b, 7), 'SessionExpired');
  t.strictSame(
    store.listSessions(0).sessions.map(({ session, answers }) => [session, answers]),
    [
      [a, 6],
      [c, 1],
    ],
  );
  await store.close();
});

t.test('ending a session drops its cached responses', async (t) => {
  const { store, sessions } = await begin(createMemoryLocation(), 2);
  const [a = 0, b = 0] = sessions;
  write(store, a, 1);
  write(store, b, 1);
  const end = () => shownEntry(store, () => store.sessionEnd({ session: a }));
  t.equal(end(), `{ended:true revision:4 session:${a}}`);
  t.equal(write(store, a, 1), 'SessionExpired');
  t.equal(end(), `{ended:false revision:4 session:${a}}`);
  t.match(store.listSessions(0), { count: 1, answers: 1, answerBytes: ANSWER_BYTES });
  t.match(store.listSessions(a + 1), { count: 1, sessions: [{ session: b, lastIndex: 5 }] });
  t.strictSame(store.listSessions(b + 1).sessions, []);
  await store.close();
});

t.test('members evict the same responses, however often each restarts', async (t) => {
  for (let seed = 1; seed <= 60; seed += 1) {
    const random = createRandom(seed);
    const home = createMemoryLocation();
    let { store } = await begin(home, 3);
    const steady = (await begin(createMemoryLocation(), 3)).store;
    const boundAt = random.below(40);
    for (let step = 0; step < 120; step += 1) {
      const session = 2 + random.below(3);
      const sequence = 1 + random.below(40);
      const acknowledged = random.below(sequence);
      for (const each of [store, steady]) {
        if (step === boundAt) raise(each);
        write(each, session, sequence, acknowledged);
      }
      if (random.below(10) > 0) continue;
      await store.close();
      store = await openStore(home, LIMITS);
      if (store.hash() === steady.hash()) continue;
      t.fail(`the hashes differ at seed ${seed}, step ${step}`);
      return;
    }
  }
  t.pass('no difference found');
});

t.test('the cache shrinks only once the cluster version has the smaller limit', async (t) => {
  const { store, sessions } = await begin(createMemoryLocation(), 6, STORE_LIMITS);
  raise(store);
  const put = () => store.put(putOf('a', 'v'.repeat(60_000), { prevKv: true }));
  for (const session of sessions) {
    for (let sequence = 1; sequence <= 60; sequence += 1) {
      shownEntry(store, () => store.once({ session, sequence, acknowledged: 0 }, put));
    }
  }
  t.ok(store.sessionPayloadBytes() > ALL_RESPONSES_BYTES_MAX);
  shownEntry(store, () => store.raiseClusterVersion(RULE_VERSIONS['small-response-cache']));
  write(store, sessions[0], 61);
  t.ok(store.sessionPayloadBytes() <= ALL_RESPONSES_BYTES_MAX);
  await store.close();
});
