/** Stores the cluster version in one Meta record. No record means PROTOCOL_VERSION_MIN. */

import { type ByteMap, Table } from '../../../include/kvstore.ts';
import { PROTOCOL_VERSION_MIN } from '../../../include/rpc.ts';

const VERSION_KEY = Buffer.from('version');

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
