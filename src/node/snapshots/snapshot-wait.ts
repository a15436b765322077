/**
 * A member applies nothing while it receives or installs a snapshot, so linearizable reads and
 * forwarded writes cannot finish. They wait for a short transfer. During a long one they are
 * rejected at once, so that their clients try another member instead of timing out.
 */

import { NO_NODE, type NodeId } from '../../../include/node.ts';
import { ErrorCode } from '../../../include/rpc.ts';
import type { Clock } from '../../base/clock.ts';
import type { Responder } from '../respond/responder.ts';

/** Milliseconds after which a transfer counts as long. etcd's clients retry no rejected write. */
export const SNAPSHOT_WAIT_MS = 1_000;

type WaitingMember = {
  readonly options: { readonly clock: Pick<Clock, 'nowMs'> };
  readonly raft: { readonly leader: NodeId };
  readonly isInstalling: boolean;
  readonly isCorrupt: boolean;
};

/** How long a member has waited for a snapshot. */
export class SnapshotWait {
  readonly #member: WaitingMember;
  #sender: NodeId = NO_NODE;
  #beganMs = 0;

  constructor(member: WaitingMember) {
    this.#member = member;
  }

  /** Records that a transfer begins. */
  begin(from: NodeId): void {
    this.#sender = from;
    this.#beganMs = this.#member.options.clock.nowMs();
  }

  /** Records that it has ended. An installation may follow. */
  end(): void {
    this.#sender = NO_NODE;
  }

  /** Whether the requests that need a current store are rejected. */
  get isLong(): boolean {
    const member = this.#member;
    // A dead leader's stream stays open for a while, and a corrupt member has an error of its own.
    const isReceiving = this.#sender !== NO_NODE && this.#sender === member.raft.leader;
    if (!(isReceiving || member.isInstalling) || member.isCorrupt) return false;
    return member.options.clock.nowMs() - this.#beganMs >= SNAPSHOT_WAIT_MS;
  }
}

/** Rejects a request with a code on which clients of every release fail over. */
export function rejectUntilSnapshot(responder: Pick<Responder, 'reject'>, id: number): void {
  const detail = 'kvorum: this member is catching up from a snapshot; use another member';
  responder.reject(id, ErrorCode.SnapshotFailed, detail);
}
