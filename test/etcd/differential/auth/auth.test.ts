/**
 * Differential test of authentication: sends the same requests as the same users to kvorum and to
 * etcd, and compares each response field by field. Needs an installed etcd.
 *
 * SEQUENCES=10000 sets the number of sequences. SEED=n replays the sequence of a printed seed.
 */

import { isDeepStrictEqual } from 'node:util';
import t, { type Test } from 'tap';
import { createRandom, generateSeed } from '../../../../src/base/random.ts';
import { grpcCaller, jsonCaller } from '../../../support/differential/auth/caller.ts';
import { FIXED } from '../../../support/differential/auth/fixed.ts';
import { generateAuth } from '../../../support/differential/auth/generate.ts';
import { AuthSide, type AuthStep } from '../../../support/differential/auth/side.ts';
import type { Json } from '../../../support/differential/etcd-json.ts';
import { Servers } from '../../../support/differential/servers.ts';
import { shrink } from '../../../support/differential/shrink.ts';
import { show } from '../../../support/differential/steps.ts';
import { keepTemporaryFilesInMemory } from '../../../support/memory-directory.ts';
import { needs } from '../../../support/requirements.ts';

/** The number of random sequences, half over JSON and half over gRPC. */
const SEQUENCES = Number(process.env.SEQUENCES ?? 40);

/** The cheapest password hashes. */
const FLAGS = ['--bcrypt-cost', '4'];

type Difference = { readonly step: AuthStep; readonly answers: readonly Json[] };

/** Resets the servers, runs a sequence and returns the first difference. */
async function findDifference(
  sides: readonly AuthSide[],
  sequence: readonly AuthStep[],
): Promise<Difference | undefined> {
  await Promise.all(sides.map((side) => side.reset()));
  for (const step of sequence) {
    const answers = await Promise.all(sides.map((side) => side.ask(step)));
    if (!isDeepStrictEqual(answers[0], answers[1])) return { step, answers };
  }
  return undefined;
}

/** Returns the error that each side responded with. */
function errorsOf(difference: Difference | undefined): readonly unknown[] | undefined {
  return difference?.answers.map(({ error }) => error);
}

/**
 * Removes steps as long as the same errors result. Removing the steps that enable authentication
 * would otherwise expose unrelated differences.
 */
async function shrinkAlike(sides: readonly AuthSide[], whole: readonly AuthStep[]) {
  const errors = errorsOf(await findDifference(sides, whole));
  return shrink(whole, async (smaller) => {
    const found = errorsOf(await findDifference(sides, smaller));
    return found !== undefined && isDeepStrictEqual(found, errors);
  });
}

/** @param name the name of the sequence, or the seed that generates it */
async function report(
  t: Test,
  sides: readonly AuthSide[],
  name: string,
  whole: readonly AuthStep[],
  found: Difference,
): Promise<void> {
  // A difference that depends on timing does not recur while the sequence shrinks.
  t.comment(`first difference: ${JSON.stringify(found)}`);
  const smallest = await shrinkAlike(sides, whole);
  for (const step of smallest) t.comment(show(step));
  const [ours, theirs] = (await findDifference(sides, smallest))?.answers ?? [];
  t.comment(`kvorum: ${ours && show(ours)}`);
  t.comment(`etcd: ${theirs && show(theirs)}`);
  t.fail(name);
}

async function compare(t: Test, open: typeof jsonCaller, { kvorum, etcd }: Servers): Promise<void> {
  const sides = [kvorum, etcd].map(({ port }) => new AuthSide(open(port)));
  t.teardown(() => {
    for (const side of sides) side.close();
  });
  for (const [name, sequence] of Object.entries(FIXED)) {
    const found = await findDifference(sides, sequence);
    if (found !== undefined) return report(t, sides, name, sequence, found);
  }
  const { SEED } = process.env;
  const first = SEED === undefined ? generateSeed() : Number(SEED);
  const end = first + (SEED === undefined ? Math.ceil(SEQUENCES / 2) : 1);
  t.comment(`seeds ${first} to ${end - 1}`);
  for (let seed = first; seed < end; seed += 1) {
    const sequence = generateAuth(createRandom(seed), etcd.version.startsWith('3.4.'));
    const found = await findDifference(sides, sequence);
    if (found !== undefined) return report(t, sides, `SEED=${seed}`, sequence, found);
  }
  t.pass(`${end - first} sequences`);
}

keepTemporaryFilesInMemory();
t.setTimeout(360_000 + SEQUENCES * 2_000);
t.test('auth responses match those of etcd', needs('etcd'), async (t) => {
  const servers = await Servers.start(t, 3, FLAGS);
  for (const [name, open] of Object.entries({ JSON: jsonCaller, gRPC: grpcCaller })) {
    await t.test(name, (t) => compare(t, open, servers));
  }
});
