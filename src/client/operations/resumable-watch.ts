/**
 * A watch that survives reconnects and node failover. It delivers every revision exactly once,
 * atomically and in order.
 *
 *   creating --accepted--> live --connection lost, node unhealthy--> creating
 *                           |--hold()--> held --resume()--> creating
 *                           '--pause()--> pausing --node has stopped--> held
 *
 * Invariant: `#next` is the first revision that has not been received in full. The watch is always
 * re-created from there, so nothing is missed. Fragments of an incomplete revision are dropped when
 * the connection ends, so nothing is duplicated. Each create request uses a new watch ID, so late
 * frames for an earlier one find no listener.
 */

import { WatchError, type WatchEvents } from '../../../include/client.ts';
import {
  NO_RANGE_END,
  type WatchBatch,
  type WatchEvent,
  type WatchRequest,
} from '../../../include/kvstore.ts';
import {
  ErrorCode,
  type ForwardedPrincipal,
  FrameType,
  KvorumError,
  type ReplyHeader,
  type WatchCancellation,
} from '../../../include/rpc.ts';
import { CallState } from '../routing/call.ts';
import type { Channel } from '../routing/channel.ts';
import { internalRequest, withPrincipal } from '../routing/credentials.ts';
import type { Endpoint } from '../routing/endpoint.ts';
import type { Link, LinkCall } from '../routing/link.ts';
import type { WatchListener } from '../routing/watch-listeners.ts';
import { cancelAtNode, NO_OP, prepareRetry } from './watch-cancel.ts';

/** Callbacks that receive a watch's events. They must not throw. */
export type WatchSink = {
  /**
   * Called when a node accepts the watch, and again after each reconnect or resume.
   *
   * @param next the first revision that will be delivered
   * @param header the node's response header, with its current revision and term
   */
  readonly onAccepted: (next: number, header: ReplyHeader) => void;
  /** Returns true if the sink cannot take more events. The watch is then held (suspended). */
  readonly isFull: () => boolean;
  /**
   * Receives the events of complete revisions, or no events for a progress notification.
   *
   * @param revision the node's revision when it sent them
   */
  readonly onBatch: (batch: WatchEvents, revision: number) => void;
  /**
   * Called for each batch of a revision that arrives in fragments. It may end the watch.
   *
   * @param collected the events so far, including the batch's
   */
  readonly onFragment?: (batch: WatchBatch, collected: readonly WatchEvent[]) => void;
  /** Called when the watch ends with a WatchError or KvorumError, not when the user ends it. */
  readonly onFailed: (error: KvorumError) => void;
  /** Returns the principal for which a gateway re-creates the watch, if it has changed. */
  readonly resumesAs?: () => ForwardedPrincipal | undefined;
};

/** A pending progress request. */
type ProgressRequest = {
  readonly resolve: (revision: number) => void;
  readonly reject: (error: KvorumError) => void;
  /** The request in flight to the node that serves the watch. */
  call: LinkCall | undefined;
};

/** Options of a watch. */
export type ResumableWatchOptions = {
  readonly router: Channel;
  /** The watch request, which is not retained. Its start revision applies to the first attempt. */
  readonly request: WatchRequest;
  /** The principal on whose behalf a gateway watches. Defaults to the client's own user, if any. */
  readonly principal?: ForwardedPrincipal | undefined;
  /** The gateway's id for its client's connection. */
  readonly connectionId?: number | undefined;
  /** It takes the place of a watch that has ended, so no rate limit on open watches rejects it. */
  readonly isResumed?: boolean;
  /** The only node to use; undefined for any node. */
  readonly only: Endpoint | undefined;
  readonly sink: WatchSink;
};

/** A client's watch, which re-creates itself after a disconnect. */
export class ResumableWatch implements WatchListener<Link> {
  readonly #router: Channel;
  readonly #principal: ForwardedPrincipal | undefined;
  readonly #connectionId: number | undefined;
  readonly #only: Endpoint | undefined;
  readonly #sink: WatchSink;
  /** Its keys are Latin-1, because a buffer costs more, or keeps the larger one that it views. */
  readonly #request: Omit<WatchRequest, 'key' | 'rangeEnd' | 'startRevision'> &
    Readonly<Record<'key' | 'rangeEnd', string>>;

  /** The first revision not received in full; 0 until a node reports its current revision. */
  #next: number;
  /** The history to which `#next` belongs. */
  #history: AbortSignal;
  /** Events of an incomplete revision. */
  #fragments: WatchEvent[] = [];

  #watchId = 0;
  /** The create request in flight. */
  #call: LinkCall | undefined = undefined;
  /** The link that serves the watch. */
  #link: Link | undefined = undefined;
  /** Number of consecutive cancellations by a node. */
  #failedCount = 0;
  /** A cancel request is in flight. Events that arrive before its response are still delivered. */
  #isPausing = false;
  /** The watch resumes as soon as the node acknowledges the pause. */
  #isResumed = false;
  /** An array because it is almost always empty, and an empty Set takes 120 bytes. */
  #progressRequests: readonly ProgressRequest[] = [];
  #wasAccepted: boolean;
  #hasEnded = false;

  constructor(options: ResumableWatchOptions) {
    const { prevKv, noPut, noDelete, progressNotify } = options.request;
    const key = options.request.key.toString('latin1');
    const rangeEnd = options.request.rangeEnd.toString('latin1');
    this.#request = { key, rangeEnd, prevKv, noPut, noDelete, progressNotify };
    this.#router = options.router;
    this.#principal = options.principal;
    this.#connectionId = options.connectionId;
    this.#only = options.only;
    this.#sink = options.sink;
    this.#next = options.request.startRevision;
    this.#history = options.router.history;
    this.#wasAccepted = options.isResumed ?? false;
  }

  /** Starts the watch. Call it once; it may call the sink's `onFailed` synchronously. */
  start(): void {
    this.#create();
  }

  /** The start of the watched range. */
  get key(): Buffer {
    return Buffer.from(this.#request.key, 'latin1');
  }

  /** True while a node is streaming events to this watch. */
  get isLive(): boolean {
    return this.#link !== undefined && !this.#isPausing;
  }

  /** The first revision not fully delivered to the sink; 0 before a node accepts the watch. */
  get next(): number {
    return this.#next;
  }

  /** The ID under which a node serves the watch. It changes when the watch resumes. */
  get watchId(): number {
    return this.#watchId;
  }

  /** Suspends the watch for backpressure: cancels it at the node and drops events in flight. */
  hold(): void {
    if (this.#link !== undefined) this.#cancel();
  }

  /** Like `hold`, from within `onBatch`. The events from `revision` on are delivered again. */
  holdFrom(revision: number): void {
    this.#next = revision;
    this.hold();
  }

  /** Suspends the watch: cancels it at the node but still delivers events in flight. */
  pause(): void {
    const link = this.#link;
    if (link === undefined || this.#isPausing) return;
    this.#isPausing = true;
    cancelAtNode(this.#router, link, this.#watchId, () => {
      if (this.#link !== link || !this.#isPausing) return;
      const isResumed = this.#isResumed;
      this.#detach();
      if (isResumed) this.resume();
    });
  }

  /** Resumes after `hold` or `pause`. */
  resume(): void {
    this.#isResumed = this.#isPausing;
    if (this.#isHeld) this.#create();
  }

  /**
   * Calls `resolve` with a revision up to which the sink has received all events. While the watch
   * is held, the request waits.
   */
  progress(resolve: (revision: number) => void, reject: (error: KvorumError) => void): void {
    const pending: ProgressRequest = { resolve, reject, call: undefined };
    this.#progressRequests = [...this.#progressRequests, pending];
    this.#requestProgress(pending);
  }

  /** If the watch is held, answers its progress requests with the revision that it has reached. */
  settleHeldProgress(): void {
    if (!this.#isHeld) return;
    for (const pending of this.#progressRequests) this.#onProgress(pending, this.#next - 1);
  }

  get #isHeld(): boolean {
    return this.#link === undefined && this.#call === undefined && !this.#hasEnded;
  }

  /**
   * Ends the watch.
   *
   * @param error rejects pending progress requests
   * @param onDone called with the node's revision once the node has cancelled the watch, or with 0
   *   if the node cannot be reached; may be called synchronously
   */
  end(error: KvorumError, onDone: (revision: number) => void = NO_OP): void {
    if (this.#hasEnded) {
      onDone(0);
      return;
    }
    this.#hasEnded = true;
    const progressRequests = this.#progressRequests;
    // Keep a create request that was already sent: its response triggers the cancellation.
    const call = this.#call;
    if (call !== undefined && call.state !== CallState.Sent) this.#router.cancel(call);
    this.#progressRequests = [];
    for (const pending of progressRequests) pending.reject(error);
    this.#cancel(onDone);
  }

  onEvents(batch: WatchBatch): void {
    if (this.#sink.isFull()) {
      this.hold();
      return;
    }
    // Most batches are complete. Their event array is shared by watches with the same events.
    const isWhole = this.#fragments.length === 0 && !batch.isFragment;
    if (!isWhole) {
      for (const event of batch.events) this.#fragments.push(event);
      this.#sink.onFragment?.(batch, this.#fragments);
    }
    if (batch.isFragment || this.#hasEnded) return;
    const events = isWhole ? batch.events : this.#fragments;
    if (!isWhole) this.#fragments = [];
    this.#failedCount = 0;
    const revision = events.at(-1)?.kv.modRevision ?? batch.revision;
    this.#deliver({ revision, events }, batch.revision);
  }

  onProgressNotify(revision: number): void {
    this.#failedCount = 0;
    this.#deliver({ revision, events: [] }, revision);
  }

  onCancelled(link: Link, { code, compactRevision }: WatchCancellation): void {
    const isHeld = this.#isPausing && !this.#isResumed;
    this.#detach();
    if (code === ErrorCode.Compacted) {
      this.#fail(new WatchError(compactRevision));
      return;
    }
    const error = new KvorumError(code);
    if (!prepareRetry(this.#router, link, error)) return this.#fail(error);
    this.#failedCount += 1;
    if (!isHeld) this.#create();
  }

  onLost(): void {
    const isHeld = this.#isPausing && !this.#isResumed;
    this.#detach();
    if (!isHeld) this.#create();
  }

  onStale(): void {
    if (this.#only !== undefined) return;
    this.#cancel();
    this.#create();
  }

  /** Creates the watch at a node, starting at the first revision not yet received. */
  #create(): void {
    const { rangeEnd, prevKv, noPut, noDelete, progressNotify } = this.#request;
    this.#watchId = this.#router.nextWatchId();
    const body = {
      watchId: this.#watchId,
      key: this.key,
      rangeEnd: rangeEnd === '' ? NO_RANGE_END : Buffer.from(rangeEnd, 'latin1'),
      prevKv,
      noPut,
      noDelete,
      progressNotify,
      startRevision: this.#next,
      isResumed: this.#wasAccepted,
    };
    const create = { type: FrameType.WatchCreate, body } as const;
    this.#call = this.#router.start(
      withPrincipal(this.#sink.resumesAs?.() ?? this.#principal, create, this.#connectionId),
      this.#only,
      Number.POSITIVE_INFINITY,
      (reply, link) => {
        if (reply.type === FrameType.WatchCreate) this.#onAccepted(link, reply.body);
      },
      (error) => this.#fail(error),
      this.#failedCount,
    );
  }

  #onAccepted(link: Link, header: ReplyHeader): void {
    this.#call = undefined;
    this.#link = link;
    this.#wasAccepted = true;
    if (this.#hasEnded) {
      this.#cancel();
      return;
    }
    if (this.#next === 0) {
      this.#next = header.revision + 1;
      this.#history = this.#router.history;
    }
    if (this.#history.aborted)
      return this.#fail(new WatchError(header.revision, this.#history.reason));
    link.listen(this.#watchId, this);
    for (const pending of this.#progressRequests) this.#requestProgress(pending);
    this.#sink.onAccepted(this.#next, header);
  }

  #requestProgress(pending: ProgressRequest): void {
    if (this.#link === undefined || this.#hasEnded) return; // sent after the watch resumes
    pending.call = this.#router.start(
      internalRequest(this.#router.credentials, { type: FrameType.WatchProgress }),
      this.#link.endpoint,
      Number.POSITIVE_INFINITY,
      (reply) => this.#onProgress(pending, reply.body.revision),
      (error) => {
        this.#forget(pending);
        pending.reject(error);
      },
    );
  }

  #forget(pending: ProgressRequest): void {
    this.#progressRequests = this.#progressRequests.filter((other) => other !== pending);
  }

  #onProgress(pending: ProgressRequest, revision: number): void {
    this.#forget(pending);
    this.#next = Math.max(this.#next, revision + 1);
    pending.resolve(revision);
  }

  #deliver(batch: WatchEvents, revision: number): void {
    this.#next = Math.max(this.#next, batch.revision + 1);
    this.#sink.onBatch(batch, revision);
  }

  #fail(error: KvorumError): void {
    if (this.#hasEnded) return;
    this.end(error);
    this.#sink.onFailed(error);
  }

  /** Stops listening and cancels the watch at the node. See `cancelAtNode` for `onDone`. */
  #cancel(onDone: (revision: number) => void = NO_OP): void {
    const link = this.#link;
    this.#detach();
    cancelAtNode(this.#router, link, this.#watchId, onDone);
  }

  /** Detaches from the link. An incomplete revision is dropped and requested again later. */
  #detach(): void {
    this.#link?.unlisten(this.#watchId);
    this.#link = undefined;
    this.#isPausing = false;
    this.#isResumed = false;
    this.#fragments = [];
    for (const pending of this.#progressRequests) {
      if (pending.call !== undefined) this.#router.cancel(pending.call);
      pending.call = undefined;
    }
  }
}
