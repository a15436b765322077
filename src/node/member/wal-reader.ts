/** Reads the entries that have left memory from the WAL, for the followers that lack them. */

import type { LogIndex } from '../../../include/node.ts';
import type { Progress } from '../raft/progress.ts';
import { type DiskEntries, sendFromDisk } from '../raft/replicate.ts';
import type { LogTrim } from './log-trim.ts';
import type { MemberLoop } from './options.ts';

/** Serves the Raft core's `diskReadsWanted`. */
export class WalReader {
  readonly #member: MemberLoop;
  readonly #trim: LogTrim;
  /** The last entry that was read. The next read for the same follower starts after it. */
  #last: DiskEntries['previous'] = { index: 0, term: 0 };

  constructor(member: MemberLoop, trim: LogTrim) {
    this.#member = member;
    this.#trim = trim;
  }

  /** Starts the reads that the core wants. */
  run(): void {
    const wanted = this.#member.raft.diskReadsWanted;
    while (wanted.length > 0) {
      const progress = wanted.pop()!;
      this.#read(progress, progress.next, this.#last);
    }
  }

  /** @param known if it is the entry before `next`, that one is not read again */
  #read(progress: Progress, next: LogIndex, known: DiskEntries['previous']): void {
    const { raft, options, metrics } = this.#member;
    const from = known.index === next - 1 ? next : next - 1;
    // Later entries are still in memory, and may be uncommitted.
    const to = raft.log.startIndex;
    if (next - 1 <= this.#trim.walStartIndex || next > to) return this.#finish(progress, undefined);
    options.wal.read(from, (result) => {
      if (this.#member.isStopped) return;
      if (result instanceof Error) return this.#fail(progress, result);
      if (result.length === 0) return this.#finish(progress, undefined);
      const previous = from === next ? known : result[0]!;
      const entries = result.slice(next - from, to - from + 1);
      if (entries.length === 0) return this.#read(progress, next, previous);
      const { index, term } = entries.at(-1)!;
      this.#last = { index, term };
      metrics.entriesReadFromWal += entries.length;
      this.#finish(progress, { previous, entries });
    });
  }

  /** The store has all of these entries, so the member gives them up and sends a snapshot. */
  #fail(progress: Progress, error: Error): void {
    const remedy = 'check the disk; no data is lost, and the follower gets a snapshot instead';
    this.#member.options.log.warn('old WAL entries unreadable', { reason: error.message, remedy });
    this.#trim.giveUpWalEntries();
    this.#finish(progress, undefined);
  }

  #finish(progress: Progress, read: DiskEntries | undefined): void {
    const { raft, schedulePump } = this.#member;
    raft.diskStartIndex = this.#trim.walStartIndex;
    sendFromDisk(raft, progress, read);
    schedulePump();
  }
}
