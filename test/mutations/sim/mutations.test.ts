/**
 * Mutation tests: the simulator must catch each deliberate bug within 200 seeds. `make sim
 * MUTATIONS=1` prints the first seed that catches each one.
 *
 * catching-seeds.txt lists the seed to try first, for mutations that seed 1 does not catch. A stale
 * entry only costs time. `make test-mutations UPDATE=1` rewrites the file.
 */

import { readFileSync, writeFileSync } from 'node:fs';
import t from 'tap';
import {
  allSeeds,
  CATCH_SEEDS_MAX,
  findCatchingSeed,
  MUTATION_NAMES,
} from '../../support/sim/mutation-search.ts';

const FILE = new URL('../../support/sim/catching-seeds.txt', import.meta.url);

const caughtBy = new Map(
  [...readFileSync(FILE, 'utf8').matchAll(/^(\d+) +(.+)$/gm)].map(([, seed, name]) => [
    name!,
    Number(seed),
  ]),
);

t.setTimeout(1_200_000);

t.test('every recorded seed belongs to an existing mutation', async (t) => {
  for (const name of caughtBy.keys()) t.ok(MUTATION_NAMES.includes(name), name);
});

t.test('every mutation that the Raft page names exists', async (t) => {
  const page = readFileSync(new URL('../../../docs/internals/raft.md', import.meta.url), 'utf8');
  const names = [...page.matchAll(/^- Mutation: (.+)$/gm)].map(([, name]) => name!);
  t.ok(names.length > 0);
  for (const name of names) t.ok(MUTATION_NAMES.includes(name), name);
});

for (const name of MUTATION_NAMES) {
  t.test(`caught: ${name}`, async (t) => {
    const seeds = new Set([caughtBy.get(name) ?? 1, ...allSeeds()]);
    const caught = await findCatchingSeed(name, seeds);
    t.ok(caught !== undefined, `within ${CATCH_SEEDS_MAX} seeds`);
    if (caught === undefined) return;
    t.comment(caught.failure.message);
    caughtBy.set(name, caught.seed);
  });
}

t.teardown(() => {
  if (process.env.UPDATE !== '1') return;
  const recorded = MUTATION_NAMES.filter((name) => (caughtBy.get(name) ?? 1) > 1);
  const lines = recorded.map((name) => `${String(caughtBy.get(name)).padEnd(3)} ${name}\n`);
  writeFileSync(FILE, lines.join(''));
});
