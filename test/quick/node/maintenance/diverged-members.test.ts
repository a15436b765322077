/** Which members have diverged, given the hashes that they report. */

import t from 'tap';
import { divergedMembers } from '../../../../src/node/maintenance/diverged-members.ts';

/** One report per member: a letter for its hash or `-` for none, then a compact revision digit. */
function judge(voterCount: number, reports: string, isOvertaken = false): readonly number[] {
  const heard = new Map(
    reports.split(' ').flatMap((report, id) => {
      if (report === '-') return [];
      const compactRevision = Number(report[1] ?? 0);
      return [[id, { revision: 9, compactRevision, hash: report.charCodeAt(0) }] as const];
    }),
  );
  return divergedMembers(
    { voters: Array.from({ length: voterCount }, (_, id) => id) },
    heard,
    isOvertaken,
  );
}

const cases: readonly (readonly [name: string, voters: number, reports: string, odd: number[]])[] =
  [
    ['no member differs', 3, 'a a a', []],
    ['one of three differs', 3, 'a b a', [1]],
    ['the first to report differs', 3, 'b a a', [0]],
    ['two differ, and the third has not reported', 3, 'a b -', []],
    ['a majority agrees before all have reported', 3, 'a a -', []],
    ['a majority agrees, one differs, two have not reported', 5, 'a a a b -', [3]],
    ['two of five differ', 5, 'a b a b a', [1, 3]],
    ['two against two, and one has not reported', 5, 'a a b b -', []],
    ['each of three differs', 3, 'a b c', [0, 1, 2]],
    ['each of two differs', 2, 'a b', [0, 1]],
    ['no majority is possible any more', 5, 'a a b b c', [0, 1, 2, 3, 4]],
    ['no majority is possible, whatever the last reports', 5, 'a b c d -', [0, 1, 2, 3]],
    ['a learner differs from the voters', 3, 'a a a b', [3]],
    ['a learner does not make a majority', 3, 'a b - b', []],
    ['a member with another compact revision differs', 3, 'a a a1', [2]],
    ['another compact revision breaks no tie', 3, 'a b a1', [0, 1, 2]],
    ['a single member never differs', 1, 'a', []],
    ['a learner differs from a single voter', 1, 'a b', [1]],
  ];
for (const [name, voterCount, reports, odd] of cases) {
  t.test(`${name}: ${reports}`, async (t) => {
    t.strictSame(judge(voterCount, reports), odd);
  });
}

t.test('after a compaction overtook the check, only equal compact revisions compare', async (t) => {
  t.strictSame(judge(3, 'a a b1', true), []);
  t.strictSame(judge(3, 'a b a1', true), [], 'the third may still break the tie');
  t.strictSame(judge(5, 'a a a b c1', true), [3]);
});

t.test('another revision is a difference even if the hashes cannot be compared', async (t) => {
  const state = { revision: 1_009, compactRevision: 1_009, hash: 1 };
  const reports = new Map([state, state, { revision: 9, compactRevision: 0, hash: 2 }].entries());
  for (const isOvertaken of [false, true]) {
    t.strictSame(divergedMembers({ voters: [0, 1, 2] }, reports, isOvertaken), [2]);
  }
});
