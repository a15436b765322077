/**
 * The commit rule: an entry is committed when it is from the leader's current term and a majority
 * has it on disk. Earlier entries are committed with it (thesis 3.6.2, figure 3.7).
 *
 * The leader counts towards the majority like any member, only for entries that it has synced.
 * A follower can apply the same rule to itself and the leader (follower-commit.ts).
 */

import type { LogIndex } from '../../../include/node.ts';
import { Role } from '../../../include/node.ts';
import { assert } from '../../base/assert.ts';
import { commitTo, entryAt, sizeOf, termAt } from './log.ts';
import type { Progress } from './progress.ts';
import { advanceMatch } from './progress.ts';
import { quorumValue } from './quorum.ts';
import type { Raft } from './state.ts';

/** On a leader: commits the entries that a majority has. Call it when a match index advances. */
export function advanceCommit(raft: Raft): void {
  assert(raft.role === Role.Leader, 'only a leader advances the commit index by quorum', raft.role);
  const { log } = raft;
  const index = quorumValue(raft.voters, raft.outgoing, matchOf);
  if (index <= log.commitIndex) return;
  // A later leader may still overwrite an entry of an earlier term, even if a majority has it.
  if (termAt(log, index) !== raft.term) return;

  // A member can be elected although its entries differed from an earlier leader's, or from most
  // voters' (log-comparison.ts). A follower that finds a difference does not acknowledge, so this
  // commit shows that a majority accepts the leader's version. It no longer counts as corrupt.
  raft.isContradicted = false;
  releaseUncommitted(raft, index);
  commitTo(log, index);
}

/** On a leader: advances its own match index to the last entry that it has synced. */
export function advanceOwnMatch(raft: Raft): void {
  const own = raft.progress.get(raft.id);
  if (own === undefined) return; // The leader is being removed from the cluster (thesis 4.2.2).
  if (advanceMatch(own, raft.writes.persistedIndex)) advanceCommit(raft);
}

function matchOf(progress: Progress): LogIndex {
  return progress.match;
}

/** Stops counting the newly committed entries against uncommittedBytesMax (propose.ts). */
function releaseUncommitted(raft: Raft, index: LogIndex): void {
  for (let i = raft.log.commitIndex + 1; i <= index; i += 1) {
    raft.uncommittedBytes -= sizeOf(entryAt(raft.log, i));
  }
  assert(
    raft.uncommittedBytes >= 0,
    'the count of uncommitted bytes is not negative',
    raft.uncommittedBytes,
  );
}
