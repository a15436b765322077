/** Delivers watch events to a client, with backpressure. */

import type { WatchBatch } from '../../../include/kvstore.ts';
import type { StreamState, Watch } from './watch-state.ts';

/** Returns whether a stream accepts more events. A full stream stays blocked until it drains. */
export function canTell(stream: StreamState): boolean {
  if (!stream.isBlocked) stream.isBlocked = stream.sink.isFull();
  return !stream.isBlocked;
}

/** Delivers a batch of events to a watch. */
export function tell(watch: Watch, batch: WatchBatch): void {
  watch.isTorn = batch.isFragment;
  watch.hasNews = true;
  watch.stream.sink.events(watch.id, batch);
}
