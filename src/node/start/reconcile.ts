/**
 * Brings log and store together when a node starts.
 *
 * The store may be ahead: it applies what a majority has, maybe before the own log has it, and a
 * snapshot is in the store before the log says so. Then the log starts anew behind what is applied,
 * all of which is committed. It may not be behind what the log has dropped.
 */

import { EntryType, FaultKind, NodeFault, type SnapshotMeta } from '../../../include/node.ts';
import type { Store } from '../../kvstore/store.ts';
import type { Recovered } from '../wal/recover.ts';
import type { Wal } from '../wal/wal.ts';
import type { DataDirectory } from './data-directory.ts';

/**
 * Returns what was recovered, as the store has it.
 *
 * @throws NodeFault StoreBehind
 */
export function reconcile(
  wal: Wal,
  recovered: Recovered,
  store: Store,
  directory: DataDirectory,
): Recovered {
  const applied = store.applied();
  if (applied.index < recovered.snapshot.index) {
    const start = recovered.snapshot.index;
    const what = `the store ends at entry ${applied.index}, the log starts behind ${start}`;
    const remedy = 'put back the store that belongs to this log';
    throw new NodeFault(FaultKind.StoreBehind, what, { path: directory.storePath, remedy });
  }
  if (applied.index <= wal.lastIndex) {
    return withIncarnations(withCommit(recovered, applied), applied);
  }
  wal.saveSnapshot(applied);
  return { ...recovered, snapshot: applied, entries: [] };
}

/**
 * The log's commit index is not synced and may lag behind the store. The core must know that applied
 * entries are committed, or a leader could replace them unnoticed.
 */
function withCommit(recovered: Recovered, { index, term }: SnapshotMeta): Recovered {
  const { snapshot, entries, hardState } = recovered;
  const isInLog = entries[index - snapshot.index - 1]?.term === term;
  if (!isInLog || hardState.commit >= index) return recovered;
  return { ...recovered, hardState: { ...hardState, commit: index } };
}

/** The log's markers omit the incarnations. The store has them, unless a later entry does. */
function withIncarnations(recovered: Recovered, applied: SnapshotMeta): Recovered {
  const { snapshot, entries } = recovered;
  const first = entries.find(({ type }) => type === EntryType.Configuration);
  const isReplaced = first !== undefined && first.index <= applied.index;
  if (isReplaced || applied.configuration.incarnations === undefined) return recovered;
  return { ...recovered, snapshot: { ...snapshot, configuration: applied.configuration } };
}
