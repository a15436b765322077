/** Which of two histories with one cluster id gives way, and when two members differ at all. */

import t from 'tap';
import { Relation } from '../../../include/node.ts';
import { generationOf } from '../../../src/node/standing/evidence.ts';
import {
  areForeign,
  NOT_INTRODUCED,
  withEvidence,
} from '../../../src/node/standing/introductions.ts';
import { judgeRival, Verdict } from '../../../src/node/standing/verdict.ts';

const { Continue, Rejoin, Rival, Superseded } = Verdict;

/** Returns the introduction of a member with data that lists its peer and has no majority. */
function side(cluster, evidence = {}, more = {}) {
  const plain = withEvidence({ ...NOT_INTRODUCED, incarnation: cluster * 10, cluster }, false);
  return { ...plain, ...more, evidence: { ...plain.evidence, commitIndex: 9, ...evidence } };
}

const serving = { hasMajority: true };
const blank = { isBlank: true };
const unlisted = { relation: Relation.Unknown };
const forced = { relation: Relation.Removed, ancestors: [{ history: 1, index: 5 }] };

const meetings = [
  [
    'a wiped founder with writes meets a former peer',
    serving,
    { ...serving, ...unlisted },
    Continue,
    Rival,
  ],
  [
    'a wiped founder meets a peer without a majority',
    {},
    { ...serving, ...unlisted },
    Continue,
    Rival,
  ],
  [
    'a wiped founder has stored nothing',
    {},
    { ...serving, ...unlisted, ...blank },
    Continue,
    Rejoin,
  ],
  ['a forgotten member meets a cluster with writes', {}, serving, Rival, Continue],
  ['a survivor meets a new cluster without writes', {}, { ...serving, ...blank }, Continue, Rejoin],
  [
    'a member without writes meets a new cluster',
    blank,
    { ...serving, ...blank },
    Rejoin,
    Continue,
  ],
  ['two majorities meet', serving, serving, Rival, Rival],
  ['neither side has a majority', {}, {}, Continue, Continue],
  ['an old member meets the forced cluster', {}, { ...serving, ...forced }, Superseded, Continue],
  [
    'the forced member did not know the old one',
    {},
    { ...serving, ...forced, ...unlisted },
    Superseded,
    Continue,
  ],
  ['a member is forced beside a working majority', serving, forced, Continue, Rival],
  [
    'both the old and the forced cluster work',
    serving,
    { ...serving, ...forced },
    Superseded,
    Rival,
  ],
  ['a forced member has not started to lead', {}, forced, Continue, Continue],
  [
    'a stopped member stops nobody',
    { isStopped: true },
    { ...serving, ...unlisted },
    Continue,
    Continue,
  ],
];
for (const [name, first, second, ...expected] of meetings) {
  t.test(`${name}: ${expected.join(' and ')}`, async (t) => {
    const [a, b] = [side(1, first), side(2, second)];
    t.ok(areForeign(a, b));
    t.strictSame([judgeRival(a, b), judgeRival(b, a)], expected);
  });
}

t.test('a recorded incarnation does not make two histories one', async (t) => {
  t.ok(areForeign(side(1, {}, { recorded: 20 }), side(2)));
  const upgraded = { isUpgraded: true };
  t.notOk(areForeign(side(1, {}, { recorded: 20 }), side(2, {}, upgraded)), 'unless renumbered');
  t.ok(areForeign(side(1, {}, { recorded: 20 }), side(2, forced, upgraded)), 'but not by a force');
});

t.test('every change of the members raises the generation', async (t) => {
  const steps = [
    [1, [0], [], []],
    [2, [0], [], [1]],
    [2, [0, 1], [0], []],
    [3, [0, 1], [], [2]],
    [3, [0, 1], [], []],
    [3, [1], [], []],
  ].map(([nextId, voters, outgoing, learners]) =>
    generationOf({ voters, outgoing, learners, roster: { nextId, members: [] } }),
  );
  for (let slot = 1; slot < steps.length; slot += 1) t.ok(steps[slot] > steps[slot - 1]);
});
