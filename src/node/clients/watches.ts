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
 */

import type { AuthStatus, WatchSink, WatchStream, Asker as Who } from '../../../include/kvstore.ts';
import { ErrorCode, FrameType, type ReplyHeader, type Request } from '../../../include/rpc.ts';
import { checkWatch } from '../../kvstore/auth/check-access.ts';
import type { Member } from '../member/member.ts';
import type { Asker } from '../requests/asker.ts';
import { refuseWhileInstalling } from './requests.ts';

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
  readonly #member: Member;
  readonly #sink: WatchSink;
  #stream: WatchStream | undefined;
  /** The principal of each watch. Watches created while auth was disabled have no entry. */
  readonly #askers: Map<number, Who> = new Map();
  /** Watches that were denied a delivery. They are cancelled when reauthorization reaches them. */
  readonly #refused: Map<number, ErrorCode> = new Map();
  /** The auth state against which all watches were last authorized. */
  #rights: AuthStatus | undefined;
  readonly #look = (): Iterator<void> => this.#lookAtAll();

  /** @param sink receives the watch events; not used before the first request */
  constructor(member: Member, sink: WatchSink) {
    this.#member = member;
    this.#sink = sink;
  }

  /** Serves a watch request. Retains its key and range end. */
  request(asker: Asker, id: number, operation: WatchOperation): void {
    const member = this.#member;
    if (member.isStopped) return asker.refuse(id, ErrorCode.Stopped, undefined);
    if (member.isInstalling) return refuseWhileInstalling(asker, id);
    if (operation.type === FrameType.WatchCreate && member.serving.isCorrupt) {
      return asker.refuse(id, ErrorCode.CorruptCluster, undefined);
    }
    this.#stream ??= this.#open();
    const { type } = operation;
    switch (type) {
      case FrameType.WatchCreate: {
        const refusal = this.#stream.create(operation.body.watchId, operation.body);
        if (refusal !== 0) return asker.refuse(id, refusal, undefined);
        if (asker.who !== undefined) this.#askers.set(operation.body.watchId, asker.who);
        asker.answer(id, { type, body: this.#head() });
        return member.schedulePump();
      }
      case FrameType.WatchCancel:
        this.#end(this.#stream, operation.body.watchId);
        return asker.answer(id, { type, body: this.#head() });
      case FrameType.WatchProgress:
        this.#stream.whenInSync((revision) =>
          asker.answer(id, { type, body: member.header(revision) }),
        );
        return member.schedulePump();
    }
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
    this.#member.serving.rightsFollowers.delete(this.#look);
    this.#member.schedulePump();
  }

  #open(): WatchStream {
    const { serving, store } = this.#member;
    serving.rightsFollowers.add(this.#look);
    this.#rights = store.auth.status();
    const sink = this.#sink;
    return store.watches.open({
      isFull: () => sink.isFull(),
      events: (watchId, batch) => {
        if (this.#mayTell(watchId)) sink.events(watchId, batch);
      },
      progress: (watchId, revision) => {
        if (this.#mayTell(watchId)) sink.progress(watchId, revision);
      },
      cancelled: (watchId, code, compactRevision) => {
        this.#askers.delete(watchId);
        this.#refused.delete(watchId);
        sink.cancelled(watchId, code, compactRevision);
      },
    });
  }

  #end(stream: WatchStream, watchId: number): void {
    stream.cancel(watchId);
    this.#askers.delete(watchId);
    this.#refused.delete(watchId);
  }

  /** Reauthorizes one watch per step after a permission change, and cancels the denied ones. */
  *#lookAtAll(): Generator<void> {
    const status = this.#member.store.auth.status();
    for (const watchId of this.#stream?.ids() ?? []) {
      const stream = this.#stream;
      if (stream === undefined) return;
      const refusal = this.#refusalOf(watchId);
      if (refusal !== 0) {
        this.#end(stream, watchId);
        this.#sink.cancelled(watchId, refusal, 0);
      }
      yield;
    }
    this.#rights = status;
  }

  /** Returns whether a watch may deliver. Runs per event, so unchanged auth state is fast. */
  #mayTell(watchId: number): boolean {
    if (this.#rights === this.#member.store.auth.status()) return true;
    const refusal = this.#refusalOf(watchId);
    if (refusal !== 0) this.#refused.set(watchId, refusal);
    return refusal === 0;
  }

  /** Returns why a watch is denied, or 0. Denial is final, because the watch missed an event. */
  #refusalOf(watchId: number): ErrorCode | 0 {
    const { auth } = this.#member.store;
    const refusal = this.#refused.get(watchId);
    if (refusal !== undefined) return refusal;
    const keys = auth.status().isEnabled ? this.#stream?.keysOf(watchId) : undefined;
    return keys === undefined ? 0 : checkWatch(auth, this.#askers.get(watchId), keys);
  }

  #head(): ReplyHeader {
    return this.#member.header(this.#member.store.revision());
  }
}
