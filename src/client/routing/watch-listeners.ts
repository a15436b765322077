/** Dispatches the watch frames of one connection to their listeners. */

import type { V2Response, WatchBatch } from '../../../include/kvstore.ts';
import { FrameType, type WatchCancellation } from '../../../include/rpc.ts';
import { decodeV2WaitResult } from '../../rpc/codecs/v2.ts';
import {
  decodeWatchAgain,
  decodeWatchCancelled,
  decodeWatchEvents,
  decodeWatchNote,
} from '../../rpc/codecs/watch.ts';

/**
 * Callbacks for the frames that a node sends for one watch.
 *
 * @typeParam Place the type of the link that serves the watch
 */
export type WatchListener<LinkType> = {
  readonly onEvents: (batch: WatchBatch) => void;
  /** Progress notification: all events up to `revision` have been delivered. */
  readonly onProgressNotify: (revision: number) => void;
  /** The node cancelled the watch. No more callbacks follow. */
  readonly onCancelled: (link: LinkType, cancellation: WatchCancellation) => void;
  /** The event for a v2 wait arrived. No more callbacks follow. */
  readonly onV2Result?: (result: V2Response) => void;
  /** The connection ended. No more callbacks follow. */
  readonly onLost: () => void;
  /** The node appears to get no updates, so another node may be more current. */
  readonly onStale: () => void;
};

/** The listeners of one connection, by watch ID. */
export class WatchListeners<LinkType> extends Map<number, WatchListener<LinkType>> {
  /** The last batch received for any watch. WatchRepeat frames repeat it for other watches. */
  #lastBatch: WatchBatch | undefined;

  /** Dispatches a watch frame. A malformed frame throws, which closes the connection. */
  dispatch(
    link: LinkType,
    type: number,
    watchId: number,
    buffer: Buffer,
    start: number,
    end: number,
  ): void {
    const listener = this.get(watchId);
    if (type === FrameType.WatchEvents) {
      this.#lastBatch = decodeWatchEvents(ownBytes(buffer, start, end), 0, end - start);
      listener?.onEvents(this.#lastBatch);
    } else if (type === FrameType.WatchRepeat) {
      const batch = decodeWatchAgain(buffer, start, end, this.#lastBatch);
      listener?.onEvents(batch);
    } else if (listener === undefined) {
      return;
    } else if (type === FrameType.WatchNote) {
      listener.onProgressNotify(decodeWatchNote(buffer, start, end));
    } else if (type === FrameType.V2WaitResult) {
      const result = decodeV2WaitResult(ownBytes(buffer, start, end), 0, end - start);
      this.delete(watchId);
      listener.onV2Result?.(result);
    } else if (type === FrameType.WatchCancelled) {
      const cancellation = decodeWatchCancelled(buffer, start, end);
      this.delete(watchId);
      listener.onCancelled(link, cancellation);
    }
  }
}

/**
 * Copies a frame body. Events are buffered until the user reads them, and a view would retain the
 * whole socket chunk, which may be far larger than the bytes accounted for. A body that is at least
 * half of its chunk is not copied.
 */
function ownBytes(buffer: Buffer, start: number, end: number): Buffer {
  const view = buffer.subarray(start, end);
  return 2 * view.length >= buffer.buffer.byteLength ? view : Buffer.from(view);
}
