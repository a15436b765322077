/**
 * A follower commits entries without waiting for the leader's commit index, if the two are a
 * majority and both have synced them. That saves its client a round trip.
 * docs/internals/raft.md#a-follower-commits-what-it-and-the-leader-have-synced-36 has the argument.
 *
 *   leader --- Append ---> follower        both write in parallel
 *          --- Synced --->                 the follower commits once its own write is synced
 *
 * The leader announces its sync only to a follower whose client waits: for a write that it has
 * forwarded, or for a read that must cover such a write. A leader with read leases announces
 * nothing, because its reads would wait for the round trip that the lease is meant to save.
 *
 * Invariant: no member has committed an entry of a leader's term beyond that leader's
 * committedBound. Reads therefore use that index (read-index.ts).
 */

import type { Entry, LogIndex, NodeId } from '../../../include/node.ts';
import { CoreMessageType, ProgressState, Role } from '../../../include/node.ts';
import { assert } from '../../base/assert.ts';
import { commitTo, entryAt, lastIndexOf, termAt } from './log.ts';
import { createMessage, send } from './message.ts';
import type { Progress } from './progress.ts';
import { quorumValue } from './quorum.ts';
import { isMembershipSettled, isSelfAdmitted, type Raft } from './state.ts';

/**
 * On a leader: records that a client of member `id` waits for the last entry.
 *
 * @returns false if that member cannot commit it by itself
 */
export function awaitLastEntry(raft: Raft, id: NodeId): boolean {
  const progress = raft.progress.get(id);
  if (progress === undefined || !mayAnnounce(raft, progress)) return false;
  progress.awaitedIndex = lastIndexOf(raft.log);
  return true;
}

/** On a leader: announces its sync to the followers that wait for it. Call it after each sync. */
export function announceAwaited(raft: Raft): void {
  for (const progress of raft.others) announceSync(raft, progress, progress.awaitedIndex);
}

/** On a leader: announces to a follower as many of the entries up to `wanted` as it may. */
export function announceSync(raft: Raft, progress: Progress, wanted: LogIndex): void {
  const index = Math.min(wanted, raft.writes.persistedIndex, progress.next - 1);
  if (index <= Math.max(raft.log.commitIndex, progress.announcedIndex)) return;
  if (!mayAnnounce(raft, progress)) return;
  progress.announcedIndex = index;
  raft.announcedIndex = Math.max(raft.announcedIndex, index);
  const message = createMessage(raft, CoreMessageType.Synced, progress.id);
  message.logIndex = index;
  send(raft, message);
}

/** On a leader: returns the last entry that any member can have committed in this term. */
export function committedBound(raft: Pick<Raft, 'log' | 'announcedIndex'>): LogIndex {
  return Math.max(raft.log.commitIndex, raft.announcedIndex);
}

/** Returns the entry at `index` if it is committed or announced, and in this member's memory. */
export function announcedEntryAt(raft: Raft, index: LogIndex): Entry | undefined {
  const { log, announcedIndex } = raft;
  // A follower's later entries may be those of another leader.
  const matchedIndex = raft.role === Role.Leader ? announcedIndex : raft.matchedIndex;
  const lastIndex = Math.max(log.commitIndex, Math.min(announcedIndex, matchedIndex));
  return index > log.startIndex && index <= lastIndex ? entryAt(log, index) : undefined;
}

/** On a follower: handles the leader's announcement that it has synced up to `index`. */
export function handleSynced(raft: Raft, index: LogIndex): void {
  raft.announcedIndex = Math.max(raft.announcedIndex, index);
  commitAnnounced(raft);
}

/** On a follower: commits the announced entries that it has synced. Call it after each sync. */
export function commitAnnounced(raft: Raft): void {
  assert(raft.role === Role.Follower, 'only a follower commits by an announcement', raft.role);
  const { log, announcedIndex, matchedIndex, writes } = raft;
  const index = Math.min(announcedIndex, matchedIndex, writes.persistedIndex);
  if (index <= log.commitIndex) return;
  // As on the leader (commit.ts), a later leader may overwrite an entry of an earlier term.
  if (termAt(log, index) !== raft.term) return;
  // The leader may not know yet that this member's copy no longer counts.
  if (!raft.isContradicted && isSelfAdmitted(raft)) commitTo(log, index);
}

/**
 * On a leader: returns whether it and a follower are a majority. The follower counts only in
 * Replicate (progress.ts). After a reconnection, it must first acknowledge an Append (hints.ts):
 * its data directory may have been rolled back, so that it has forgotten a later term.
 */
export function isMajorityWith(raft: Raft, follower: Progress): boolean {
  if (follower.state !== ProgressState.Replicate) return false;
  const own = raft.progress.get(raft.id);
  const countOf = (voter: Progress): number => Number(voter === own || voter === follower);
  return quorumValue(raft.voters, raft.outgoing, countOf) > 0;
}

function mayAnnounce(raft: Raft, follower: Progress): boolean {
  assert(raft.role === Role.Leader, 'only a leader announces its sync', raft.role);
  return raft.lease.promiseMs === 0 && isMembershipSettled(raft) && isMajorityWith(raft, follower);
}
