/**
 * Receives the snapshots that a leader streams to this member. A snapshot is written next to the
 * store and offered to the Raft core once it is complete. Only one is received at a time, and only
 * from the current leader. A newer stream replaces one that an earlier leader began.
 */

import type { Log } from '../../../include/log.ts';
import type { NodeId, SnapshotMeta } from '../../../include/node.ts';
import { ErrorCode, KvorumError } from '../../../include/rpc.ts';
import type { Clock } from '../../base/clock.ts';
import { messageOf } from '../../base/errors.ts';
import type { SnapshotWriter, Store } from '../../kvstore/store.ts';
import type { SnapshotReceiver } from '../../rpc/snapshots/receiver.ts';
import type { NodeMetrics } from '../metrics/node-metrics.ts';
import type { SnapshotEnded } from '../metrics/peer-snapshots.ts';
import type { SnapshotWait } from './snapshot-wait.ts';

/** What IncomingSnapshots needs of its member. */
export type ReceivingMember = {
  readonly options: {
    readonly log: Log;
    readonly clock: Clock;
    readonly metrics: NodeMetrics;
  };
  readonly raft: {
    readonly leader: NodeId;
    readonly outbox: { readonly snapshot: SnapshotMeta | undefined };
  };
  readonly store: Pick<Store, 'importSnapshot'>;
  readonly isStopped: boolean;
  readonly isInstalling: boolean;
  readonly isCorrupt: boolean;
  isRepairing: boolean;
  readonly snapshotWait: Pick<SnapshotWait, 'begin' | 'end'>;
  readonly snapshotArrived: (from: NodeId, meta: SnapshotMeta) => void;
};

/** Receives a member's incoming snapshots. */
export class IncomingSnapshots {
  readonly #member: ReceivingMember;
  #current: object | undefined;
  #writer: SnapshotWriter | undefined;
  #endTask: () => void = () => {};

  constructor(member: ReceivingMember) {
    this.#member = member;
  }

  /** Returns a receiver for one snapshot stream from a peer. */
  receiver(from: NodeId): SnapshotReceiver {
    const stream = {};
    const { log, clock, metrics } = this.#member.options;
    let ended: SnapshotEnded = () => {};
    const onFailed = (error: unknown): void => {
      ended(false);
      if (this.#current !== stream) return;
      const writer = this.#writer;
      this.#end();
      log.warn('snapshot broken off', { from, reason: messageOf(error) });
      if (writer !== undefined) this.#discard(writer);
    };
    return {
      onBegin: async (meta) => {
        const { isStopped, isInstalling, raft } = this.#member;
        // A new import would discard a snapshot that the core has accepted for the next pump.
        if (isStopped || isInstalling || raft.outbox.snapshot !== undefined) {
          throw new KvorumError(ErrorCode.SnapshotFailed, 'this node cannot accept a snapshot now');
        }
        this.#checkLeader(from);
        log.info('receiving a snapshot', { from, index: meta.index, term: meta.term });
        this.#endTask();
        this.#current = stream;
        this.#member.snapshotWait.begin(from);
        ended = metrics.snapshotsReceived.begin(from, clock);
        this.#member.isRepairing = this.#member.isCorrupt;
        const writer = await this.#member.store.importSnapshot();
        // The stream may have failed while its file was being created.
        if (this.#current === stream) this.#writer = writer;
        else this.#discard(writer);
      },
      onSizes: (sizes) => {
        const writer = this.#writerOf(stream);
        this.#endTask = metrics.tasks.begin('snapshot-receive', () => writer.progress(sizes));
      },
      onChunk: (chunk) => this.#writerOf(stream).write(chunk),
      checksum: () => this.#writerOf(stream).checksum(),
      onEnd: async ({ bytes }) => {
        const position = await this.#writerOf(stream)
          .finish()
          .catch((cause: unknown) => {
            onFailed(cause);
            throw cause;
          });
        this.#writerOf(stream);
        this.#end();
        this.#checkLeader(from);
        ended(true);
        log.info('snapshot received', { from, index: position.index, sizeBytes: bytes });
        this.#member.snapshotArrived(from, position);
      },
      onFailed,
    };
  }

  /** @throws KvorumError SnapshotFailed if the sender is not the current leader */
  #checkLeader(from: NodeId): void {
    if (this.#member.raft.leader === from) return;
    throw new KvorumError(ErrorCode.SnapshotFailed, `node ${from} is not the leader`);
  }

  #discard(writer: SnapshotWriter): void {
    writer.abort().catch((cause: unknown) => {
      this.#member.options.log.warn('partial snapshot not removed', { reason: messageOf(cause) });
    });
  }

  #end(): void {
    this.#endTask();
    this.#current = undefined;
    this.#writer = undefined;
    this.#member.isRepairing = false;
    this.#member.snapshotWait.end();
  }

  #writerOf(stream: object): SnapshotWriter {
    if (this.#current === stream && this.#writer !== undefined) return this.#writer;
    throw new KvorumError(ErrorCode.SnapshotFailed, 'a newer snapshot superseded this one');
  }
}
