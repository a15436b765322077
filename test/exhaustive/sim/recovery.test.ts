/**
 * Runs clusters through combined losses of data, restores, forces and upgrades, in simulated time,
 * and follows the advice of `kvorum diagnose`.
 * `make sim RECOVERY=1 SEEDS=n` runs more seeds, and `make sim RECOVERY=1 SEED=n` reports one.
 */

import t from 'tap';
import { ACCIDENTS } from '../../support/sim/recovery/accidents.ts';
import { DISK_ACCIDENTS } from '../../support/sim/recovery/disk-accidents.ts';
import { OPENINGS } from '../../support/sim/recovery/openings.ts';
import { UndetectableCase } from '../../support/sim/recovery/properties.ts';
import {
  generateVariant,
  type RecoveryOutcome,
  runRecovery,
} from '../../support/sim/recovery/run.ts';
import { SimFailure, sumOf } from '../../support/sim/run-seed.ts';

/** The suite runs seeds 1 to this. */
const SEEDS = 200;

/** Events, other than the accidents themselves, that must occur in at least one of the seeds. */
const EXPECTED_EVENTS = [
  ...['history founded', 'history restored', 'history forced', 'member joins a forced one'],
  'history begins after all have answered',
  ...['member joins', 'member removed', 'upgrade', 'volume returns'],
  ...['learner joins', 'member joins a copy', 'forgotten machine returns', 'automatic restore'],
  ...[
    'cluster begins with a restore',
    'diagnosis with several timelines',
    'diagnosis with a password',
  ],
  ...['option followed: start', 'option followed: force', 'option followed: restore'],
  ...['exit: member-removed', 'exit: directory-replaced'],
  ...['exit: log-foreign', 'exit: log-rolled-back', 'disks of one run are mixed'],
  ...['right disk returns', 'other disk is given up'],
  ...['log: member stopped serving', 'log: WAL lost, continuing from the store'],
  ...['log: data directory was rolled back', 'log: rejoining the cluster without a vote'],
  ...['last copy destroyed by a fault', UndetectableCase.Unwitnessed, UndetectableCase.RolledBack],
];

/** Seeds beyond SEEDS that have revealed a fault, without a variant. */
const REGRESSIONS = new Map([
  [221, 'one of two restores of a backup has never run'],
  [331, 'only a set-aside copy shows that two histories are related'],
  [340, 'a majority was rolled back to fewer voters, and one member has neither WAL nor data'],
  [2408, 'a removed machine has founded a cluster of its own'],
  [2522, 'a rolled-back majority has lost the addition of two members'],
  [2541, 'a snapshot is on a branch that lacks a member'],
  [2925, 'a rolled-back sole voter has given its ids to other machines'],
  [3750, 'an empty directory has the id of a restored cluster that is gone'],
  [4655, 'only a learner holds its own addition, and does not know that it is committed'],
]);

/** The same for seeds that need their variant. */
const VARIANT_REGRESSIONS = new Map([
  [461, 'removed members were rolled back, and have elected a leader'],
  [571, 'a stopped automatic restore has never had a leader'],
  [1081, 'a copy that has stopped as rolled back has a write of its own'],
  [1132, 'followers still name a leader that has lost its majority'],
  [1202, 'members of a cluster without writes have other ids in the first cluster'],
  [1231, 'a follower with another log keeps a leader in office that cannot commit'],
  [1383, 'a member with another log has lost its leader'],
  [1741, 'a member runs an older release than its successor admits'],
  [3090, 'only a conflict marker shows that a timeline is the successor'],
]);

/** The same for seeds that also need their accident of a single disk. */
const DISK_REGRESSIONS = new Map([
  [373, 'a rolled-back cluster has begun another timeline, which is still empty'],
  [1066, 'a restore that has waited does not replace the old cluster at once'],
  [1092, 'a restored member waits again after a restart'],
  [1098, 'a stopped leader of another history had the same id and term'],
  [1487, 'two leaders have opened their timelines at the same time'],
  [1679, 'a grown copy was forced from a restore that had never had a leader'],
  [1703, 'a rolled-back leader has followers that its cluster has removed'],
  [1773, 'a force that has stopped with a conflict has skipped more revisions than a later one'],
]);

t.setTimeout(1_200_000);

t.test('no combination of accidents violates a recovery rule', async (t) => {
  const outcomes: RecoveryOutcome[] = [];
  for (let seed = 1; seed <= SEEDS; seed += 1) {
    try {
      outcomes.push(await runRecovery(seed));
    } catch (error) {
      if (!(error instanceof SimFailure)) throw error;
      t.fail(`make sim RECOVERY=1 SEED=${seed}`, { cause: error });
      t.comment(error.report);
    }
  }
  // Guard against vacuous runs, which would pass too.
  const counts = sumOf(outcomes.map((outcome) => outcome.counts));
  t.ok((counts['write acknowledged'] ?? 0) > 10 * SEEDS, 'writes are acknowledged');
  for (const name of [
    ...Object.keys({ ...ACCIDENTS, ...DISK_ACCIDENTS, ...OPENINGS }),
    ...EXPECTED_EVENTS,
  ]) {
    t.ok((counts[name] ?? 0) > 0, `happens: ${name}`);
  }
});

t.test('a member stops when rollbacks have split its cluster', async (t) => {
  const options = { accidents: ['rollback', 'copy runs instead'], variant: {} };
  for (const seed of [2, 12]) {
    const { counts } = await runRecovery(seed, options);
    t.ok((counts['log: member stopped serving'] ?? 0) > 0, `seed ${seed}`);
  }
});

t.test('the rules and the advice hold in the seeds that once broke them', async (t) => {
  for (const [seed, situation] of REGRESSIONS)
    await t.resolves(runRecovery(seed, { variant: {} }), situation);
  for (const [seed, situation] of VARIANT_REGRESSIONS) {
    const variant = { ...generateVariant(seed), diskAccident: undefined };
    await t.resolves(runRecovery(seed, { variant }), situation);
  }
  for (const [seed, situation] of DISK_REGRESSIONS) await t.resolves(runRecovery(seed), situation);
});

t.test('a seed gives the same run in any order', async (t) => {
  const options = { accidents: ['restore', 'force', 'wipe', 'membership change'] };
  const seeds = [1, 2, 3, 4, 5];
  const runAll = async (order: readonly number[]): Promise<RecoveryOutcome[]> => {
    const outcomes: RecoveryOutcome[] = [];
    for (const seed of order) outcomes.push(await runRecovery(seed, options));
    return outcomes;
  };
  const first = await runAll(seeds);
  t.strictSame((await runAll(seeds.toReversed())).reverse(), first);
  t.equal(new Set(first.map(({ hash }) => hash)).size, seeds.length);
});
