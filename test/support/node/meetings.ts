/**
 * Enumerates the meetings of two histories: a member of the one that began first, and a member of
 * the one that began second. It leaves out only what cannot exist.
 */

import { ORIGINS, Relation } from '../../../include/node.ts';
import { areForeign } from '../../../src/node/standing/introductions.ts';
import { PLAIN_INTRODUCTION } from '../rpc/introduction.ts';

/** What a member and its cluster are doing. A restore has no history number at first. */
const STATES = {
  unnumbered: { stage: 'beginning' },
  beginning: { stage: 'beginning' },
  restarted: { stage: 'starting' },
  down: {},
  outnumbered: { isOutnumbered: true },
  electing: { isWorking: true },
  working: { isWorking: true, hasMajority: true },
  stopped: { isStopped: true },
};

/** Of a cluster with one voter, only a learner can be outnumbered. */
const SOLE_STATES = ['unnumbered', 'beginning', 'down', 'outnumbered', 'working', 'stopped'];

/** The age of the second history. The first has worked for twice as long, or for a tenth. */
const AGE_MS = 60_000;

function listSides() {
  return ORIGINS.flatMap((origin) =>
    Object.keys(STATES).flatMap((state) =>
      ['one', 'several'].flatMap((voters) =>
        ['blank', 'unused', 'written'].flatMap((data) =>
          // What its configuration has for the other side's address.
          ['nothing', 'member', 'directory'].map((has) => ({ origin, state, voters, data, has })),
        ),
      ),
    ),
  ).filter(({ origin, state, voters, data, has }) => {
    if (data === 'unused' && origin !== 'auto-restored') return false;
    if (state === 'unnumbered' && (!origin.endsWith('restored') || has === 'directory'))
      return false;
    if (state === 'beginning' && origin === 'bootstrapped') return false;
    if (STATES[state].stage === 'beginning' && origin === 'forced' && voters !== 'one')
      return false;
    return voters === 'several' || SOLE_STATES.includes(state);
  });
}

function introduce(side, { history, clusterId, parent, generation, workedMs, ageMs }) {
  const { hasMajority = false, isStopped = false, isWorking } = STATES[side.state];
  const { origin, data, has } = side;
  const isNumbered = side.state !== 'unnumbered';
  const isRestored = origin.endsWith('restored');
  return {
    ...PLAIN_INTRODUCTION,
    cluster: isNumbered ? history : 0,
    recorded: has === 'directory' ? 77 : 0,
    evidence: {
      ...PLAIN_INTRODUCTION.evidence,
      commitIndex: 9,
      generation,
      relation: has === 'nothing' ? Relation.Unknown : Relation.Listed,
      hasMajority,
      isStopped,
      isBlank: data === 'blank',
      isManual: origin === 'forced' || origin === 'restored',
      ancestors: origin === 'bootstrapped' ? [] : [{ history: parent, index: 5 }],
    },
    ids: { clusterId, bornId: isRestored ? 3n : 0n },
    tenure: { origin, workedMs: isWorking ? workedMs : 0, ageMs: isNumbered ? ageMs : 0 },
  };
}

/** Returns every way in which a side can meet the other. */
function meetingsOf(side, own, other, peer) {
  const { stage = 'running', isOutnumbered = false } = STATES[side.state];
  const isProvisional = side.data === 'unused';
  const isMistaken =
    isProvisional && peer.cluster !== 0 && own.ids.clusterId !== peer.ids.clusterId;
  if (!isMistaken && !areForeign(own, peer)) return [];
  const canBeInPlace = peer.evidence.isManual || own.ids.clusterId === peer.ids.clusterId;
  const dialled = side.has === 'nothing' ? [] : ['answered', ...(canBeInPlace ? ['in-place'] : [])];
  const called = other.has === 'nothing' ? [] : ['calls', 'calls-other'];
  const common = { voters: side.voters, isOutnumbered, stage, isProvisional, isClaimed: false };
  const claimed = peer.evidence.hasMajority ? called : [];
  return [
    ...[...dialled, ...called].map((contact) => ({ ...common, contact })),
    ...claimed.map((contact) => ({ ...common, contact, isClaimed: true })),
  ];
}

/** How the second history relates to the first. A restore always has another cluster id. */
function kinshipsOf(first, second) {
  const origins = [first.origin, second.origin];
  const mayShare =
    !origins.includes('bootstrapped') || !origins.some((each) => each.endsWith('restored'));
  const unrelated = [false, ...(mayShare ? [true] : [])].map((sharesId) => ({
    descends: false,
    sharesId,
  }));
  if (second.origin === 'bootstrapped' || first.state === 'unnumbered') return unrelated;
  const ids = second.origin === 'forced' ? [true, false] : [false];
  return [...unrelated, ...ids.map((sharesId) => ({ descends: true, sharesId }))];
}

/** Yields each pair of sides, with their introductions and their possible meetings. */
export function* enumeratePairs() {
  const sides = listSides();
  for (const first of sides) {
    const durations = STATES[first.state].isWorking ? [2 * AGE_MS, AGE_MS / 10] : [0];
    for (const second of sides) {
      if (first.has === 'nothing' && second.has === 'nothing') continue;
      // The generation counts only for a side whose address the other has recorded a directory for.
      const generations = [first.has, second.has].includes('directory') ? [5, 6, 7] : [6];
      for (const { descends, sharesId } of kinshipsOf(first, second)) {
        for (const workedMs of durations) {
          const a = introduce(first, {
            ...{ history: 1, clusterId: 1n, parent: 8, generation: 6 },
            ...{ workedMs, ageMs: 2 * AGE_MS },
          });
          for (const generation of generations) {
            // Unrelated histories with one cluster id come from the same file or cluster.
            const parent = descends ? 1 : sharesId ? 8 : 9;
            const b = introduce(second, {
              ...{ history: 2, clusterId: sharesId ? 1n : 2n, parent, generation },
              ...{ workedMs: AGE_MS, ageMs: AGE_MS },
            });
            yield {
              descends,
              hasKeptWorking: workedMs > AGE_MS,
              first: { ...first, own: a, peer: b, meetings: meetingsOf(first, a, second, b) },
              second: { ...second, own: b, peer: a, meetings: meetingsOf(second, b, first, a) },
            };
          }
        }
      }
    }
  }
}
