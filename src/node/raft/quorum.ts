/**
 * Quorum arithmetic. Commits, check-quorum and reads all need the highest value that a majority of
 * the voters has reached (quorumValue). A yes-or-no question is measured as 1 or 0 per voter, and
 * the result is then 1 exactly if a majority says yes. Elections use tallyVotes, which also
 * distinguishes a missing reply from a rejection.
 *
 * A joint configuration needs a majority of both voter lists (thesis 4.3). An empty list agrees to
 * everything, so the same rule covers a configuration that is not joint.
 */

import type { Configuration, NodeId } from '../../../include/node.ts';

/** The outcome of an election, given the votes counted so far. */
export const VoteResult = { Pending: 0, Won: 1, Lost: 2 } as const;
/** One of the values of VoteResult. */
export type VoteResult = (typeof VoteResult)[keyof typeof VoteResult];

/** Returns the size of a majority of `count` members. */
export function majorityOf(count: number): number {
  return Math.floor(count / 2) + 1;
}

/** Returns whether `counts` is true for a majority of the voters, in both lists if joint. */
export function isMajorityIn(
  { voters, outgoing }: Pick<Configuration, 'voters' | 'outgoing'>,
  counts: (id: NodeId) => boolean,
): boolean {
  return [voters, outgoing].every(
    (ids) => ids.length === 0 || ids.filter(counts).length >= majorityOf(ids.length),
  );
}

/**
 * Returns the greatest value that a majority has reached.
 *
 * @param values one per member; sorted in place by insertion sort, which is faster for so few
 * @returns Infinity if there are no members
 */
export function majorityValue(values: number[]): number {
  const count = values.length;
  if (count === 0) return Number.POSITIVE_INFINITY;
  for (let i = 1; i < count; i += 1) {
    const value = values[i]!;
    let slot = i;
    while (slot > 0 && values[slot - 1]! > value) {
      values[slot] = values[slot - 1]!;
      slot -= 1;
    }
    values[slot] = value;
  }
  // In ascending order, this value and those after it are exactly a majority.
  return values[count - majorityOf(count)]!;
}

/**
 * Returns the greatest value that a majority of each list has reached.
 *
 * @param voters the voters of the current or incoming configuration
 * @param outgoing the voters of the configuration being left; empty outside a change
 * @param measure returns the value that a member has reached
 */
export function quorumValue<T>(
  voters: readonly T[],
  outgoing: readonly T[],
  measure: (member: T) => number,
): number {
  const incoming = majorityValue(voters.map(measure));
  if (outgoing.length === 0) return incoming;
  return Math.min(incoming, majorityValue(outgoing.map(measure)));
}

/**
 * Returns whether an election is won, lost or still pending.
 *
 * @param voters the voters' ids; `outgoing` has those of the configuration being left
 * @param votes the replies so far, by id; replies from non-voters are ignored
 */
export function tallyVotes(
  voters: readonly number[],
  outgoing: readonly number[],
  votes: ReadonlyMap<number, boolean>,
): VoteResult {
  const incoming = tallyVoterSet(voters, votes);
  const leaving = tallyVoterSet(outgoing, votes);
  if (incoming === VoteResult.Lost || leaving === VoteResult.Lost) return VoteResult.Lost;
  if (incoming === VoteResult.Won && leaving === VoteResult.Won) return VoteResult.Won;
  return VoteResult.Pending;
}

function tallyVoterSet(ids: readonly number[], votes: ReadonlyMap<number, boolean>): VoteResult {
  if (ids.length === 0) return VoteResult.Won;
  let granted = 0;
  let missing = 0;
  for (const id of ids) {
    const vote = votes.get(id);
    if (vote === undefined) missing += 1;
    else if (vote) granted += 1;
  }
  const needed = majorityOf(ids.length);
  if (granted >= needed) return VoteResult.Won;
  return granted + missing < needed ? VoteResult.Lost : VoteResult.Pending;
}
