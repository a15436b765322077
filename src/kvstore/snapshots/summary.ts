/**
 * Summarizes a snapshot from its stream, without writing anything. Also computes the content hash
 * that verifies a store restored from the snapshot.
 */

import { type ByteMap, type SnapshotInfo, Table } from '../../../include/kvstore.ts';
import { crc32 } from '../../base/crc32.ts';
import { reportStartProgress } from '../../base/start-progress.ts';
import { ALL_PAIRS } from '../map/pair-cursor.ts';
import { isAuthContent } from '../state/auth-table.ts';
import { decodeState, isStateKey } from '../state/store-state.ts';
import { corruptSnapshotError, SnapshotPairs } from './pairs.ts';

/** The tables with user-visible state. The others are specific to one cluster. */
const HASHED_TABLES: readonly Table[] = [
  ...[Table.Keys, Table.Revisions, Table.Tombstones],
  ...[Table.Leases, Table.LeaseKeys, Table.Auth, Table.V2],
];

/** Summarizes a snapshot chunk by chunk. */
export class SnapshotSummary {
  readonly #pairs: SnapshotPairs;
  #state: Buffer | undefined = undefined;
  #hash = 0;

  constructor() {
    this.#pairs = new SnapshotPairs((table, key, value) => {
      if (table === Table.Meta && isStateKey(key)) this.#state = Buffer.from(value);
      if (isHashed(table, key)) this.#hash = crc32(value, crc32(key, this.#hash));
    });
  }

  /** Processes a chunk. @throws KvorumError FrameMalformed if the stream is corrupt */
  write(chunk: Buffer): void {
    this.#pairs.write(chunk);
  }

  /**
   * Returns the summary.
   * @throws KvorumError FrameMalformed, or StoreError if the snapshot has another format version
   */
  finish(): SnapshotInfo {
    this.#pairs.finish();
    if (this.#state === undefined) throw corruptSnapshotError('it contains no state record');
    const state = decodeState(this.#state, 'snapshot');
    this.#pairs.checkState(state);
    const { revision, compactRevision, keyCount, applied } = state;
    return { revision, compactRevision, keyCount, applied, hash: this.#hash };
  }
}

/** Returns the content hash that a snapshot of this map would have. Scans all hashed tables. */
export function hashMap(map: ByteMap): number {
  let hash = 0;
  for (const table of HASHED_TABLES) {
    map.scan(table, ALL_PAIRS, (key, value) => {
      if (isHashed(table, key)) hash = crc32(value, crc32(key, hash));
      reportStartProgress();
      return true;
    });
  }
  return hash;
}

/** Returns whether a pair is hashed. Tokens and the secret are cluster-specific, so are not. */
function isHashed(table: Table, key: Buffer): boolean {
  return table === Table.Auth ? isAuthContent(key) : HASHED_TABLES.includes(table);
}
