/** Reads the entries that have left memory from the WAL, for the followers that lack them. */

import { type EntriesWanted, type Entry, NO_ENTRIES } from '../../../include/node.ts';
import { codeOf } from '../../base/errors.ts';
import * as core from '../raft/raft.ts';
import type { LogTrim } from './log-trim.ts';
import type { MemberLoop } from './options.ts';

const REMEDY = 'check the disk; no data is lost, and the follower gets a snapshot instead';

/** Attempts at a read that fails with a system error, and the milliseconds between them. */
const RETRIES = { attemptsMax: 4, pauseMs: 1_000 } as const;

/** Starts a read that the Raft core wants. */
export function readForFollower(
  member: MemberLoop,
  trim: LogTrim,
  wanted: EntriesWanted,
  attempt = 1,
): void {
  if (member.isStopped) return;
  const { raft, metrics, options } = member;
  const { to, firstIndex, lastIndex } = wanted;
  const finish = (entries: readonly Entry[]): void => {
    metrics.entriesReadFromWal += entries.length;
    core.setDiskStart(raft, trim.walStartIndex);
    core.entriesRead(raft, to, entries);
    member.schedulePump();
  };
  // The entries may have been trimmed or given up since the core asked for them.
  if (firstIndex <= trim.walStartIndex) return finish(NO_ENTRIES);
  options.wal.read(firstIndex, (result) => {
    if (member.isStopped) return;
    // Corrupt or missing entries are lost for good, but an I/O error or a shortage of descriptors
    // or memory may pass. Giving up at once would cost every lagging follower a snapshot.
    const mayPass = ![undefined, 'ENOENT'].includes(codeOf(result) as string | undefined);
    if (mayPass && attempt < RETRIES.attemptsMax) {
      options.clock.after(RETRIES.pauseMs, () =>
        readForFollower(member, trim, wanted, attempt + 1),
      );
      return;
    }
    if (result instanceof Error) {
      options.log.warn('old WAL entries unreadable', { reason: result.message, remedy: REMEDY });
      // Otherwise the core would ask for the same entries again, and never send a snapshot.
      trim.giveUpWalEntries();
      return finish(NO_ENTRIES);
    }
    // Later entries are still in memory, and may be uncommitted.
    finish(result.slice(0, lastIndex - firstIndex + 1));
  });
}
