/** Matches the members of a history with the sources that were found for them. Pure. */

import { MemberGoal, type MemberRecord } from '../../include/node.ts';
import { isAdmitted } from '../node/raft/incarnations.ts';
import { majorityOf } from '../node/raft/quorum.ts';
import { endpointOf, isIntact, isLive, isServing, ownRecord, type Source } from './facts.ts';
import { type History, isEmpty } from './histories.ts';

/** A member's address, and the data that is there. */
export type Seat = {
  readonly record: MemberRecord;
  /** Undefined if the member was not seen. It may be empty, or belong to another history. */
  readonly source: Source | undefined;
  /** Whether the source belongs to the history, as this member. */
  readonly isOwn: boolean;
  /** Whether the source is empty, and can start as this member. */
  readonly isVacant?: boolean;
  /** Whether the source is intact, and the membership lets it vote. */
  readonly canVote: boolean;
};

/** The seats as one history sees them. */
export type Seating = {
  readonly history: History;
  /** One per member of the history. */
  readonly seats: readonly Seat[];
  /** The directories at addresses that the history does not list. */
  readonly strays: readonly Seat[];
  /** Running members at an address for which a better directory was found. */
  readonly displaced: readonly Seat[];
};

/** Seats the live sources in the membership of a history. */
export function seatMembers(history: History, all: readonly Source[]): Seating {
  const isHistoryServing = history.sources.some(isServing);
  const rank = ({ source, isOwn, canVote }: Seat): number => {
    const isRunning = source?.isInUse === true;
    return 8 * +(isRunning && isHistoryServing) + 4 * +canVote + 2 * +isRunning + +isOwn;
  };
  const byAddress = new Map<string, Seat[]>();
  for (const source of [...new Set([...history.sources, ...all])].filter(isLive)) {
    const seat = seatOf(history, source);
    if (seat === undefined) continue;
    const endpoint = endpointOf(seat.record);
    const found = [...(byAddress.get(endpoint) ?? []), seat];
    byAddress.set(
      endpoint,
      found.sort((a, b) => rank(b) - rank(a)),
    );
  }
  const members = history.configuration?.roster?.members ?? [];
  const taken = [...byAddress.values()].map(([best]) => best!);
  const unseen = { source: undefined, isOwn: false, canVote: false };
  return {
    history,
    seats: members.map(
      (record) => taken.find((seat) => seat.record === record) ?? { record, ...unseen },
    ),
    strays: taken.filter(({ record }) => !members.includes(record)),
    displaced: [...byAddress.values()].flatMap(([, ...rest]) =>
      rest.filter(({ source }) => source?.isInUse),
    ),
  };
}

function seatOf(history: History, source: Source): Seat | undefined {
  const { configuration, clusterId, bornId } = history;
  const members = configuration?.roster?.members ?? [];
  const own = ownRecord(source);
  const belongs = history.sources.includes(source);
  const isSameCluster = source.clusterId !== '' && [clusterId, bornId].includes(source.clusterId);
  const byId = members.find(({ id }) => id === source.nodeId);
  const atAddress = own && members.find((member) => endpointOf(member) === endpointOf(own));
  const isKnownById = belongs || (isSameCluster && own === undefined);
  const record = (isKnownById ? byId : undefined) ?? atAddress ?? own;
  if (record === undefined) return undefined;
  const isOwn = belongs && record === byId;
  const canVote = isOwn && isIntact(source) && isAdmitted(configuration!, record.id, source.claim);
  // An empty directory keeps the identity of the cluster that it last tried to join.
  const fits = source.clusterId === '' || (isSameCluster && source.nodeId === record.id);
  return { record, source, isOwn, isVacant: isEmpty(source) && fits, canVote };
}

/** Returns whether the seats that `counts` accepts are a majority of the voters. */
export function hasMajority({ history, seats }: Seating, counts: (seat: Seat) => boolean): boolean {
  const { voters = [], outgoing = [] } = history.configuration ?? {};
  const ids = seats.filter(counts).map(({ record }) => record.id);
  const isReached = (all: readonly number[]): boolean =>
    all.filter((id) => ids.includes(id)).length >= majorityOf(all.length);
  return isReached(voters) && (outgoing.length === 0 || isReached(outgoing));
}

/** Returns whether no source was found for a member. */
export function isUnseen({ source }: Seat): boolean {
  return source === undefined;
}

/** Returns whether a member is meant to stay a learner. */
export function isLearner({ record }: Pick<Seat, 'record'>): boolean {
  return record.goal === MemberGoal.Learner;
}

/** Names members in a sentence: `member 2`, or `members 0, 1 and 2`. */
export function nameMembers(seats: readonly Pick<Seat, 'record'>[]): string {
  const ids = seats.map(({ record }) => record.id);
  return ids.length === 1
    ? `member ${ids[0]}`
    : `members ${ids.slice(0, -1).join(', ')} and ${ids.at(-1)}`;
}
