/**
 * One watch on a Watch stream, from creation to end. It survives reconnections to the node.
 *
 *   creating --accepted--> created --cancel-----------------> ended
 *      '--rejected----------'--compacted, or failed by node---^
 *
 * If the client stops reading, a watch is paused only once it has events to deliver. An idle watch
 * stays registered with the node, which knows that it has missed nothing, even after a compaction.
 *
 * While memory is short, a watch sends only as many revisions of a batch as its client takes. It
 * gets the rest from the node again, once the client has read and there is room (outbox.ts).
 *
 * A token is checked only when the client creates the watch, as in etcd. The watch resumes as the
 * token's user, so it outlives the token. The node still checks that user's permissions.
 *
 * Invariant: the revisions reported to the owner come from the node and never decrease.
 */

import { WatchError, type WatchEvents } from '../../../include/client.ts';
import { NoticeKind } from '../../../include/clients.ts';
import type { Identity, WatchBatch, WatchEvent } from '../../../include/kvstore.ts';
import { ENVELOPE_BYTES } from '../../../include/limits.ts';
import { ErrorCode, KvorumError, type ReplyHeader } from '../../../include/rpc.ts';
import { ResumableWatch, type WatchSink } from '../../client/operations/resumable-watch.ts';
import type { WatchCreateRequest } from '../../etcd/schema/watch.ts';
import type { Call } from '../calls/call.ts';
import type { NodeClient } from '../calls/node-client.ts';
import type { Outbox } from '../calls/outbox.ts';
import { bytesOf, fragments, partsOf } from './watch-events.ts';
import { LargeRevision } from './watch-memory.ts';

/** Filter values of WatchCreateRequest. */
const NO_PUT = 0;
const NO_DELETE = 1;

/** Ends a watch. No client sees it, so all watches share one and its stack trace. */
const STOPPED: KvorumError = new KvorumError(ErrorCode.Stopped);

/** Receives a watch's events and state changes. */
export type WatchOwner = {
  /** Called when the watch is created. `revision` is the node's current revision. */
  readonly onCreated: (watch: ServedWatch, revision: number) => void;
  /** Called when the watch resumes after a disconnection or a pause. */
  readonly onResumed: (watch: ServedWatch) => void;
  readonly onEvents: (
    watch: ServedWatch,
    revision: number,
    events: readonly WatchEvent[],
    isFragment: boolean,
  ) => void;
  readonly onProgress: (watch: ServedWatch, revision: number) => void;
  /** Called if the watch's creation is rejected. */
  readonly onRejected: (watch: ServedWatch, error: KvorumError) => void;
  readonly onCompacted: (watch: ServedWatch, compactRevision: number) => void;
  /** Called if the watch has ended because `revision` does not fit into memory. */
  readonly onTooLarge: (watch: ServedWatch, revision: number, sizeBytes: number) => void;
  /** Called if the watch fails after it was created. */
  readonly onFailed: (watch: ServedWatch, error: KvorumError) => void;
  /** Called when the client's cancellation is complete. `revision` is the node's revision. */
  readonly onCancelled: (watch: ServedWatch, revision: number) => void;
  /** Returns whether another stream has queued these events, so that they need no more memory. */
  readonly areQueued: (events: readonly WatchEvent[]) => boolean;
  /** Returns the client's backlog level. */
  readonly backlog: () => Backlog;
  /** Whether events are sent as JSON. */
  readonly isJson: boolean;
  /** The user of the client's token; undefined if there is none or it is not known yet. */
  readonly tokenUser: Identity | undefined;
};

/** Levels of a client's unread backlog, which determine the backpressure on its watches. */
export const Backlog = {
  /** Watches deliver events normally. */
  Small: 0,
  /** Each watch delivers the batch that it has received, then pauses. */
  Large: 1,
  /** Each watch pauses without delivering, and gets those events from the node later. */
  Full: 2,
} as const;
/** One of the values of Backlog. */
export type Backlog = (typeof Backlog)[keyof typeof Backlog];

/** A client's watch, backed by a watch on the local node. */
export class ServedWatch implements WatchSink {
  readonly id: bigint;
  /** The highest revision received from the node. */
  revision = 0;
  /** Whether the node has confirmed the watch's creation. */
  isCreated = false;

  readonly #node: NodeClient;
  readonly #owner: WatchOwner;
  readonly #flow: ResumableWatch;
  readonly #hasFragments: boolean;
  readonly #fragmentBytesMax: number;
  readonly #outbox: Outbox;
  /** Ends the wait for room for the next events, or its reservation. */
  #endClaim: (() => void) | undefined;
  /** The ID under which the node lists this watch as paused; 0 if it does not. */
  #pausedId = 0;
  /** The revision that is arriving in fragments. */
  #large: LargeRevision | undefined;

  constructor(
    node: NodeClient,
    { principal, outbox }: Pick<Call, 'principal' | 'outbox'>,
    owner: WatchOwner,
    id: bigint,
    request: WatchCreateRequest,
  ) {
    this.id = id;
    this.#node = node;
    this.#owner = owner;
    this.#outbox = outbox;
    this.#hasFragments = request.fragment;
    this.#fragmentBytesMax = node.limits.requestBytesMax + ENVELOPE_BYTES;
    this.#flow = new ResumableWatch({
      router: node.channel,
      principal,
      connectionId: outbox.connectionId,
      only: node.endpoint,
      sink: this,
      request: {
        key: request.key,
        rangeEnd: request.range_end,
        startRevision: request.start_revision,
        prevKv: request.prev_kv,
        noPut: request.filters.includes(NO_PUT),
        noDelete: request.filters.includes(NO_DELETE),
        progressNotify: request.progress_notify,
      },
    });
  }

  /** The start of the watched range. */
  get key(): Buffer {
    return this.#flow.key;
  }

  /** Whether the watch is currently receiving events from the node. */
  get isLive(): boolean {
    return this.#flow.isLive;
  }

  /** The first revision that has not been fully delivered to the client. */
  get next(): number {
    return this.#flow.next;
  }

  /** Registers the watch with the node. */
  start(): void {
    this.#flow.start();
  }

  /** Cancels a created watch at the client's request, and notifies the owner when done. */
  cancel(): void {
    this.#dropClaim();
    this.#reportReleased();
    this.#flow.end(STOPPED, (revision) => {
      this.#owner.onCancelled(this, Math.max(this.revision, revision));
    });
  }

  /** Ends the watch without notifying the owner. */
  close(): void {
    this.#dropClaim();
    this.#reportReleased();
    this.#flow.end(STOPPED);
  }

  /** Resumes a watch that was paused by its client's backlog. */
  resume(): void {
    if (this.#endClaim === undefined) this.#resume();
  }

  #resume(): void {
    this.#reportReleased();
    this.#flow.resume();
  }

  resumesAs(): Identity | undefined {
    return this.isCreated ? this.#owner.tokenUser : undefined;
  }

  isFull(): boolean {
    if (this.#owner.backlog() !== Backlog.Full) return false;
    this.#dropClaim();
    this.#reportPaused();
    return true;
  }

  onAccepted(_next: number, head: ReplyHeader): void {
    this.#reportReleased();
    this.revision = Math.max(this.revision, head.revision);
    this.#node.recordHeader(head);
    if (this.isCreated) {
      this.#owner.onResumed(this);
      return;
    }
    this.isCreated = true;
    this.#owner.onCreated(this, head.revision);
  }

  onFragment({ events, isFragment }: WatchBatch, collected: readonly WatchEvent[]): void {
    // A watch that resumes collects the revision again.
    if (this.#large === undefined || collected.length === events.length) {
      this.#large = new LargeRevision(this.#node.memory, this.#owner.isJson);
    }
    const large = this.#large;
    if (!isFragment) this.#large = undefined;
    if (this.#owner.areQueued(collected) || large.add(events, !isFragment)) return;
    const revision = collected.at(-1)!.kv.modRevision;
    this.close();
    this.#owner.onTooLarge(this, revision, large.sizeBytes);
  }

  onBatch({ events }: WatchEvents, revision: number): void {
    this.revision = Math.max(this.revision, revision);
    if (events.length === 0) {
      // A watch can lag behind an earlier header, which has the store's revision.
      if (revision === this.revision) this.#owner.onProgress(this, revision);
      return;
    }
    this.#dropClaim();
    if (this.#outbox.all.canReadAhead || this.#owner.areQueued(events)) this.#send(events);
    else if (!this.#sendWhileRoom(events)) return;
    if (this.#owner.backlog() === Backlog.Small) return;
    this.#reportPaused();
    this.#flow.pause();
  }

  /** Returns whether all events were sent. If not, the watch is held before the others. */
  #sendWhileRoom(events: readonly WatchEvent[]): boolean {
    for (const part of partsOf(events, this.#outbox.all.streamBytesMax)) {
      const sizeBytes = bytesOf(part);
      const isClientBehind = this.#owner.backlog() !== Backlog.Small;
      if (!isClientBehind && this.#outbox.hasRoom(sizeBytes)) {
        this.#send(part);
        continue;
      }
      const next = part[0]!.kv.modRevision;
      this.#reportPaused(next);
      this.#flow.holdFrom(next);
      if (!isClientBehind) this.#endClaim = this.#outbox.reserve(sizeBytes, () => this.#resume());
      return false;
    }
    return true;
  }

  #send(events: readonly WatchEvent[]): void {
    if (!this.#hasFragments) return this.#owner.onEvents(this, this.revision, events, false);
    const parts = fragments(events, this.#fragmentBytesMax);
    for (const [slot, part] of parts.entries()) {
      this.#owner.onEvents(this, this.revision, part, slot < parts.length - 1);
    }
  }

  #dropClaim(): void {
    this.#endClaim?.();
    this.#endClaim = undefined;
  }

  onFailed(error: KvorumError): void {
    this.#dropClaim();
    this.#reportReleased();
    if (error instanceof WatchError) this.#owner.onCompacted(this, error.compactRevision);
    else if (this.isCreated) this.#owner.onFailed(this, error);
    else this.#owner.onRejected(this, error);
  }

  /** Has the node keep listing and counting the watch, which is about to be cancelled there. */
  #reportPaused(next: number = this.#flow.next): void {
    const { watchId, isLive } = this.#flow;
    if (!isLive) return;
    this.#pausedId = watchId;
    this.#node.notices?.send(this.#outbox.connectionId, { kind: NoticeKind.Paused, watchId, next });
  }

  #reportReleased(): void {
    const watchId = this.#pausedId;
    if (watchId === 0) return;
    this.#pausedId = 0;
    this.#node.notices?.send(this.#outbox.connectionId, { kind: NoticeKind.Released, watchId });
  }
}
