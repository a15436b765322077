/**
 * The revision record, stored in the Revisions table. It is the only place where a value is stored.
 *
 *   offset  bytes  field
 *   0       1      bit 0: kind (0 put, 1 deletion); bits 1 to 7: key length above 16 bits
 *   1       2      key length, lower 16 bits
 *   3       12     prev: the previous revision of the same key; zeros for none
 *   15      12     jump: an older revision of the key (records/key.ts); zeros for none
 *   27      8      create revision; 0 for a deletion
 *   35      8      version; 0 for a deletion
 *   43      8      lease
 *   51             the key, then the value
 *
 * Prev and jump always point to older revisions, so every chain ends. They may point to a revision
 * that compaction has removed, which is then older than every readable revision.
 */

import type { KeyValue } from '../../../include/kvstore.ts';
import { assert } from '../../base/assert.ts';
import type { Arena } from '../map/arena.ts';
import { compareBytes } from '../map/slabs.ts';
import {
  areCounters,
  isHeadBefore,
  isRevisionKey,
  jumpOffset,
  type KeyChange,
  REVISION_KEY_BYTES,
  readCounter,
  readLease,
  writeCounter,
  writeLease,
} from './key.ts';

/** What a revision did to its key. */
export const RevisionKind = { Put: 0, Deletion: 1 } as const;
/** One of the values of RevisionKind. */
export type RevisionKind = (typeof RevisionKind)[keyof typeof RevisionKind];

/** Selects the kind in a record's first byte. The other bits belong to the key length. */
const KIND_MASK = 1;

const KEY_LENGTH_OFFSET = 1;
export const PREV_OFFSET = 3;
export const JUMP_OFFSET = 15;
const CREATE_OFFSET = 27;
const VERSION_OFFSET = 35;
const LEASE_OFFSET = 43;
const KEY_OFFSET = 51;

/** The length of a record up to the end of its prev and jump. */
export const LINKS_BYTES: number = CREATE_OFFSET;

const COUNTER_OFFSETS = [PREV_OFFSET, JUMP_OFFSET, CREATE_OFFSET, VERSION_OFFSET];

/** The empty value, used when a value is omitted or absent. */
export const NO_VALUE: Buffer = Buffer.alloc(0);

/**
 * Encodes a revision.
 * @param chain the key's record before this revision; undefined if this is the key's first
 * @param restartsChain whether the chain restarts, because all but its newest revision are
 *   compacted
 */
export function encodeRevision(
  arena: Arena,
  kind: RevisionKind,
  chain: Buffer | undefined,
  restartsChain: boolean,
  change: KeyChange,
  key: Buffer,
  value: Buffer,
): Buffer {
  const { main, sub } = change;
  const isLater = chain === undefined || isHeadBefore(chain, main, sub);
  assert(isLater, 'a revision points only to older revisions', main, sub);
  const offset = arena.reserve(revisionBytes(key, value));
  const { bytes, view } = arena;
  view.setUint8(offset, kind | ((key.length >>> 16) << 1));
  view.setUint16(offset + KEY_LENGTH_OFFSET, key.length & 0xffff);
  const prev = chain === undefined ? -1 : chain.length - REVISION_KEY_BYTES;
  copyRevisionKey(view, offset + PREV_OFFSET, chain, prev);
  copyRevisionKey(view, offset + JUMP_OFFSET, chain, jumpOffset(chain, restartsChain));
  writeCounter(view, offset + CREATE_OFFSET, change.createRevision);
  writeCounter(view, offset + VERSION_OFFSET, change.version);
  writeLease(view, offset + LEASE_OFFSET, change.lease);
  bytes.set(key, offset + KEY_OFFSET);
  bytes.set(value, offset + KEY_OFFSET + key.length);
  return arena.piece();
}

/** Returns the size in bytes of the revision record for a key and a value. */
export function revisionBytes(key: Buffer, value: Buffer): number {
  return KEY_OFFSET + key.length + value.length;
}

function copyRevisionKey(
  view: DataView,
  to: number,
  from: Buffer | undefined,
  offset: number,
): void {
  const isPresent = from !== undefined && offset >= 0;
  view.setUint32(to, isPresent ? from.readUInt32BE(offset) : 0);
  view.setUint32(to + 4, isPresent ? from.readUInt32BE(offset + 4) : 0);
  view.setUint32(to + 8, isPresent ? from.readUInt32BE(offset + 8) : 0);
}

/** Returns whether a key and a record are a well-formed pair of the Revisions table. */
export function isRevisionPair(key: Buffer, record: Buffer): boolean {
  return isRevisionKey(key) && isRevisionRecord(record) && linksToOlder(key, record);
}

function isRevisionRecord(record: Buffer): boolean {
  if (record.length < KEY_OFFSET) return false;
  const restBytes = record.length - KEY_OFFSET - keyBytes(record);
  const hasValidLength = isDeletion(record) ? restBytes === 0 : restBytes >= 0;
  return hasValidLength && areCounters(record, COUNTER_OFFSETS);
}

function linksToOlder(key: Buffer, record: Buffer): boolean {
  return isAfter(key, record, PREV_OFFSET) && isAfter(key, record, JUMP_OFFSET);
}

function isAfter(key: Buffer, record: Buffer, offset: number): boolean {
  return compareBytes(key, 0, key.length, record, offset, REVISION_KEY_BYTES) > 0;
}

/** Returns whether the revision deleted its key. */
export function isDeletion(record: Buffer): boolean {
  return (record[0]! & KIND_MASK) === RevisionKind.Deletion;
}

/** Returns the key that the revision changed, as a view of the record. */
export function storedKey(record: Buffer): Buffer {
  return record.subarray(KEY_OFFSET, KEY_OFFSET + keyBytes(record));
}

/** Returns the value that the revision put, as a view of the record. */
export function storedValue(record: Buffer): Buffer {
  return record.subarray(KEY_OFFSET + keyBytes(record));
}

/** Returns the bytes of the revision's key and value. */
export function storedBytes(record: Buffer): number {
  return record.length - KEY_OFFSET;
}

function keyBytes(record: Buffer): number {
  return ((record[0]! >>> 1) << 16) | record.readUInt16BE(KEY_LENGTH_OFFSET);
}

/** Returns the main revision of the key's previous change; 0 for none. */
export function prevMain(record: Buffer): number {
  return readCounter(record, PREV_OFFSET);
}

/** Returns the revision key of the key's previous change, as a view of the record. */
export function prevKey(record: Buffer): Buffer {
  return record.subarray(PREV_OFFSET, PREV_OFFSET + REVISION_KEY_BYTES);
}

/** Returns the main revision of the jump target; 0 for none. */
export function jumpMain(record: Buffer): number {
  return readCounter(record, JUMP_OFFSET);
}

/** Returns the revision key of the jump target, as a view of the record. */
export function jumpKey(record: Buffer): Buffer {
  return record.subarray(JUMP_OFFSET, JUMP_OFFSET + REVISION_KEY_BYTES);
}

/** Returns the KeyValue that a put created, with the given value. Its key is a view. */
export function toKeyValue(record: Buffer, modRevision: number, value: Buffer): KeyValue {
  return {
    key: storedKey(record),
    value,
    createRevision: readCounter(record, CREATE_OFFSET),
    modRevision,
    version: readCounter(record, VERSION_OFFSET),
    lease: readLease(record, LEASE_OFFSET),
  };
}
