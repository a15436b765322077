/**
 * A first-in, first-out queue of flushes in a temporary file. It holds the flushes that a
 * defragmented copy has yet to receive (defragment.ts). The file is never synced, because nothing
 * reads it after a crash.
 *
 * The file holds the used part of each slab, unchanged. Everything else is kept in memory.
 */

import type { FileHandle } from 'node:fs/promises';
import { assert } from '../../base/assert.ts';
import { crc32 } from '../../base/crc32.ts';
import { SLAB_BYTES } from '../map/slab-pool.ts';
import { type SharedRecords, WORD_BYTES } from '../map/slabs.ts';
import { writeAll } from './page-file.ts';

/** A flush in the file. */
type Entry = Omit<SharedRecords, 'slabs'> & {
  readonly position: number;
  readonly checksum: number;
};

/** Queues flushes. One `push` and one `shift` may be in flight at the same time. */
export class FlushJournal {
  readonly #file: FileHandle;
  readonly #entries: Entry[] = [];
  /** Reused by every `shift`, because the garbage collector is slow to free shared memory. */
  readonly #slabs: SharedArrayBuffer[] = [];
  #endPosition = 0;

  /** @param file an empty file, which remains owned by the caller */
  constructor(file: FileHandle) {
    this.#file = file;
  }

  /** The number of queued flushes. */
  get count(): number {
    return this.#entries.length;
  }

  /** Appends a flush. The records are borrowed until this resolves. */
  async push({ slabs, ...sizes }: SharedRecords): Promise<void> {
    const position = this.#endPosition;
    let checksum = 0;
    for (const [slot, slab] of slabs.entries()) {
      const bytes = Buffer.from(slab, 0, sizes.usedWords[slot]! * WORD_BYTES);
      checksum = crc32(bytes, checksum);
      await writeAll(this.#file, bytes, this.#endPosition);
      this.#endPosition += bytes.length;
    }
    this.#entries.push({ ...sizes, position, checksum });
  }

  /** Removes the oldest flush, which must exist. The records are valid until the next call. */
  async shift(): Promise<SharedRecords> {
    const entry = this.#entries.shift();
    assert(entry !== undefined, 'only a queued flush is read from the journal');
    const { position, checksum, ...sizes } = entry;
    let offset = position;
    let found = 0;
    for (const [slot, words] of sizes.usedWords.entries()) {
      this.#slabs[slot] ??= new SharedArrayBuffer(SLAB_BYTES);
      const bytes = Buffer.from(this.#slabs[slot], 0, words * WORD_BYTES);
      const { bytesRead } = await this.#file.read(bytes, 0, bytes.length, offset);
      found = crc32(bytes.subarray(0, bytesRead), found);
      offset += bytes.length;
    }
    if (found !== checksum) throw new Error('checksum mismatch in the journal of recent writes');
    return { ...sizes, slabs: this.#slabs.slice(0, sizes.usedWords.length) };
  }
}
