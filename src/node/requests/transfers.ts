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
import type { Clock } from '../../clock.ts';
import * as core from '../raft/raft.ts';
import type { Asker } from './asker.ts';

type Transfer = {
  readonly asker: Asker;
  readonly id: number;
  readonly target: NodeId;
  readonly deadlineMs: number;
};

/** What Transfers needs from its member. */
export type TransferOptions = {
  readonly raft: core.Raft;
  readonly clock: Clock;
  /** Redirects a client to the leader. */
  readonly redirect: (asker: Asker, id: number) => void;
  /** Returns a reply header for the current revision. */
  readonly header: () => ReplyHeader;
};

/** A member's pending leadership transfer requests. */
export class Transfers {
  readonly #options: TransferOptions;
  #waiting: Transfer[] = [];

  constructor(options: TransferOptions) {
    this.#options = options;
  }

  /** Starts a leadership transfer, or rejects or redirects the request. */
  begin(asker: Asker, id: number, target: NodeId): void {
    const { raft, clock, redirect } = this.#options;
    switch (core.transferLeader(raft, target)) {
      case TransferResult.NotLeader:
        return redirect(asker, id);
      case TransferResult.UnknownTarget:
      case TransferResult.LearnerTarget:
        return asker.refuse(id, ErrorCode.BadTransferee, undefined);
      case TransferResult.AlreadyLeader:
        return this.#answer({ asker, id });
      case TransferResult.Accepted: {
        const deadlineMs = clock.nowMs() + MEMBER_TIMEOUT_MS;
        this.#waiting.push({ asker, id, target, deadlineMs });
      }
    }
  }

  /** Completes the requests that a Raft event decides. */
  settle(event: RaftEvent): void {
    if (this.#waiting.length === 0) return;
    if (event.kind === 'leader') {
      for (const one of this.#take(({ target }) => target === event.leader)) this.#answer(one);
    } else if (event.kind === 'transfer-aborted') {
      const aborted = this.#take(({ target }) => target === event.target);
      for (const { asker, id } of aborted) {
        asker.refuse(id, ErrorCode.TransferFailed, `leader transfer failed: ${event.reason}`);
      }
    }
  }

  /** Fails the requests that have timed out. */
  expire(nowMs: number): void {
    if (this.#waiting.length === 0) return;
    const expired = this.#take(({ deadlineMs }) => deadlineMs <= nowMs);
    for (const { asker, id } of expired) asker.refuse(id, ErrorCode.TransferFailed, undefined);
  }

  #take(isMeant: (transfer: Transfer) => boolean): Transfer[] {
    const taken = this.#waiting.filter(isMeant);
    this.#waiting = this.#waiting.filter((transfer) => !isMeant(transfer));
    return taken;
  }

  #answer({ asker, id }: Pick<Transfer, 'asker' | 'id'>): void {
    asker.answer(id, { type: FrameType.MoveLeader, body: this.#options.header() });
  }
}
