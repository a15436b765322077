/**
 * One client's watches. Requests create them, cancel them and query their progress; events go to
 * the client's sink. Every member serves watches from its own store.
 *
 * Invariants:
 * - The response to a create request precedes the watch's first event, because creating a watch
 *   never delivers events synchronously.
 * - A watch delivers nothing after the response to its cancel request.
 * - A user never receives a key after losing permission to read it. When permissions change, all
 *   watches are reauthorized, a batch per event-loop iteration, and the denied ones are cancelled.
 *   A watch that has an event before then is reauthorized first.
 * - The client learns that a watch has ended before a progress response passes its missed events.
 * - A watch that starts far ahead of the cluster ends as compacted. The member confirms with a
 *   quorum that it does not merely lag, after the response, so that responses keep their order.
 */

import {
  type AuthStatus,
  type KeySpan,
  type Principal,
  WATCH_AHEAD_REVISIONS_MAX,
  type WatchRequest,
  type WatchSink,
  type WatchStream,
} from '../../../include/kvstore.ts';
import { ErrorCode, FrameType, type Request } from '../../../include/rpc.ts';
import { checkWatch } from '../../kvstore/auth/check-access.ts';
import type { MemberLoop } from '../member/options.ts';
import type { Responder } from '../respond/responder.ts';
import type { WatchNotifier } from '../respond/watch-notifier.ts';

/** Milliseconds until a member that got no read index for a watch far ahead asks again. */
const CONFIRM_RETRY_MS = 1_000;

/** A request about watches. */
export type WatchOperation = Extract<
  Request,
  {
    readonly type:
      | typeof FrameType.WatchCreate
      | typeof FrameType.WatchCancel
      | typeof FrameType.WatchProgress;
  }
>;

/** The watches of one client. */
export class ClientWatches {
  readonly #member: MemberLoop;
  readonly #notifier: WatchNotifier;
  readonly #sink: WatchSink;
  #stream: WatchStream | undefined;
  readonly #isGateway: () => boolean;
  /** Whether the stream is included in `metrics.watchStreams`. */
  #isCounted = false;
  /** The principal of each watch. Anonymous watches have no entry. */
  readonly #principals: Map<number, Principal> = new Map();
  /** Watches that have ended for the client. They are removed when reauthorization reaches them. */
  readonly #denied: Set<number> = new Set();
  /** The watches that start far ahead of this member's store, until a quorum has answered. */
  readonly #farAhead: Map<number, WatchRequest> = new Map();
  /** The auth state against which all watches were last authorized. */
  #authStatus: AuthStatus | undefined;
  readonly #reauthorize = (): Iterator<void> => this.#reauthorizeAll();

  /** @param sink receives the watch events; not used before the first request */
  constructor(
    member: MemberLoop,
    notifier: WatchNotifier,
    sink: WatchSink,
    isGateway: () => boolean = () => false,
  ) {
    this.#isGateway = isGateway;
    this.#member = member;
    this.#notifier = notifier;
    this.#sink = sink;
  }

  /** Serves a watch request. Retains its key and range end. */
  request(responder: Responder, id: number, operation: WatchOperation): void {
    const member = this.#member;
    this.#stream ??= this.#open();
    const { type } = operation;
    switch (type) {
      case FrameType.WatchCreate: {
        const rejection = this.#stream.create(operation.body.watchId, operation.body);
        if (rejection !== 0) return responder.reject(id, rejection, undefined);
        if (responder.principal !== undefined)
          this.#principals.set(operation.body.watchId, responder.principal);
        responder.respond(id, { type, body: member.header() });
        if (this.#isFarAhead(operation.body)) this.#confirm(operation.body.watchId, operation.body);
        return member.schedulePump();
      }
      case FrameType.WatchCancel:
        this.#end(this.#stream, operation.body.watchId);
        return responder.respond(id, { type, body: member.header() });
      case FrameType.WatchProgress:
        this.#stream.whenInSync((revision) =>
          responder.respond(id, { type, body: member.header(revision) }),
        );
        return member.schedulePump();
    }
  }

  /** Returns a watch's range, or undefined if there is no such watch. */
  keysOf(watchId: number): KeySpan | undefined {
    return this.#stream?.keysOf(watchId);
  }

  /** The number of watches. */
  get count(): number {
    return this.#stream?.count() ?? 0;
  }

  /** Returns how many applied revisions a watch has yet to pass. */
  lagOf(watchId: number): number {
    return this.#member.isStoreOpen() ? (this.#stream?.lagOf(watchId) ?? 0) : 0;
  }

  /** Resumes delivery after the client has read its output. */
  drained(): void {
    if (this.#stream === undefined) return;
    this.#stream.drained();
    this.#member.schedulePump();
  }

  /** Closes all watches after the client has disconnected. */
  close(): void {
    if (this.#stream === undefined) return;
    this.#stream.close();
    this.#stream = undefined;
    this.#farAhead.clear();
    if (this.#isCounted) this.#member.metrics.watchStreams -= 1;
    this.#notifier.removeClient(this.#reauthorize);
    this.#member.schedulePump();
  }

  #open(): WatchStream {
    const { store, metrics } = this.#member;
    this.#isCounted = !this.#isGateway();
    if (this.#isCounted) metrics.watchStreams += 1;
    this.#notifier.addClient(this.#reauthorize);
    this.#authStatus = store.auth.status();
    const sink = this.#sink;
    return store.watches.open({
      isFull: (sizeBytes) => sink.isFull(sizeBytes),
      events: (watchId, batch) => {
        if (this.#mayDeliver(watchId)) sink.events(watchId, batch);
      },
      progress: (watchId, revision) => {
        if (this.#mayDeliver(watchId)) sink.progress(watchId, revision);
      },
      cancelled: (watchId, code, compactRevision) => {
        if (!this.#denied.has(watchId)) sink.cancelled(watchId, code, compactRevision);
        this.#forget(watchId);
      },
    });
  }

  #end(stream: WatchStream, watchId: number): void {
    stream.cancel(watchId);
    this.#forget(watchId);
  }

  #forget(watchId: number): void {
    this.#principals.delete(watchId);
    this.#denied.delete(watchId);
    this.#farAhead.delete(watchId);
  }

  #isFarAhead({ startRevision }: WatchRequest): boolean {
    return startRevision > this.#member.store.revision() + WATCH_AHEAD_REVISIONS_MAX;
  }

  /** Ends a watch if it is far ahead of the cluster too. It stays until a quorum has answered. */
  #confirm(watchId: number, request: WatchRequest): void {
    const { store, options, whenCurrent } = this.#member;
    const isOpen = (): boolean => this.#farAhead.get(watchId) === request;
    const retry = (): void => {
      if (isOpen() && !this.#member.isStopped) whenCurrent(decide);
    };
    const decide = (rejection: ErrorCode | 0): void => {
      if (this.#stream === undefined || !isOpen()) return;
      if (rejection !== 0) return void options.clock.after(CONFIRM_RETRY_MS, retry);
      this.#farAhead.delete(watchId);
      if (!this.#isFarAhead(request)) return;
      this.#sink.cancelled(watchId, ErrorCode.Compacted, store.revision());
      this.#end(this.#stream, watchId);
    };
    this.#farAhead.set(watchId, request);
    whenCurrent(decide);
  }

  /** Reauthorizes one watch per step after a permission change, and cancels the denied ones. */
  *#reauthorizeAll(): Generator<void> {
    const status = this.#member.store.auth.status();
    for (const watchId of this.#stream?.ids() ?? []) {
      const stream = this.#stream;
      if (stream === undefined) return;
      if (!this.#authorize(watchId)) this.#end(stream, watchId);
      yield;
    }
    this.#authStatus = status;
  }

  /** Returns whether a watch may deliver. Runs per event, so unchanged auth state is fast. */
  #mayDeliver(watchId: number): boolean {
    return this.#authStatus === this.#member.store.auth.status() || this.#authorize(watchId);
  }

  /** Returns whether a watch is permitted, and tells the client if not. A denial is final. */
  #authorize(watchId: number): boolean {
    if (this.#denied.has(watchId)) return false;
    const rejection = this.#denialOf(watchId);
    if (rejection === 0) return true;
    this.#denied.add(watchId);
    this.#sink.cancelled(watchId, rejection, 0);
    return false;
  }

  /** Returns why a watch is denied, or 0. */
  #denialOf(watchId: number): ErrorCode | 0 {
    const { auth } = this.#member.store;
    const keys = auth.status().isEnabled ? this.#stream?.keysOf(watchId) : undefined;
    const denial = keys === undefined ? 0 : checkWatch(auth, this.#principals.get(watchId), keys);
    // Until now no client could log in, so the owner may have a password that permits the watch.
    return denial !== 0 && this.#authStatus?.isEnabled === false ? ErrorCode.UserEmpty : denial;
  }
}
