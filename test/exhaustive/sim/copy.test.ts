/** Runs migrations on simulated members. `make sim COPY=1 SEEDS=n` runs more. */

import t from 'tap';
import { CopyAction, type Store } from '../../../include/kvstore.ts';
import type { Counts } from '../../../src/sim/world/counters.ts';
import { Property, runCopy } from '../../support/sim/copy/run.ts';
import { sumOf } from '../../support/sim/run-seed.ts';

const SEEDS = 40;

const EXPECTED_EVENTS = [
  ...['crash', 'snapshot installed', 'skipped revision', 'stepped replay'],
  ...['promotion', 'demotion'],
];

const MUTATIONS: readonly [string, string, (store: Store) => Partial<Store['copy']>][] = [
  ['a changed cluster is demoted', Property.Equal, () => ({ markIndependent: () => {} })],
  [
    'a copy becomes writable by itself',
    Property.NoHistory,
    (store) => ({ isFollowing: () => store.applied().index < 30 }),
  ],
  [
    'an outdated request promotes a copy',
    Property.Epoch,
    ({ copy }) => ({
      apply: (request) =>
        copy.apply({ ...request, epoch: request.epoch + +(request.action === CopyAction.Promote) }),
    }),
  ],
];

t.setTimeout(600_000);

t.test('a copy has the history of its source and no other', async (t) => {
  const counts: Counts[] = [];
  for (let seed = 1; seed <= SEEDS; seed += 1) counts.push((await runCopy(seed)).counts);
  for (const name of EXPECTED_EVENTS) t.ok(sumOf(counts)[name], `happens: ${name}`);
});

for (const [name, property, mutate] of MUTATIONS) {
  t.test(`the checker catches that ${name}`, async (t) => {
    const store = (own: Store): Store => ({ ...own, copy: { ...own.copy, ...mutate(own) } });
    const runAll = async (): Promise<void> => {
      for (let seed = 1; seed <= SEEDS; seed += 1)
        await runCopy(seed, { mutationHooks: { store } });
    };
    await t.rejects(runAll(), { property });
  });
}
