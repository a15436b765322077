/** Watches a member's store in-process and reports each revision to the ground truth. */

import type { WatchBatch, WatchEvent, WatchRequest } from '../../../include/kvstore.ts';
import type { NodeId } from '../../../include/node.ts';
import { ErrorCode } from '../../../include/rpc.ts';
import type { Store } from '../../kvstore/store.ts';
import type { GroundTruth } from './ground-truth.ts';

const WATCH_ID = 1;

/** The range of all keys. */
const EVERYTHING = { key: Buffer.of(0), rangeEnd: Buffer.of(0) };

/**
 * Reports every revision that the store creates from now on.
 *
 * @returns a function to call whenever the member is not corrupt. Corruption cancels watches, and
 *   this function restarts the watch after the repair.
 */
export function recordRevisions(node: NodeId, store: Store, truth: GroundTruth): () => void {
  let isEnded = true;
  const begin = (startRevision: number): void => {
    isEnded = false;
    const request: WatchRequest = {
      ...EVERYTHING,
      startRevision,
      prevKv: false,
      noPut: false,
      noDelete: false,
      progressNotify: false,
    };
    stream.create(WATCH_ID, request);
  };
  const stream = store.watches.open({
    isFull: () => false,
    events: (_watchId, batch) => recordBatch(node, batch, truth),
    progress: () => {},
    // The missed revisions arrived compacted in a snapshot. Other members have reported them.
    cancelled: (_watchId, code, compactRevision) => {
      isEnded = code !== ErrorCode.Compacted;
      if (isEnded) return;
      queueMicrotask(() => begin(Math.max(compactRevision, 1)));
    },
  });
  const resume = (): void => {
    if (isEnded) begin(Math.max(1, Math.min(truth.last, store.revision()) + 1));
  };
  resume();
  return resume;
}

function recordBatch(node: NodeId, { events }: WatchBatch, truth: GroundTruth): void {
  let revision = 0;
  let gathered: WatchEvent[] = [];
  for (const event of events) {
    if (event.kv.modRevision !== revision && gathered.length > 0) {
      truth.record(node, revision, gathered);
      gathered = [];
    }
    revision = event.kv.modRevision;
    gathered.push(event);
  }
  if (gathered.length > 0) truth.record(node, revision, gathered);
}
