/**
 * Encodes a snapshot as a byte stream, split into chunks of any size:
 *
 *   pair   table u8 | key length u16 | value length u32 | key | value      tables and keys ascend
 *   end    0xff | pairs u64 | CRC-32 of all earlier bytes u32              nothing follows
 *
 * A key longer than 65,535 bytes has LONG_KEY set in its table byte, and a u32 length.
 */

import {
  type BackupOrigin,
  type ByteMapSnapshot,
  type PassPosition,
  type PassProgress,
  SNAPSHOT_CHUNK_BYTES,
  Table,
} from '../../../include/kvstore.ts';
import { ErrorCode, KvorumError } from '../../../include/rpc.ts';
import { crc32 } from '../../base/crc32.ts';
import { keyAfter } from '../../base/key-prefix.ts';
import { ALL_PAIRS } from '../map/pair-cursor.ts';
import { progressOf } from '../map/pass-progress.ts';
import { isDowngradePair } from '../records/cluster-version.ts';
import { writeCounter } from '../records/key.ts';
import { encodeLineage, LINEAGE_KEY } from '../records/lineage.ts';
import { withoutSecret } from '../state/auth-table.ts';

/** Size of a pair's header without LONG_KEY. */
export const PAIR_HEADER_BYTES = 7;

/** Flag in the table byte: the key length has 4 bytes instead of 2. */
export const LONG_KEY = 0x80;

/** The longest key without LONG_KEY. */
const SHORT_KEY_BYTES_MAX = 0xffff;

/** Replaces the table byte to mark the trailer. */
export const END_MARK = 0xff;

/** Size of the trailer. */
export const END_BYTES = 13;

/**
 * The tables in stream order, which is numeric order. LongKeys is omitted, because it is a storage
 * detail of each store.
 */
export const SNAPSHOT_TABLES: readonly Table[] = Object.values(Table).filter(
  (table) => table !== Table.LongKeys,
);

/** The tables that only lead to revisions. A conversion to another format does not need them. */
export const INDEX_TABLES: readonly Table[] = [Table.Keys, Table.Tombstones, Table.LeaseKeys];

/** Writes a pair, and returns whether the chunk has space for more. */
type WritePair = (key: Buffer, value: Buffer) => boolean;

/** Encodes a map snapshot into chunks, on demand. */
export class SnapshotStream {
  readonly #view: ByteMapSnapshot;
  readonly #omitted: readonly Table[];
  readonly #omitsSecret: boolean;
  readonly #lineage: Buffer | undefined;
  #table = 0;
  /** The key at which the scan of the current table resumes. */
  #from = ALL_PAIRS.from;
  /** Encoded bytes that did not fit in the last chunk. */
  #carry: Buffer = Buffer.alloc(0);
  #pairCount = 0;
  #checksum = 0;
  #isEnded = false;
  #isClosed = false;

  /**
   * @param omitted tables that are sent as empty
   * @param backup set for a backup, whose reader must not gain access to the running cluster
   */
  constructor(view: ByteMapSnapshot, omitted: readonly Table[] = [], backup?: BackupOrigin) {
    this.#view = view;
    this.#omitted = omitted;
    this.#omitsSecret = backup !== undefined;
    this.#lineage = backup?.ancestors.length ? encodeLineage(backup.ancestors) : undefined;
  }

  /**
   * Returns the next chunk, which the caller owns, or undefined at the end. Each chunk but the last
   * has SNAPSHOT_CHUNK_BYTES.
   */
  next(chunk: Buffer = Buffer.allocUnsafe(SNAPSHOT_CHUNK_BYTES)): Buffer | undefined {
    if (this.#isClosed) throw new KvorumError(ErrorCode.Stopped, 'kvorum: the snapshot is closed');
    let used = this.#takeCarry(chunk);
    while (used < chunk.length && this.#table < SNAPSHOT_TABLES.length)
      used = this.#fill(chunk, used);
    this.#checksum = crc32(chunk.subarray(0, used), this.#checksum);
    if (used < chunk.length && !this.#isEnded) {
      this.#isEnded = true;
      this.#carry = this.#encodeEnd();
      const end = chunk.subarray(used, used + END_BYTES);
      used += this.#takeCarry(end);
      this.#checksum = crc32(end, this.#checksum);
    }
    return used === 0 ? undefined : chunk.subarray(0, used);
  }

  /** Returns the CRC-32 of the chunks that `next` has returned. */
  checksum(): number {
    return this.#checksum;
  }

  /** Returns how much `next` has read. */
  progress(): PassProgress {
    const sizes = this.#view.sizes.filter((_, table) => !this.#omitted.includes(table as Table));
    return progressOf(sizes, this.#pairCount);
  }

  /** Starts again at the first chunk. */
  rewind(): void {
    this.#table = 0;
    this.#from = ALL_PAIRS.from;
    this.#carry = Buffer.alloc(0);
    this.#pairCount = 0;
    this.#checksum = 0;
    this.#isEnded = false;
  }

  /** Returns where `next` continues, if it has more to read. */
  position(): PassPosition | undefined {
    if (this.#isClosed || this.#table >= SNAPSHOT_TABLES.length) return undefined;
    return { table: this.#tableNow(), from: this.#from };
  }

  /** Releases the view. */
  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#view.close();
  }

  #takeCarry(chunk: Buffer): number {
    const taken = this.#carry.copy(chunk);
    this.#carry = this.#carry.subarray(taken);
    return taken;
  }

  /** Writes pairs until the table ends or the chunk is full. Returns the chunk's used length. */
  #fill(chunk: Buffer, used: number): number {
    const bounds = { from: this.#from, to: undefined, reverse: false };
    let isTableEnd = true;
    const dropsSecret = this.#omitsSecret && this.#tableNow() === Table.Auth;
    const write = (key: Buffer, stored: Buffer): boolean => {
      const value = dropsSecret ? withoutSecret(key, stored) : stored;
      this.#pairCount += 1;
      const pairBytes = headerBytes(key) + key.length + value.length;
      if (used + pairBytes <= chunk.length) {
        used = this.#writePair(chunk, used, key, value);
        return true;
      }
      const pair = Buffer.allocUnsafe(pairBytes);
      this.#writePair(pair, 0, key, value);
      this.#carry = pair;
      used += this.#takeCarry(chunk.subarray(used));
      this.#from = keyAfter(key);
      isTableEnd = false;
      return false;
    };
    const visit = this.#tableNow() === Table.Meta ? this.#metaVisitor(write) : write;
    this.#view.scan(this.#tableNow(), bounds, visit);
    if (isTableEnd) {
      do this.#table += 1;
      while (this.#omitted.includes(this.#tableNow()));
      this.#from = ALL_PAIRS.from;
    }
    return used;
  }

  /** Returns a visitor that omits the downgrade marker, and inserts a backup's lineage in order. */
  #metaVisitor(write: WritePair): WritePair {
    let lineage = this.#from.compare(LINEAGE_KEY) <= 0 ? this.#lineage : undefined;
    return (key, value) => {
      if (lineage !== undefined && key.compare(LINEAGE_KEY) > 0) {
        if (!write(LINEAGE_KEY, lineage)) return false;
        lineage = undefined;
      }
      // A restore by release 0.10 leaves its file's lineage in the store.
      return isDowngradePair(Table.Meta, key) || key.equals(LINEAGE_KEY) || write(key, value);
    };
  }

  #tableNow(): Table {
    return SNAPSHOT_TABLES[this.#table]!;
  }

  #writePair(target: Buffer, offset: number, key: Buffer, value: Buffer): number {
    const keyOffset = offset + headerBytes(key);
    const isLong = key.length > SHORT_KEY_BYTES_MAX;
    target.writeUInt8(isLong ? this.#table | LONG_KEY : this.#table, offset);
    if (isLong) target.writeUInt32BE(key.length, offset + 1);
    else target.writeUInt16BE(key.length, offset + 1);
    target.writeUInt32BE(value.length, keyOffset - 4);
    target.set(key, keyOffset);
    target.set(value, keyOffset + key.length);
    return keyOffset + key.length + value.length;
  }

  #encodeEnd(): Buffer {
    const end = Buffer.alloc(END_BYTES);
    end.writeUInt8(END_MARK, 0);
    writeCounter(new DataView(end.buffer, end.byteOffset, end.byteLength), 1, this.#pairCount);
    end.writeUInt32BE(this.#checksum, 9);
    return end;
  }
}

/** Returns the header size of a pair with this key. */
function headerBytes(key: Buffer): number {
  return key.length > SHORT_KEY_BYTES_MAX ? PAIR_HEADER_BYTES + 2 : PAIR_HEADER_BYTES;
}
