/** Which copy of a cluster's state is the later one. */

import t from 'tap';
import { compareDescent, Descent, findLatest } from '../../../../src/node/standing/descent.ts';

const { Same, Contains, Contained, Replaces, Replaced, Unknown } = Descent;
const OPPOSITES = { [Contains]: Contained, [Replaces]: Replaced, [Same]: Same, [Unknown]: Unknown };

function copy(lastIndex, more = {}) {
  const position = { lastIndex, lastTerm: 2, commitIndex: lastIndex };
  return {
    history: 1,
    ancestors: [],
    ...position,
    revision: lastIndex,
    isRevisionExact: true,
    ...more,
  };
}

const forcedAt = (index, more) => ({ history: 2, ancestors: [{ history: 1, index, ...more }] });
const idle = { ...forcedAt(9), history: 0, isIdle: true };
const old = { timeline: 'old' };
const next = { timeline: 'next', replaces: ['old'] };

for (const [name, a, b, expected] of [
  ['equal logs', copy(9), copy(9), Same],
  ['a longer log', copy(10), copy(9), Contains],
  ['a later term', copy(9, { lastTerm: 3 }), copy(20, { commitIndex: 8 }), Contains],
  ['a later term without committed entries', copy(9, { lastTerm: 3 }), copy(20), Unknown],
  ['two revisions at one index', copy(9, { revision: 5 }), copy(9), Unknown],
  ['a longer log with fewer revisions', copy(12, { revision: 5 }), copy(9), Unknown],
  ['unrelated histories', copy(50, { history: 2 }), copy(9), Unknown],
  ['unknown histories', copy(50, { history: 0 }), copy(9, { history: 0 }), Unknown],
  ['a force that took all entries', copy(10, forcedAt(9)), copy(9), Contains],
  ['a force before the last entries', copy(10, forcedAt(9)), copy(50), Replaces],
  ['a force at an unknown index', copy(10, forcedAt(undefined)), copy(5), Replaces],
  ['a force of a copy', copy(10, forcedAt(9, { hasGoneOn: true })), copy(50), Unknown],
  ['a restore that ran and one that did not', copy(12, forcedAt(9)), copy(9, idle), Contains],
  ['an earlier restore that ran', copy(12, forcedAt(5)), copy(9, idle), Unknown],
  ['two restores that never ran', copy(9, idle), copy(9, idle), Unknown],
  ['a shorter timeline that ran later', copy(9, next), copy(50, old), Replaces],
  [
    'a cluster that ran after its drill',
    copy(9, next),
    copy(50, { ...old, ...forcedAt(9) }),
    Replaces,
  ],
  [
    'timelines that ran at one time',
    copy(9, { timeline: 'next', ...forcedAt(5) }),
    copy(7, old),
    Unknown,
  ],
  [
    'a directory and one of several timelines',
    copy(50),
    copy(9, { ...next, isForked: true }),
    Unknown,
  ],
]) {
  t.test(`${name}: ${expected}`, async (t) => {
    t.strictSame([compareDescent(a, b), compareDescent(b, a)], [expected, OPPOSITES[expected]]);
  });
}

t.test('there is no latest copy among unrelated ones', async (t) => {
  const [first, forced, other] = [copy(50), copy(10, forcedAt(9)), copy(5, { history: 3 })];
  t.strictSame(findLatest([first, forced]), [forced]);
  t.strictSame(findLatest([first, forced, other]), [forced, other]);
});
