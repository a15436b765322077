/**
 * Differential test of `/v2/keys`: sends the same requests to kvorum and to etcd, and compares the
 * headers and fields of each response. Needs an installed etcd that has the v2 API.
 *
 * SEQUENCES=10000 sets the number of sequences. SEED=n replays the sequence of a printed seed.
 */

import { inspect } from 'node:util';
import t, { type Test } from 'tap';
import { createRandom, generateSeed } from '../../../../src/base/random.ts';
import { startEtcdProcess } from '../../../support/conformance/servers.ts';
import { shrink } from '../../../support/differential/shrink.ts';
import { startSubjectNode } from '../../../support/differential/subject-node.ts';
import { FIXED } from '../../../support/differential/v2/fixed.ts';
import { generateV2 } from '../../../support/differential/v2/generate.ts';
import { findV2Difference } from '../../../support/differential/v2/run.ts';
import { V2Side } from '../../../support/differential/v2/side.ts';
import { showV2Sequence, type V2Sequence } from '../../../support/differential/v2/steps.ts';
import { needs } from '../../../support/requirements.ts';

/** Random sequences. */
const SEQUENCES = Number(process.env.SEQUENCES ?? 60);

/** The timeout for all sequences together. */
const TIMEOUT_MS = 240_000 + SEQUENCES * 2_000;

/** Starts both, kvorum first; they end with the test. */
async function open(t: Test): Promise<readonly V2Side[]> {
  const [{ port }, etcd] = await Promise.all([
    startSubjectNode(t, 3),
    startEtcdProcess(t, ['--enable-v2=true']),
  ]);
  const sides = [new V2Side(port), new V2Side(etcd.port)];
  t.teardown(() => {
    for (const side of sides) side.close();
  });
  return sides;
}

/** Fails with the smallest sequence that shows a difference. */
async function report(t: Test, sides: readonly V2Side[], name: string, whole: V2Sequence) {
  const isFailing = async (sequence: V2Sequence): Promise<boolean> =>
    (await findV2Difference(sides, sequence)) !== undefined;
  const smallest = await shrink(whole, isFailing);
  const difference = await findV2Difference(sides, smallest);
  t.comment(showV2Sequence(smallest));
  t.comment(`step ${difference?.slot}: ${difference?.what}`);
  const [ours, theirs] = difference?.answers ?? [];
  t.comment(`kvorum: ${inspect(ours, { depth: 40 })}`);
  t.comment(`etcd: ${inspect(theirs, { depth: 40 })}`);
  t.fail(name);
}

t.setTimeout(TIMEOUT_MS);
t.test('kvorum responds to v2 requests as etcd does', needs('etcd'), async (t) => {
  const sides = await open(t);
  for (const [name, sequence] of Object.entries(FIXED)) {
    if ((await findV2Difference(sides, sequence)) === undefined) t.pass(name);
    else await report(t, sides, name, sequence);
  }
  const { SEED } = process.env;
  const first = SEED === undefined ? generateSeed() : Number(SEED);
  const end = first + (SEED === undefined ? SEQUENCES : 1);
  t.comment(`seeds ${first} to ${end - 1}`);
  for (let seed = first; seed < end; seed += 1) {
    const whole = generateV2(createRandom(seed));
    if ((await findV2Difference(sides, whole)) === undefined) continue;
    return report(t, sides, `SEED=${seed}`, whole);
  }
  t.pass(`${end - first} sequences`);
});
