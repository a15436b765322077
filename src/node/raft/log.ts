/**
 * The in-memory part of the replicated log: all entries after the last snapshot or compaction
 * (thesis 3.5, 5.1).
 *
 *   index:  startIndex | first ........ commitIndex ........ lastIndex
 *   slot:              | head ................................ entries.length - 1
 *
 * Invariants: indexes are contiguous and terms never decrease; startIndex <= commitIndex <=
 * lastIndex; committed entries are never truncated. handedOutIndex, the last entry passed to the
 * store (the state machine), exceeds commitIndex only after a restart (RaftOptions.applied).
 *
 * Slots before head belong to compacted entries. They are cleared immediately, so that their data
 * can be garbage-collected, and removed once they make up half of the array, so that compaction
 * takes amortized constant time per entry.
 *
 * Each index has a running sum of the entry hashes up to it, with which members compare their logs
 * (log-comparison.ts). Members may start their sums at different indexes, so only the difference
 * between two sums is comparable.
 *
 * The terms and sums of dropped entries are kept (droppedTerms, droppedSums), because an Append
 * that the leader reads from its WAL needs both for the entry before it (replicate.ts).
 */

import type { Entry, LogIndex, RaftOptions, SnapshotMeta, Term } from '../../../include/node.ts';
import { ENTRY_OVERHEAD_BYTES, EntryType } from '../../../include/node.ts';
import { assert } from '../../base/assert.ts';

/** The term of an index before the start or after the end of the in-memory log. */
export const TERM_UNKNOWN = -1;

/** Fills the slots of compacted entries. */
const COMPACTED_ENTRY: Entry = { index: 0, term: 0, type: EntryType.Empty, data: Buffer.alloc(0) };

/** The maximum length of Log.droppedTerms. The oldest terms are forgotten first. */
const DROPPED_TERMS_MAX = 1_000;

/** A term, and the lowest index that is known to be in that term. */
type TermStart = { readonly index: LogIndex; readonly term: Term };

/** The log in memory. */
export type Log = {
  /** The index before the first entry in memory, and its term. */
  startIndex: LogIndex;
  startTerm: Term;
  /** The terms of the entries dropped since start-up or restoreLog, oldest first. Never empty. */
  droppedTerms: TermStart[];
  entries: Entry[];
  /** For each slot of `entries`: the running sum up to and including that entry, modulo 2^32. */
  sums: number[];
  /** The running sum at startIndex. */
  startSum: number;
  /** The lowest index whose sum is known. At most startIndex. */
  firstSumIndex: LogIndex;
  /** The sums from firstSumIndex to before startIndex, each at its index modulo the length. */
  droppedSums: Uint32Array;
  /** Hashes an entry's data. Without it, every hash is 0 and logs are not compared. */
  readonly checksum: RaftOptions['checksum'];
  /** The slot of the entry at startIndex + 1. */
  head: number;
  commitIndex: LogIndex;
  /** The last entry handed out to be applied. Not Writes.handedIndex, which is for the WAL. */
  handedOutIndex: LogIndex;
  /** The total size of the entries in memory, including ENTRY_OVERHEAD_BYTES for each. */
  sizeBytes: number;
};

/**
 * Creates the log of a starting member.
 *
 * @param entries the entries on disk after the snapshot; the array is copied
 * @param commitIndex the last known commit index, which only speeds up a restart. It is ignored if
 *   it is past the end of the log, since the entries present may not be the committed ones
 * @param applied entries up to this index are never passed to the store
 * @param checksum hashes entries; without it, the log is not compared with other members' logs
 */
export function createLog(
  snapshot: SnapshotMeta,
  entries: readonly Entry[],
  commitIndex: LogIndex,
  applied: LogIndex,
  checksum?: RaftOptions['checksum'],
): Log {
  const lastIndex = snapshot.index + entries.length;
  const isCovered = commitIndex > snapshot.index && commitIndex <= lastIndex;
  assert(
    applied >= snapshot.index,
    'the applied index is at least the snapshot index',
    applied,
    snapshot.index,
  );
  const log: Log = {
    startIndex: snapshot.index,
    startTerm: snapshot.term,
    droppedTerms: [{ index: snapshot.index, term: snapshot.term }],
    entries: entries.slice(),
    sums: [],
    startSum: 0,
    firstSumIndex: snapshot.index,
    droppedSums: new Uint32Array(0),
    checksum,
    head: 0,
    commitIndex: isCovered ? commitIndex : snapshot.index,
    handedOutIndex: applied,
    sizeBytes: 0,
  };
  for (const entry of entries) {
    log.sizeBytes += sizeOf(entry);
    addSum(log, entry);
  }
  checkLog(log);
  return log;
}

/** Returns the size that an entry counts for in every byte limit. */
export function sizeOf(entry: Entry): number {
  return entry.data.length + ENTRY_OVERHEAD_BYTES;
}

/** Returns the index of the last entry, or startIndex if there are no entries. */
export function lastIndexOf(log: Log): LogIndex {
  return log.startIndex + log.entries.length - log.head;
}

/** Returns the term of the last entry. */
export function lastTermOf(log: Log): Term {
  return log.entries.length === log.head
    ? log.startTerm
    : log.entries[log.entries.length - 1]!.term;
}

/** Returns the term of the entry at `index`, or TERM_UNKNOWN. */
export function termAt(log: Log, index: LogIndex): Term {
  if (index === log.startIndex) return log.startTerm;
  if (index < log.startIndex || index > lastIndexOf(log)) return TERM_UNKNOWN;
  return log.entries[log.head + index - log.startIndex - 1]!.term;
}

/** Like termAt, but also knows the terms of entries that were dropped from memory. */
export function knownTermAt(log: Log, index: LogIndex): Term {
  if (index >= log.startIndex) return termAt(log, index);
  return log.droppedTerms.findLast((start) => start.index <= index)?.term ?? TERM_UNKNOWN;
}

/** Returns the lowest index whose term knownTermAt knows. */
export function firstKnownIndex(log: Log): LogIndex {
  return log.droppedTerms[0]!.index;
}

/** Returns the entry at `index`, which must be in memory. */
export function entryAt(log: Log, index: LogIndex): Entry {
  assert(index > log.startIndex, 'the entry has not been compacted', index, log.startIndex);
  assert(index <= lastIndexOf(log), 'the entry is in the log', index, lastIndexOf(log));
  return log.entries[log.head + index - log.startIndex - 1]!;
}

/** Returns a hash of an entry's index, term, type and data, or 0 if the log has no checksum. */
export function hashOf({ checksum }: Log, { index, term, type, data }: Entry): number {
  if (checksum === undefined) return 0;
  // The multipliers spread index and term over 32 bits. All members must use the same formula
  // (docs/internals/peer-protocol.md).
  const seed = Math.imul(index, 0x9e37_79b1) ^ Math.imul(term, 0x85eb_ca6b) ^ type;
  return checksum(data, seed >>> 0);
}

/** Returns the sum of the entry hashes in (from, to], modulo 2^32. Both sums must be known. */
export function sumBetween(log: Log, from: LogIndex, to: LogIndex): number {
  return (sumAt(log, to) - sumAt(log, from)) >>> 0;
}

/** Returns whether two entries have the same type and data. */
export function isSameContent(one: Entry, other: Entry): boolean {
  return one.type === other.type && one.data.equals(other.data);
}

function sumAt(log: Log, index: LogIndex): number {
  assert(index >= log.firstSumIndex, 'the sum has been kept', index, log.firstSumIndex);
  assert(index <= lastIndexOf(log), "the checksum's index is in the log", index, lastIndexOf(log));
  if (index < log.startIndex) return log.droppedSums[index % log.droppedSums.length]!;
  return index === log.startIndex ? log.startSum : log.sums[log.head + index - log.startIndex - 1]!;
}

function addSum(log: Log, entry: Entry): void {
  const { sums, head } = log;
  const before = sums.length === head ? log.startSum : sums[sums.length - 1]!;
  sums.push((before + hashOf(log, entry)) >>> 0);
}

/** Appends one entry to the log. */
export function appendEntry(log: Log, entry: Entry): void {
  assert(entry.index === lastIndexOf(log) + 1, 'the log has no gap', entry.index);
  assert(entry.term >= lastTermOf(log), 'terms never decrease', entry.term, lastTermOf(log));
  log.entries.push(entry);
  addSum(log, entry);
  log.sizeBytes += sizeOf(entry);
}

/** Drops the entry at `index` and all later ones. They must not be committed. */
export function truncateLog(log: Log, index: LogIndex): void {
  assert(index > log.commitIndex, 'a committed entry is never truncated', index, log.commitIndex);
  const end = log.head + index - log.startIndex - 1;
  for (let slot = end; slot < log.entries.length; slot += 1) {
    log.sizeBytes -= sizeOf(log.entries[slot]!);
  }
  log.entries.length = Math.min(end, log.entries.length);
  log.sums.length = log.entries.length;
}

/** Returns the entries from `from` to `to` inclusive, in a new array. Entries are not copied. */
export function sliceLog(log: Log, from: LogIndex, to: LogIndex): Entry[] {
  assert(from > log.startIndex, 'the slice has not been compacted', from, log.startIndex);
  assert(to <= lastIndexOf(log), 'the slice ends within the log', to, lastIndexOf(log));
  const offset = log.head - log.startIndex - 1;
  return log.entries.slice(from + offset, to + offset + 1);
}

/**
 * Returns the last index, at most `to`, of a slice from `from` that fits in `bytesMax`. The slice
 * always includes at least one entry, or a larger entry would never be sent or applied.
 */
export function boundSlice(log: Log, from: LogIndex, to: LogIndex, bytesMax: number): LogIndex {
  assert(from <= to, 'the slice is not empty', from, to);
  const offset = log.head - log.startIndex - 1;
  let sizeBytes = sizeOf(log.entries[from + offset]!);
  let end = from;
  while (end < to) {
    sizeBytes += sizeOf(log.entries[end + 1 + offset]!);
    if (sizeBytes > bytesMax) break;
    end += 1;
  }
  return end;
}

/**
 * Returns the highest index from `floor` to `index` whose term is at most `term`, or `floor` if
 * there is none. Terms never decrease, so a binary search finds it. Leader and follower both use it
 * to skip whole terms after a conflict (Raft paper 5.3).
 *
 * @param floor the lower bound of the search; unrelated to floor.ts
 */
export function lastIndexWithin(log: Log, floor: LogIndex, index: LogIndex, term: Term): LogIndex {
  assert(
    floor >= firstKnownIndex(log),
    'the term at the lower bound of the search is known',
    floor,
    firstKnownIndex(log),
  );
  let low = floor;
  let high = Math.min(index, lastIndexOf(log));
  while (low < high) {
    const middle = Math.ceil((low + high) / 2);
    if (knownTermAt(log, middle) <= term) low = middle;
    else high = middle - 1;
  }
  return low;
}

/** Raises the commit index; never lowers it. */
export function commitTo(log: Log, index: LogIndex): void {
  assert(index <= lastIndexOf(log), 'the commit index is within the log', index, lastIndexOf(log));
  if (index > log.commitIndex) log.commitIndex = index;
}

/**
 * Drops the entries up to `index` from memory; its index and term become the log's start.
 *
 * @param sumsFrom the sums from this index on are kept
 */
export function dropUpTo(log: Log, index: LogIndex, sumsFrom: LogIndex = index): void {
  assert(
    index > log.startIndex,
    'a compaction advances the start of the log',
    index,
    log.startIndex,
  );
  assert(index <= log.commitIndex, 'only committed entries are compacted', index, log.commitIndex);
  // Sums that are already discarded cannot return, and those of the remaining entries always stay.
  keepSums(log, Math.max(log.firstSumIndex, Math.min(sumsFrom, index)), index);
  const newHead = log.head + index - log.startIndex;
  log.startTerm = log.entries[newHead - 1]!.term;
  log.startSum = log.sums[newHead - 1]!;
  const { droppedTerms } = log;
  for (let slot = log.head; slot < newHead; slot += 1) {
    const entry = log.entries[slot]!;
    log.sizeBytes -= sizeOf(entry);
    if (entry.term === droppedTerms[droppedTerms.length - 1]!.term) continue;
    droppedTerms.push({ index: entry.index, term: entry.term });
    if (droppedTerms.length > DROPPED_TERMS_MAX) droppedTerms.shift();
  }
  log.entries.fill(COMPACTED_ENTRY, log.head, newHead);
  log.head = newHead;
  log.startIndex = index;
  // Copying the arrays on every compaction would cost time in proportion to the whole log.
  if (log.head * 2 < log.entries.length) return;
  log.entries = log.entries.slice(log.head);
  log.sums = log.sums.slice(log.head);
  log.head = 0;
}

/** Makes the ring buffer droppedSums hold the sums from `from` to before `end`. */
function keepSums(log: Log, from: LogIndex, end: LogIndex): void {
  const fits = end - from <= log.droppedSums.length;
  const sums = fits ? log.droppedSums : new Uint32Array(2 ** Math.ceil(Math.log2(end - from)));
  // A reused buffer already has the sums before startIndex. A new one needs them copied.
  for (let index = fits ? Math.max(from, log.startIndex) : from; index < end; index += 1) {
    sums[index % sums.length] = sumAt(log, index);
  }
  log.droppedSums = sums;
  log.firstSumIndex = from;
}

/** Resets the log to start after a snapshot, which must be ahead of the commit index. */
export function restoreLog(log: Log, snapshot: SnapshotMeta): void {
  assert(
    snapshot.index > log.commitIndex,
    'a snapshot is ahead of the commit index',
    snapshot.index,
    log.commitIndex,
  );
  log.startIndex = snapshot.index;
  log.startTerm = snapshot.term;
  log.droppedTerms = [{ index: snapshot.index, term: snapshot.term }];
  log.entries = [];
  log.sums = [];
  log.startSum = 0;
  log.firstSumIndex = snapshot.index;
  log.head = 0;
  log.commitIndex = snapshot.index;
  // This holds even if the store was ahead after a restart, because the snapshot replaces it.
  log.handedOutIndex = snapshot.index;
  log.sizeBytes = 0;
}

/** Asserts the log's invariants. Walks the whole log, so it is only for tests and start-up. */
export function checkLog(log: Log): void {
  let index = log.startIndex;
  let term = log.startTerm;
  let sizeBytes = 0;
  assert(log.sums.length === log.entries.length, 'every entry has a checksum', log.sums.length);
  for (let slot = log.head; slot < log.entries.length; slot += 1) {
    const entry = log.entries[slot]!;
    assert(entry.index === index + 1, 'the log has no gap', entry.index, index);
    assert(entry.term >= term, 'terms never decrease', entry.term, term);
    index = entry.index;
    term = entry.term;
    sizeBytes += sizeOf(entry);
  }
  assert(
    sizeBytes === log.sizeBytes,
    "the log's byte count matches its entries",
    sizeBytes,
    log.sizeBytes,
  );
  assert(log.startIndex <= log.commitIndex, 'the start of the log is committed', log.startIndex);
  assert(log.commitIndex <= index, 'the commit index is within the log', log.commitIndex, index);
  assert(
    log.handedOutIndex >= log.startIndex,
    'the start of the log is applied',
    log.handedOutIndex,
  );
}

/** Returns whether a log with this last entry is less up to date than a position (thesis 3.6.1). */
export function endsBefore(
  index: LogIndex,
  term: Term,
  position: { readonly index: LogIndex; readonly term: Term },
): boolean {
  return term === position.term ? index < position.index : term < position.term;
}
