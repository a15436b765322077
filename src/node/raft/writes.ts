/**
 * Tracks the core's disk writes. A write is *handed* to the caller in a Ready, the core's output
 * (ready.ts), and is *persisted* once the caller confirms that it is synced. The hard state is the
 * term, the vote and a commit index.
 *
 * A leader counts its own copy of an entry, and a candidate its own vote, only after the local
 * sync, although the leader sends entries to peers at once (thesis 10.2.1). Each Ready that needs a
 * sync gets a write number, and the core records what that write covers. When entries are
 * overwritten while their write is in flight, the write's range is reduced immediately. A late
 * confirmation then covers only entries that are still in the log, even if the same index and term
 * have reappeared since.
 *
 * Invariants: persistedIndex <= handedIndex; pending numbers ascend, and no pending write covers
 * more than handedIndex.
 */

import type { HardState, LogIndex, NodeId, Term } from '../../../include/node.ts';
import { assert } from '../../base/assert.ts';
import { Ring } from '../../base/ring.ts';

/** One write in flight. */
type Write = {
  readonly number: number;
  /** The last index on disk after this write; lowered when entries are overwritten. */
  lastIndex: LogIndex;
  readonly term: Term;
  readonly vote: NodeId;
};

/** The core's view of the disk. */
export type Writes = {
  /** The last entry handed out to be written. */
  handedIndex: LogIndex;
  /** The hard state last handed out. */
  handedHardState: HardState;
  /** Entries up to here are on disk. */
  persistedIndex: LogIndex;
  /** Term and vote on disk. */
  persistedTerm: Term;
  persistedVote: NodeId;
  /** The number of the latest write started. */
  newestNumber: number;
  /** The number of the latest write confirmed. */
  confirmedNumber: number;
  readonly pending: Ring<Write>;
};

/** Creates the write state for a disk that holds `hardState` and the entries up to `lastIndex`. */
export function createWrites(hardState: HardState, lastIndex: LogIndex): Writes {
  return {
    handedIndex: lastIndex,
    handedHardState: hardState,
    persistedIndex: lastIndex,
    persistedTerm: hardState.term,
    persistedVote: hardState.vote,
    newestNumber: 0,
    confirmedNumber: 0,
    pending: new Ring<Write>(),
  };
}

/** Records a write that will put `lastIndex` and `hardState` on disk, and returns its number. */
export function startWrite(writes: Writes, lastIndex: LogIndex, hardState: HardState): number {
  writes.newestNumber += 1;
  writes.handedIndex = lastIndex;
  const { term, vote } = hardState;
  writes.pending.push({ number: writes.newestNumber, lastIndex, term, vote });
  return writes.newestNumber;
}

/** Marks all writes up to `number` as synced. */
export function finishWrites(writes: Writes, number: number): void {
  assert(
    number <= writes.newestNumber,
    'a confirmed write was started',
    number,
    writes.newestNumber,
  );
  let write = writes.pending.peek();
  while (write !== undefined && write.number <= number) {
    if (write.lastIndex > writes.persistedIndex) writes.persistedIndex = write.lastIndex;
    writes.persistedTerm = write.term;
    writes.persistedVote = write.vote;
    writes.confirmedNumber = write.number;
    writes.pending.shift();
    write = writes.pending.peek();
  }
}

/** Stops counting the entries from `index` on as written, because they will be overwritten. */
export function truncateWrites(writes: Writes, index: LogIndex): void {
  const keptIndex = index - 1;
  if (writes.handedIndex > keptIndex) writes.handedIndex = keptIndex;
  if (writes.persistedIndex > keptIndex) writes.persistedIndex = keptIndex;
  for (let i = 0; i < writes.pending.count; i += 1) {
    const write = writes.pending.at(i)!;
    if (write.lastIndex > keptIndex) write.lastIndex = keptIndex;
  }
}

/** Asserts the invariants of the write state. */
export function checkWrites(writes: Writes): void {
  const { handedIndex, persistedIndex, newestNumber, confirmedNumber, pending } = writes;
  assert(
    persistedIndex <= handedIndex,
    'only entries handed to the WAL are persisted',
    persistedIndex,
  );
  assert(newestNumber - confirmedNumber === pending.count, 'each write is pending or confirmed');
  for (let i = 0; i < pending.count; i += 1) {
    const write = pending.at(i)!;
    assert(
      write.number === confirmedNumber + 1 + i,
      'pending writes are numbered consecutively',
      write.number,
    );
    assert(
      write.lastIndex <= handedIndex,
      'a pending write covers only entries still in the log',
      handedIndex,
    );
  }
}
