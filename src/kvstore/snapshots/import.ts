/**
 * Loads a snapshot stream (snapshots/stream.ts) into a new map, validates it, and leaves the map
 * ready to be installed. Chunk boundaries may fall anywhere.
 */

import type { BulkLoad, ByteMap, PassProgress, TableSize } from '../../../include/kvstore.ts';
import { progressOf } from '../map/pass-progress.ts';
import { loadState, type StoreState } from '../state/store-state.ts';
import { corruptSnapshotError, SnapshotPairs } from './pairs.ts';

/** Imports a snapshot chunk by chunk. */
export class SnapshotImport {
  readonly #fill: BulkLoad;
  readonly #pairs: SnapshotPairs;

  constructor(fill: BulkLoad) {
    this.#fill = fill;
    this.#pairs = new SnapshotPairs((table, key, value) => {
      if (!fill.put(table, key, value))
        throw corruptSnapshotError(`the keys of table ${table} are out of order`);
    });
  }

  /** Takes ownership of a chunk. Resolves when ready for the next, or rejects on corruption. */
  async write(chunk: Buffer): Promise<void> {
    this.#pairs.write(chunk);
    await this.#fill.settle();
  }

  /** Returns the CRC-32 of the chunks, once the last one has been written. */
  checksum(): number {
    return this.#pairs.checksum;
  }

  /** Returns how much has been loaded of a snapshot whose tables have these sizes. */
  progress(sizes: readonly TableSize[]): PassProgress {
    return progressOf(sizes, this.#pairs.count);
  }

  /** Checks that the stream is complete, and makes it durable. @returns the map and its state */
  async finish(): Promise<{ readonly map: ByteMap; readonly state: StoreState }> {
    this.#pairs.finish();
    const map = await this.#fill.end();
    const state = loadState(map, 'of a snapshot');
    this.#pairs.checkState(state);
    return { map, state };
  }
}
