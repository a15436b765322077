/**
 * Restores a snapshot as the store of a new cluster: the same data with a new configuration. It
 * skips revisions at its first stamp, unless the amount to add to the revision is 0.
 *
 * Alarms are dropped. They name members of the old cluster, and would be attributed to a new member
 * with the same ID.
 *
 * Users and roles are kept. Tokens and the cluster secret are dropped, because anyone with the
 * snapshot could use the secret to access the new cluster.
 *
 * The log index and term are kept. A session's ID is the index of its entry, and a new session must
 * never reuse an old one's ID.
 */

import {
  type AppliedPosition,
  type BulkLoad,
  type ByteMap,
  type SnapshotChanges,
  StoreError,
  type StoreLocation,
} from '../../../include/kvstore.ts';
import type { Ancestor } from '../../../include/node.ts';
import { withAncestor } from '../../model/ancestors.ts';
import { inheritPlacement } from '../../model/placement.ts';
import { saveAlarms } from '../records/alarms.ts';
import { NO_COPY, saveCopy } from '../records/copy.ts';
import { takeLineage } from '../records/lineage.ts';
import { savePendingSkip } from '../records/pending-skip.ts';
import { dropTokensAndSecret } from '../state/auth-table.ts';
import { loadState, saveState } from '../state/store-state.ts';
import { compact } from '../writes/compaction.ts';
import { beginCopy } from '../writes/copy.ts';
import { deferSkip } from '../writes/skip-revisions.ts';
import { SnapshotImport } from './import.ts';
import { corruptSnapshotError } from './pairs.ts';
import { hashMap } from './summary.ts';

/** The applied position and the revision of a restored store. */
export type RestoredStore = {
  readonly applied: AppliedPosition;
  readonly revision: number;
  /** The histories that the snapshot names: its cluster's ancestors, and then its cluster's own. */
  readonly ancestors: readonly Ancestor[];
};

/**
 * Bulk-loads a map and completes it. Rejects if the source is corrupt.
 * @param path the map's location, for error messages
 */
export type FillStore = (fill: BulkLoad, path: string) => Promise<ByteMap>;

/**
 * Returns a FillStore that loads a snapshot stream. Chunk boundaries may fall anywhere.
 * @param hash the snapshot's content hash (SnapshotInfo.hash); the map is read back to verify it
 */
export function fillFromSnapshot(chunks: AsyncIterable<Buffer>, hash: number): FillStore {
  return async (fill, path) => {
    const stream = new SnapshotImport(fill);
    for await (const chunk of chunks) await stream.write(chunk);
    const { map } = await stream.finish();
    const found = hashMap(map);
    if (found === hash) return map;
    const what = `the restored store ${path} has hash ${found}, but the snapshot has hash ${hash}`;
    throw new StoreError(`${what}; check the disk`, path);
  };
}

/**
 * Creates the store at `location` from `fill`, with `changes` applied.
 *
 * @throws KvorumError, StoreError (as a rejection) if the snapshot is corrupt or the disk fails
 */
export async function restoreStore(
  location: StoreLocation,
  fill: FillStore,
  changes: SnapshotChanges,
): Promise<RestoredStore> {
  const incoming = await location.createIncoming();
  let restored: RestoredStore;
  try {
    const map = await fill(incoming, location.path);
    const state = loadState(map, location.path);
    const { index, term, configuration } = state.applied;
    const earlier = takeLineage(map);
    if (earlier === undefined) throw corruptSnapshotError('its list of ancestors is invalid');
    const history = configuration.incarnations?.cluster;
    const ancestors = history ? withAncestor(earlier, { history, index }) : earlier;
    state.applied = {
      index,
      term,
      configuration: inheritPlacement(changes.configuration, configuration),
    };
    if (changes.bumpRevision === 0) savePendingSkip(state, false);
    else deferSkip(state);
    if (changes.bumpRevision > 0) state.revision += changes.bumpRevision;
    saveAlarms(map, []);
    dropTokensAndSecret(map, state.auth);
    if (changes.marksCompacted) compact(state, { revision: state.revision, physical: false });
    if (changes.isCopy) beginCopy(state);
    else saveCopy(state, NO_COPY);
    saveState(state);
    await map.flush();
    restored = { applied: state.applied, revision: state.revision, ancestors };
  } finally {
    await incoming.close();
  }
  await location.installIncoming();
  return restored;
}

/** Wraps the caller's map as a StoreLocation, which neither closes nor replaces it. */
export function locationOfMap(map: ByteMap, path: string): StoreLocation {
  const never = (): Promise<never> =>
    Promise.reject(new Error('a store that is being restored cannot receive a snapshot'));
  return {
    path,
    open: () => Promise.resolve(map),
    createIncoming: never,
    discardIncoming: never,
    installIncoming: never,
  };
}
