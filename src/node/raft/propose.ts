/**
 * Appends proposals to the leader's log (thesis 3.5). Proposing sends nothing: all proposals of one
 * event-loop iteration are sent together in the next Ready, the core's output (ready.ts).
 *
 * Limit: uncommittedBytesMax of uncommitted entries, beyond which the result is ProposeResult.Full.
 * If nothing is uncommitted, an entry of any size is accepted.
 */

import type { Entry } from '../../../include/node.ts';
import {
  ENTRY_OVERHEAD_BYTES,
  EntryType,
  NO_NODE,
  ProposeResult,
  Role,
} from '../../../include/node.ts';
import { assert } from '../../base/assert.ts';
import { trackConfiguration } from './configurations.ts';
import { appendEntry, entryAt, lastIndexOf, sizeOf } from './log.ts';
import type { Raft } from './state.ts';

const NO_DATA = Buffer.alloc(0);

/**
 * Appends an entry to the leader's log. An accepted entry has index lastIndex(raft) and the current
 * term. It is committed when Ready.committed contains an entry with that index and term.
 *
 * @param type must not be Configuration; use changeConfiguration for that
 * @param data retained; must not be modified afterwards
 */
export function propose(raft: Raft, type: EntryType, data: Buffer): ProposeResult {
  assert(type !== EntryType.Configuration, 'a configuration is not proposed as an ordinary entry');
  if (raft.role !== Role.Leader) return ProposeResult.NotLeader;
  // If proposals continued, the target of a leadership transfer might never have the whole log.
  if (raft.transferTarget !== NO_NODE) return ProposeResult.Transferring;
  const sizeBytes = data.length + ENTRY_OVERHEAD_BYTES;
  // Without this exception, an entry above the limit could never be proposed.
  const isFirst = raft.uncommittedBytes === 0;
  if (!isFirst && raft.uncommittedBytes + sizeBytes > raft.settings.uncommittedBytesMax) {
    return ProposeResult.Full;
  }
  appendAsLeader(raft, type, data);
  return ProposeResult.Accepted;
}

/** Starts a leader's term: counts the uncommitted bytes it inherits and appends an Empty entry. */
export function beginLeaderTerm(raft: Raft): void {
  const { log } = raft;
  raft.uncommittedBytes = 0;
  for (let index = log.commitIndex + 1; index <= lastIndexOf(log); index += 1) {
    raft.uncommittedBytes += sizeOf(entryAt(log, index));
  }
  // Inherited entries are committed only together with an entry of this term (commit.ts).
  appendAsLeader(raft, EntryType.Empty, raft.termStartData?.() ?? NO_DATA);
  raft.termStartIndex = lastIndexOf(log);
}

/**
 * Appends an entry in the leader's term, without the checks of propose. After a configuration
 * entry, call activateConfiguration (state.ts).
 */
export function appendAsLeader(raft: Raft, type: EntryType, data: Buffer): void {
  assert(raft.role === Role.Leader, 'only a leader appends proposals', raft.role);
  const entry: Entry = { index: lastIndexOf(raft.log) + 1, term: raft.term, type, data };
  appendEntry(raft.log, entry);
  trackConfiguration(raft.configurations, entry);
  raft.uncommittedBytes += sizeOf(entry);
  raft.areAppendsDue = true;
}
