/** Runs 10,000 fuzzer cases, and checks that the fuzzer detects deliberate faults. */

import { resolve } from 'node:path';
import t from 'tap';
import { Child } from '../support/child.ts';
import { CANARIES, type Canary } from '../support/fuzz/canaries.ts';
import { createTallies, type Finding, runCase } from '../support/fuzz/cases.ts';
import type { Target } from '../support/fuzz/target.ts';
import { TARGETS } from '../support/fuzz/targets.ts';

const SEED = 20_260;
const CASES = 10_000;

async function findIn(targets: readonly Target[], count: number): Promise<Finding[]> {
  const tallies = createTallies(targets);
  const findings: Finding[] = [];
  for (let number = 0; number < count; number += 1) {
    const finding = await runCase(targets, SEED, number, tallies);
    if (finding !== undefined) findings.push(finding);
  }
  return findings;
}

t.test('every decoder accepts valid input and fails only with expected errors', async (t) => {
  const tallies = createTallies(TARGETS);
  for (let number = 0; number < CASES; number += 1) {
    const finding = await runCase(TARGETS, SEED, number, tallies);
    if (finding === undefined) continue;
    t.fail(`${finding.target}: ${finding.why}: ${finding.input.toString('hex')}`);
  }
  for (const [slot, { cases, read }] of tallies.entries()) {
    t.ok(cases >= CASES / TARGETS.length - 1, TARGETS[slot]!.name);
    t.ok(read > 0, `${TARGETS[slot]!.name} reads some`);
  }
});

for (const [name, why] of [
  ['crash', /RangeError/],
  ['reject', /a canary/],
  ['refuse', /valid input is refused/],
] as const) {
  t.test(`the fuzzer detects a faulty decoder: ${name}`, async (t) => {
    const findings = await findIn([CANARIES[name]], 100);
    t.ok(findings.length > 0);
    for (const finding of findings) t.match(finding.why, why);
  });
}

function runMain(canary: Canary, environment: Readonly<Record<string, string>>) {
  const main = [process.execPath, resolve(import.meta.dirname, '../programs/fuzz.ts')];
  return new Child(main, { environment: { SEED: '1', ...environment, CANARY: canary } }).outcome();
}

t.test('the fuzzer detects a decoder that hangs', async (t) => {
  // The first two cases of this seed are valid.
  const environment = { SEED: '195', CASES: '100', PATIENCE_MS: '3000' };
  const { output, code } = await runMain('hang', environment);
  t.match(output, /^case 2 of seed 195 hangs$/m);
  t.equal(code, 1);
});

t.test('the fuzzer detects a decoder that leaks memory', async (t) => {
  const { output, code } = await runMain('grow', { CASES: '800', BATCH: '10' });
  t.match(output, /memory grew by \d+ MiB/);
  t.equal(code, 1);
});

t.test('a case can be reproduced from its seed and number', async (t) => {
  const [first] = await findIn([CANARIES.crash], 100);
  const again = await runCase([CANARIES.crash], SEED, first!.number, createTallies(TARGETS));
  t.strictSame(again?.input, first!.input);
});
