/** Large v2 directories are removed in steps, with the same result as in one. */

import t from 'tap';
import type { Store } from '../../../../include/kvstore.ts';
import { RULE_VERSIONS } from '../../../../src/kvstore/records/replay-rules.ts';
import { STORE_LIMITS } from '../../../../src/kvstore/state/store-state.ts';
import { openStore } from '../../../../src/kvstore/store.ts';
import { eventText } from '../../../../src/sim/checks/tree-model.ts';
import { createMemoryLocation, type MemoryLocation } from '../../../../src/sim/disk/memory-base.ts';
import { account, snapshotOf } from '../../../support/kvstore/entries.ts';
import { timeAt, treeDelete, treePut } from '../../../support/kvstore/v2/tree-requests.ts';

const STEPPED = { ...STORE_LIMITS, deleteAtOnceKeysMax: 3, deleteStepKeysMax: 2 };

/** Each of these removes /d. */
const REMOVALS: Record<string, (store: Store) => unknown> = {
  delete: ({ v2 }) => v2.write(treeDelete('/d', { isRecursive: true })),
  expiry: ({ v2 }) => v2.expire({ time: timeAt(60_000) }),
};

/** Opens a store with three levels below /d, whose nodes expire before it, after it or never. */
async function openFilled(
  home: MemoryLocation,
  limits = STEPPED,
  version = RULE_VERSIONS['v2-stepped-removal'],
): Promise<Store> {
  const store = await openStore(home, limits);
  store.raiseClusterVersion(version);
  store.v2.write(treePut('/d', '', { isDirectory: true, ttlSeconds: 5 }));
  for (let n = 0; n < 12; n += 1) {
    const ttlSeconds = [1, 9, undefined][n % 3];
    store.v2.write(treePut(`/d/${n % 4}/${n}/leaf`, 'v', { ttlSeconds }));
    store.v2.write(treePut(`/d${n}`, 'v', { ttlSeconds }));
  }
  account(store);
  return store;
}

/** Waits at several paths, and returns the list that their answers are added to. */
function waitAtPaths({ v2 }: Store): string[] {
  const answers: string[] = [];
  for (const path of ['/', '/d', '/d/3/11/leaf', '/d/missing', '/d1']) {
    v2.wait(
      { path, isRecursive: true, fromIndex: 0, eventsMax: 1 },
      {
        onResponse: ({ index, logIndex, events }) =>
          answers.push(`${path} ${index} ${logIndex} ${events.map(eventText)}`),
      },
    );
  }
  return answers;
}

for (const [name, remove] of Object.entries(REMOVALS)) {
  t.test(`a stepped ${name} has the same response, events and records`, async (t) => {
    const whole = await openFilled(createMemoryLocation(), STORE_LIMITS);
    const stepped = await openFilled(createMemoryLocation());
    const [expected, answers] = [waitAtPaths(whole), waitAtPaths(stepped)];
    t.strictSame(remove(stepped), remove(whole));
    for (const store of [whole, stepped]) account(store);
    t.equal(whole.deletions.count(), 0);
    let stepCount = 1;
    while (stepped.deletions.step()) stepCount += 1;
    t.ok(stepCount >= 12, `28 descendants take ${stepCount} steps`);
    t.strictSame(answers, expected);
    t.ok((await snapshotOf(stepped)).equals(await snapshotOf(whole)));
  });

  t.test(`the ${name} continues after a restart at every step`, async (t) => {
    const whole = await openFilled(createMemoryLocation(), STORE_LIMITS);
    const home = createMemoryLocation();
    let store = await openFilled(home);
    for (const each of [whole, store]) {
      remove(each);
      account(each);
    }
    t.equal(store.deletions.count(), 1);
    do {
      await store.close();
      store = await openStore(home, STEPPED);
    } while (store.deletions.step());
    t.ok((await snapshotOf(store)).equals(await snapshotOf(whole)));
  });

  t.test(`a hash never covers half of the ${name}`, async (t) => {
    const hashes: number[] = [];
    for (const limits of [STEPPED, STORE_LIMITS]) {
      const store = await openFilled(createMemoryLocation(), limits);
      remove(store);
      account(store);
      hashes.push(store.hash());
    }
    t.equal(hashes[0], hashes[1]);
  });

  t.test(`with members of 0.2, the ${name} stores no progress`, async (t) => {
    const store = await openFilled(
      createMemoryLocation(),
      STEPPED,
      RULE_VERSIONS['v2-stepped-removal'] - 1,
    );
    remove(store);
    t.notOk(store.v2.isRemoving());
  });
}

t.test('an expiry of large values takes more steps than one of small values', async (t) => {
  for (const valueBytes of [1, 20_000]) {
    const store = await openStore(createMemoryLocation(), STEPPED);
    store.raiseClusterVersion(RULE_VERSIONS['v2-stepped-removal']);
    const value = 'v'.repeat(valueBytes);
    for (const path of ['/a', '/b']) store.v2.write(treePut(path, value, { ttlSeconds: 1 }));
    store.v2.expire({ time: timeAt(60_000) });
    t.equal(store.v2.isRemoving(), valueBytes > 1);
  }
});
