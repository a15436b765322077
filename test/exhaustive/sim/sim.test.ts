/**
 * Runs whole clusters in simulated time, with faults generated from a seed. `make sim SEEDS=n` runs
 * more seeds, and `make sim SEED=n` runs and reports one.
 */

import { execFile as execFileWithCallback } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import t from 'tap';
import { ALL_FAULTS } from '../../../src/sim/faults/faults.ts';
import type { Outcome } from '../../../src/sim/run.ts';
import { runSeed, SimFailure, sumOf } from '../../support/sim/run-seed.ts';
import { runJobs } from '../../support/sim/worker-pool.ts';

const execFile = promisify(execFileWithCallback);

/** The suite runs seeds 1 to this, in addition to the regression seeds in seeds.txt. */
const SEEDS = 40;

/** Covers an event that few of the other seeds reach: a detected rollback. */
const RARE_SEEDS = [85];

/** Events, other than the faults themselves, that must occur in at least one of the seeds. */
const EXPECTED_EVENTS = [
  ...['message lost', 'message doubled', 'write to a full disk', 'disk fault ends a node'],
  ...['unfinished write cut off the log', 'snapshot installed', 'snapshot stream failed'],
  ...['leader transfer', 'leader transfer aborted', 'compaction'],
  ...[
    'joint configuration',
    'member added',
    'learner added',
    'learner promoted',
    'member replaced',
  ],
  ...['member removed', 'leader removed', 'removed node ends itself'],
  ...['machine lost', 'log damaged', 'data moved aside', 'lost member replaced'],
  ...['data directory was rolled back', 'readmitted to the cluster'],
  ...['bit of a store flipped', 'store damaged'],
  ...['healing a corrupt member', 'replacing a corrupt state', 'corrupt member healed'],
  ...['member named', 'keys prefetched'],
  ...['v2 expiry', 'v2 event delivered', 'reads granted by lease'],
  ...['non-member refused: AlreadyConnected', 'non-member refused: FrameMalformed'],
];

const known = readFileSync(new URL('../../support/sim/seeds.txt', import.meta.url), 'utf8')
  .split('\n')
  .map((line) => Number.parseInt(line, 10))
  .filter((seed) => seed > 0);

t.setTimeout(1_200_000);

t.test('no seed violates a guarantee, and every cluster recovers', async (t) => {
  const outcomes: Outcome[] = [];
  const first = Array.from({ length: SEEDS }, (_, at) => at + 1);
  const seeds = new Set([...known, ...first, ...RARE_SEEDS]);
  for (const seed of seeds) {
    try {
      outcomes.push(await runSeed(seed));
    } catch (error) {
      if (!(error instanceof SimFailure)) throw error;
      t.fail(`make sim SEED=${seed}`, { cause: error });
      t.comment(error.report);
    }
  }
  const total = (of: (outcome: Outcome) => number): number =>
    outcomes.reduce((sum, outcome) => sum + of(outcome), 0);
  const { length } = outcomes;
  // Guard against vacuous runs, which would pass too.
  t.ok(total(({ answered }) => answered) > 100 * length, 'requests are answered');
  t.ok(total(({ terms }) => terms) > 3 * length, 'leaders change');
  t.ok(total(({ watched }) => watched) > 100 * length, 'watches receive events');
  t.ok(total(({ leases }) => leases) > length, 'leases are held');
  const counts = sumOf(outcomes.map((outcome) => outcome.counts));
  for (const name of [...ALL_FAULTS.map((fault) => fault.name), ...EXPECTED_EVENTS]) {
    t.ok((counts[name] ?? 0) > 0, `happens: ${name}`);
  }
  t.strictSame([...new Set(outcomes.map(({ nodes }) => nodes))].sort(), [1, 3, 5, 7]);
  t.equal(
    total(({ undecided }) => undecided),
    0,
    'every history is checked',
  );
});

t.test('a seed gives the same run in any order, thread or process', async (t) => {
  const first = [await runSeed(3), await runSeed(5), await runSeed(8)];
  const again = [await runSeed(8), await runSeed(5), await runSeed(3)].reverse();
  t.strictSame(again, first);
  t.equal(new Set(first.map(({ hash }) => hash)).size, 3);

  const elsewhere: (string | undefined)[] = [];
  const file = new URL('../../programs/sim.ts', import.meta.url);
  await runJobs<{ outcome?: Outcome }>(file, [3], ({ outcome }) => elsewhere.push(outcome?.hash));
  const { stdout } = await execFile(process.execPath, [fileURLToPath(file)], {
    env: { ...process.env, SEED: '3' },
  });
  elsewhere.push(/hash: '(\w+)'/.exec(stdout)?.[1]);
  t.strictSame(elsewhere, [first[0]?.hash, first[0]?.hash], 'in a worker, in another process');
});
