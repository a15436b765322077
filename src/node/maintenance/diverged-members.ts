/**
 * Finds the members whose data has diverged: those whose hash differs from that of a majority of
 * the voters. If no hash can still reach a majority, the correct one is unknown, and all compared
 * members count as diverged.
 *
 * Only hashes with the same compact revision are compared. Other members count as not reported.
 */

import type { HashResult } from '../../../include/kvstore.ts';
import type { Configuration, NodeId } from '../../../include/node.ts';
import { majorityOf } from '../raft/quorum.ts';

/**
 * Returns the diverged members, given the reports received so far.
 * @param reports hashes of the same revision
 */
export function divergedMembers(
  { voters }: Pick<Configuration, 'voters'>,
  reports: ReadonlyMap<NodeId, HashResult>,
): readonly NodeId[] {
  const majority = majorityOf(voters.length);
  const compacted = new Set([...reports.values()].map(({ compactRevision }) => compactRevision));
  return [...compacted].flatMap((compactRevision) => {
    const matching = [...reports].filter(
      ([, report]) => report.compactRevision === compactRevision,
    );
    const votes = new Map<number, number>();
    for (const [id, { hash }] of matching) {
      votes.set(hash, (votes.get(hash) ?? 0) + (voters.includes(id) ? 1 : 0));
    }
    if (votes.size < 2) return [];
    const [leading, most] = [...votes].reduce((best, each) => (each[1] > best[1] ? each : best));
    if (most >= majority)
      return matching.filter(([, { hash }]) => hash !== leading).map(([id]) => id);
    const compared = new Set(matching.map(([id]) => id));
    const missing = voters.filter((id) => !compared.has(id)).length;
    return most + missing < majority ? matching.map(([id]) => id) : [];
  });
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
    return other !== without && report?.hash === own.hash && isSameRevision(report, own);
  });
  return matching.length >= majorityOf(voters.length);
}

function isSameRevision(one: HashResult, other: HashResult): boolean {
  return one.revision === other.revision && one.compactRevision === other.compactRevision;
}
