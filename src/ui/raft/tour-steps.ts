/**
 * A guided tour of Raft in seven steps, on a cluster that allows fault injection. Each step defines
 * its faults and detects its completion from the state that the members report.
 */

import type { Fault, RaftMemberView, RaftView } from '../../../include/raft-view.ts';
import { leaderOf } from './history.ts';

/** A step of the tour. */
export type TourStep = {
  readonly title: string;
  /** What to watch for. */
  readonly watch: string;
  /** Returns the faults to inject, or undefined if the step cannot start yet. */
  readonly begin: (view: RaftView) => readonly Fault[] | undefined;
  /** Returns true if the step is complete. @param before the view when the step started */
  readonly isComplete: (view: RaftView, before: RaftView) => boolean;
};

/** With fewer members, a partition cannot leave the leader in a minority. */
export const TOUR_MEMBERS_MIN = 3;

export const TOUR: readonly TourStep[] = [
  {
    title: 'A leader is elected',
    watch:
      'All members start anew, and nobody leads. Whose timer runs out first asks the others for ' +
      'their votes; a majority makes it the leader.',
    begin: ({ members, faults }) => [
      ...(faults?.cut ?? []).map((between) => ({ kind: 'mend', between }) as const),
      ...members.map(({ id }) => ({ kind: 'kill', member: id }) as const),
      ...members.map(({ id }) => ({ kind: 'restart', member: id }) as const),
    ],
    isComplete: (view, before) => isLed(view) && termOf(view) > termOf(before),
  },
  {
    title: 'The leader dies',
    watch: 'Its followers miss it, and one of them is voted for in a new term.',
    begin: (view) => ofLeader(view, ({ id }) => [{ kind: 'kill', member: id }]),
    isComplete: (view, before) => termOf(view) > termOf(before) && leaderOf(view) !== undefined,
  },
  {
    title: 'It comes back',
    watch: 'It hears of the new term, follows, and is given the entries that it missed.',
    begin: ({ faults }) => faults?.killed.map((member) => ({ kind: 'restart', member }) as const),
    isComplete: (view) => isLed(view) && areLogsSame(view),
  },
  {
    title: 'much is written',
    watch:
      'The leader appends it and sends it to all. It is committed, and filled, once a majority ' +
      'has it.',
    begin: (view) => ofLeader(view, ({ id }) => [{ kind: 'write', member: id, key: 'much' }]),
    isComplete: ({ members }, before) =>
      members.every((member) => hasCommitted(member, 'much', before)),
  },
  {
    title: 'The cluster is torn in two',
    watch:
      'The leader is left with a minority. It takes wow and cannot commit it: the entry stays ' +
      'open. The others elect a leader of their own.',
    begin: (view) =>
      ofLeader(view, ({ id }) => {
        const [minority, majority] = sidesOf(view, id);
        const cuts = minority.flatMap((a) =>
          majority.map((b) => ({ kind: 'cut', between: [a, b] }) as const),
        );
        return [...cuts, { kind: 'write', member: id, key: 'wow' }];
      }),
    isComplete: (view, before) => {
      const old = view.members.find(({ id }) => id === leaderOf(before)?.id);
      const isOpen = old?.log.some(
        (entry) => entry.text === 'wow' && entry.index > old.commitIndex,
      );
      return isOpen === true && termOf(view) > termOf(before) && leaderOf(view)?.id !== old?.id;
    },
  },
  {
    title: 'cool is written on the other side',
    watch: 'There is a majority there, so cool is committed, while wow still stands open.',
    begin: (view) => ofLeader(view, ({ id }) => [{ kind: 'write', member: id, key: 'cool' }]),
    isComplete: (view, before) => {
      const { members } = view;
      const holders = members.filter((member) => hasCommitted(member, 'cool', before));
      return holders.length > members.length / 2;
    },
  },
  {
    title: 'The cluster heals',
    watch:
      'The old leader hears of the later term and steps down. wow is dropped, as nobody was ever ' +
      'told that it is there; all hold much and cool.',
    begin: ({ faults }) => faults?.cut.map((between) => ({ kind: 'mend', between }) as const),
    isComplete: (view) =>
      isLed(view) && areLogsSame(view) && view.members.every(({ log }) => !hasKey(log, 'wow')),
  },
];

/** Splits the members into the largest minority that includes the leader, and the rest. */
function sidesOf({ members }: RaftView, leader: number): [number[], number[]] {
  const ids = [leader, ...members.map(({ id }) => id).filter((id) => id !== leader)];
  const minority = Math.ceil(ids.length / 2) - 1;
  return [ids.slice(0, minority), ids.slice(minority)];
}

function ofLeader(
  view: RaftView,
  faults: (leader: RaftMemberView) => readonly Fault[],
): readonly Fault[] | undefined {
  const leader = leaderOf(view);
  return leader && faults(leader);
}

function termOf({ members }: RaftView): number {
  return Math.max(0, ...members.map(({ term }) => term));
}

/** Returns true if all members follow the same leader. */
function isLed(view: RaftView): boolean {
  const leader = leaderOf(view);
  return view.members.every(
    ({ id, role, term }) =>
      term === leader?.term && (id === leader.id || role === 'follower' || role === 'learner'),
  );
}

/** Returns true if all members have the same last entry and know that it is committed. */
function areLogsSame({ members }: RaftView): boolean {
  const ends = members.map(({ log, commitIndex }) => {
    const last = log.at(-1);
    return last?.index === commitIndex ? `${last.index} ${last.term}` : undefined;
  });
  return ends[0] !== undefined && ends.every((end) => end === ends[0]);
}

/** Returns true if a member has committed a write to `key` since the view `before`. */
function hasCommitted(
  { log, commitIndex }: RaftMemberView,
  key: string,
  before: RaftView,
): boolean {
  const from = leaderOf(before)?.log.at(-1)?.index ?? 0;
  return log.some(({ index, text }) => text === key && index > from && index <= commitIndex);
}

function hasKey(log: RaftMemberView['log'], key: string): boolean {
  return log.some(({ text }) => text === key);
}
