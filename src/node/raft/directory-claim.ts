/** Records which data directory each member runs on (include/incarnation.ts). */

import { type DirectoryClaim, NO_NODE, type NodeId, Role } from '../../../include/node.ts';
import { lastIndexOf } from './log.ts';
import { type Progress, resetProgress } from './progress.ts';
import { becomeFollower } from './role.ts';
import { isSelfAdmitted, type Raft, rebuildVoterSets } from './state.ts';
import { abortTransfer } from './transfer.ts';

/**
 * Records a member's directory. For a peer, call it before the first message from that directory,
 * and deliver no later message from its previous one. Peers that are not members are ignored.
 *
 * @param id a peer, or this member
 */
export function setDirectoryClaim(raft: Raft, id: NodeId, claim: DirectoryClaim): void {
  if (id === raft.id) raft.claim = claim;
  const progress = raft.progress.get(id);
  if (progress === undefined) return;
  const isReplaced = (progress.claim ?? claim).incarnation !== claim.incarnation;
  progress.claim = claim;
  rebuildVoterSets(raft);
  if (id !== raft.id && isReplaced) forgetDirectory(raft, progress);
  if (id === raft.transferTarget && progress.isLearner) {
    abortTransfer(raft, 'the target has a new data directory');
  }
  if (raft.role !== Role.Follower && !isSelfAdmitted(raft)) {
    becomeFollower(raft, raft.term, NO_NODE, 'its data directory is not admitted');
  }
}

/** Forgets the entries, votes and promises of a peer's previous data directory. */
function forgetDirectory(raft: Raft, progress: Progress): void {
  resetProgress(progress, lastIndexOf(raft.log));
  raft.votes.delete(progress.id);
  // A queued heartbeat names what the old directory acknowledged. The new one would take that for a
  // rollback.
  raft.outbox.messages = raft.outbox.messages.filter(({ to }) => to !== progress.id);
}
