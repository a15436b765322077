/**
 * The snapshot file format, which `snapshot save` writes and `snapshot restore` reads. This module
 * does no I/O; the caller reads and writes the bytes.
 *
 *   head    magic 'kvorumSN' | version u32 | cluster u64 | CRC-32 of the preceding bytes u32
 *   stream  a snapshot as nodes send it
 *   zeros   padding, so that the SHA-256 starts at a multiple of 512
 *   tail    stream length in bytes u64 | SHA-256 of all preceding bytes
 *
 * The file size is therefore a multiple of 512 plus 32. etcdctl treats any other size as
 * incomplete.
 *
 * Source: docs/internals/storage.md#backup-file.
 */

import { createHash, type Hash } from 'node:crypto';
import { crc32 } from 'node:zlib';
import type { SnapshotFormat } from '../../../include/client.ts';
import { ErrorCode, KvorumError } from '../../../include/rpc.ts';

/**
 * The newest format version. It covers the layout and everything that the stream may hold, so that
 * an older release rejects a newer backup by its head.
 *
 *   1  written by 0.1 and 0.2; those of 0.2 may hold tables that 0.1 does not know
 *   2  the same layout; may hold users, v2 keys and long keys, and needs protocol version 6
 */
export const SNAPSHOT_FILE_VERSION = 2;

/** Size of the file header. */
export const SNAPSHOT_HEADER_BYTES = 24;

/** Size of the file trailer. */
export const SNAPSHOT_TRAILER_BYTES = 40;

const MAGIC = Buffer.from('kvorumSN', 'latin1');
const SECTOR_BYTES = 512;

/** Size of the checksum that ends the file. */
export const SNAPSHOT_HASH_BYTES = 32;

/** The decoded trailer of a snapshot file. */
export type SnapshotTrailer = {
  readonly streamBytes: number;
  /** SHA-256 of all preceding bytes. */
  readonly sha256: Buffer;
};

/** Produces the header, padding and trailer around a snapshot stream. */
export class SnapshotFileWriter implements SnapshotFormat {
  readonly #hash: Hash = createHash('sha256');
  /** Bytes produced so far. */
  sizeBytes = 0;

  /** Returns the file header. */
  begin(clusterId: bigint): Buffer[] {
    const head = Buffer.alloc(SNAPSHOT_HEADER_BYTES);
    MAGIC.copy(head);
    head.writeUInt32BE(SNAPSHOT_FILE_VERSION, 8);
    head.writeBigUInt64BE(clusterId, 12);
    head.writeUInt32BE(crc32(head.subarray(0, 20)), 20);
    return [this.#add(head)];
  }

  /** Adds a piece of the stream to the size and checksum, and returns it unchanged. */
  chunk(bytes: Buffer): Buffer[] {
    return [this.#add(bytes)];
  }

  /** Returns the padding and the trailer. */
  end(): Buffer[] {
    const streamBytes = this.sizeBytes - SNAPSHOT_HEADER_BYTES;
    const lengthEnd = this.sizeBytes + SNAPSHOT_TRAILER_BYTES - SNAPSHOT_HASH_BYTES;
    const zeroBytes = (SECTOR_BYTES - (lengthEnd % SECTOR_BYTES)) % SECTOR_BYTES;
    const length = Buffer.alloc(zeroBytes + SNAPSHOT_TRAILER_BYTES - SNAPSHOT_HASH_BYTES);
    length.writeBigUInt64BE(BigInt(streamBytes), zeroBytes);
    this.#add(length);
    this.sizeBytes += SNAPSHOT_HASH_BYTES;
    return [length, this.#hash.digest()];
  }

  #add(bytes: Buffer): Buffer {
    this.#hash.update(bytes);
    this.sizeBytes += bytes.length;
    return bytes;
  }
}

/**
 * Decodes a snapshot file header.
 *
 * @param bytes the start of the file, at most SNAPSHOT_HEADER_BYTES
 * @returns the ID of the source cluster
 * @throws KvorumError FrameMalformed, with the reason why the file is invalid
 */
export function decodeSnapshotHeader(bytes: Buffer): bigint {
  if (bytes.length < SNAPSHOT_HEADER_BYTES)
    throw invalidSnapshot(`it has only ${bytes.length} bytes`);
  if (!bytes.subarray(0, MAGIC.length).equals(MAGIC))
    throw invalidSnapshot('the file format is not recognized');
  if (crc32(bytes.subarray(0, 20)) !== bytes.readUInt32BE(20))
    throw invalidSnapshot('its header is corrupt');
  const version = bytes.readUInt32BE(8);
  if (version < 1 || version > SNAPSHOT_FILE_VERSION) {
    const what =
      `the snapshot has format version ${version}, ` +
      `but this release reads 1 to ${SNAPSHOT_FILE_VERSION}`;
    throw new KvorumError(ErrorCode.FrameMalformed, `${what}: use the release that saved it`);
  }
  return bytes.readBigUInt64BE(12);
}

/**
 * Decodes a snapshot file trailer.
 *
 * @param bytes the last SNAPSHOT_TRAILER_BYTES of the file
 * @param sizeBytes size of the file
 * @throws KvorumError FrameMalformed
 */
export function decodeSnapshotTrailer(bytes: Buffer, sizeBytes: number): SnapshotTrailer {
  const streamBytes = Number(bytes.readBigUInt64BE(0));
  const restBytes = sizeBytes - SNAPSHOT_HEADER_BYTES - streamBytes - SNAPSHOT_TRAILER_BYTES;
  if (
    sizeBytes % SECTOR_BYTES !== SNAPSHOT_HASH_BYTES ||
    restBytes < 0 ||
    restBytes >= SECTOR_BYTES
  ) {
    throw invalidSnapshot('it is truncated, or its trailer is corrupt');
  }
  return { streamBytes, sha256: bytes.subarray(SNAPSHOT_TRAILER_BYTES - SNAPSHOT_HASH_BYTES) };
}

/** Returns the error for an invalid snapshot file. */
export function invalidSnapshot(reason: string): KvorumError {
  return new KvorumError(ErrorCode.FrameMalformed, `not a valid snapshot: ${reason}`);
}
