/**
 * Finds the members whose data has diverged: those whose hash differs from that of a majority of
 * the voters. If no hash can still reach a majority, the correct one is unknown, and all compared
 * members count as diverged.
 *
 * All reports describe one log index, so a different revision or compact revision is a difference
 * like any other. The exception is a check that a compaction overtook, because hashing then starts
 * again from the new compact revision.
 */

import type { HashResult } from '../../../include/kvstore.ts';
import type { Configuration, NodeId } from '../../../include/node.ts';
import { majorityOf } from '../raft/quorum.ts';

/**
 * Returns the diverged members, given the reports received so far.
 * @param reports the members' states at one log index
 * @param isOvertaken compare hashes only between members with the same compact revision
 */
export function divergedMembers(
  { voters }: Pick<Configuration, 'voters'>,
  reports: ReadonlyMap<NodeId, HashResult>,
  isOvertaken = false,
): readonly NodeId[] {
  const all = [...reports];
  if (!isOvertaken) return outliers(voters, all, stateOf);
  const compacted = new Set(all.map(([, { compactRevision }]) => compactRevision));
  const byHash = [...compacted].flatMap((each) => {
    const comparable = all.filter(([, { compactRevision }]) => compactRevision === each);
    return outliers(voters, comparable, stateOf);
  });
  return [...new Set([...byHash, ...outliers(voters, all, ({ revision }) => `${revision}`)])];
}

/** Returns the members whose value differs from a majority's, or all if no value can reach one. */
function outliers(
  voters: readonly NodeId[],
  reports: readonly (readonly [NodeId, HashResult])[],
  describe: (report: HashResult) => string,
): NodeId[] {
  const majority = majorityOf(voters.length);
  const votes = new Map<string, number>();
  for (const [id, report] of reports) {
    const value = describe(report);
    votes.set(value, (votes.get(value) ?? 0) + Number(voters.includes(id)));
  }
  if (votes.size < 2) return [];
  const [leading, most] = [...votes].reduce((best, each) => (each[1] > best[1] ? each : best));
  const ids = reports.map(([id]) => id);
  if (most >= majority) return ids.filter((_, slot) => describe(reports[slot]![1]) !== leading);
  const missing = voters.filter((id) => !ids.includes(id)).length;
  return most + missing < majority ? ids : [];
}

/**
 * Returns whether a majority of the voters reported the same hash as member `id`.
 *
 * @param without a voter that does not count
 */
export function hasMajorityHash(
  { voters }: Pick<Configuration, 'voters'>,
  reports: ReadonlyMap<NodeId, HashResult>,
  id: NodeId,
  without: NodeId,
): boolean {
  const own = reports.get(id);
  if (own === undefined) return false;
  const matching = voters.filter((other) => {
    const report = reports.get(other);
    return other !== without && report !== undefined && stateOf(report) === stateOf(own);
  });
  return matching.length >= majorityOf(voters.length);
}

function stateOf({ revision, compactRevision, hash }: HashResult): string {
  return `${revision} ${compactRevision} ${hash}`;
}
