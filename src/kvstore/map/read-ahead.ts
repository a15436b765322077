/**
 * Keeps the pages ahead of an ascending pass over a table in memory, so that the pass does not
 * block the event loop on the disk. It changes no result.
 *
 *   position --- window --- window --- (window being fetched)
 *
 * A pass over a store that is in memory fetches nothing. Once lookups go to the disk, the pass
 * fetches ahead until it ends, because its own reads then no longer show that they would.
 */

import type { ByteMap, PassPosition, Table } from '../../../include/kvstore.ts';

/** Bytes per fetch. It is more than any step of a pass reads, apart from one huge value. */
const WINDOW_BYTES = 2 * 1024 * 1024;

/** A step may begin once this many windows end after its position, so that one is whole. */
const WINDOWS_MIN = 2;

/** Pages that are fetched much earlier could be evicted again. */
const WINDOWS_MAX = 6;

/** What a pass reads from. */
export type AheadSource = Pick<ByteMap, 'readAhead' | 'isReadingFromDisk'>;

/** The windows of one table. */
type Track = {
  /** The last position. */
  position: PassPosition;
  /** The ends of the fetched windows that the pass has not left, in order. */
  readonly ends: Buffer[];
  isComplete: boolean;
  /** The position at the last failed fetch. The pass takes a step before the next attempt. */
  failedAt?: Buffer;
  fetching: Promise<void> | undefined;
};

/** The read-ahead of one pass. */
export class ReadAhead {
  readonly #source: AheadSource;
  #track: Track | undefined;

  constructor(source: AheadSource) {
    this.#source = source;
  }

  /** Returns a promise if the next step should wait for it. That never rejects. */
  before(position: PassPosition): Promise<void> | undefined {
    const { table, from } = position;
    if (this.#track !== undefined && hasRestarted(this.#track.position, position))
      this.#track = undefined;
    if (this.#track === undefined && !this.#source.isReadingFromDisk()) return undefined;
    if (this.#track?.position.table !== table)
      this.#track = { position, ends: [], isComplete: false, fetching: undefined };
    const track = this.#track;
    const { ends } = track;
    track.position = position;
    if (track.failedAt?.equals(from) === true) return undefined;
    while (ends.length > 0 && ends[0]!.compare(from) <= 0) ends.shift();
    if (!track.isComplete && ends.length < WINDOWS_MAX) track.fetching ??= this.#fetch(track);
    if (track.isComplete || ends.length >= WINDOWS_MIN) return undefined;
    return track.fetching!.then(() => this.before(position));
  }

  async #fetch(track: Track): Promise<void> {
    const { table, from: reached, to } = track.position;
    const from = track.ends.at(-1) ?? reached;
    const bounds = { from, to, reverse: false };
    const end = await this.#source.readAhead(table as Table, bounds, WINDOW_BYTES);
    if (end === undefined) track.isComplete = true;
    else if (end.compare(from) > 0) track.ends.push(end);
    else track.failedAt = reached;
    track.fetching = undefined;
  }
}

/** Returns whether a pass has begun its table again, as a hash does, or has a new end. */
function hasRestarted(last: PassPosition, { table, from, to }: PassPosition): boolean {
  return table === last.table && (from.compare(last.from) < 0 || last.to?.equals(to!) === false);
}
