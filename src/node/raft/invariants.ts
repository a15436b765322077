/**
 * Asserts the core's invariants; tests and the simulator call it after every step. It walks the
 * whole log, so production code instead asserts at the points where state changes.
 *
 * An entry is *handed* to the write-ahead log (WAL) when the core asks for it to be written, and
 * *persisted* once it is synced (writes.ts). state.ts describes the fields.
 */

import { EntryType, NO_NODE, Role } from '../../../include/node.ts';
import { assert } from '../../base/assert.ts';
import { latestConfiguration } from './configurations.ts';
import { checkLog, entryAt, lastIndexOf, lastTermOf, sizeOf } from './log.ts';
import { checkProgress } from './progress.ts';
import type { Raft } from './state.ts';
import { mayCampaign } from './state.ts';
import { checkWrites } from './writes.ts';

/** Asserts the invariants that must hold between any two calls into the core. */
export function checkRaft(raft: Raft): void {
  const { log, writes } = raft;
  checkLog(log);
  checkWrites(writes);
  assert(writes.handedIndex <= lastIndexOf(log), 'only entries in the log are handed to the WAL');
  // Only on a leader: a follower can receive an entry and its commit in the same Append.
  assert(
    writes.handedIndex >= log.commitIndex || raft.role !== Role.Leader,
    'a leader has handed all committed entries to the WAL',
  );
  assert(
    lastTermOf(log) <= raft.term,
    "no entry's term exceeds the current term",
    lastTermOf(log),
    raft.term,
  );
  assert(
    writes.persistedTerm <= raft.term,
    'terms never decrease',
    writes.persistedTerm,
    raft.term,
  );
  checkRole(raft);
  checkReads(raft);
  checkMembers(raft);
  checkConfigurations(raft);
  if (raft.role === Role.Leader) checkLeader(raft);
}

function checkRole(raft: Raft): void {
  const isLeading = raft.role === Role.Leader;
  assert(
    isLeading === (raft.leader === raft.id),
    'a member names itself as leader exactly when it has that role',
    raft.role,
    raft.leader,
  );
  assert(isLeading || raft.transferTarget === NO_NODE, 'only a leader transfers leadership');
  assert(isLeading || !raft.areAppendsDue, 'only a leader replicates', raft.role);
  assert(
    isLeading || raft.uncommittedBytes === 0,
    'only a leader has uncommitted proposals',
    raft.role,
  );
  if (raft.role === Role.Follower) {
    assert(raft.votes.size === 0, 'a follower counts no votes', raft.votes.size);
    return;
  }
  // A leader is exempt: it keeps leading while it is being removed, or is unfit (abstain.ts).
  assert(isLeading || mayCampaign(raft), 'only an eligible member campaigns', raft.id, raft.role);
  if (raft.role === Role.PreCandidate) {
    assert(raft.leader === NO_NODE, 'a campaigning member has no leader', raft.leader);
    return;
  }
  assert(raft.vote === raft.id, 'a candidate votes for itself', raft.vote);
  if (raft.role === Role.Candidate)
    assert(raft.leader === NO_NODE, 'a campaigning member has no leader');
}

function checkReads(raft: Raft): void {
  const { open, running } = raft.reads;
  const hasNoLeader = raft.leader === NO_NODE;
  assert(!hasNoLeader || open.length === 0, 'no read is pending without a leader', open.length);
  assert(
    !hasNoLeader || running.length === 0,
    'no read is pending without a leader',
    running.length,
  );
  if (raft.role === Role.Leader) return;
  const isOwn = open.every((read) => read.from === raft.id);
  assert(isOwn, 'only a leader holds reads of other members', raft.id);
}

function checkMembers(raft: Raft): void {
  const { voters, outgoing, learners } = raft.configuration;
  const ids = new Set([...voters, ...outgoing, ...learners]);
  assert(raft.progress.size === ids.size, 'every member has a progress record', raft.progress.size);
  for (const id of ids) assert(raft.progress.has(id), 'every member has a progress record', id);
  assert(
    raft.voters.length === voters.length,
    'the tracked voters match the configuration',
    raft.voters.length,
  );
  assert(
    raft.outgoing.length === outgoing.length,
    'the tracked outgoing voters match the configuration',
    raft.outgoing.length,
  );
  for (let i = 1; i < raft.others.length; i += 1) {
    assert(raft.others[i - 1]!.id < raft.others[i]!.id, 'peers are sorted by ID', i);
  }
}

function checkConfigurations(raft: Raft): void {
  const { log, configurations } = raft;
  const { configuration } = latestConfiguration(configurations);
  assert(configuration === raft.configuration, 'the latest configuration is in effect', raft.id);
  // The first configuration covers the start of the log, and the others are entries in it.
  for (const [slot, { index }] of configurations.entries()) {
    if (slot === 0) {
      assert(index <= log.startIndex, 'the start of the log has a configuration', index);
      continue;
    }
    assert(index > configurations[slot - 1]!.index, 'configuration indexes increase', index);
    assert(
      index > log.startIndex,
      'only one configuration precedes the start of the log',
      index,
      log.startIndex,
    );
    const { type } = entryAt(log, index);
    assert(
      type === EntryType.Configuration,
      'each retained configuration has a configuration entry',
      index,
      type,
    );
  }
}

function checkLeader(raft: Raft): void {
  const { log, writes } = raft;
  assert(writes.persistedTerm === raft.term, 'a leader has its term on disk', raft.term);
  assert(writes.persistedVote === raft.id, 'a leader has its vote on disk', raft.id);
  assert(
    raft.termStartIndex > log.startIndex || log.commitIndex >= raft.termStartIndex,
    "a leader's first entry is in the log or committed",
  );
  let sizeBytes = 0;
  for (let index = log.commitIndex + 1; index <= lastIndexOf(log); index += 1) {
    sizeBytes += sizeOf(entryAt(log, index));
  }
  assert(
    sizeBytes === raft.uncommittedBytes,
    'the count of uncommitted bytes matches the log',
    sizeBytes,
  );
  for (const progress of raft.progress.values()) checkProgress(progress, lastIndexOf(log));
  assert(
    raft.announcedIndex <= writes.persistedIndex,
    'a leader announces only synced entries',
    raft.announcedIndex,
  );
  // A leader that is being removed has no progress record of its own.
  const match = raft.progress.get(raft.id)?.match ?? 0;
  assert(
    match <= writes.persistedIndex,
    "a leader's own match index covers only synced entries",
    match,
  );
}
