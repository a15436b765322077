/** Which of two histories gives way, and when two members differ at all. */

import { readFileSync } from 'node:fs';
import t from 'tap';
import { Relation } from '../../../../include/node.ts';
import { generationOf } from '../../../../src/node/standing/evidence.ts';
import { areForeign } from '../../../../src/node/standing/introductions.ts';
import {
  judgeRival,
  mustStopFor,
  mustWaitFor,
  RULES,
  Verdict,
} from '../../../../src/node/standing/verdict.ts';
import { introductionFor } from '../../../../src/rpc/codecs/introduction.ts';
import { PLAIN_INTRODUCTION } from '../../../support/rpc/introduction.ts';

const { Continue, Rejoin, Rival, Superseded } = Verdict;

/** Returns the introduction of a member with data that lists its peer and has no majority. */
function side(cluster, facts = {}, more = {}) {
  const { origin = 'bootstrapped', workedMs = 0, ageMs = 0, recorded = 0, ...rest } = facts;
  const { clusterId = 1n, ...evidence } = rest;
  const plain = { ...PLAIN_INTRODUCTION, incarnation: cluster * 10, cluster, recorded };
  return {
    ...plain,
    ...more,
    evidence: { ...plain.evidence, commitIndex: 9, ...evidence },
    ids: { clusterId, bornId: clusterId === 1n ? 0n : 1n },
    tenure: { origin, workedMs, ageMs },
  };
}

const serving = { hasMajority: true, workedMs: 1_000, ageMs: 60_000 };
const keptWorking = { ...serving, workedMs: 600_000 };
const blank = { isBlank: true };
const unlisted = { relation: Relation.Unknown };
const recorded = { recorded: 77 };
const descendant = { relation: Relation.Removed, ancestors: [{ history: 1, index: 5 }] };
const forced = { ...descendant, origin: 'forced', isManual: true };
const restored = { ...forced, origin: 'restored', clusterId: 2n };
const automatic = { ...descendant, origin: 'auto-restored', clusterId: 2n };
const grown = { ...serving, ...recorded, generation: 10 };
const initial = { ...serving, generation: 6 };
const seeded = { ancestors: [{ history: 3, index: 5 }], origin: 'restored', clusterId: 2n };
const twiceSeeded = { ...seeded, ancestors: [...seeded.ancestors, { history: 4, index: 7 }] };

const sole = { contact: 'calls', voters: 'one', stage: 'running' };
const several = { ...sole, voters: 'several' };
const inPlace = { ...several, contact: 'in-place' };
const outnumbered = { ...several, isOutnumbered: true };
const claimed = { ...several, isClaimed: true };
const beginning = { ...sole, stage: 'beginning' };
const underOtherId = { ...several, contact: 'calls-other' };
const provisional = { ...several, isProvisional: true };

// Each side has its introduction, what it knows of the meeting, and the expected verdict.
const meetings = {
  'a wiped founder with writes meets a former peer': [
    [{ ...serving, ...recorded }, several, Continue],
    [{ ...serving, ...unlisted }, sole, Rival],
  ],
  'a wiped founder meets a peer without a majority': [
    [recorded, several, Continue],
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
    [recorded, inPlace, Continue],
    [{ ...serving, ...recorded }, sole, Continue],
  ],
  'a survivor meets a new cluster without writes': [
    [{}, outnumbered, Continue],
    [{ ...serving, ...blank }, several, Rejoin],
  ],
  'a working majority lists a member of a cluster without writes under another id': [
    [serving, several, Continue],
    [{ ...serving, ...blank }, underOtherId, Rival],
  ],
  'a survivor lists a member of a cluster without writes under another id': [
    [{}, several, Continue],
    [{ ...serving, ...blank }, underOtherId, Rejoin],
  ],
  'a member without writes meets a new cluster': [
    [blank, several, Rejoin],
    [{ ...serving, ...blank }, several, Continue],
  ],
  'two sole voters have had a member in the place of each other': [
    [grown, sole, Continue],
    [{ ...initial, ...recorded }, sole, Rival],
  ],
  "a new cluster lists a sole voter's address": [
    [serving, sole, Continue],
    [{ ...serving, ...seeded }, several, Continue],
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
    [{ ...initial, ...recorded }, claimed, Rival],
  ],
  'both have changed their members equally often': [
    [grown, claimed, Continue],
    [grown, claimed, Continue],
  ],
  'an automatically restored minority with writes meets the majority': [
    [grown, several, Continue],
    [{ ...automatic, ...initial }, claimed, Rival],
  ],
  'the old site returns to a cluster that an operator has restored': [
    [grown, several, Continue],
    [{ ...restored, ...initial }, claimed, Continue],
  ],
  'a cluster that was forced after a restore is dialled by a repetition of that restore': [
    [{ ...grown, ...seeded }, several, Continue],
    [{ ...initial, ...twiceSeeded, origin: 'forced' }, claimed, Continue],
  ],
  'wiped founders of a restored cluster found another': [
    [{ ...grown, ...seeded }, several, Continue],
    [initial, claimed, Rival],
  ],
  'wiped founders restore the file from which their cluster was created': [
    [{ ...grown, ...seeded }, several, Continue],
    [{ ...initial, ...seeded }, claimed, Rival],
  ],
  'the old site returns to a forced cluster': [
    [grown, several, Continue],
    [{ ...forced, ...initial }, claimed, Continue],
  ],
  'a minority with writes meets a majority without any': [
    [{ ...grown, ...blank }, several, Rejoin],
    [initial, claimed, Continue],
  ],
  'neither side has a majority': [
    [{}, outnumbered, Continue],
    [{}, sole, Continue],
  ],
  'an old member finds the forced cluster in place of a member': [
    [recorded, inPlace, Superseded],
    [{ ...serving, ...forced }, sole, Continue],
  ],
  'the forced member did not know the old one': [
    [recorded, inPlace, Superseded],
    [{ ...serving, ...forced, ...unlisted }, sole, Continue],
  ],
  'a member is forced beside a working majority': [
    [{ ...serving, ...recorded }, inPlace, Continue],
    [forced, beginning, Rival],
  ],
  'the old cluster has kept working, and so does the forced one': [
    [{ ...keptWorking, ...recorded }, inPlace, Superseded],
    [{ ...serving, ...forced }, sole, Continue],
  ],
  'the old cluster returns during an election of its successor': [
    [{ ...serving, ...recorded }, inPlace, Continue],
    [forced, several, Continue],
  ],
  'a forced copy dials the cluster that it was taken from': [
    [{ ...serving, ...recorded }, several, Continue],
    [{ ...serving, ...forced }, several, Continue],
  ],
  'a forced copy dials a single node': [
    [{ ...serving, ...recorded }, sole, Continue],
    [{ ...serving, ...forced, ...recorded }, sole, Continue],
  ],
  'a forced member has not started to lead': [
    [recorded, inPlace, Continue],
    [forced, beginning, Continue],
  ],
  'the old site returns, and finds a restored cluster in place of a member': [
    [{ ...serving, ...recorded }, inPlace, Superseded],
    [{ ...serving, ...restored }, sole, Continue],
  ],
  'the old site has kept working, and finds the same': [
    [{ ...keptWorking, ...recorded }, inPlace, Continue],
    [{ ...serving, ...restored }, sole, Rival],
  ],
  'a member of it has just restarted': [
    [recorded, { ...inPlace, stage: 'starting' }, Continue],
    [{ ...serving, ...restored }, sole, Continue],
  ],
  'an unused automatic restore meets the cluster that works again': [
    [serving, several, Continue],
    [{ ...serving, ...automatic }, provisional, Rejoin],
  ],
  'an unused automatic restore that serves meets one old member': [
    [{}, several, Continue],
    [{ ...serving, ...automatic }, provisional, Continue],
  ],
  'a stopped member stops nobody': [
    [{ ...recorded, isStopped: true }, several, Continue],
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

t.test("the manual's table has the rules, in their order", async (t) => {
  const page = readFileSync(
    new URL('../../../../docs/internals/recovery.md', import.meta.url),
    'utf8',
  );
  const [table] = page.slice(page.indexOf('| Rule |')).split('\n\n');
  const rows = table
    .split('\n')
    .slice(2)
    .map((line) => line.split('|').map((cell) => cell.trim()));
  const texts = { [Continue]: 'Continues', [Rejoin]: 'Rejoins' };
  t.strictSame(
    rows.map(([, name, , outcome]) => [name, outcome]),
    RULES.map(({ name, verdict }) => [name, texts[verdict] ?? `Stops as \`${verdict}\``]),
  );
});

t.test('an empty or restored member waits for a working majority with writes', async (t) => {
  const electing = { workedMs: 5_000 };
  for (const [name, own, peer, waits] of [
    ['an empty member', blank, serving, true],
    ['a restored member', restored, serving, true],
    ['during an election', restored, electing, true],
    ['without a majority', restored, {}, false],
    ['without writes', restored, { ...serving, ...blank }, false],
    ['a forced member', forced, serving, false],
    ['after the majority has been down', { ...restored, ageMs: 60_000 }, serving, false],
  ]) {
    t.equal(mustWaitFor(side(0, own), side(1, peer)), waits, name);
  }
});

t.test('a restored member stops if only a timeout would keep it from beginning', async (t) => {
  const unrelated = { ...restored, ancestors: [] };
  const itsCopy = { ...serving, ...forced, ancestors: [{ history: 2, index: 5 }] };
  for (const [name, own, peer, votes, stops] of [
    ['a sole voter', side(0, restored), serving, 'own', true],
    ['with the file of another cluster', side(0, unrelated), serving, 'own', true],
    ['after a trial elsewhere', side(2, { ...restored, ageMs: 900 }), serving, 'own', true],
    ['a majority of its list', side(0, restored), serving, 'peers', true],
    ['the first of several', side(0, restored), serving, 'too-few', false],
    ['one of several beside an unrelated cluster', side(0, unrelated), serving, 'peers', false],
    ['the majority was just stopped', side(0, restored), { workedMs: 5_000 }, 'own', false],
    ['the majority has been down', side(2, { ...restored, ageMs: 9_000 }), serving, 'own', false],
    ['it was removed', side(0, restored), { ...serving, relation: Relation.Removed }, 'own', false],
    ['its own copy dials it', side(2, unrelated), itsCopy, 'own', false],
    ['it may rejoin as blank', side(2, { ...unrelated, ...blank }), serving, 'own', false],
    ['it rejoins', side(0, restored, { isRejoining: true }), serving, 'own', false],
    ['a wiped member of a restored cluster', side(0, seeded), serving, 'own', false],
    ['an automatic restore', side(0, automatic), serving, 'own', false],
  ]) {
    t.equal(mustStopFor(own, side(1, peer), votes), stops, name);
  }
});

t.test('a waiting automatic restore ignores one machine of a replaced history', async (t) => {
  const waiting = side(0, { ...twiceSeeded, origin: 'auto-restored' });
  t.equal(judgeRival(waiting, side(4), provisional), Rejoin, "a member of the backup's history");
  t.equal(judgeRival(waiting, side(3), provisional), Continue, 'a member of an earlier one');
  t.equal(judgeRival(waiting, side(3, serving), provisional), Rejoin, 'a majority of that one');
});

t.test('beside a member of 0.11, only one side stops', async (t) => {
  const asOld = (introduction) => introductionFor(introduction, false);
  const [old, young] = [
    side(1, { ...keptWorking, ...recorded }),
    side(2, { ...serving, ...restored }),
  ];
  t.equal(judgeRival(old, asOld(young), inPlace), Continue, 'a restore of 0.11 stops no majority');
  t.equal(judgeRival(side(1, recorded), asOld(young), inPlace), Superseded, 'but a lone member');
  t.equal(judgeRival(old, asOld(side(2, { ...serving, ...forced })), inPlace), Superseded);
  t.equal(judgeRival(young, asOld(old), sole), Continue, '0.11 stops by its own rule');
  const unproven = side(2, { ...serving, ...restored, ageMs: 0 });
  t.equal(judgeRival(unproven, asOld(old), sole), Rival);
  t.equal(asOld(unproven).evidence.isManual, false, 'and then 0.11 does not stop');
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
