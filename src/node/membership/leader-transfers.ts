/**
 * Tracks requests that wait for a leadership transfer (Raft thesis 3.10). A request succeeds when
 * the target becomes the leader, and fails if the transfer is aborted or times out.
 */

import {
  MEMBER_TIMEOUT_MS,
  type NodeId,
  type RaftEvent,
  TransferResult,
} from '../../../include/node.ts';
import { ErrorCode, FrameType, type ReplyHeader } from '../../../include/rpc.ts';
import type { Clock } from '../../base/clock.ts';
import * as core from '../raft/raft.ts';
import type { Responder } from '../respond/responder.ts';

type Transfer = {
  readonly responder: Responder;
  readonly id: number;
  readonly target: NodeId;
  readonly deadlineMs: number;
};

/** What Transfers needs from its member. */
export type LeaderTransfersOptions = {
  readonly raft: core.Raft;
  readonly clock: Clock;
  /** Redirects a client to the leader. */
  readonly redirect: (responder: Responder, id: number) => void;
  /** Returns a reply header for the current revision. */
  readonly header: () => ReplyHeader;
};

/** A member's pending leadership transfer requests. */
export class LeaderTransfers {
  readonly #options: LeaderTransfersOptions;
  #waiting: Transfer[] = [];

  constructor(options: LeaderTransfersOptions) {
    this.#options = options;
  }

  /** Starts a leadership transfer, or rejects or redirects the request. */
  begin(responder: Responder, id: number, target: NodeId): void {
    const { raft, clock, redirect } = this.#options;
    switch (core.transferLeader(raft, target)) {
      case TransferResult.NotLeader:
        return redirect(responder, id);
      case TransferResult.UnknownTarget:
      case TransferResult.LearnerTarget:
        return responder.reject(id, ErrorCode.BadTransferee, undefined);
      case TransferResult.AlreadyLeader:
        return this.#respond({ responder, id });
      case TransferResult.Accepted: {
        const deadlineMs = clock.nowMs() + MEMBER_TIMEOUT_MS;
        this.#waiting.push({ responder, id, target, deadlineMs });
      }
    }
  }

  /** Completes the requests that a Raft event decides. */
  settle(event: RaftEvent): void {
    if (this.#waiting.length === 0) return;
    if (event.kind === 'leader') {
      for (const one of this.#take(({ target }) => target === event.leader)) this.#respond(one);
    } else if (event.kind === 'transfer-aborted') {
      const aborted = this.#take(({ target }) => target === event.target);
      for (const { responder, id } of aborted) {
        responder.reject(id, ErrorCode.TransferFailed, `leader transfer failed: ${event.reason}`);
      }
    }
  }

  /** Fails the requests that have timed out. */
  expire(nowMs: number): void {
    if (this.#waiting.length === 0) return;
    const expired = this.#take(({ deadlineMs }) => deadlineMs <= nowMs);
    for (const { responder, id } of expired)
      responder.reject(id, ErrorCode.TransferFailed, undefined);
  }

  #take(matches: (transfer: Transfer) => boolean): Transfer[] {
    const taken = this.#waiting.filter(matches);
    this.#waiting = this.#waiting.filter((transfer) => !matches(transfer));
    return taken;
  }

  #respond({ responder, id }: Pick<Transfer, 'responder' | 'id'>): void {
    responder.respond(id, { type: FrameType.MoveLeader, body: this.#options.header() });
  }
}
