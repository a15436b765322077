/**
 * Records which data directory each member runs on. In its handshake, a member claims its
 * directory's incarnation, a random id. Its votes and acknowledgements count only if that
 * incarnation is admitted (incarnations.ts), because a replaced disk has forgotten the member's
 * earlier votes and acknowledgements.
 *
 * A member's own claim can change too. If it finds that it has lost data, it takes a new
 * incarnation without a restart (standing/incarnation-guard.ts).
 */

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
  // A member's first claim replaces nothing.
  const isReplaced = (progress.claim ?? claim).incarnation !== claim.incarnation;
  progress.claim = claim;
  rebuildVoterSets(raft);
  // Only a peer's progress is reset. This member still has the same log under its new incarnation.
  if (id !== raft.id && isReplaced) forgetDirectory(raft, progress);
  // rebuildVoterSets has marked a voter whose directory is not admitted as a learner.
  if (id === raft.transferTarget && progress.isLearner) {
    abortTransfer(raft, 'the target has a new data directory');
  }
  // If this member's own new incarnation is not admitted, it must stop leading or campaigning.
  if (raft.role !== Role.Follower && !isSelfAdmitted(raft)) {
    becomeFollower(raft, raft.term, NO_NODE, 'its data directory is not admitted');
  }
}

/** Forgets the acknowledgements, vote and read-lease promise of a peer's previous directory. */
function forgetDirectory(raft: Raft, progress: Progress): void {
  resetProgress(progress, lastIndexOf(raft.log));
  raft.votes.delete(progress.id);
  // A queued heartbeat names an entry that the old directory acknowledged. The new one lacks it,
  // and would report a rollback (data-loss.ts).
  raft.outbox.messages = raft.outbox.messages.filter(({ to }) => to !== progress.id);
}
