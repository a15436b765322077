/**
 * `--when-full=compact`: discards the oldest history of a store that fills (include/room.ts).
 *
 * Disks and files differ, so each member judges its own room, and asks the leader for a compaction.
 * Both must have the setting. A member takes the next step only once its file shows the last one.
 *
 * A step aims at no more than the older half of the history, because watches need the latest
 * revisions in order to resume. It cannot split a revision, so a large deletion takes it further.
 *
 * The cluster's history does not pay for one member beyond what helps: a member whose disk or quota
 * is too small for the current values asks for nothing, and only a disk that may stop the writes
 * overrides the backup.
 */

import type { Store } from '../../../include/kvstore.ts';
import type { Log } from '../../../include/log.ts';
import { NO_NODE, type NodeId, Role } from '../../../include/node.ts';
import {
  MAKING_ROOM_MS_MAX,
  ROOM_COMPACT_SHARE,
  ROOM_MEASURED_SHARE,
  ROOM_URGENT_SHARE,
  type RoomRequest,
} from '../../../include/room.ts';
import { FrameType, supports } from '../../../include/rpc.ts';
import type { Clock } from '../../base/clock.ts';
import type { Transport } from '../peers/transport.ts';
import type { Raft } from '../raft/raft.ts';
import type { HistoryMeter } from './history-meter.ts';
import type { StoreRoom } from './store-room.ts';

/** The smallest step, as a share of the limit. Less history is not worth discarding. */
const STEP_SHARE_MIN = 0.01;

/** Milliseconds after which a step that has not been applied is asked for, or proposed, again. */
const RETRY_MS = 500;

/** Bytes above its quota at which a store is written faster than it can be compacted. */
const EXCESS_BYTES_MAX = 256 * 1024 * 1024;

/** What a RoomCompactor needs from its member. */
export type RoomCompactorOptions = {
  readonly raft: Pick<Raft, 'id' | 'role' | 'leader'>;
  readonly store: Pick<Store, 'compactRevision' | 'durableCompacted' | 'hurryCompaction'>;
  readonly clock: Pick<Clock, 'nowMs'>;
  readonly log: Log;
  readonly transport: Pick<Transport, 'report' | 'versionOf'>;
  readonly room: Pick<StoreRoom, 'usedBytes' | 'limitBytes' | 'share'>;
  readonly history: Pick<
    HistoryMeter,
    'sizeBytes' | 'currentBytes' | 'isComplete' | 'revisionFreeing'
  >;
  readonly quotaBytes: number;
  /** Returns whether this member's disk, or those of a majority, have only their reserve left. */
  readonly lacksDiskSpace: () => boolean;
  /** Proposes a compaction and returns whether it was accepted. */
  readonly compact: (revision: number) => boolean;
};

/** Compacts for one member. */
export class RoomCompactor {
  /** The last revision that this leader's continuous backup is known to hold, if it has one. */
  savedRevision: number = Number.POSITIVE_INFINITY;
  readonly #options: RoomCompactorOptions;
  /** When the store last had room, or a compaction last freed some. */
  #progress = { atMs: Number.NaN, compacted: Number.NaN };
  #askedMs = Number.NEGATIVE_INFINITY;
  #proposedMs = Number.NEGATIVE_INFINITY;

  constructor(options: RoomCompactorOptions) {
    this.#options = options;
  }

  /** Returns whether the history still shrinks, and the store may then fit into a size. */
  isMakingRoom(sizeBytes: number): boolean {
    const { clock, room, history, quotaBytes } = this.#options;
    const isStuck = clock.nowMs() - this.#progress.atMs >= MAKING_ROOM_MS_MAX;
    const isOutrun = room.usedBytes > quotaBytes + EXCESS_BYTES_MAX;
    return !isStuck && !isOutrun && history.currentBytes <= sizeBytes;
  }

  /** Asks for the next step, if one is needed. */
  tick(): void {
    const { raft, store, clock, transport, room, history, quotaBytes } = this.#options;
    const [hasRoom, compacted] = [room.share < ROOM_COMPACT_SHARE, store.durableCompacted()];
    if (hasRoom || compacted !== this.#progress.compacted) {
      this.#progress = { atMs: clock.nowMs(), compacted };
    }
    if (hasRoom) return;
    if (history.currentBytes >= room.limitBytes) return;
    if (compacted < store.compactRevision()) {
      if (room.share >= ROOM_URGENT_SHARE) store.hurryCompaction();
      return;
    }
    const revision = this.#nextRevision();
    if (revision === undefined || clock.nowMs() - this.#askedMs < RETRY_MS) return;
    this.#askedMs = clock.nowMs();
    const body = { revision, isUrgent: room.usedBytes >= ROOM_URGENT_SHARE * quotaBytes };
    if (raft.role === Role.Leader) this.handleRequest(raft.id, body);
    else if (raft.leader !== NO_NODE && supports(transport.versionOf(raft.leader), 'room')) {
      transport.report(raft.leader, { type: FrameType.Room, body });
    }
  }

  /** On the leader, proposes the step that a member needs. */
  handleRequest(member: NodeId, { revision: wanted, isUrgent }: RoomRequest): void {
    const { raft, store, clock, log, room, lacksDiskSpace, compact } = this.#options;
    if (raft.role !== Role.Leader || clock.nowMs() - this.#proposedMs < RETRY_MS) return;
    const mayWait = !isUrgent && room.share < ROOM_URGENT_SHARE && !lacksDiskSpace();
    const revision = mayWait ? Math.min(wanted, this.savedRevision) : wanted;
    const fromRevision = Math.max(1, store.compactRevision());
    if (revision <= fromRevision || !compact(revision)) return;
    this.#proposedMs = clock.nowMs();
    const fields = { fromRevision, toRevision: revision - 1, member };
    if (revision <= this.savedRevision) log.info('discarding history', fields);
    else log.warn('discarding history ahead of the backup', fields);
  }

  #nextRevision(): number | undefined {
    const { room, history } = this.#options;
    const excessBytes = room.usedBytes - ROOM_MEASURED_SHARE * room.limitBytes;
    const stepBytes = Math.min(excessBytes, history.sizeBytes / 2);
    const isFinal = history.isComplete || stepBytes === excessBytes;
    if (!isFinal || stepBytes <= STEP_SHARE_MIN * room.limitBytes) return undefined;
    return history.revisionFreeing(stepBytes);
  }
}
