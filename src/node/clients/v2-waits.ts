/**
 * One client's waits (long-poll watches) in etcd's v2 API. Each request gets an immediate response.
 * If that has no event, the wait delivers the next matching event and then ends.
 *
 * Backpressure: a client with too much unread output receives nothing until it has read it. The
 * events that it missed are then taken from the event history.
 */

import type { V2Answer, V2Waiter } from '../../../include/kvstore.ts';
import { ErrorCode, FrameType, type V2WatchRequest } from '../../../include/rpc.ts';
import { checkAccess } from '../../kvstore/auth/check-access.ts';
import type { Member } from '../member/member.ts';
import type { Asker } from '../requests/asker.ts';
import { refuseWhileInstalling } from './requests.ts';

/** The destination of wait results. */
export type V2WaitSink = {
  /** Returns whether the client has too much unread output to receive more. */
  readonly isFull: () => boolean;
  /** Delivers the result, which ends the wait. */
  readonly told: (watchId: number, answer: V2Answer) => void;
  /** Ends the wait with an error. */
  readonly cancelled: (watchId: number, code: ErrorCode) => void;
};

/** A pending wait. */
type Waiting = V2Waiter & { readonly asker: Asker; request: V2WatchRequest };

/** The waits of one client. */
export class ClientV2Waits {
  readonly #member: Member;
  readonly #sink: V2WaitSink;
  readonly #waiting: Map<number, Waiting> = new Map();
  /** Waits whose delivery was postponed by backpressure. */
  readonly #heldBack: Set<Waiting> = new Set();

  constructor(member: Member, sink: V2WaitSink) {
    this.#member = member;
    this.#sink = sink;
  }

  /** Responds to a request, and registers a wait if it has a watch id and no result yet. */
  request(asker: Asker, id: number, request: V2WatchRequest): void {
    const { store, serving, isStopped, isInstalling } = this.#member;
    const { watchId } = request;
    if (isStopped) return asker.refuse(id, ErrorCode.Stopped, undefined);
    if (isInstalling) return refuseWhileInstalling(asker, id);
    if (serving.isCorrupt) return asker.refuse(id, ErrorCode.CorruptCluster, undefined);
    if (this.#waiting.has(watchId)) return asker.refuse(id, ErrorCode.WatchExists, undefined);
    const waiting: Waiting = { asker, request, onAnswer: (answer) => this.#tell(waiting, answer) };
    const answer = store.v2.wait(request, watchId === 0 ? undefined : waiting);
    if (typeof answer === 'number') return asker.refuse(id, answer, undefined);
    const isWaiting = watchId !== 0 && !isAnswered(answer);
    if (isWaiting) this.#keep(waiting, answer.index);
    const body = { ...this.#member.header(store.revision()), ...answer };
    asker.answer(id, { type: FrameType.V2Wait, body });
  }

  /** Cancels the wait with this id, if there is one. */
  cancel(watchId: number): void {
    const waiting = this.#waiting.get(watchId);
    if (waiting === undefined) return;
    this.#forget(waiting);
    this.#member.store.v2.endWait(waiting);
  }

  /** Resumes postponed waits after the client has read its output. */
  drained(): void {
    const { store, isInstalling } = this.#member;
    if (this.#heldBack.size === 0 || isInstalling) return;
    for (const waiting of this.#heldBack) {
      if (this.#sink.isFull()) return;
      this.#heldBack.delete(waiting);
      const answer = store.v2.wait(waiting.request, waiting);
      if (typeof answer === 'number') this.#end(waiting, answer);
      else if (isAnswered(answer)) this.#tell(waiting, answer);
    }
  }

  /** Cancels all waits after the client has disconnected. */
  close(): void {
    for (const watchId of this.#waiting.keys()) this.cancel(watchId);
  }

  #keep(waiting: Waiting, index: number): void {
    const { request } = waiting;
    waiting.request = { ...request, fromIndex: request.fromIndex || index + 1 };
    this.#waiting.set(request.watchId, waiting);
  }

  /** Delivers a result. Authorizes again, because the user may have lost permission meanwhile. */
  #tell(waiting: Waiting, answer: V2Answer): void {
    const { store, serving } = this.#member;
    const { asker, request } = waiting;
    const type = FrameType.V2Wait;
    const denial = store.auth.status().isEnabled
      ? checkAccess(store.auth, asker.who, { type, body: request })
      : 0;
    if (serving.isCorrupt) return this.#end(waiting, ErrorCode.CorruptCluster);
    if (denial !== 0) return this.#end(waiting, denial);
    if (this.#sink.isFull()) {
      this.#heldBack.add(waiting);
      return;
    }
    this.#forget(waiting);
    this.#sink.told(request.watchId, answer);
  }

  #end(waiting: Waiting, code: ErrorCode): void {
    this.#forget(waiting);
    this.#sink.cancelled(waiting.request.watchId, code);
  }

  #forget(waiting: Waiting): void {
    this.#waiting.delete(waiting.request.watchId);
    this.#heldBack.delete(waiting);
  }
}

function isAnswered({ refusal, events }: V2Answer): boolean {
  return refusal !== undefined || events.length > 0;
}
