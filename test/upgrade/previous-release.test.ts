/**
 * Runs the previous release's commands, routes and library exports on that release and on today's
 * source. A difference in status, output or stored result fails, unless it only adds something.
 */

import { isDeepStrictEqual } from 'node:util';
import t from 'tap';
import { PROGRAM } from '../support/program.ts';
import { PREVIOUS } from '../support/released/releases.ts';
import { commandCases } from '../support/upgrade/comparison/commands.ts';
import { differences, parseOutput, reworded } from '../support/upgrade/comparison/differences.ts';
import { libraryCases } from '../support/upgrade/comparison/library.ts';
import { routeCases } from '../support/upgrade/comparison/routes.ts';
import { type Case, createStage, type Result } from '../support/upgrade/comparison/stage.ts';
import { needsHistory, ROOT, unpackRelease } from '../support/upgrade/releases.ts';

/** The cases whose result has changed on purpose, and why the old one was wrong. */
const CORRECTED: readonly (readonly [cases: RegExp, reason: string])[] = [
  [/downgrade( enable| validate|\(\))/, 'the only target is the previous release'],
  [/^app: (quota list|rate-limit list|quotas\(\)|GET \/ui\/limits)/, 'a user reads its own limits'],
  [/^app: GET \/ui\/cluster$/, 'only the root role sees the backup target'],
];

/** The texts that have changed on purpose. The rest of these cases' results is still compared. */
const REWORDED: readonly (readonly [cases: RegExp, old: RegExp, now: string])[] = [
  [
    /^exports of kvorum$/,
    /support quotas and rate limits: delete them first/,
    'support more than 1000 quotas or 256 rate limits: delete the others first',
  ],
  [
    /^exports of kvorum$/,
    /at most 1000 quotas and 256 rate limits/,
    'at most 3000 quotas and 3000 rate limits (1000 and 256 during an upgrade from 0.11 or a ' +
      'downgrade)',
  ],
];

/** The files that some cases now write too. The rest of their files is still compared. */
const NEW_FILES: readonly (readonly [cases: RegExp, path: string])[] = [
  [/(backup|snapshot) restore /, 'new/history'],
];

/** What has no case that succeeds, so that only its errors are compared. */
const ONLY_ERRORS = [
  // They need a second running member, or Kubernetes.
  ...['member promote', 'promoteMember()', 'member scale', 'POST /v3/cluster/member/promote'],
  'gRPC /etcdserverpb.Cluster/MemberPromote',
  // They take many seconds, and write a varying number of revisions.
  ...['check perf', 'check datascale', 'backup drill'],
  // A session's ID is a log index, which varies.
  'session end',
];

t.setTimeout(900_000);

function compare({ noise = 'none' }: Case, old: Result, now: Result): string[] {
  const exact = ({ status, changed }: Result) => ({ status, changed });
  const printed = ({ stored: _, ...rest }: Result) => rest;
  return [
    ...differences(exact(old), exact(now), 'none'),
    ...differences(printed(old), printed(now), noise),
    ...differences(old.stored, now.stored, noise === 'none' ? noise : 'figures', 'stored'),
  ].filter((each, at, all) => all.indexOf(each) === at);
}

t.test('the comparison accepts additions, and nothing else', async (t) => {
  const count = (old: string, now: string): number =>
    differences(parseOutput(old), parseOutput(now), 'none').length;
  t.equal(count('{"a":[1]}\n', '{"b":2,"a":[1]}\n'), 0);
  t.equal(count('a\nb\n', 'a\nnew\nb\n'), 0);
  for (const now of ['{"a":[2]}', '{"a":["1"]}', '{"a":[1,1]}', '{"b":[1]}', '{"a":[1]}\n', 'a']) {
    t.equal(count('{"a":[1]}', now), 1, now);
  }
  for (const now of ['b\na\n', 'a\n', 'a\nb', 'a \nb\n']) t.equal(count('a\nb\n', now), 1, now);
});

t.test(`today's results are those of ${PREVIOUS}`, needsHistory(), async (t) => {
  const previous = await unpackRelease(PREVIOUS);
  const isCorrected = ({ name }: Case): boolean => CORRECTED.some(([cases]) => cases.test(name));
  const cases = [
    ...(await commandCases(previous.directory)),
    ...(await routeCases(PREVIOUS)),
    ...(await libraryCases(previous.directory)),
    // A corrected case may write more or less, which would shift the revisions of later ones.
  ].sort((a, b) => Number(isCorrected(a)) - Number(isCorrected(b)));
  const stage = await createStage(t, previous);
  const old = await stage.play(previous, cases);
  const now = await stage.play({ directory: ROOT, program: PROGRAM }, cases);
  t.comment(`${cases.length} cases`);

  for (const [pattern, text, replacement] of REWORDED) {
    const before = [...old];
    for (const [at, { name }] of cases.entries()) {
      if (pattern.test(name)) old[at] = reworded(old[at]!, text, replacement);
    }
    t.notOk(isDeepStrictEqual(old, before), `${PREVIOUS} prints ${text}`);
  }
  for (const [at, { name }] of cases.entries()) {
    const { stored } = now[at]!;
    const isNew = ({ path }) => NEW_FILES.some(([of, own]) => of.test(name) && own === path);
    if (stored?.files) stored.files = stored.files.filter((file) => !isNew(file));
  }
  const differing = cases
    .map((each, at) => ({ ...each, found: compare(each, old[at]!, now[at]!) }))
    .filter(({ found }) => found.length > 0);
  for (const { name, found } of differing.filter((each) => !isCorrected(each))) {
    t.fail(name, { found });
  }
  for (const [pattern, reason] of CORRECTED) {
    t.ok(
      differing.some(({ name }) => pattern.test(name)),
      `still differs: ${reason}`,
    );
  }
  const failing = new Set(cases.map(({ subject }) => subject));
  for (const [at, { subject }] of cases.entries()) if (old[at]!.isSuccess) failing.delete(subject);
  t.strictSame([...failing].sort(), ONLY_ERRORS.toSorted(), 'the others have succeeded');
});
