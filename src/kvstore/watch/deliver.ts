/** Delivers watch events to a client, with backpressure. */

import type { WatchBatch } from '../../../include/kvstore.ts';
import type { StreamState, Watch } from './watch-state.ts';

/** Returns whether a stream accepts more events. A full stream stays blocked until it drains. */
export function canDeliver(stream: StreamState): boolean {
  if (!stream.isBlocked) stream.isBlocked = stream.sink.isFull();
  return !stream.isBlocked;
}

/** Delivers a batch of events to a watch. */
export function deliver(watch: Watch, batch: WatchBatch): void {
  watch.isMidRevision = batch.isFragment;
  watch.hasRecentEvents = true;
  watch.stream.sink.events(watch.id, batch);
}
