/**
 * A WAL segment's file name and header (its first block).
 *
 * Layout, big-endian: magic 8 | version u32 | crc u32 | cluster id u64 | node id u32 | salt u32 |
 * sequence u64 | first index u64 | first group u64 | zeros up to WAL_BLOCK_BYTES.
 * The crc covers the fields after it. Each segment has a random salt that seeds the CRC of its
 * groups, so that bytes from another file or from a client's value are never mistaken for a group.
 *
 * Invariant: the header is written and synced in a temporary file before the file is renamed, so a
 * bad header in a named segment is corruption and never the result of a crash.
 */

import {
  FaultKind,
  type LogIndex,
  NodeFault,
  type NodeId,
  WAL_BLOCK_BYTES,
  WAL_FORMAT_VERSION,
} from '../../../include/node.ts';
import { assert } from '../../base/assert.ts';
import { crc32 } from '../../base/crc32.ts';
import { isZeros } from './sectors.ts';

/** A decoded segment header. */
export type SegmentHeader = {
  readonly clusterId: bigint;
  readonly nodeId: NodeId;
  readonly salt: number;
  /** The segment's number. Numbers start at 1 and are consecutive. */
  readonly sequence: number;
  /** The log's last index when the segment was created, plus one. */
  readonly firstIndex: LogIndex;
  /** The number of its first group: the previous segment's last group number plus one. */
  readonly firstGroup: number;
};

/** The cluster and member that a log belongs to. */
export type LogOwner = { readonly clusterId: bigint; readonly nodeId: NodeId };

/** The temporary name of a segment that is being created. Recovery deletes this file. */
export const SEGMENT_TEMP_NAME = 'draft.tmp';

const MAGIC = Buffer.from('kvorumWL', 'latin1');
const VERSION_OFFSET = 8;
const CRC_OFFSET = 12;
const COVERED_OFFSET = 16;
const HEADER_BYTES = 56;
const NAME_PATTERN = /^(\d{16})-(\d{16})\.wal$/;
const NAME_DIGITS = 16;

/** Returns a segment's file name: its number and first index, so names sort in log order. */
export function segmentName(sequence: number, firstIndex: LogIndex): string {
  const digits = (value: number) => String(value).padStart(NAME_DIGITS, '0');
  return `${digits(sequence)}-${digits(firstIndex)}.wal`;
}

/** Returns the sequence number in a file name, or 0 if it is not a segment's name. */
export function segmentSequence(name: string): number {
  const match = NAME_PATTERN.exec(name);
  return match === null ? 0 : Number(match[1]);
}

/** Returns the first index in a segment's file name. */
export function segmentFirstIndex(name: string): LogIndex {
  const match = NAME_PATTERN.exec(name);
  assert(match !== null, 'the file name is a valid segment name');
  return Number(match[2]);
}

/** Encodes a segment header, padded to a full block. */
export function encodeSegmentHeader(head: SegmentHeader): Buffer {
  assert(Number.isSafeInteger(head.firstGroup), 'group numbers are safe integers', head.firstGroup);
  const block = Buffer.alloc(WAL_BLOCK_BYTES);
  MAGIC.copy(block);
  block.writeUInt32BE(WAL_FORMAT_VERSION, VERSION_OFFSET);
  block.writeBigUInt64BE(head.clusterId, 16);
  block.writeUInt32BE(head.nodeId, 24);
  block.writeUInt32BE(head.salt, 28);
  block.writeBigUInt64BE(BigInt(head.sequence), 32);
  block.writeBigUInt64BE(BigInt(head.firstIndex), 40);
  block.writeBigUInt64BE(BigInt(head.firstGroup), 48);
  block.writeUInt32BE(crc32(block.subarray(COVERED_OFFSET, HEADER_BYTES)), CRC_OFFSET);
  return block;
}

/** Returns the owner that a segment header names, without validating the header. */
export function ownerOf(bytes: Buffer): LogOwner {
  return { clusterId: bytes.readBigUInt64BE(16), nodeId: bytes.readUInt32BE(24) };
}

/**
 * Decodes a segment header and validates it against the expected owner and the file name.
 *
 * @param bytes the file from its start; borrowed
 * @throws NodeFault LogCorrupt, LogNewer, LogForeign
 */
export function decodeSegmentHeader(
  bytes: Buffer,
  path: string,
  name: string,
  owner: LogOwner,
): SegmentHeader {
  if (bytes.length < HEADER_BYTES || !bytes.subarray(0, MAGIC.length).equals(MAGIC)) {
    throw logCorruptFault(path, 0, 'the file has no valid segment header');
  }
  const version = bytes.readUInt32BE(VERSION_OFFSET);
  if (version !== WAL_FORMAT_VERSION) {
    throw new NodeFault(
      FaultKind.LogNewer,
      `the WAL has format ${version}, but this release reads format ${WAL_FORMAT_VERSION}`,
      { path, offset: VERSION_OFFSET, remedy: 'run the release that wrote it, or a newer one' },
    );
  }
  if (crc32(bytes.subarray(COVERED_OFFSET, HEADER_BYTES)) !== bytes.readUInt32BE(CRC_OFFSET)) {
    throw logCorruptFault(path, CRC_OFFSET, 'the checksum of the segment header does not match');
  }
  if (!isZeros(bytes, HEADER_BYTES, WAL_BLOCK_BYTES)) {
    throw logCorruptFault(path, HEADER_BYTES, 'unexpected data after the segment header');
  }
  const head: SegmentHeader = {
    ...ownerOf(bytes),
    salt: bytes.readUInt32BE(28),
    sequence: Number(bytes.readBigUInt64BE(32)),
    firstIndex: Number(bytes.readBigUInt64BE(40)),
    firstGroup: Number(bytes.readBigUInt64BE(48)),
  };
  if (head.clusterId !== owner.clusterId || head.nodeId !== owner.nodeId) {
    throw logForeignFault(head, path, owner);
  }
  if (segmentName(head.sequence, head.firstIndex) !== name) {
    throw logCorruptFault(
      path,
      32,
      'the segment was renamed; its original name is ' +
        `${segmentName(head.sequence, head.firstIndex)}`,
    );
  }
  return head;
}

/** What an operator should do about a corrupt or missing WAL that the member cannot replace. */
export const LOST_LOG_REMEDY =
  'put the WAL back if it still exists. If a majority of the members is running without this ' +
  'one, move its data directory away and start it with the same flags. If kvorum diagnose finds ' +
  'no better copy, recover its store with --force-new-cluster --accept-data-loss';

/** Creates the LogCorrupt fault, for a log state that no crash can explain. */
export function logCorruptFault(path: string, offset: number | undefined, what: string): NodeFault {
  return new NodeFault(FaultKind.LogCorrupt, `the WAL is corrupt: ${what}`, {
    path,
    ...(offset === undefined ? {} : { offset }),
    remedy: LOST_LOG_REMEDY,
  });
}

function logForeignFault(head: SegmentHeader, path: string, owner: LogOwner): NodeFault {
  const name = (member: LogOwner) =>
    `node ${member.nodeId} of cluster ${member.clusterId.toString(16)}`;
  return new NodeFault(
    FaultKind.LogForeign,
    `the WAL belongs to ${name(head)}, but this is ${name(owner)}`,
    {
      path,
      remedy: 'start with the nodes.conf that matches this data directory',
    },
  );
}
