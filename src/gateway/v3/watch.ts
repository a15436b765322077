/** etcd's Watch service: streams on which clients create and cancel watches and get events. */

import {
  GrpcCode,
  statusOf,
  WATCH_REQUEST_BYTES,
  WATCH_WAITING_BYTES_MAX,
} from '../../../include/gateway.ts';
import type { Identity, WatchEvent } from '../../../include/kvstore.ts';
import type { Log } from '../../../include/log.ts';
import { ErrorCode, KvorumError } from '../../../include/rpc.ts';
import { FIRST_KEY } from '../../base/key-prefix.ts';
import { Ring } from '../../base/ring.ts';
import {
  type WatchCreateRequest,
  type WatchRequest,
  WatchResponse,
  WatchService,
} from '../../etcd/schema/watch.ts';
import { type Call, failCall, type Receiver } from '../calls/call.ts';
import type { Methods } from '../calls/methods.ts';
import type { NodeClient } from '../calls/node-client.ts';
import type { StartGate } from '../calls/start-gate.ts';
import { findTokenUser } from '../calls/token-user.ts';
import { Backlog, ServedWatch, type WatchOwner } from './served-watch.ts';
import { cachedEncoding, encodeEvents, eventsOf } from './watch-events.ts';
import { WatchLimit } from './watch-memory.ts';

/** The watch ID in responses that belong to no particular watch. */
const NO_WATCH = -1n;

/** grpc-go's status code names for authentication and authorization errors. */
const GO_CODES: ReadonlyMap<ErrorCode, string> = new Map([
  [ErrorCode.UserEmpty, 'InvalidArgument'],
  [ErrorCode.AuthOldRevision, 'InvalidArgument'],
  [ErrorCode.PermissionDenied, 'PermissionDenied'],
  [ErrorCode.InvalidAuthToken, 'Unauthenticated'],
]);

/** The open Watch streams. */
export type WatchStreams = Set<{
  readonly watchCount: number;
  /** Returns the start keys of the stream's watches. */
  readonly watchedKeys: () => Iterable<Buffer>;
  /** Returns how many of them are not registered with the node, because the client is slow. */
  readonly pausedCount: () => number;
}>;

/** Registers the Watch service. @param streams kept up to date with the open streams */
export function addWatch(
  methods: Methods,
  node: NodeClient,
  gate: StartGate,
  streams: WatchStreams,
  log: Log,
): void {
  const countWatches = (): number => [...streams].reduce((sum, each) => sum + each.watchCount, 0);
  const shared = { node, gate, streams, log, limit: new WatchLimit(node.memory, countWatches) };
  methods.stream(WatchService.Watch, (call) => new WatchCall(call, shared));
}

/** The collaborators that all Watch streams of a thread share. */
type Shared = {
  readonly node: NodeClient;
  readonly gate: StartGate;
  readonly streams: WatchStreams;
  readonly log: Log;
  readonly limit: WatchLimit;
};

/** The objects of a waiting create request, beyond WATCH_REQUEST_BYTES. */
export const CREATE_REQUEST_BYTES = 384;

/** Unavailable makes etcd's client log in, open a new stream and resume its watches there. */
const MUST_LOG_IN: ReturnType<typeof statusOf> = {
  code: GrpcCode.Unavailable,
  message: 'kvorum: authentication was enabled: log in and watch again',
};

/** The status for a client that queues too many requests behind a pending watch creation. */
const TOO_MANY_QUEUED = statusOf(
  ErrorCode.TooManyRequests,
  'kvorum: too many requests are queued while a watch is being created',
);

/**
 * One Watch stream. Requests get their responses in order, so a request waits for earlier watch
 * creations to complete. Consecutive creations can run concurrently.
 */
class WatchCall implements Receiver<WatchRequest>, WatchOwner {
  tokenUser: Identity | undefined = undefined;
  #isResolvingToken = false;
  readonly #node: NodeClient;
  readonly #log: Log;
  readonly #limit: WatchLimit;
  readonly #gate: StartGate;
  readonly #call: Call<WatchResponse>;
  readonly #streams: WatchStreams;
  readonly #watches: Map<bigint, ServedWatch> = new Map();
  #nextId = 0n;
  /** The number of pending creations, and the requests queued behind them. */
  #creatingCount = 0;
  readonly #waiting: Ring<WatchRequest> = new Ring();
  #waitingBytes = 0;
  /** Incremented when the node accepts a watch, which an earlier progress query does not cover. */
  #acceptCount = 0;
  /** Number of progress requests that still need a response. */
  #pendingProgressCount = 0;
  #isQueryingProgress = false;
  /** Whether watches were paused because the client is not reading. */
  #isBehind = false;

  constructor(call: Call<WatchResponse>, { node, gate, streams, log, limit }: Shared) {
    this.#limit = limit;
    this.#log = log;
    this.#node = node;
    this.#gate = gate;
    this.#call = call;
    this.#streams = streams;
    streams.add(this);
    call.onEnded = () => this.#close();
    call.onDrain = () => this.#onDrain();
    gate.admit(call, () => this.#proceedWaiting());
  }

  get watchCount(): number {
    return this.#watches.size;
  }

  get isJson(): boolean {
    return this.#call.sendEncoded === undefined;
  }

  *watchedKeys(): Iterable<Buffer> {
    for (const { key } of this.#watches.values()) yield key;
  }

  pausedCount(): number {
    let count = 0;
    for (const { isCreated, isLive } of this.#watches.values())
      count += Number(isCreated && !isLive);
    return count;
  }

  onMessage(request: WatchRequest): void {
    if (this.#waiting.count === 0 && this.#mayProceed(request)) {
      this.#proceed(request);
    } else if (this.#waitingBytes + sizeOf(request) <= WATCH_WAITING_BYTES_MAX) {
      this.#waitingBytes += sizeOf(request);
      this.#waiting.push(ownRequest(request));
    } else {
      this.#call.end(TOO_MANY_QUEUED);
      this.#close();
    }
  }

  /** A half-close does not end the watches. */
  onHalfClose(): void {}

  // ---- watch events ----

  onCreated(watch: ServedWatch, revision: number): void {
    this.#acceptCount += 1;
    this.#send({ watch_id: watch.id, created: true, header: this.#node.headerAt(revision) });
    this.#onCreationSettled();
  }

  onResumed(): void {
    this.#acceptCount += 1;
    this.#queryProgress();
  }

  onEvents(
    watch: ServedWatch,
    revision: number,
    events: readonly WatchEvent[],
    isFragment: boolean,
  ) {
    const header = this.#node.headerAt(revision);
    const response = {
      ...WatchResponse.create(),
      header,
      watch_id: watch.id,
      fragment: isFragment,
    };
    const call = this.#call;
    this.#node.scheduler.chargeEvents(call.outbox.accounts, events);
    if (call.sendEncoded === undefined) call.send({ ...response, events: eventsOf(events) });
    else call.sendEncoded(response, encodeEvents(events));
    this.#queryProgress();
  }

  onProgress(watch: ServedWatch, revision: number): void {
    this.#send({ header: this.#node.headerAt(revision), watch_id: watch.id });
  }

  onRejected(watch: ServedWatch, error: KvorumError): void {
    this.#watches.delete(watch.id);
    this.#reject(reasonOf(error));
    this.#onCreationSettled();
  }

  onCompacted(watch: ServedWatch, compactRevision: number, reason: string = ''): void {
    this.#watches.delete(watch.id);
    const header = this.#node.headerAt(0);
    const ended = { canceled: true, compact_revision: compactRevision, cancel_reason: reason };
    this.#send({ header, watch_id: watch.id, ...ended });
    this.#queryProgress();
  }

  /**
   * Reports the revision as compacted. That is the one cancellation after which every etcd client
   * reads the keys again, instead of retrying the same revision or dropping the reason.
   */
  onTooLarge(watch: ServedWatch, revision: number, sizeBytes: number): void {
    const remedy = 'delete in parts, watch without prev_kv, or give the member more memory';
    const { remote } = this.#call.outbox;
    this.#log.warn('watch cancelled for lack of memory', { remote, revision, sizeBytes, remedy });
    const what = `revision ${revision} has at least ${sizeBytes} bytes of events`;
    const reason = `kvorum: ${what}, too many for the member's free memory`;
    this.onCompacted(watch, revision + 1, `${reason}: read the keys again, and watch from there`);
  }

  onFailed(watch: ServedWatch, error: KvorumError): void {
    if (error.code === ErrorCode.UserEmpty) {
      this.#call.end(MUST_LOG_IN);
      return this.#close();
    }
    this.#watches.delete(watch.id);
    const header = this.#node.headerAt(watch.revision);
    this.#send({ header, watch_id: watch.id, canceled: true, cancel_reason: reasonOf(error) });
    this.#queryProgress();
  }

  onCancelled(watch: ServedWatch, revision: number): void {
    this.#send({ header: this.#node.headerAt(revision), watch_id: watch.id, canceled: true });
  }

  areQueued(events: readonly WatchEvent[]): boolean {
    const bytes = this.#call.sendEncoded && cachedEncoding(events);
    return bytes !== undefined && this.#call.outbox.all.has(bytes);
  }

  backlog(): Backlog {
    const { queuedBytes, outbox } = this.#call;
    const bytesMax = outbox.all.streamBytesMax;
    if (queuedBytes <= bytesMax) return Backlog.Small;
    this.#isBehind = true;
    return queuedBytes <= 2 * bytesMax ? Backlog.Large : Backlog.Full;
  }

  // ---- requests ----

  #mayProceed(request: WatchRequest): boolean {
    const { create_request: created } = request;
    if (!this.#gate.isOpen) return false;
    if (created !== undefined) this.#limit.update();
    if (this.#creatingCount === 0) return true;
    return created !== undefined && this.#validateCreate(created) === undefined;
  }

  #proceed(request: WatchRequest): void {
    if (request.create_request !== undefined) this.#create(request.create_request);
    else if (request.cancel_request !== undefined) this.#cancel(request.cancel_request.watch_id);
    else if (request.progress_request !== undefined) {
      this.#pendingProgressCount += 1;
      this.#queryProgress();
    }
  }

  #onCreationSettled(): void {
    this.#creatingCount -= 1;
    this.#proceedWaiting();
  }

  /** Processes the requests that were queued at the start gate or behind a creation. */
  #proceedWaiting(): void {
    for (;;) {
      const next = this.#waiting.peek();
      if (next === undefined || !this.#mayProceed(next)) return;
      this.#waiting.shift();
      this.#waitingBytes -= sizeOf(next);
      this.#proceed(next);
    }
  }

  #create(request: WatchCreateRequest): void {
    const errorCode = this.#validateCreate(request);
    if (errorCode !== undefined) {
      this.#reject(new KvorumError(errorCode).message);
      return;
    }
    const id = request.watch_id === 0n ? this.#allocateId() : request.watch_id;
    const watch = new ServedWatch(this.#node, this.#call, this, id, request);
    this.#watches.set(id, watch);
    this.#creatingCount += 1;
    this.#resolveToken();
    watch.start();
  }

  /**
   * Looks up the user of the call's token, unless that is known. The request precedes the watch's
   * creation, so it succeeds if the creation does. A failure is reported by the creation.
   */
  #resolveToken(): void {
    if (this.tokenUser !== undefined || this.#isResolvingToken) return;
    this.#isResolvingToken = true;
    findTokenUser(this.#node, this.#call, (user) => {
      this.tokenUser = user;
      this.#isResolvingToken = false;
    });
  }

  /** Returns an error that can be detected without the node. Such a rejection uses up no ID. */
  #validateCreate(request: WatchCreateRequest): ErrorCode | undefined {
    const { key, range_end: end, watch_id: id, start_revision } = request;
    const isOpen = end.length === 0 || (end.length === 1 && end[0] === 0);
    if (!isOpen && Buffer.compare(end, key.length === 0 ? FIRST_KEY : key) <= 0) {
      return ErrorCode.WatchRangeEmpty;
    }
    if (id !== 0n && this.#watches.has(id)) return ErrorCode.WatchExists;
    if (this.#limit.isReached) return ErrorCode.TooManyWatches;
    return start_revision < 0 ? ErrorCode.Compacted : undefined;
  }

  #allocateId(): bigint {
    while (this.#watches.has(this.#nextId)) this.#nextId += 1n;
    const id = this.#nextId;
    this.#nextId += 1n;
    return id;
  }

  #cancel(id: bigint): void {
    const watch = this.#watches.get(id);
    this.#watches.delete(id);
    watch?.cancel();
    this.#queryProgress();
  }

  /**
   * Queries the node's progress if a progress request is pending and all created watches are live.
   * Requests that arrive meanwhile need another query, since the node may have advanced by then.
   */
  #queryProgress(): void {
    if (this.#pendingProgressCount === 0 || this.#isQueryingProgress) return;
    if (this.pausedCount() > 0) return;
    const hasWatches = this.#watches.size > this.#creatingCount;
    const count = this.#pendingProgressCount;
    const acceptCount = this.#acceptCount;
    this.#isQueryingProgress = true;
    this.#node.progress(
      hasWatches,
      (revision) => {
        this.#isQueryingProgress = false;
        const coversAllWatches = acceptCount === this.#acceptCount;
        const needsAnotherQuery = !coversAllWatches || this.#pendingProgressCount > count;
        if (coversAllWatches && this.#isResumableAfter(revision))
          this.#sendProgress(revision, count);
        if (needsAnotherQuery) this.#queryProgress();
      },
      (error) => {
        this.#isQueryingProgress = false;
        if (!hasWatches) failCall(this.#call, error);
      },
    );
  }

  /** Returns true if a client that resumes after `revision` would miss and repeat no event. */
  #isResumableAfter(revision: number): boolean {
    for (const { isCreated, isLive, next } of this.#watches.values()) {
      if (isCreated && (!isLive || next > revision + 1)) return false;
    }
    return true;
  }

  #sendProgress(revision: number, count: number): void {
    this.#pendingProgressCount -= count;
    for (let sent = 0; sent < count; sent += 1) {
      this.#send({ header: this.#node.headerAt(revision), watch_id: NO_WATCH });
    }
  }

  // ---- flow control ----

  #onDrain(): void {
    if (!this.#isBehind) return;
    this.#isBehind = false;
    for (const watch of this.#watches.values()) watch.resume();
  }

  #reject(reason: string): void {
    const header = this.#node.headerAt(this.#node.revision);
    const ended = { created: true, canceled: true, cancel_reason: reason };
    this.#send({ header, watch_id: NO_WATCH, ...ended });
  }

  #send(response: Partial<WatchResponse>): void {
    this.#call.send({ ...WatchResponse.create(), ...response });
  }

  #close(): void {
    this.#streams.delete(this);
    const watches = [...this.#watches.values()];
    this.#watches.clear();
    this.#waiting.clear();
    this.#pendingProgressCount = 0;
    for (const watch of watches) watch.close();
  }
}

/**
 * Returns a watch's `cancel_reason`. etcd clients match the exact text to decide whether to
 * reauthenticate or give up, so auth errors are formatted as grpc-go prints them.
 */
function reasonOf({ code, message }: KvorumError): string {
  const name = GO_CODES.get(code);
  return name === undefined ? message : `rpc error: code = ${name} desc = ${message}`;
}

/** The approximate memory that a waiting request holds, in bytes. */
function sizeOf({ create_request: create }: WatchRequest): number {
  if (create === undefined) return WATCH_REQUEST_BYTES;
  const { key, range_end: end, filters } = create;
  return WATCH_REQUEST_BYTES + CREATE_REQUEST_BYTES + key.length + end.length + 8 * filters.length;
}

/** Copies a request's keys, so that it can outlive its receive buffer. */
function ownRequest(request: WatchRequest): WatchRequest {
  const { create_request: create } = request;
  if (create === undefined) return request;
  const key = Buffer.from(create.key);
  const range_end = Buffer.from(create.range_end);
  return { ...request, create_request: { ...create, key, range_end } };
}
