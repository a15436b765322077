/**
 * Hashes a store's logical content. The hash is equal on members that applied the same entries,
 * however far each has progressed with deletions and compaction.
 */

import { Table } from '../../../include/kvstore.ts';
import { crc32 } from '../../base/crc32.ts';
import { ALL_PAIRS } from '../map/pair-cursor.ts';
import { encodeAlarms } from '../records/alarms.ts';
import { encodeClusterVersion } from '../records/cluster-version.ts';
import { encodeCopy, NO_COPY } from '../records/copy.ts';
import { encodeRevisionKey, headMain } from '../records/key.ts';
import { prevKey } from '../records/revision.ts';
import { hashSessions } from '../state/session-table.ts';
import type { StoreState } from '../state/store-state.ts';
import { TIME_BLOCKS } from '../state/time-index.ts';
import { hashV2 } from '../state/v2-table.ts';
import {
  isPrevRemovable,
  isRemovableDeletion,
  isSwept,
  sweepBounds,
} from '../writes/compaction.ts';
import { deleteStep } from '../writes/deletions.ts';
import { hashQuotas } from './hash-quotas.ts';

/**
 * Returns the CRC-32 of revisions, keys, tombstones, leases, users, roles, the v2 tree, alarms,
 * quotas, stamps and sessions. It finishes the deletions in progress, and then scans everything.
 */
export function hashState(state: StoreState): number {
  while (deleteStep(state));
  const { map, revision, compactRevision } = state;
  const removable = isSwept(state) ? new Set<string>() : removableRevisions(state);
  let hash = crc32(encodeRevisionKey(revision, 0));
  hash = crc32(encodeRevisionKey(compactRevision + 1, 0), hash);
  map.scan(Table.Revisions, ALL_PAIRS, (key, record) => {
    if (!removable.has(key.toString('latin1'))) hash = crc32(record, crc32(key, hash));
    return true;
  });
  for (const table of [Table.Keys, Table.Leases, Table.LeaseKeys, Table.Auth, Table.Meta]) {
    map.scan(table, table === Table.Meta ? TIME_BLOCKS : ALL_PAIRS, (key, record) => {
      hash = crc32(record, crc32(key, hash));
      return true;
    });
  }
  hash = hashV2(state, hash);
  hash = hashQuotas(state.quotaTable, hash);
  map.scan(Table.Tombstones, ALL_PAIRS, (key, record) => {
    if (headMain(record) >= compactRevision) hash = crc32(record, crc32(key, hash));
    return true;
  });
  hash = crc32(encodeAlarms(state.alarms), hash);
  hash = crc32(encodeClusterVersion(state.clusterVersion), hash);
  if (state.copy !== NO_COPY) hash = crc32(encodeCopy(state.copy), hash);
  return hashSessions(state.sessions, state.arena, hash);
}

/** Returns the revisions that the compaction in progress has yet to remove. */
function removableRevisions(state: StoreState): Set<string> {
  const removable = new Set<string>();
  state.map.scan(Table.Revisions, sweepBounds(state), (key, record) => {
    if (isPrevRemovable(state, record)) removable.add(prevKey(record).toString('latin1'));
    if (isRemovableDeletion(state, key, record)) removable.add(key.toString('latin1'));
    return true;
  });
  return removable;
}
