/**
 * Validates the pairs of a received snapshot: the lengths and kinds that later reads rely on. Meta
 * and Sessions are validated when the store's state is loaded.
 *
 * The checksum only proves that a snapshot arrived as sent, not that the sender's data was valid.
 */

import { Table } from '../../../include/kvstore.ts';
import { isKeyRecord } from '../records/key.ts';
import { isRevisionPair } from '../records/revision.ts';
import { isAuthPair } from '../state/auth-table.ts';
import { isLeaseKey, isLeasePair } from '../state/lease-table.ts';
import { isV2Pair } from '../state/v2-table.ts';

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
