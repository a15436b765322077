/**
 * The progress of a v2 delete or expiry that takes several steps (v2/remove-nodes.ts). It is one
 * record of Meta, which exists only while there is work left:
 *
 *   log index u64 | expiries left u16 | level u16 | directory length u32 | directory | last path
 */

import { type ByteMap, Table } from '../../../include/kvstore.ts';
import { isCounter, readCounter } from './key.ts';

/** The remaining work of one log entry. */
export type V2Removal = {
  /** The index of the entry. */
  readonly logIndex: number;
  /** How many more nodes the entry may expire; 0 for a delete. */
  expiriesLeft: number;
  /** The removed directory whose descendants are still stored; empty if there is none. */
  directory: string;
  /** The level below it that is being removed; 1 for its children. */
  level: number;
  /** The last path removed on that level; empty before the first. */
  lastPath: string;
};

const REMOVAL_KEY = Buffer.from('v2-removal');
const HEAD_BYTES = 16;

/** Returns the stored removal, undefined if there is none, or false if the record is malformed. */
export function loadV2Removal(map: ByteMap): V2Removal | undefined | false {
  const record = map.get(Table.Meta, REMOVAL_KEY);
  if (record === undefined) return undefined;
  if (record.length < HEAD_BYTES || !isCounter(record, 0)) return false;
  const directoryEnd = HEAD_BYTES + record.readUInt32BE(12);
  if (directoryEnd > record.length) return false;
  return {
    logIndex: readCounter(record, 0),
    expiriesLeft: record.readUInt16BE(8),
    level: record.readUInt16BE(10),
    directory: record.toString('utf8', HEAD_BYTES, directoryEnd),
    lastPath: record.toString('utf8', directoryEnd),
  };
}

/** Stores a removal, or deletes the record if `removal` is undefined. */
export function saveV2Removal(map: ByteMap, removal: V2Removal | undefined): void {
  if (removal === undefined) return map.delete(Table.Meta, REMOVAL_KEY);
  const directory = Buffer.from(removal.directory);
  const head = Buffer.alloc(HEAD_BYTES);
  head.writeBigUInt64BE(BigInt(removal.logIndex));
  head.writeUInt16BE(removal.expiriesLeft, 8);
  head.writeUInt16BE(removal.level, 10);
  head.writeUInt32BE(directory.length, 12);
  map.put(Table.Meta, REMOVAL_KEY, Buffer.concat([head, directory, Buffer.from(removal.lastPath)]));
}
