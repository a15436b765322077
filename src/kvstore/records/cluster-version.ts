/**
 * The two Meta records of the cluster version.
 *
 * The version itself: no record means PROTOCOL_VERSION_MIN.
 *
 * The downgrade marker exists while the cluster is being downgraded. Only the leader acts on it. It
 * must not affect how entries are applied, because older members do not know the record and
 * snapshots omit it.
 */

import { type ByteMap, Table } from '../../../include/kvstore.ts';
import { PROTOCOL_VERSION_MIN } from '../../../include/rpc.ts';

const VERSION_KEY = Buffer.from('version');
const DOWNGRADE_KEY = Buffer.from('downgrade');

/** Reads the cluster version from a map. */
export function loadClusterVersion(map: ByteMap): number {
  const record = map.get(Table.Meta, VERSION_KEY);
  return record === undefined || record.length !== 4 ? PROTOCOL_VERSION_MIN : record.readUInt32BE();
}

/** Writes the cluster version to a map. */
export function saveClusterVersion(map: ByteMap, version: number): void {
  map.put(Table.Meta, Buffer.from(VERSION_KEY), encodeClusterVersion(version));
}

/** Encodes the cluster version record. */
export function encodeClusterVersion(version: number): Buffer {
  const record = Buffer.alloc(4);
  record.writeUInt32BE(version);
  return record;
}

/** Returns whether the downgrade marker is set. */
export function loadDowngrade(map: ByteMap): boolean {
  return map.get(Table.Meta, DOWNGRADE_KEY) !== undefined;
}

/** Sets or clears the downgrade marker. */
export function saveDowngrade(map: ByteMap, isDowngrading: boolean): void {
  const key = Buffer.from(DOWNGRADE_KEY);
  if (isDowngrading) map.put(Table.Meta, key, Buffer.of(1));
  else map.delete(Table.Meta, key);
}

/** Returns whether a table and key identify the downgrade marker. */
export function isDowngradePair(table: Table, key: Buffer): boolean {
  return table === Table.Meta && key.equals(DOWNGRADE_KEY);
}
