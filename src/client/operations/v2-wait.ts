/**
 * Waits for one event in the v2 tree, across reconnects and node failover.
 *
 *   requesting --no event yet--> waiting --event--> over
 *     ^  |                          |                ^
 *     |  '--event or error----------+----------------'
 *     '--disconnect or node failure-'
 *
 * Invariant: once a node has reported the current index, every later request starts from a fixed
 * index, so no event is missed during failover.
 */

import type { V2Response, V2WaitRequest } from '../../../include/kvstore.ts';
import {
  ErrorCode,
  type ForwardedPrincipal,
  FrameType,
  KvorumError,
  type V2Reply,
  type WatchCancellation,
} from '../../../include/rpc.ts';
import { onAbort } from '../../base/abort.ts';
import { CallState } from '../routing/call.ts';
import type { Channel } from '../routing/channel.ts';
import { withPrincipal } from '../routing/credentials.ts';
import type { Link, LinkCall } from '../routing/link.ts';
import type { WatchListener } from '../routing/watch-listeners.ts';
import { cancelAtNode, prepareRetry } from './watch-cancel.ts';

/**
 * Callbacks of a v2 wait. Exactly one of `onResponse` and `onFailed` is called, once. They must not
 * throw.
 */
export type V2WaitSink = {
  /** Called once if there is no event yet. @param reply the node's state when the wait began */
  readonly onWaiting: (reply: V2Reply) => void;
  /** Called with an event or a v2 error. @param reply has the header from when the wait began */
  readonly onResponse: (reply: V2Reply) => void;
  readonly onFailed: (error: KvorumError) => void;
};

/** Options of a v2 wait. */
export type V2WaitOptions = {
  readonly router: Channel;
  readonly request: V2WaitRequest;
  /** The principal on whose behalf a gateway waits. Defaults to the client's own user, if any. */
  readonly principal?: ForwardedPrincipal | undefined;
  /** The gateway's id for its client's connection. */
  readonly connectionId?: number | undefined;
  readonly sink: V2WaitSink;
};

/** A client's wait for one v2 event. */
export class V2Wait implements WatchListener<Link> {
  readonly #options: V2WaitOptions;
  #fromIndex: number;
  #watchId = 0;
  /** The request in flight. */
  #call: LinkCall | undefined = undefined;
  /** The link on which the wait is registered. */
  #link: Link | undefined = undefined;
  /** The first response. */
  #firstReply: V2Reply | undefined = undefined;
  #failedCount = 0;
  #isOver = false;

  constructor(options: V2WaitOptions) {
    this.#options = options;
    this.#fromIndex = options.request.fromIndex;
  }

  /** Starts the wait. Call it once; it may invoke the sink synchronously. */
  start(): void {
    const { router, request, principal } = this.#options;
    this.#watchId = router.nextWatchId();
    const body = { ...request, fromIndex: this.#fromIndex, watchId: this.#watchId };
    const wait = { type: FrameType.V2Wait, body } as const;
    this.#call = router.start(
      withPrincipal(principal, wait, this.#options.connectionId),
      undefined,
      Number.POSITIVE_INFINITY,
      (reply, link) => {
        if (reply.type === FrameType.V2Wait) this.#onReply(reply.body, link);
      },
      (error) => this.#fail(error),
      this.#failedCount,
    );
  }

  /** Cancels the wait without notifying the sink. */
  end(): void {
    if (this.#isOver) return;
    this.#isOver = true;
    // Keep a request that was already sent: its response triggers the cancellation at the node.
    const call = this.#call;
    if (call !== undefined && call.state !== CallState.Sent) this.#options.router.cancel(call);
    this.#cancelAtNode();
  }

  onV2Result(result: V2Response): void {
    this.#link = undefined;
    const firstReply = this.#firstReply;
    if (firstReply !== undefined) this.#settle({ ...firstReply, ...result });
  }

  onCancelled(link: Link, { code }: WatchCancellation): void {
    this.#link = undefined;
    const error = new KvorumError(code);
    if (!prepareRetry(this.#options.router, link, error)) return this.#fail(error);
    this.#failedCount += 1;
    this.start();
  }

  onLost(): void {
    this.#link = undefined;
    this.start();
  }

  onStale(): void {
    this.#cancelAtNode();
    this.start();
  }

  /** v2 waits receive no watch events or progress notifications. */
  onEvents(): void {}
  onProgressNotify(): void {}

  #onReply(reply: V2Reply, link: Link): void {
    this.#call = undefined;
    if (reply.refusal !== undefined || reply.events.length > 0) return this.#settle(reply);
    this.#link = link;
    if (this.#isOver) return this.#cancelAtNode();
    this.#fromIndex ||= reply.index + 1;
    link.listen(this.#watchId, this);
    if (this.#firstReply !== undefined) return;
    this.#firstReply = reply;
    this.#options.sink.onWaiting(reply);
  }

  #settle(reply: V2Reply): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.#options.sink.onResponse(reply);
  }

  #fail(error: KvorumError): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.#options.sink.onFailed(error);
  }

  /** Cancels the wait at the node. */
  #cancelAtNode(): void {
    const link = this.#link;
    this.#link = undefined;
    link?.unlisten(this.#watchId);
    cancelAtNode(this.#options.router, link, this.#watchId);
  }
}

/**
 * Waits for a v2 event and resolves with the reply.
 *
 * @param timeoutMs Infinity for no timeout
 */
export function waitForV2(
  options: Omit<V2WaitOptions, 'sink'>,
  timeoutMs: number,
  signal: AbortSignal | undefined,
): Promise<V2Reply> {
  const { router } = options;
  return new Promise((resolve, reject) => {
    signal?.throwIfAborted();
    const settle = (complete: () => void): void => {
      timer?.cancel();
      stopListening?.();
      complete();
    };
    const wait = new V2Wait({
      ...options,
      sink: {
        onWaiting: () => {},
        onResponse: (reply) => settle(() => resolve(reply)),
        onFailed: (error) => settle(() => reject(error)),
      },
    });
    const giveUp = (cause: unknown): void => {
      wait.end();
      settle(() => reject(cause));
    };
    const late = new KvorumError(
      ErrorCode.DeadlineExceeded,
      `no matching event within ${timeoutMs} ms`,
    );
    const isTimed = timeoutMs !== Number.POSITIVE_INFINITY;
    const timer = isTimed ? router.clock.after(timeoutMs, () => giveUp(late)) : undefined;
    const stopListening = signal && onAbort(signal, () => giveUp(signal.reason));
    wait.start();
  });
}
