/**
 * Parses a snapshot stream (snapshots/stream.ts) into pairs, and verifies that it is complete and
 * intact. Chunk boundaries may fall anywhere.
 */

import { SESSION_CACHE_BYTES_MAX, Table } from '../../../include/kvstore.ts';
import { REQUEST_BYTES_CEILING } from '../../../include/limits.ts';
import { ErrorCode, KvorumError } from '../../../include/rpc.ts';
import { crc32 } from '../../base/crc32.ts';
import { headMain, isKeyRecord, readCounter } from '../records/key.ts';
import { isRevisionPair } from '../records/revision.ts';
import { isAuthPair } from '../state/auth-table.ts';
import { isLeaseKey, isLeasePair, TABLE_KEY_BYTES_MAX } from '../state/lease-table.ts';
import type { StoreState } from '../state/store-state.ts';
import { isV2Pair } from '../state/v2-table.ts';
import { END_BYTES, END_MARK, LONG_KEY, PAIR_HEADER_BYTES, SNAPSHOT_TABLES } from './stream.ts';

/**
 * The longest value in any table, including headers: a v2 event with the values of two maximum-size
 * requests, or a session's cached responses.
 */
const VALUE_BYTES_MAX = Math.max(2 * REQUEST_BYTES_CEILING, SESSION_CACHE_BYTES_MAX) + 64 * 1024;

/** Receives a pair. Both buffers are views of a chunk. */
export type TakePair = (table: Table, key: Buffer, value: Buffer) => void;

/** Parses a snapshot's chunks into pairs. */
export class SnapshotPairs {
  readonly #take: TakePair;
  /** The start of a pair that the next chunk completes. */
  #rest: Buffer = Buffer.alloc(0);
  #pairCount = 0;
  /** The number of pairs in Keys. */
  #keyCount = 0;
  /** The newest revision that is stored or that a key record points to. */
  #newestMain = 0;
  #checksum = 0;
  #isEnded = false;

  constructor(take: TakePair) {
    this.#take = take;
  }

  /** The number of pairs so far. */
  get count(): number {
    return this.#pairCount;
  }

  /** The CRC-32 of the complete items so far, including the trailer. */
  get checksum(): number {
    return this.#checksum;
  }

  /** Takes ownership of a chunk. @throws KvorumError FrameMalformed if the stream is corrupt */
  write(chunk: Buffer): void {
    let start = 0;
    // Only the bytes that complete the pair are copied, and one at a time until its size is known.
    while (this.#rest.length > 0 && start < chunk.length) {
      const end = start + Math.max(1, itemBytes(this.#rest, 0) - this.#rest.length);
      this.#parse(Buffer.concat([this.#rest, chunk.subarray(start, end)]));
      start = end;
    }
    if (start < chunk.length) this.#parse(chunk.subarray(start));
  }

  /** Processes the complete items at the start of `bytes`, and keeps the rest. */
  #parse(bytes: Buffer): void {
    let offset = 0;
    for (;;) {
      if (this.#isEnded && offset < bytes.length)
        throw corruptSnapshotError('there is data after its end record');
      const sizeBytes = this.#isEnded ? 0 : itemBytes(bytes, offset);
      if (sizeBytes === 0 || offset + sizeBytes > bytes.length) break;
      if (bytes[offset] === END_MARK) this.#checkEnd(bytes, offset);
      else this.#takePair(bytes, offset, offset + sizeBytes);
      offset += sizeBytes;
    }
    if (offset > 0) this.#checksum = crc32(bytes.subarray(0, offset), this.#checksum);
    // Copy the rest, so that a few bytes do not retain a large chunk.
    this.#rest = Buffer.from(bytes.subarray(offset));
  }

  /** Checks that the stream is complete. @throws KvorumError FrameMalformed */
  finish(): void {
    if (!this.#isEnded) throw corruptSnapshotError('it is truncated');
  }

  /**
   * Checks the state record against the pairs. A store whose revision is older than its pairs would
   * reuse their revisions.
   * @throws KvorumError FrameMalformed
   */
  checkState(state: Pick<StoreState, 'revision' | 'keyCount'>): void {
    if (this.#keyCount !== state.keyCount) {
      throw corruptSnapshotError(
        `it contains ${this.#keyCount} keys, but its metadata specifies ${state.keyCount}`,
      );
    }
    if (this.#newestMain > state.revision) {
      throw corruptSnapshotError(
        `it contains revision ${this.#newestMain}, but its metadata specifies revision ` +
          `${state.revision}`,
      );
    }
  }

  #takePair(bytes: Buffer, start: number, end: number): void {
    this.#pairCount += 1;
    const number = bytes[start]! & ~LONG_KEY;
    const table = SNAPSHOT_TABLES[number];
    if (table === undefined) throw corruptSnapshotError(`it contains unknown table ${number}`);
    const keyOffset = start + headerBytes(bytes, start);
    const valueOffset = keyOffset + keyBytes(bytes, start);
    const key = bytes.subarray(keyOffset, valueOffset);
    const value = bytes.subarray(valueOffset, end);
    if (!isValidPair(table, key, value))
      throw corruptSnapshotError(`table ${table} contains an invalid record`);
    if (table === Table.Keys) this.#keyCount += 1;
    this.#newestMain = Math.max(this.#newestMain, mainOf(table, key, value));
    this.#take(table, key, value);
  }

  /** @param start the trailer's offset. The bytes before it are not in the checksum yet */
  #checkEnd(bytes: Buffer, start: number): void {
    const pairCount = readCounter(bytes, start + 1);
    if (pairCount !== this.#pairCount) {
      throw corruptSnapshotError(
        `it contains ${this.#pairCount} records, but its end record specifies ${pairCount}`,
      );
    }
    const checksum = crc32(bytes.subarray(0, start), this.#checksum);
    if (bytes.readUInt32BE(start + 9) !== checksum)
      throw corruptSnapshotError('its checksum does not match');
    this.#isEnded = true;
  }
}

/** Returns the main revision of a revision record or of a key's newest change; otherwise 0. */
function mainOf(table: Table, key: Buffer, value: Buffer): number {
  if (table === Table.Revisions) return readCounter(key, 0);
  return table === Table.Keys || table === Table.Tombstones ? headMain(value) : 0;
}

/** Returns the size of the pair or trailer at `offset`, or 0 if its header is incomplete. */
function itemBytes(bytes: Buffer, offset: number): number {
  if (offset >= bytes.length) return 0;
  if (bytes[offset] === END_MARK) return END_BYTES;
  const keyOffset = offset + headerBytes(bytes, offset);
  if (keyOffset > bytes.length) return 0;
  const sizeBytes = keyBytes(bytes, offset);
  const valueBytes = bytes.readUInt32BE(keyOffset - 4);
  if (sizeBytes === 0 || sizeBytes > TABLE_KEY_BYTES_MAX) {
    throw corruptSnapshotError(`it contains a key with an invalid size of ${sizeBytes} bytes`);
  }
  if (valueBytes > VALUE_BYTES_MAX)
    throw corruptSnapshotError(`it contains a value with an invalid size of ${valueBytes} bytes`);
  return keyOffset - offset + sizeBytes + valueBytes;
}

function hasLongKey(bytes: Buffer, offset: number): boolean {
  return (bytes[offset]! & LONG_KEY) !== 0;
}

/** Returns the header size of the pair at `offset`. */
function headerBytes(bytes: Buffer, offset: number): number {
  return hasLongKey(bytes, offset) ? PAIR_HEADER_BYTES + 2 : PAIR_HEADER_BYTES;
}

/** Returns the key length of the pair at `offset`. */
function keyBytes(bytes: Buffer, offset: number): number {
  return hasLongKey(bytes, offset)
    ? bytes.readUInt32BE(offset + 1)
    : bytes.readUInt16BE(offset + 1);
}

/** Returns the error for a corrupt snapshot. */
export function corruptSnapshotError(reason: string): KvorumError {
  return new KvorumError(ErrorCode.FrameMalformed, `kvorum: the snapshot is corrupt: ${reason}`);
}

// Validates the pairs of a received snapshot: the lengths and kinds that later reads rely on. Meta
// and Sessions are validated when the store's state is loaded.
//
// The checksum only proves that a snapshot arrived as sent, not that the sender's data was valid.

/** Returns whether a key and a value are a well-formed pair of the table. */
export function isValidPair(table: Table, key: Buffer, value: Buffer): boolean {
  switch (table) {
    case Table.Keys:
    case Table.Tombstones:
      return isKeyRecord(value);
    case Table.Revisions:
      return isRevisionPair(key, value);
    case Table.Leases:
      return isLeasePair(key, value);
    case Table.LeaseKeys:
      return isLeaseKey(key, value);
    case Table.Auth:
      return isAuthPair(key, value);
    case Table.V2:
      return isV2Pair(key, value);
    case Table.LongKeys:
      return false;
    case Table.Meta:
    case Table.Sessions:
      return true;
  }
}
