/** Runs quotas against a model on simulated members. `make sim QUOTAS=1 SEEDS=n` runs more. */

import t from 'tap';
import { type ByteMap, type Store, Table } from '../../../include/kvstore.ts';
import { decodeQuotas, encodeQuotas, QUOTAS_KEY } from '../../../src/kvstore/records/quotas.ts';
import type { MutationHooks } from '../../../src/sim/cluster/sim-node.ts';
import type { Counts } from '../../../src/sim/world/counters.ts';
import { Property } from '../../support/sim/quotas/checker.ts';
import { runQuotas } from '../../support/sim/quotas/run.ts';
import type { SimFailure } from '../../support/sim/run-seed.ts';
import { sumOf } from '../../support/sim/run-seed.ts';

const SEEDS = 40;

const EXPECTED_EVENTS = [
  ...['put rejected', 'txn rejected', 'crash', 'snapshot installed'],
  ...['stepped delete', 'stepped txn', 'stepped revoke', 'stepped expiry'],
  'hash check during a deletion',
];

function changingMap(change: (map: ByteMap) => Partial<ByteMap>): MutationHooks {
  return {
    home: (home) => ({
      ...home,
      open: () => home.open().then((map) => ({ ...map, ...change(map) })),
    }),
  };
}

/** Makes values seem one byte longer inside the store methods that `choose` runs wrongly. */
function miscounting(
  choose: (store: Store, wrongly: <T>(run: () => T) => T) => Partial<Store>,
): MutationHooks {
  let isWrong = false;
  const wrongly = <T>(run: () => T): T => {
    isWrong = true;
    const result = run();
    isWrong = false;
    return result;
  };
  return {
    store: (store) => ({ ...store, ...choose(store, wrongly) }),
    ...changingMap((map) => ({
      get: (table, key) => {
        const record = map.get(table, key);
        return record && isWrong && table === Table.Revisions
          ? Buffer.concat([record, Buffer.of(0)])
          : record;
      },
    })),
  };
}

const MUTATIONS: Readonly<Record<string, MutationHooks>> = {
  'a write is decided on a counter that includes deleted keys': {
    store: (store) => ({ ...store, quotas: { ...store.quotas, awaitsDeletion: () => false } }),
  },
  'a lease expiry frees too many bytes': miscounting((store, wrongly) => ({
    expire: (request) => wrongly(() => store.expire(request)),
  })),
  'a deletion step frees too many bytes': miscounting(({ deletions }, wrongly) => ({
    deletions: { ...deletions, step: () => wrongly(deletions.step) },
  })),
  'the first count is too high': miscounting(({ quotas }, wrongly) => ({
    quotas: { ...quotas, countStep: (id) => wrongly(() => quotas.countStep(id)) },
  })),
  'a restart or snapshot loses the key counters': changingMap((map) => ({
    put: (table, key, value) => {
      const record = table === Table.Meta && key.equals(QUOTAS_KEY) && decodeQuotas(value);
      if (record) for (const quota of record.quotas) quota.keys = 0;
      map.put(table, key, record ? encodeQuotas(record) : value);
    },
  })),
};

t.setTimeout(600_000);

t.test('every member decides and counts as the model does', async (t) => {
  const counts: Counts[] = [];
  for (let seed = 1; seed <= SEEDS; seed += 1) counts.push((await runQuotas(seed)).counts);
  for (const name of EXPECTED_EVENTS) t.ok(sumOf(counts)[name], `happens: ${name}`);
});

for (const [name, mutationHooks] of Object.entries(MUTATIONS)) {
  t.test(`the model catches that ${name}`, async (t) => {
    const wanted: readonly string[] = [Property.Decision, Property.Counters];
    let isCaught = false;
    for (let seed = 1; seed <= SEEDS && !isCaught; seed += 1) {
      isCaught = await runQuotas(seed, { mutationHooks }).then(
        () => false,
        ({ property }: SimFailure) => wanted.includes(property),
      );
    }
    t.ok(isCaught);
  });
}
