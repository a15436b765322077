/**
 * Differential test: sends the same request sequences to kvorum and to etcd, and compares each
 * response field by field. Needs an installed etcd.
 *
 * SEQUENCES=10000 sets the number of sequences. SEED=n replays the sequence of a printed seed.
 * PROTOCOL=client, json or grpc selects one protocol.
 */

import t, { type Test } from 'tap';
import { createRandom, generateSeed } from '../../../src/base/random.ts';
import { FIXED, NEVER_COMPACTED } from '../../support/differential/fixed.ts';
import { generate } from '../../support/differential/generate.ts';
import { Lane, PROTOCOLS, type Protocol } from '../../support/differential/lane.ts';
import { type Difference, runSequence } from '../../support/differential/run.ts';
import { Servers } from '../../support/differential/servers.ts';
import { shrink, smallerTransactionsOf } from '../../support/differential/shrink.ts';
import { type Sequence, show, showSequence } from '../../support/differential/steps.ts';
import { needs } from '../../support/requirements.ts';

/**
 * The size of kvorum's cluster in each pair of servers. The pairs run concurrently, because each
 * often waits for etcd's watches. The protocols share them, because a node's first requests cost
 * several times the CPU time of later ones.
 */
const SIZES = [1, 1, 3, 3] as const;

/**
 * The pairs that each protocol uses. The first runs the fixed sequences, and differs per protocol
 * because one of those needs new stores. Only the library's sequences restart the node, so half of
 * its pairs have a sole member, which must recover from its own disk.
 */
const PAIRS = { client: [0, 1, 2, 3], json: [2, 3], grpc: [3, 2] } as const;

/** Random sequences. */
const SEQUENCES = Number(process.env.SEQUENCES ?? 600);

/** The share of the sequences per protocol. JSON and gRPC add only their encoding. */
const PARTS: Readonly<Record<Protocol, number>> = { client: 0.7, json: 0.15, grpc: 0.15 };

/** The timeout for all sequences together. */
const TIMEOUT_MS = 480_000 + SEQUENCES * 600;

async function compare(t: Test, lanes: readonly Lane[], part: number): Promise<void> {
  for (const [name, sequence] of Object.entries(FIXED)) {
    tell(t, name, await lanes[0]!.difference(sequence));
  }
  const { SEED } = process.env;
  const first = SEED === undefined ? generateSeed() : Number(SEED);
  const end = first + (SEED === undefined ? Math.ceil(SEQUENCES * part) : 1);
  t.comment(`seeds ${first} to ${end - 1}`);
  let next = first;
  let isFailing = false;
  await Promise.all(
    lanes.map(async (lane) => {
      while (next < end && !isFailing) {
        const seed = next;
        next += 1;
        const found = await lane.difference(generate(createRandom(seed)));
        if (found === undefined) continue;
        isFailing = true;
        await report(t, lane, seed, found);
      }
    }),
  );
  if (!isFailing) t.pass(`${end - first} sequences`);
}

async function report(t: Test, lane: Lane, seed: number, first: Difference): Promise<void> {
  const whole = generate(createRandom(seed));
  const isFailing = async (sequence: Sequence): Promise<boolean> =>
    (await lane.difference(sequence)) !== undefined;
  if (!(await isFailing(whole))) {
    tell(t, `SEED=${seed} differed once and not again`, first);
    return;
  }
  const sequence = await shrink(whole, isFailing, smallerTransactionsOf);
  t.comment(showSequence(sequence));
  tell(t, `SEED=${seed}`, (await lane.difference(sequence)) ?? first);
}

/** Fails the test if there is a difference, and prints it readably. */
function tell(t: Test, name: string, difference: Difference | undefined): void {
  if (difference === undefined) {
    t.pass(name);
    return;
  }
  const { slot, what, answers } = difference;
  const [ours = '', theirs = ''] = answers.map(show);
  t.comment(`step ${slot}: ${what}`);
  t.comment(`kvorum: ${ours}`);
  t.comment(`etcd: ${theirs}`);
  t.fail(name);
}

t.setTimeout(TIMEOUT_MS);
t.test('kvorum responds as etcd does', needs('etcd'), async (t) => {
  const protocols = PROTOCOLS.filter((each) => (process.env.PROTOCOL ?? each) === each);
  const pairs = await Promise.all(SIZES.map((size) => Servers.start(t, size)));
  for (const protocol of protocols) {
    await t.test(`on stores that were never compacted: ${protocol}`, async (t) => {
      const { sides } = new Lane(t, protocol, pairs[PAIRS[protocol][0]]!);
      tell(t, 'no difference', await runSequence(sides, NEVER_COMPACTED));
    });
  }
  for (const protocol of protocols) {
    await t.test(`in fixed and random sequences: ${protocol}`, (t) => {
      const lanes = PAIRS[protocol].map((at) => new Lane(t, protocol, pairs[at]!));
      return compare(t, lanes, PARTS[protocol]);
    });
  }
});
