/** Reads the entries that have left memory from the WAL, for the followers that lack them. */

import { type Entry, NO_ENTRIES } from '../../../include/node.ts';
import type { Progress } from '../raft/progress.ts';
import { sendFromDisk } from '../raft/replicate.ts';
import type { LogTrim } from './log-trim.ts';
import type { MemberLoop } from './options.ts';

const REMEDY = 'check the disk; no data is lost, and the follower gets a snapshot instead';

/** Starts the reads that the Raft core wants. */
export function readForFollowers(member: MemberLoop, trim: LogTrim): void {
  const wanted = member.raft.diskReadsWanted;
  while (wanted.length > 0) read(member, trim, wanted.pop()!);
}

function read(member: MemberLoop, trim: LogTrim, progress: Progress): void {
  const { raft, metrics, options } = member;
  const finish = (entries: readonly Entry[]): void => {
    raft.diskStartIndex = trim.walStartIndex;
    sendFromDisk(raft, progress, entries);
    member.schedulePump();
  };
  // Later entries are still in memory, and may be uncommitted.
  const count = raft.log.startIndex - progress.next + 1;
  if (count <= 0 || progress.next <= trim.walStartIndex) return finish(NO_ENTRIES);
  options.wal.read(progress.next, (result) => {
    if (member.isStopped) return;
    if (result instanceof Error) {
      options.log.warn('old WAL entries unreadable', { reason: result.message, remedy: REMEDY });
      trim.giveUpWalEntries();
      return finish(NO_ENTRIES);
    }
    metrics.entriesReadFromWal += Math.min(count, result.length);
    finish(result.slice(0, count));
  });
}
