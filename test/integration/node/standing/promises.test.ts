/** The two promises of recovery, for every meeting of two histories that can occur. */

import t from 'tap';
import {
  judgeRival,
  mustStopFor,
  mustWaitFor,
  RULES,
  Verdict,
} from '../../../../src/node/standing/verdict.ts';
import { enumeratePairs } from '../../../support/node/meetings.ts';
import { judgeAsPreviousRelease } from '../../../support/node/previous-verdict.ts';

const { Continue, Rejoin, Rival, Superseded } = Verdict;

const isRestored = ({ origin }) => origin.endsWith('restored');
const isBeginning = ({ state }) => state === 'unnumbered' || state === 'beginning';
const verdictsOf = ({ own, peer, meetings }) => meetings.map((each) => judgeRival(own, peer, each));
const givesWay = (side) => verdictsOf(side).some((verdict) => verdict !== Continue);
const stopsAtStart = (side, votes = side.voters === 'one' ? 'own' : 'peers') =>
  isBeginning(side) && mustStopFor(side.own, side.peer, votes);
const stops = (side) => givesWay(side) || stopsAtStart(side);
const calls = ({ contact }) => contact.startsWith('calls');

/**
 * Whether the first history holds writes and has worked since before the second began. The second
 * then cannot have had a directory of its own at the first one's address, unless it was forced.
 */
const isProtected = ({ first, second, hasKeptWorking }) =>
  hasKeptWorking &&
  first.data === 'written' &&
  (second.has !== 'directory' || second.origin === 'forced');

/** Each has the pairs that it is about, and what must hold for them. */
const PROPERTIES = {
  'only a force stops a majority that has kept working': [
    (pair) => isProtected(pair) && pair.second.origin !== 'forced',
    ({ first }) => !stops(first),
  ],
  'a restore stops no member before it has asked its peers whether their cluster works': [
    ({ first, second, descends }) => first.state === 'restarted' && descends && isRestored(second),
    ({ first }) => !verdictsOf(first).includes(Superseded),
  ],
  'a restored member does not begin beside a majority that has kept working': [
    (pair) => isProtected(pair) && isBeginning(pair.second) && pair.second.origin !== 'forced',
    ({ second }) => mustWaitFor(second.own, second.peer),
  ],
  'a member that an operator has restored does not stop while it lacks the votes to begin': [
    ({ second }) => second.state === 'unnumbered' && second.origin === 'restored',
    ({ second }) => !givesWay(second) && !stopsAtStart(second, 'too-few'),
  ],
  'it stops if it has the votes, and a majority of its ancestor has kept working': [
    (pair) =>
      isProtected(pair) &&
      pair.descends &&
      pair.first.state === 'working' &&
      pair.first.has !== 'nothing' &&
      isBeginning(pair.second) &&
      pair.second.origin === 'restored',
    ({ second }) => stopsAtStart(second),
  ],
  'a member that begins does not stop for a cluster that has just lost its majority': [
    ({ first, second }) => isBeginning(second) && first.state !== 'working',
    ({ second }) => !stopsAtStart(second),
  ],
  'it does not wait for a cluster without a majority': [
    ({ first, second }) => isBeginning(second) && !['electing', 'working'].includes(first.state),
    ({ second }) => !mustWaitFor(second.own, second.peer),
  ],
  'a restore that serves stops when its ancestor has kept working and dials it': [
    (pair) =>
      isProtected(pair) &&
      pair.descends &&
      isRestored(pair.second) &&
      pair.second.state === 'working',
    ({ second: { own, peer, meetings } }) =>
      meetings.filter(calls).every((each) => judgeRival(own, peer, each) !== Continue),
  ],
  "a restore at a member's address replaces a cluster that has been down": [
    ({ first, second, descends, hasKeptWorking }) =>
      descends &&
      !hasKeptWorking &&
      first.has === 'directory' &&
      first.state !== 'restarted' &&
      second.origin === 'restored' &&
      second.state === 'working',
    ({ first }) => verdictsOf(first).includes(Superseded),
  ],
  'the two sides never both stop': [
    () => true,
    ({ first, second }) => !stops(first) || !stops(second),
  ],
};

/** Why a verdict differs from that of 0.11. Each gets the side, both verdicts and the pair. */
const DIFFERENCES = {
  'a restore no longer supersedes a cluster that has kept working, or may have': (
    side,
    old,
    now,
    pair,
  ) =>
    old === Superseded &&
    now === Continue &&
    isRestored(pair.second) &&
    (pair.hasKeptWorking || side.state === 'restarted'),
  'the restored side stops instead': (side, old, now, pair) =>
    old === Continue && now === Rival && isRestored(side) && pair.descends && pair.hasKeptWorking,
  'a restored member waits before its first leader, where it gave way': (side, _old, now) =>
    now === Continue && side.origin === 'restored' && side.state === 'unnumbered',
  'a forced member stops only before its first leader, not during a later restart': (
    side,
    old,
    now,
    pair,
  ) =>
    old === Rival &&
    now === Continue &&
    side.origin === 'forced' &&
    ['down', 'outnumbered'].includes(side.state) &&
    pair.descends,
  'the force of a restored cluster is refuted like any other': (side, old, now, pair) =>
    old === Continue &&
    now === Rival &&
    side.origin === 'forced' &&
    side.state === 'beginning' &&
    pair.descends,
  'a sole voter that may have kept working does not stop, and two never stop each other': (
    side,
    old,
    now,
  ) =>
    old === Rival &&
    now === Continue &&
    side.voters === 'one' &&
    (side.peer.recorded === 0 || side.has === 'directory'),
  'an automatic restore that has had a leader rejoins only an ancestor': (side, old, _now, pair) =>
    old === Rejoin &&
    side.data === 'unused' &&
    side.state !== 'unnumbered' &&
    !(side === pair.second && pair.descends),
};

const describe = ({ origin, state, voters, data, has }) =>
  `${origin}, ${state}, ${voters} voters, ${data}, has ${has} for the other`;

t.test('every meeting keeps the promises, and differs from 0.11 only for a reason', async (t) => {
  const counts = new Map();
  const failures = new Map();
  const count = (name) => counts.set(name, (counts.get(name) ?? 0) + 1);
  const fail = (name, { first, second, descends }) =>
    failures.set(name, [describe(first), describe(second), { descends }]);
  const [properties, differences] = [Object.entries(PROPERTIES), Object.entries(DIFFERENCES)];
  for (const pair of enumeratePairs()) {
    for (const [name, [concerns, holds]] of properties) {
      if (!concerns(pair)) continue;
      count(name);
      if (!holds(pair)) fail(name, pair);
    }
    for (const side of [pair.first, pair.second]) {
      for (const meeting of side.meetings) {
        const rule = RULES.find(({ applies }) => applies(side.own, side.peer, meeting));
        count(rule?.name);
        const now = rule?.verdict ?? Continue;
        const old = judgeAsPreviousRelease(side.own, side.peer, meeting);
        if (old === now) continue;
        const [reason] = differences.find(([, explains]) => explains(side, old, now, pair)) ?? [];
        if (reason === undefined) fail(`${old} has become ${now}`, pair);
        count(reason);
      }
    }
  }
  t.strictSame(Object.fromEntries(failures), {});
  for (const name of [
    ...Object.keys({ ...PROPERTIES, ...DIFFERENCES }),
    ...RULES.map(({ name }) => name),
  ]) {
    t.ok(counts.get(name) > 0, `${counts.get(name)} times: ${name}`);
  }
});
