/**
 * Keeps the pages ahead of an ascending pass over a table in memory, so that the pass does not
 * block the event loop on the disk. Hashes, snapshots, defragmentation, compaction and the scrub
 * all use it. It changes no result, and a pass may also go on without waiting for it.
 *
 *   position --- window --- window --- (window being fetched)
 *
 * A pass over a store that is in memory fetches nothing. Once lookups go to the disk, the pass
 * fetches ahead until it ends, because its own reads then no longer show that they would.
 */

import type { ByteMap, ScanBounds, Table } from '../../../include/kvstore.ts';

/** Bytes per fetch. It is more than any step of a pass reads, apart from one huge value. */
const WINDOW_BYTES = 2 * 1024 * 1024;

/** A step may begin once this many windows end after its position, so that one is whole. */
const WINDOWS_MIN = 2;

/** Pages that are fetched much earlier could be evicted again. */
const WINDOWS_MAX = 6;

/** What a pass reads from. */
type AheadSource = Pick<ByteMap, 'readAhead' | 'isReadingFromDisk'>;

/** The windows of one table. */
type Track = {
  readonly table: Table;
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

  /**
   * Call it before each step. Returns a promise if the step should wait for it. That never rejects.
   * @param rest what is left of the table. Only its `from` may change, and only upwards
   */
  before(table: Table, rest: ScanBounds): Promise<void> | undefined {
    if (this.#track === undefined && !this.#source.isReadingFromDisk()) return undefined;
    if (this.#track?.table !== table)
      this.#track = { table, ends: [], isComplete: false, fetching: undefined };
    const track = this.#track;
    const { ends } = track;
    if (track.failedAt?.equals(rest.from) === true) return undefined;
    while (ends.length > 0 && ends[0]!.compare(rest.from) <= 0) ends.shift();
    if (!track.isComplete && ends.length < WINDOWS_MAX) track.fetching ??= this.#fetch(track, rest);
    if (track.isComplete || ends.length >= WINDOWS_MIN) return undefined;
    return track.fetching!.then(() => this.before(table, rest));
  }

  async #fetch(track: Track, rest: ScanBounds): Promise<void> {
    const from = track.ends.at(-1) ?? rest.from;
    const end = await this.#source.readAhead(track.table, { ...rest, from }, WINDOW_BYTES);
    if (end === undefined) track.isComplete = true;
    else if (end.compare(from) > 0) track.ends.push(end);
    else track.failedAt = rest.from;
    track.fetching = undefined;
  }
}
