/**
 * A member applies nothing while it receives or installs a snapshot, and requests wait for a short
 * transfer. During a long one, reads that need a current store are handed back: a native client
 * tries another member, a gateway keeps them waiting, and a health check fails. A forwarded write
 * waits too.
 *
 * A new member of etcd serves no connections yet, so its clients use the others. Here, a member
 * that has no data yet acknowledges forwarded writes at once, and its gateway rejects ranges, which
 * those clients retry elsewhere.
 */

import {
  type LogIndex,
  type MemberRecord,
  NO_NODE,
  type NodeId,
  type SnapshotMeta,
} from '../../../include/node.ts';
import { ErrorCode, NO_DATA_YET } from '../../../include/rpc.ts';
import type { Clock } from '../../base/clock.ts';
import type { StateVersion } from '../../rpc/connections/state-version.ts';
import type { Responder } from '../respond/responder.ts';

/** Milliseconds after which a transfer counts as long. */
const SNAPSHOT_WAIT_MS = 1_000;

const CATCHING_UP = 'kvorum: this member is catching up from a snapshot; use another member';

type WaitingMember = {
  readonly options: {
    readonly clock: Pick<Clock, 'nowMs'>;
    readonly stateVersion: Pick<StateVersion, 'increment'>;
  };
  readonly cluster: { readonly standing: { readonly awaitIndex: (index: LogIndex) => void } };
  readonly raft: { readonly leader: NodeId };
  readonly store: { readonly applied: () => { readonly index: LogIndex } };
  readonly isInstalling: boolean;
  readonly isCorrupt: boolean;
};

/** How long a member has waited for a snapshot. */
export class SnapshotWait {
  readonly #member: WaitingMember;
  #sender: NodeId = NO_NODE;
  #senderRecord: MemberRecord | undefined;
  #beganMs = 0;

  constructor(member: WaitingMember) {
    this.#member = member;
  }

  /** Records that a transfer begins. */
  begin(from: NodeId, { configuration }: SnapshotMeta): void {
    this.#senderRecord = configuration.roster?.members.find(({ id }) => id === from);
    this.#sender = from;
    this.#beganMs = this.#member.options.clock.nowMs();
  }

  /** Records that it has ended. An installation may follow. */
  end(): void {
    this.#sender = NO_NODE;
  }

  /** Whether a long transfer or its installation is in progress. */
  get isLong(): boolean {
    const member = this.#member;
    // A dead leader's stream stays open for a while, and a corrupt member has an error of its own.
    const isReceiving = this.#sender !== NO_NODE && this.#sender === member.raft.leader;
    if (!(isReceiving || member.isInstalling) || member.isCorrupt) return false;
    return member.options.clock.nowMs() - this.#beganMs >= SNAPSHOT_WAIT_MS;
  }

  /** Returns the record of a long transfer's sender, which a new member knows from nowhere else. */
  recordOf(id: NodeId): MemberRecord | undefined {
    return this.#senderRecord?.id === id && this.isLong ? this.#senderRecord : undefined;
  }

  /**
   * During a long first transfer, keeps local reads, cached responses and new watches from showing
   * a state before `index`. Returns whether it did, in which case that write may be acknowledged.
   */
  holdReadsUntil(index: LogIndex): boolean {
    // A member with data would forget the hold at a restart, and serve reads that miss the write.
    if (this.#hasData || !this.isLong) return false;
    this.#member.cluster.standing.awaitIndex(index);
    this.#member.options.stateVersion.increment();
    return true;
  }

  /** Hands a read back, with a code on which clients of every release fail over. */
  reject(responder: Responder, id: number): void {
    responder.reject(id, ErrorCode.SnapshotFailed, this.#hasData ? CATCHING_UP : NO_DATA_YET);
  }

  get #hasData(): boolean {
    return this.#member.store.applied().index > 0;
  }
}
