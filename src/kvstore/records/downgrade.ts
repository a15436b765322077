/**
 * The downgrade marker: a Meta record that exists while the cluster is being downgraded. Only the
 * leader acts on it. It must not affect how entries are applied, because older members do not know
 * the record and snapshots omit it.
 */

import { type ByteMap, Table } from '../../../include/kvstore.ts';

const DOWNGRADE_KEY = Buffer.from('downgrade');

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
