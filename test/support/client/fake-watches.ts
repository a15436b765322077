/** Watches on fake nodes: records create and cancel requests, and sends events. */

import { EventKind, type KeyValue, type WatchEvent } from '../../../include/kvstore.ts';
import { FrameType, type WatchCreateRequest } from '../../../include/rpc.ts';
import { until } from '../wait.ts';
import type { IncomingRequest, Script } from './fake-node.ts';
import { headerOf, serve } from './fake-node.ts';

/** A watch that a fake node was asked for. */
export type CreatedWatch = {
  readonly body: WatchCreateRequest;
  readonly incoming: IncomingRequest;
  /** Tells one whole batch with a put of one key in each of the revisions. */
  readonly sendPuts: (...revisions: readonly number[]) => void;
};

/** The watches a fake node was asked for, oldest first, and those that were cancelled. */
export class FakeWatches {
  readonly created: CreatedWatch[] = [];
  readonly cancelled: number[] = [];
  /** What a node says its revision is. */
  revision = 7;
  /** Called for each watch, once it is accepted; what the node tells of it. */
  onCreated: (watch: CreatedWatch) => void = () => {};
  /** How a question for progress is answered. */
  onProgress: Script = ({ reply }) =>
    reply({ type: FrameType.WatchProgress, body: headerOf(0, this.revision) });

  /** Accepts every watch. */
  readonly script: Script = (incoming) => {
    const { request } = incoming;
    if (request.type === FrameType.WatchCreate) {
      incoming.reply({ type: FrameType.WatchCreate, body: headerOf(0, this.revision) });
      const { body } = request;
      const sendPuts = (...revisions: readonly number[]): void =>
        incoming.sendEvents(body.watchId, {
          revision: revisions.at(-1) ?? 0,
          events: revisions.map((revision) => putAt(revision)),
          isFragment: false,
        });
      // The key is a view of the frame.
      const watch = { body: { ...body, key: Buffer.from(body.key) }, incoming, sendPuts: sendPuts };
      this.created.push(watch);
      this.onCreated(watch);
    } else if (request.type === FrameType.WatchCancel) {
      this.cancelled.push(request.body.watchId);
      incoming.reply({ type: FrameType.WatchCancel, body: headerOf(0) });
    } else if (request.type === FrameType.WatchProgress) {
      this.onProgress(incoming);
    } else {
      serve(0)(incoming);
    }
  };

  /** Waits until the node was asked for so many watches. */
  untilCreated(count: number): Promise<CreatedWatch> {
    return until(() => this.created[count - 1]);
  }

  /** Waits until so many watches were cancelled. */
  async untilCancelled(count: number): Promise<void> {
    await until(() => this.cancelled.length >= count);
  }
}

/** A pair that was put at a revision. */
export function pairAt(revision: number, value: Uint8Array = Buffer.from('v')): KeyValue {
  const facts = { createRevision: 2, modRevision: revision, version: 1, lease: 0n };
  return { key: Buffer.from('a'), value: Buffer.from(value), ...facts };
}

/** A put at a revision. */
export function putAt(revision: number, value?: Uint8Array): WatchEvent {
  return { kind: EventKind.Put, kv: pairAt(revision, value), prevKv: undefined };
}
