/** Which of two histories with one cluster id gives way, and when two members differ at all. */

import t from 'tap';
import { Relation } from '../../../../include/node.ts';
import { generationOf } from '../../../../src/node/standing/evidence.ts';
import { areForeign } from '../../../../src/node/standing/introductions.ts';
import { judgeRival, Verdict } from '../../../../src/node/standing/verdict.ts';
import { PLAIN_INTRODUCTION } from '../../../support/rpc/introduction.ts';

const { Continue, Rejoin, Rival, Superseded } = Verdict;

/** Returns the introduction of a member with data that lists its peer and has no majority. */
function side(cluster, evidence = {}, more = {}) {
  const plain = { ...PLAIN_INTRODUCTION, incarnation: cluster * 10, cluster };
  return { ...plain, ...more, evidence: { ...plain.evidence, commitIndex: 9, ...evidence } };
}

const serving = { hasMajority: true };
const blank = { isBlank: true };
const unlisted = { relation: Relation.Unknown };
const forced = { relation: Relation.Removed, ancestors: [{ history: 1, index: 5 }] };

const sole = {};
const several = { hasSeveralVoters: true };
const inPlace = { isInMembersPlace: true };
const outnumbered = { ...several, isOutnumbered: true };
const claimed = { ...several, isInPeersCluster: true, isRestored: false };
const grown = { ...serving, generation: 10 };
const initial = { ...serving, generation: 6 };
const restored = { isAcrossRestore: true };
const automatic = { ...claimed, ...restored, isRestored: true, isAutoRestored: true };
const manual = { ...restored, isRestored: true };
const byOperator = { ...forced, isManual: true };
const seeded = { ancestors: [{ history: 3, index: 5 }] };
const twiceSeeded = { ancestors: [...seeded.ancestors, { history: 4, index: 7 }] };
const provisional = { ...restored, isProvisional: true };

// Each side has its evidence, what it knows of the meeting, and the expected verdict.
const meetings = {
  'a wiped founder with writes meets a former peer': [
    [serving, several, Continue],
    [{ ...serving, ...unlisted }, sole, Rival],
  ],
  'a wiped founder meets a peer without a majority': [
    [{}, several, Continue],
    [{ ...serving, ...unlisted }, sole, Rival],
  ],
  'a wiped founder has stored nothing': [
    [{}, several, Continue],
    [{ ...serving, ...unlisted, ...blank }, sole, Rejoin],
  ],
  'a forgotten member finds a cluster with writes in place of its peers': [
    [{}, outnumbered, Rival],
    [serving, several, Continue],
  ],
  'a forgotten member with an unknown id dials a cluster with writes': [
    [{}, outnumbered, Continue],
    [{ ...serving, ...unlisted }, several, Continue],
  ],
  'a forgotten sole voter answers a cluster that is holding an election': [
    [{}, { ...several, ...inPlace }, Continue],
    [serving, sole, Continue],
  ],
  'a survivor meets a new cluster without writes': [
    [{}, outnumbered, Continue],
    [{ ...serving, ...blank }, several, Rejoin],
  ],
  'a working majority lists a member of a cluster without writes under another id': [
    [serving, several, Continue],
    [{ ...serving, ...blank }, { ...several, isListedUnderOtherId: true }, Rival],
  ],
  'a survivor lists a member of a cluster without writes under another id': [
    [{}, several, Continue],
    [{ ...serving, ...blank }, { ...several, isListedUnderOtherId: true }, Rejoin],
  ],
  'a member without writes meets a new cluster': [
    [blank, several, Rejoin],
    [{ ...serving, ...blank }, several, Continue],
  ],
  'two sole voters meet': [
    [serving, sole, Rival],
    [serving, sole, Rival],
  ],
  'two majorities of several voters meet': [
    [serving, several, Continue],
    [serving, several, Continue],
  ],
  'two wiped founders meet the majority of the five that their cluster had grown to': [
    [grown, several, Continue],
    [initial, claimed, Rival],
  ],
  'each of two majorities has recorded a member of the other': [
    [grown, claimed, Continue],
    [initial, claimed, Rival],
  ],
  'both have changed their members equally often': [
    [grown, claimed, Continue],
    [grown, claimed, Continue],
  ],
  'an automatically restored minority with writes meets the majority': [
    [grown, { ...several, ...restored }, Continue],
    [{ ...forced, ...initial }, automatic, Rival],
  ],
  'the old site returns to a cluster that an operator has restored': [
    [grown, { ...several, ...restored }, Continue],
    [{ ...forced, ...initial }, { ...automatic, isAutoRestored: false }, Continue],
  ],
  "an automatically restored minority's backup had an ancestor of its own": [
    [{ ...grown, ...seeded }, { ...several, ...restored, isRestored: true }, Continue],
    [{ ...initial, ancestors: [...seeded.ancestors, ...forced.ancestors] }, automatic, Rival],
  ],
  'wiped founders restore the file again, which names two histories': [
    [{ ...grown, ...twiceSeeded }, { ...several, isRestored: true }, Continue],
    [{ ...initial, ...twiceSeeded }, { ...claimed, isRestored: true }, Rival],
  ],
  'a cluster that was forced after a restore is dialled by a repetition of that restore': [
    [{ ...grown, ...seeded }, { ...several, isRestored: true }, Continue],
    [{ ...initial, ...twiceSeeded }, { ...claimed, isRestored: true }, Continue],
  ],
  'wiped founders of a restored cluster found another': [
    [{ ...grown, ...seeded }, { ...several, ...restored, isRestored: true }, Continue],
    [initial, { ...claimed, ...restored }, Rival],
  ],
  // A copy that was forced from that restore before its first leader shows the same evidence.
  'wiped founders restore the file from which their cluster was created': [
    [{ ...grown, ...seeded }, { ...several, isRestored: true }, Continue],
    [{ ...initial, ...seeded }, { ...claimed, isRestored: true }, Rival],
  ],
  'the old site returns to a cluster that was forced with a new member list': [
    [grown, several, Continue],
    [{ ...forced, ...initial }, { ...claimed, isRestored: true }, Continue],
  ],
  'a minority with writes meets a majority without any': [
    [{ ...grown, ...blank }, several, Rejoin],
    [initial, claimed, Continue],
  ],
  'a forced cluster is dialled by a copy of its ancestor': [
    [{ ...grown, ...seeded }, several, Continue],
    [{ ...initial, ...seeded }, claimed, Continue],
  ],
  'neither side has a majority': [
    [{}, outnumbered, Continue],
    [{}, sole, Continue],
  ],
  'an old member finds the forced cluster in place of a member': [
    [{}, { ...several, ...inPlace }, Superseded],
    [{ ...serving, ...forced }, sole, Continue],
  ],
  'the forced member did not know the old one': [
    [{}, { ...several, ...inPlace }, Superseded],
    [{ ...serving, ...forced, ...unlisted }, sole, Continue],
  ],
  'a member is forced beside a working majority': [
    [serving, { ...several, ...inPlace }, Continue],
    [forced, sole, Rival],
  ],
  'both the old and the forced cluster work': [
    [serving, { ...several, ...inPlace }, Superseded],
    [{ ...serving, ...forced }, sole, Continue],
  ],
  'the old cluster returns during an election of its successor': [
    [serving, { ...several, ...inPlace }, Continue],
    [forced, several, Continue],
  ],
  'a forced copy dials the cluster that it was taken from': [
    [serving, several, Continue],
    [{ ...serving, ...forced }, several, Continue],
  ],
  'a forced copy dials a member that has just restarted': [
    [{}, several, Continue],
    [{ ...serving, ...forced }, several, Continue],
  ],
  'a forced copy dials a single node': [
    [serving, sole, Continue],
    [{ ...serving, ...forced }, sole, Continue],
  ],
  'a forced member has not started to lead': [
    [{}, { ...several, ...inPlace }, Continue],
    [forced, sole, Continue],
  ],
  'the old cluster dials a restored single node that restarts': [
    [serving, { ...several, ...restored }, Continue],
    [forced, restored, Continue],
  ],
  'the old site finds a restored cluster in place of a member': [
    [serving, { ...several, ...restored, ...inPlace }, Superseded],
    [{ ...serving, ...byOperator }, { ...manual, reachesMajority: true }, Continue],
  ],
  'an unused automatic restore meets the cluster that still works': [
    [serving, { ...several, ...restored }, Continue],
    [{ ...serving, ...forced }, provisional, Rejoin],
  ],
  'an unused automatic restore that serves meets one old member': [
    [{}, { ...several, ...restored }, Continue],
    [{ ...serving, ...forced }, provisional, Continue],
  ],
  'a stopped member stops nobody': [
    [{ isStopped: true }, several, Continue],
    [{ ...serving, ...unlisted }, sole, Continue],
  ],
};
for (const [name, [first, second]] of Object.entries(meetings)) {
  t.test(`${name}: ${first[2]} and ${second[2]}`, async (t) => {
    const [a, b] = [side(1, first[0]), side(2, second[0])];
    t.ok(areForeign(a, b));
    const verdicts = [judgeRival(a, b, first[1]), judgeRival(b, a, second[1])];
    t.strictSame(verdicts, [first[2], second[2]]);
  });
}

t.test('a restore that could elect its first leader stops for a working majority', async (t) => {
  const ready = { ...manual, reachesMajority: true };
  for (const [name, history, old, meeting, verdict] of [
    ['a single member', 0, serving, ready, Rival],
    ['several members', 0, serving, { ...ready, ...several }, Rival],
    ['the first of several', 0, serving, { ...manual, ...several }, Continue],
    ['beside a minority', 0, {}, ready, Continue],
    ['at a restart', 2, serving, ready, Continue],
  ]) {
    t.equal(judgeRival(side(history, byOperator), side(1, old), meeting), verdict, name);
  }
});

t.test('a waiting automatic restore ignores one machine of a replaced history', async (t) => {
  const waiting = side(0, twiceSeeded);
  t.equal(judgeRival(waiting, side(4), provisional), Rejoin, "a member of the backup's history");
  t.equal(judgeRival(waiting, side(3), provisional), Continue, 'a member of an earlier one');
  t.equal(judgeRival(waiting, side(3, serving), provisional), Rejoin, 'a majority of that one');
});

t.test("no evidence stops several voters with writes from outside a member's place", async (t) => {
  const choices = [grown, blank, unlisted, forced, { isStopped: true }];
  const all = choices.reduce((sides, more) => sides.flatMap((s) => [s, { ...s, ...more }]), [{}]);
  const own = [{}, serving, unlisted, { ancestors: [{ history: 2, index: 5 }] }];
  const verdicts = own.flatMap((a) => all.map((b) => judgeRival(side(1, a), side(2, b), several)));
  t.strictSame([...new Set(verdicts)], [Continue]);
});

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
