/**
 * The leases that committed, unapplied entries will end or checkpoint.
 *
 * A keep-alive of any other lease has the same result before and after those entries are applied,
 * so it does not have to wait for the store. Entries are decoded only on demand, each at most once.
 */

import { type Entry, EntryType, type LogIndex } from '../../../include/node.ts';
import { FrameType } from '../../../include/rpc.ts';
import { decodeCommand } from '../../rpc/codecs/command.ts';
import { unwrapCommand } from '../state-machine/unwrap-command.ts';

/** Maximum entries that one call of `scan` decodes, which takes a millisecond or two. */
const SCAN_ENTRIES_MAX = 1_000;

/** The lease changes found in one member's apply backlog. */
export class PendingLeaseChanges {
  /** The last entry that changes each lease, in ascending order of index. */
  readonly #changes: Map<bigint, LogIndex> = new Map();
  #scannedIndex: LogIndex = 0;

  /** All unapplied entries up to this index have been scanned. */
  get scannedIndex(): LogIndex {
    return this.#scannedIndex;
  }

  /**
   * Scans some more of the backlog.
   *
   * @param entryAt returns a committed, unapplied entry; undefined after the last one
   * @returns whether entries may be left
   */
  scan(appliedIndex: LogIndex, entryAt: (index: LogIndex) => Entry | undefined): boolean {
    for (const [id, index] of this.#changes) {
      if (index > appliedIndex) break;
      this.#changes.delete(id);
    }
    this.#scannedIndex = Math.max(this.#scannedIndex, appliedIndex);
    for (let count = 0; count < SCAN_ENTRIES_MAX; count += 1) {
      const entry = entryAt(this.#scannedIndex + 1);
      if (entry === undefined) return false;
      this.#scannedIndex = entry.index;
      for (const { id } of leasesChangedBy(entry)) {
        this.#changes.delete(id);
        this.#changes.set(id, entry.index);
      }
    }
    return true;
  }

  /** Returns whether a scanned entry changes the lease. */
  has(id: bigint): boolean {
    return this.#changes.has(id);
  }
}

/** Returns the leases that an entry changes. A grant changes none: it fails if the lease exists. */
function leasesChangedBy({ type, data }: Entry): readonly { readonly id: bigint }[] {
  if (type !== EntryType.Command) return [];
  const command = unwrapCommand(decodeCommand(data));
  switch (command.type) {
    case FrameType.LeaseRevoke:
      return [command.body];
    case FrameType.Expire:
      return command.body.leases;
    case FrameType.LeaseCheckpoint:
      return command.body.checkpoints;
    default:
      return [];
  }
}
