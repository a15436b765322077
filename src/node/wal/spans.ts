/**
 * Finds the entries of the WAL by index, so that they can be read again while the node runs. A span
 * is a run of groups in one segment, which one read fetches.
 *
 * Invariant: the spans are in order, and their ranges of indexes are consecutive. The last version
 * of an entry is in the span whose range has its index; earlier spans may hold overwritten ones.
 */

import { type Entry, type LogIndex, NO_NODE } from '../../../include/node.ts';
import { assert } from '../../base/assert.ts';
import { crc32 } from '../../base/crc32.ts';
import { decodeGroupHeader, GROUP_HEADER_BYTES, groupBytes } from './group-header.ts';
import { createReplay, replayGroup } from './replay.ts';
import { logCorruptFault } from './segment-header.ts';

/** The groups from `offset` to `end` of a segment, and the entries that count in them. */
export type Span = {
  readonly path: string;
  readonly salt: number;
  readonly offset: number;
  end: number;
  readonly firstIndex: LogIndex;
  lastIndex: LogIndex;
};

/** What a group did to the log, as in updateLastIndexes. */
type GroupEffect = { readonly supersedesFrom: LogIndex; readonly lastIndex: LogIndex };

/** The spans of a full segment. With the default size of a segment, a span has 1 MiB. */
const SPANS_PER_SEGMENT = 64;

/** The spans of one WAL. */
export class Spans {
  #spans: Span[] = [];
  readonly #spanBytesMax: number;

  constructor(segmentBytes: number) {
    this.#spanBytesMax = segmentBytes / SPANS_PER_SEGMENT;
  }

  /** Records a group that is on disk from `offset` to `end`, and the marker after it. */
  add(
    path: string,
    salt: number,
    offset: number,
    end: number,
    { supersedesFrom, lastIndex }: GroupEffect,
    baseIndex: LogIndex,
  ): void {
    if ((this.#spans[0]?.lastIndex ?? Number.POSITIVE_INFINITY) <= baseIndex) {
      this.#spans = this.#spans.filter((span) => span.lastIndex > baseIndex);
    }
    const spans = this.#spans;
    // Cut off what this group overwrites, or a read would send a follower the replaced entries.
    while (spans.length > 0 && spans.at(-1)!.firstIndex >= supersedesFrom) spans.pop();
    const newest = spans.at(-1);
    if (newest !== undefined) newest.lastIndex = Math.min(newest.lastIndex, supersedesFrom - 1);
    if (lastIndex <= baseIndex) return;
    const firstIndex = supersedesFrom === 0 ? baseIndex + 1 : supersedesFrom;
    assert(newest === undefined || newest.lastIndex + 1 === firstIndex, 'spans have no gap');
    if (newest?.path === path && end - newest.offset <= this.#spanBytesMax) {
      newest.end = end;
      newest.lastIndex = lastIndex;
    } else {
      spans.push({ path, salt, offset, end, firstIndex, lastIndex });
    }
  }

  /** Returns a copy of the span that holds an entry. */
  find(index: LogIndex): Span | undefined {
    const span = this.#spans.find(({ lastIndex }) => lastIndex >= index);
    return span !== undefined && span.firstIndex <= index ? { ...span } : undefined;
  }

  /** Returns the lowest index after which the entries take at most `bytesMax` on disk. */
  startWithin(bytesMax: number): LogIndex {
    let sizeBytes = 0;
    const isBeyond = ({ offset, end }: Span): boolean => {
      sizeBytes += end - offset;
      return sizeBytes > bytesMax;
    };
    return this.#spans.findLast(isBeyond)?.lastIndex ?? 0;
  }
}

/**
 * Verifies the bytes of a span, and returns its entries from `from` on.
 *
 * @param bytes retained: the entries' data are views of it
 * @throws NodeFault LogCorrupt
 */
export function decodeSpan(span: Span, bytes: Buffer, from: LogIndex): Entry[] {
  const { path, salt, offset, lastIndex } = span;
  const base = { index: 0, term: 0, configuration: { voters: [], outgoing: [], learners: [] } };
  const replay = createReplay({ term: 0, vote: NO_NODE, commit: 0 }, base, true);
  for (let at = 0; at < bytes.length;) {
    const header = decodeGroupHeader(bytes, at, salt, offset);
    if (header === undefined) throw logCorruptFault(path, offset + at, 'a group header is invalid');
    const start = at + GROUP_HEADER_BYTES;
    const payload = bytes.subarray(start, start + header.payloadBytes);
    const reason =
      crc32(payload) === header.payloadCrc
        ? replayGroup(replay, header, payload, 0)?.reason
        : `the checksum of group ${header.group} does not match`;
    if (reason !== undefined) throw logCorruptFault(path, offset + at, reason);
    at += groupBytes(header.payloadBytes);
  }
  const entries = replay.entries.filter(({ index }) => index >= from && index <= lastIndex);
  if (entries.length !== lastIndex - from + 1) {
    throw logCorruptFault(path, offset, `entries ${from} to ${lastIndex} are incomplete`);
  }
  return entries;
}
