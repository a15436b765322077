/**
 * Builds each key's record from all of its revisions. The revisions arrive sorted by key, so the
 * table is written sequentially and no record has to be looked up.
 *
 * Each revision links to the key's previous one. For every revision that has a predecessor, the
 * earlier record goes to the `before` sorter.
 */

import { Table } from '../../../include/kvstore.ts';
import type { Arena } from '../../kvstore/map/arena.ts';
import { compareBytes } from '../../kvstore/map/slabs.ts';
import {
  encodeKeyRecord,
  headMain,
  type KeyChange,
  leaseOf,
  REVISION_KEY_BYTES,
  readCounter,
  readLease,
} from '../../kvstore/records/key.ts';
import { corruptFileError } from '../corruption.ts';
import type { RevisionReader } from '../database/revisions.ts';
import type { PairSorter, SortedPair } from './pair-sorter.ts';

/** Appends a pair that sorts after all others in its table. Both buffers are borrowed. */
export type PutPair = (table: Table, key: Buffer, value: Buffer) => void;

/**
 * Size of a step, which is one change to a key as stored after that key in the sorter. It starts
 * with the revision key, so that a key's steps sort in revision order.
 *
 *   revision, 12 bytes | deletion u8 | create revision u64 | version u64 | lease i64
 */
const STEP_BYTES = REVISION_KEY_BYTES + 1 + 8 + 8 + 8;

/** Adds a revision to the sorter as a step of its key. */
export function addStep(steps: PairSorter, revision: RevisionReader): void {
  const { bytes: from, keyStart, keyEnd } = revision;
  const offset = steps.reserve(keyEnd - keyStart, STEP_BYTES);
  const { bytes } = steps;
  const step = offset + keyEnd - keyStart;
  for (let at = keyStart; at < keyEnd; at += 1) bytes[offset + at - keyStart] = from[at]!;
  putCounter(bytes, step, revision.main);
  bytes.writeUInt32BE(revision.sub, step + 8);
  bytes[step + 12] = revision.isDeletion ? 1 : 0;
  putCounter(bytes, step + 13, revision.createRevision);
  putCounter(bytes, step + 21, revision.version);
  if (revision.lease === 0n) putCounter(bytes, step + 29, 0);
  else bytes.writeBigInt64BE(revision.lease, step + 29);
}

function putCounter(bytes: Buffer, offset: number, value: number): void {
  bytes.writeUInt32BE(Math.floor(value / 0x1_0000_0000), offset);
  bytes.writeUInt32BE(value >>> 0, offset + 4);
}

/** @param offset start of the step */
function readStep(bytes: Buffer, offset: number): KeyChange & { readonly isDeletion: boolean } {
  return {
    main: readCounter(bytes, offset),
    sub: bytes.readUInt32BE(offset + 8),
    isDeletion: bytes[offset + 12] === 1,
    createRevision: readCounter(bytes, offset + 13),
    version: readCounter(bytes, offset + 21),
    lease: readLease(bytes, offset + 29),
  };
}

/** The outputs of KeyChains. */
export type KeySinks = {
  readonly put: PutPair;
  /** Maps each revision to the record that its key had before it. */
  readonly before: PairSorter;
  /** Maps each lease to its attached keys. */
  readonly leased: PairSorter;
};

/** Encodes a lease ID so that the bytes sort in the order of etcd's lease bucket. */
export function encodeLeaseId(lease: bigint): Buffer {
  const bytes = Buffer.allocUnsafe(8);
  bytes.writeBigInt64BE(lease);
  return bytes;
}

/** Builds and writes key records, one key at a time. */
export class KeyChains {
  keyCount = 0;
  tombstoneCount = 0;
  readonly #sinks: KeySinks;
  readonly #arena: Arena;
  readonly #compactRevision: number;
  #key: Buffer = Buffer.alloc(0);
  /** The current key's record, while the key exists. */
  #liveRecord: Buffer | undefined;
  /** The current key's record, while the key is deleted. */
  #tombstone: Buffer | undefined;

  constructor(sinks: KeySinks, arena: Arena, compactRevision: number) {
    this.#sinks = sinks;
    this.#arena = arena;
    this.#compactRevision = compactRevision;
  }

  /** Processes the next step of the current key, or the first step of the next key. */
  add(pair: SortedPair): void {
    const { bytes, keyStart, keyEnd } = pair;
    const isNext =
      compareBytes(bytes, keyStart, keyEnd - keyStart, this.#key, 0, this.#key.length) !== 0;
    if (isNext) {
      this.end();
      this.#key = Buffer.from(pair.key);
    }
    const step = readStep(bytes, keyEnd);
    const compactRevision = this.#compactRevision;
    if (!step.isDeletion && step.version === 1 && this.#liveRecord !== undefined) {
      throw corruptFileError(`revision ${step.main} creates a key that already exists`);
    }
    const chain = this.#liveRecord ?? this.#lastDeletion(compactRevision);
    if (chain !== undefined) {
      this.#sinks.before.put(bytes.subarray(keyEnd, keyEnd + REVISION_KEY_BYTES), chain);
    }
    const startsNewChain = chain !== undefined && headMain(chain) <= compactRevision;
    // An arena slice, which stays valid long after the key's next record is built from it.
    const record = encodeKeyRecord(this.#arena, chain, startsNewChain, step);
    this.#liveRecord = step.isDeletion ? undefined : record;
    this.#tombstone = step.isDeletion ? record : undefined;
  }

  /** Writes the current key's final record. */
  end(): void {
    const { put, leased } = this.#sinks;
    if (this.#liveRecord !== undefined) {
      put(Table.Keys, this.#key, this.#liveRecord);
      this.keyCount += 1;
      const lease = leaseOf(this.#liveRecord);
      if (lease !== 0n) leased.put(encodeLeaseId(lease), this.#key);
    } else if (this.#tombstone !== undefined) {
      put(Table.Tombstones, this.#key, this.#tombstone);
      this.tombstoneCount += 1;
    }
    this.#liveRecord = undefined;
    this.#tombstone = undefined;
  }

  /** Returns the current key's tombstone, unless it is compacted. */
  #lastDeletion(compactRevision: number): Buffer | undefined {
    const record = this.#tombstone;
    return record === undefined || headMain(record) < compactRevision ? undefined : record;
  }
}
