/**
 * Handles the leader's messages on a follower: the receiver side of AppendEntries (thesis figure
 * 3.1, 3.5), heartbeats, snapshots (5.1) and TimeoutNow (3.10).
 *
 * Unlike the thesis, it does not assume that disks keep their data. Three checks each report their
 * own failure and return false, and the message then changes no entry:
 *
 *   checkAcknowledged  this member has lost an entry that it acknowledged (data-loss.ts)
 *   checkCommitted     the leader contradicts an entry committed here: `isDiverged` (data-loss.ts)
 *   verifyLogHashes    entries of one index and term differ: `isContradicted` (log-comparison.ts)
 *
 * A diverged member leaves Raft for the rest of its run. A contradicted one stays, and recovers
 * through a comparison that matches or through a snapshot.
 */

import type { CoreMessage, Entry, LogIndex, SnapshotMeta } from '../../../include/node.ts';
import { CoreMessageType, EntryType, MessageType, Role, TERM_MAX } from '../../../include/node.ts';
import { assert } from '../../base/assert.ts';
import { decodeConfiguration } from '../../model/configuration.ts';
import {
  restoreConfigurations,
  trackConfiguration,
  truncateConfigurations,
} from './configurations.ts';
import { checkAcknowledged, checkCommitted, markDiverged } from './data-loss.ts';
import { CONTEXT_TRANSFER, startElection } from './election.ts';
import { handleSynced } from './follower-commit.ts';
import {
  appendEntry,
  commitTo,
  lastIndexOf,
  lastIndexWithin,
  restoreLog,
  termAt,
  truncateLog,
} from './log.ts';
import { hasDifferentContent, verifyLogHashes } from './log-comparison.ts';
import { createMessage, send } from './message.ts';
import { handleReadIndexReply } from './read-index.ts';
import { givePromise } from './read-lease.ts';
import type { Raft } from './state.ts';
import { activateConfiguration, mayCampaign } from './state.ts';
import { truncateWrites } from './writes.ts';

/** Handles a message from the leader of the current term. */
export function stepFollower(
  raft: Raft,
  message: CoreMessage,
  snapshot: SnapshotMeta | undefined,
): void {
  assert(raft.role === Role.Follower, "only a follower handles a leader's message", raft.role);
  assert(
    raft.leader === message.from,
    'a follower has one leader per term',
    raft.leader,
    message.from,
  );
  if (raft.isDiverged) return;
  switch (message.type) {
    case MessageType.Append:
      handleAppend(raft, message);
      return;
    case MessageType.Heartbeat:
      handleHeartbeat(raft, message);
      return;
    case MessageType.Snapshot:
      if (snapshot !== undefined) handleSnapshot(raft, message, snapshot);
      return;
    case MessageType.ReadIndexReply:
      // The entry at a read index is from the leader's term. If another entry is committed here at
      // that index, the read would be served from a diverged store.
      if (message.reject || checkCommitted(raft, message.readIndex, message.term)) {
        handleReadIndexReply(raft, message);
      }
      return;
    case CoreMessageType.Synced:
      handleSynced(raft, message.logIndex);
      return;
    case MessageType.TimeoutNow:
      if (mayCampaign(raft))
        startElection(raft, 'the leader transferred leadership', CONTEXT_TRANSFER);
      return;
  }
}

function handleAppend(raft: Raft, message: CoreMessage): void {
  const { log } = raft;
  if (!isWellFormed(message)) return;
  // The flag says that this member has acknowledged the entry at logIndex. If it has lost that
  // entry, a plain rejection would stall: the leader never probes below an acknowledged index.
  if (message.wasAcknowledged && !checkAcknowledged(raft, message.logIndex, message.logTerm))
    return;
  // Raft's consistency check. The leader cannot repair a mismatch at or below the commit index, so
  // that case is left to checkCommitted.
  if (message.logIndex > log.commitIndex && termAt(log, message.logIndex) !== message.logTerm) {
    rejectAppend(raft, message);
    return;
  }
  if (!checkCommitted(raft, message.logIndex, message.logTerm)) return;
  const last = message.entries.at(-1);
  // findConflict skips compacted entries, so a conflict among them would be acknowledged unnoticed.
  // If the last entry agrees with the committed log, so do the earlier ones (Log Matching).
  if (last !== undefined && !checkCommitted(raft, last.index, last.term)) return;
  if (!verifyLogHashes(raft, message)) return;

  // Truncate only at a conflict: a delayed Append would otherwise drop acknowledged entries.
  const conflict = findConflict(raft, message.entries);
  if (conflict < message.entries.length) {
    const index = message.logIndex + conflict + 1;
    // A committed entry may have been applied, so it is never overwritten.
    if (index <= log.commitIndex) {
      markDiverged(raft, index);
      return;
    }
    truncateAndAppend(raft, message.entries, conflict, index);
  }
  const lastNewIndex = message.logIndex + message.entries.length;
  // Entries after this Append are not known to match. They may be a former leader's.
  commitTo(log, Math.min(message.commit, lastNewIndex));
  raft.matchedIndex = Math.max(raft.matchedIndex, lastNewIndex);
  // Committed entries match every leader's (thesis 3.6). Acknowledging them all saves a resend.
  acknowledge(raft, Math.max(lastNewIndex, log.commitIndex));
}

/** Returns the slot of the first entry that is missing or conflicts, or entries.length if none. */
function findConflict(raft: Raft, entries: readonly Entry[]): number {
  const { log } = raft;
  for (let slot = 0; slot < entries.length; slot += 1) {
    const entry = entries[slot]!;
    if (entry.index < log.startIndex) continue; // In a snapshot, hence committed.
    if (termAt(log, entry.index) !== entry.term) return slot;
    // Same term but other content. verifyLogHashes has rejected that for committed entries.
    if (entry.index > log.commitIndex && hasDifferentContent(log, entry)) return slot;
  }
  return entries.length;
}

/** Truncates the log from `index` and appends `entries` from `slot` on (thesis figure 3.1). */
function truncateAndAppend(
  raft: Raft,
  entries: readonly Entry[],
  slot: number,
  index: LogIndex,
): void {
  if (index <= lastIndexOf(raft.log)) {
    truncateWrites(raft.writes, index);
    truncateLog(raft.log, index);
    truncateConfigurations(raft.configurations, index);
  }
  for (let i = slot; i < entries.length; i += 1) {
    const entry = entries[i]!;
    appendEntry(raft.log, entry);
    trackConfiguration(raft.configurations, entry);
  }
  activateConfiguration(raft);
}

/**
 * Rejects an Append with a hint: the last local entry at or before the Append's index whose term is
 * not higher than the Append's logTerm. Each round trip thus skips a whole term (Raft paper 5.3).
 */
function rejectAppend(raft: Raft, message: CoreMessage): void {
  const { log } = raft;
  const reply = createMessage(raft, MessageType.AppendReply, message.from);
  reply.reject = true;
  reply.rejectedIndex = message.logIndex;
  reply.rejectHint = lastIndexWithin(log, log.commitIndex, message.logIndex, message.logTerm);
  reply.logTerm = termAt(log, reply.rejectHint);
  send(raft, reply);
}

function acknowledge(raft: Raft, index: LogIndex): void {
  assert(index <= lastIndexOf(raft.log), 'an acknowledged entry is in the log', index);
  assert(!raft.isContradicted, 'a member whose log differs acknowledges nothing', index);
  const reply = createMessage(raft, MessageType.AppendReply, raft.leader);
  reply.matchIndex = index;
  // This member has sums of its entries' hashes only from `firstSumIndex` on, so the leader must
  // start its comparisons there (log-comparison.ts).
  reply.startIndex = raft.log.firstSumIndex;
  send(raft, reply);
}

function handleHeartbeat(raft: Raft, message: CoreMessage): void {
  // The leader sends no commit index beyond what this member has acknowledged, so a log that lacks
  // that entry has lost data.
  if (!checkAcknowledged(raft, message.commit, message.logTerm)) return;
  // A contradicted member does not commit: it would apply its own version of the leader's entries.
  if (!raft.isContradicted) commitTo(raft.log, message.commit);
  if (message.needsNoReply) return;
  const reply = createMessage(raft, MessageType.HeartbeatReply, message.from);
  reply.context = message.context;
  givePromise(raft, message, reply);
  send(raft, reply);
}

function handleSnapshot(raft: Raft, message: CoreMessage, snapshot: SnapshotMeta): void {
  const { log, writes } = raft;
  // Ignore a malformed snapshot. TERM_MAX bounds indexes too.
  if (snapshot.index > TERM_MAX || snapshot.term > message.term) return;
  // An old snapshot is not installed: it would take the store back, and could drop entries that
  // this member has acknowledged.
  if (snapshot.index <= log.commitIndex) {
    const agrees = checkCommitted(raft, snapshot.index, snapshot.term) && !raft.isContradicted;
    if (agrees) acknowledge(raft, log.commitIndex);
    return;
  }
  // Terms never fall along a log, so this snapshot lacks entries that are committed here.
  if (snapshot.term < termAt(log, log.commitIndex)) return markDiverged(raft, log.commitIndex);
  if (termAt(log, snapshot.index) === snapshot.term && !raft.isContradicted) {
    // The log has every entry that the snapshot covers. Replacing it would drop the later ones,
    // which this member may have acknowledged. A contradicted log has the wrong content, so it is
    // replaced anyway.
    commitTo(log, snapshot.index);
    acknowledge(raft, snapshot.index);
    return;
  }
  // A write in flight must not confirm the uncommitted entries that the snapshot replaces.
  truncateWrites(writes, log.commitIndex + 1);
  restoreLog(log, snapshot);
  raft.isContradicted = false;
  // The entries that the snapshot covers need no write to the WAL.
  writes.handedIndex = snapshot.index;
  restoreConfigurations(raft.configurations, snapshot.index, snapshot.configuration);
  activateConfiguration(raft);
  raft.outbox.snapshot = snapshot;
  acknowledge(raft, snapshot.index);
}

/**
 * Returns whether an Append is valid: its entries are consecutive after `logIndex`, their terms
 * neither decrease nor exceed the message's term, and its configurations can be decoded.
 */
function isWellFormed(message: CoreMessage): boolean {
  let { logIndex: index, logTerm: term } = message;
  if (index + message.entries.length > TERM_MAX) return false; // TERM_MAX bounds indexes too.
  for (const entry of message.entries) {
    if (entry.index !== index + 1 || entry.term < term) return false;
    const isUndecodable =
      entry.type === EntryType.Configuration && !decodeConfiguration(entry.data);
    if (isUndecodable) return false;
    index = entry.index;
    term = entry.term;
  }
  return term <= message.term;
}
