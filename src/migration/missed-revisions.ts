/**
 * Reads the revisions that a destination lacks from an image of the source.
 *
 * Of its compacted revisions, the source keeps only each key's last put. The deletions are gone, so
 * the keys that have vanished are deleted in any of those revisions. No client can tell, because
 * the copy compacts them too.
 *
 * Invariant: each vanished key is deleted exactly once, in a compacted revision.
 */

import { COPY_CHANGES_MAX, EventKind, type WatchEvent } from '../../include/kvstore.ts';
import { assert } from '../base/assert.ts';
import type { KeyHistory } from './compare.ts';
import { numberOf, type Revision, sizeOf } from './side.ts';

/** Bytes of revisions per batch. */
const BATCH_BYTES = 1024 * 1024;

const DELETED = { value: Buffer.alloc(0), createRevision: 0, version: 0, lease: 0n };

/** Yields the revisions after `after` in batches. Compacted ones may be left out. */
export async function* missedRevisions(
  source: KeyHistory,
  after: number,
  vanished: readonly Buffer[],
): AsyncGenerator<readonly Revision[]> {
  const batch: Revision[] = [];
  let sizeBytes = 0;
  for await (const revision of withDeletions(source, after, vanished)) {
    batch.push(revision);
    sizeBytes += sizeOf(revision);
    if (sizeBytes < BATCH_BYTES) continue;
    yield batch.splice(0);
    sizeBytes = 0;
  }
  yield batch;
}

async function* withDeletions(
  source: KeyHistory,
  after: number,
  vanished: readonly Buffer[],
): AsyncGenerator<Revision> {
  let [next, doneCount] = [after + 1, 0];
  // Stored revisions take deletions while they stay small. The empty ones share the rest.
  let [emptyCount, spareCount] = [source.compactRevision - after, 0];
  const spareOf = (stored: Revision): number => Math.max(0, COPY_CHANGES_MAX - stored.length);
  for await (const stored of vanished.length > 0 ? storedRevisions(source, after) : []) {
    if (numberOf(stored) > source.compactRevision) break;
    emptyCount -= 1;
    spareCount += spareOf(stored);
  }
  /** Takes the deletions for the revision `next`. The last compacted revision takes the rest. */
  const deletions = (wanted: number): WatchEvent[] => {
    const end = next === source.compactRevision ? undefined : doneCount + wanted;
    const keys = vanished.slice(doneCount, end);
    assert(keys.length === 0 || next <= source.compactRevision, 'readable history is kept', next);
    doneCount += keys.length;
    const pair = { ...DELETED, modRevision: next };
    return keys.map((key) => ({ kind: EventKind.Delete, kv: { ...pair, key }, prevKv: undefined }));
  };
  /** Uses the revisions before `end` of which nothing is left. */
  function* fillBefore(end: number): Generator<Revision> {
    for (; next < end && doneCount < vanished.length; next += 1) {
      assert(emptyCount > 0, 'each empty revision was counted', next);
      const share = Math.ceil((vanished.length - doneCount - spareCount) / emptyCount);
      emptyCount -= 1;
      yield deletions(Math.max(COPY_CHANGES_MAX, share));
    }
    next = end;
  }
  for await (const stored of storedRevisions(source, after)) {
    yield* fillBefore(numberOf(stored));
    yield [...stored, ...deletions(spareOf(stored))];
    spareCount -= spareOf(stored);
    next += 1;
  }
  yield* fillBefore(source.compactRevision + 1);
  assert(doneCount === vanished.length, 'no vanished key is left', doneCount, vanished.length);
}

async function* storedRevisions(source: KeyHistory, after: number): AsyncGenerator<Revision> {
  const open: WatchEvent[] = [];
  for await (const events of source.changes()) {
    for (const event of events) {
      if (open.length > 0 && event.kv.modRevision !== numberOf(open)) yield open.splice(0);
      if (event.kv.modRevision > after) open.push(event);
    }
  }
  if (open.length > 0) yield open;
}
