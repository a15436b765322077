/**
 * The leases and alarms that unapplied entries will change. Those entries are committed, or a
 * follower may have committed them (raft/follower-commit.ts).
 *
 * A keep-alive or a list of alarms that no such entry concerns has the same result before and after
 * they are applied. It need not wait for the store, nor for an announced entry that no majority can
 * write. Entries are decoded only on demand, each at most once per term.
 */

import { type Entry, EntryType, type LogIndex, type Term } from '../../../include/node.ts';
import { FrameType } from '../../../include/rpc.ts';
import { decodeCommand } from '../../rpc/codecs/command.ts';
import { unwrapCommand } from '../state-machine/unwrap-command.ts';

/** Maximum entries that one call of `scan` decodes, which takes a millisecond or two. */
const SCAN_ENTRIES_MAX = 1_000;

/** The id of a lease, or the list of alarms. */
type Subject = bigint | 'alarms';

/** The changes found in one member's unapplied entries. */
export class PendingChanges {
  /** The last entry that changes each subject, in ascending order of index. */
  readonly #changes: Map<Subject, LogIndex> = new Map();
  #term: Term = 0;
  #appliedIndex: LogIndex = 0;
  #scannedIndex: LogIndex = 0;

  /** All unapplied entries up to this index have been scanned. */
  get scannedIndex(): LogIndex {
    return this.#scannedIndex;
  }

  /**
   * Scans some more of the entries.
   *
   * @param term the member's current term
   * @param entryAt returns an unapplied entry; undefined after the last that may be committed
   * @returns whether entries may be left
   */
  scan(
    term: Term,
    appliedIndex: LogIndex,
    entryAt: (index: LogIndex) => Entry | undefined,
  ): boolean {
    // Another leader may have replaced the announced entries, and a repair takes a store back.
    if (term !== this.#term || appliedIndex < this.#appliedIndex) {
      this.#changes.clear();
      this.#scannedIndex = 0;
    }
    this.#term = term;
    this.#appliedIndex = appliedIndex;
    for (const [subject, index] of this.#changes) {
      if (index > appliedIndex) break;
      this.#changes.delete(subject);
    }
    this.#scannedIndex = Math.max(this.#scannedIndex, appliedIndex);
    for (let count = 0; count < SCAN_ENTRIES_MAX; count += 1) {
      const entry = entryAt(this.#scannedIndex + 1);
      if (entry === undefined) return false;
      this.#scannedIndex = entry.index;
      for (const subject of subjectsOf(entry)) {
        this.#changes.delete(subject);
        this.#changes.set(subject, entry.index);
      }
    }
    return true;
  }

  /** Returns whether a scanned entry changes a lease, or the list of alarms. */
  has(subject: Subject): boolean {
    return this.#changes.has(subject);
  }
}

function subjectsOf({ type, data }: Entry): readonly Subject[] {
  if (type !== EntryType.Command) return [];
  const command = unwrapCommand(decodeCommand(data));
  switch (command.type) {
    case FrameType.LeaseGrant:
    case FrameType.LeaseRevoke:
      return [command.body.id];
    case FrameType.Copy:
      return 'id' in command.body ? [command.body.id] : [];
    case FrameType.Expire:
      return command.body.leases.map(({ id }) => id);
    case FrameType.LeaseCheckpoint:
      return command.body.checkpoints.map(({ id }) => id);
    case FrameType.AlarmSet:
    case FrameType.Auth: // It may change which users can list them.
      return ['alarms'];
    default:
      return [];
  }
}
