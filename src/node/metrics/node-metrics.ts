/**
 * A member's counters and histograms. Everything is preallocated: a count costs an addition, and a
 * timing a few more comparisons. Names and labels are added only on request, by
 * member-families.ts.
 */

import {
  COMPACTION_MS_BOUNDS,
  DISK_SECONDS_BOUNDS,
  LONG_SECONDS_BOUNDS,
  LOOP_SECONDS_BOUNDS,
  REQUEST_SECONDS_BOUNDS,
} from '../../../include/metrics.ts';
import { Role, TICK_MS } from '../../../include/node.ts';
import { type ErrorCode, FrameType } from '../../../include/rpc.ts';
import { Histogram } from '../../base/metrics.ts';
import { INTERNAL_COMMANDS, isWriteType } from '../../rpc/codecs/command.ts';
import { REQUEST_TYPES, REQUESTS } from '../../rpc/codecs/request-table.ts';
import type { Raft } from '../raft/raft.ts';
import { AppliedWrites } from './applied-writes.ts';
import { LatencyByType } from './latency-by-type.ts';
import { LongTasks } from './long-tasks.ts';
import { PeerSnapshots } from './peer-snapshots.ts';

/** The compaction timings of one member since it started. */
class CompactionTimes {
  /** Duration of each step in milliseconds. A step blocks the event loop. */
  readonly steps = new Histogram(COMPACTION_MS_BOUNDS);
  /** Milliseconds from the first step to the end of the last, including pauses. */
  readonly totals = new Histogram(COMPACTION_MS_BOUNDS);
  /** When the last compaction ended, in Unix seconds, or 0 if none has. */
  lastSeconds = 0;
  #beganMs: number | undefined;

  /** Records a step. */
  stepped(beganMs: number, endedMs: number): void {
    this.#beganMs ??= beganMs;
    this.steps.observe(endedMs - beganMs);
  }

  /** Records the end of a compaction. */
  ended(nowMs: number, wallMs: number): void {
    if (this.#beganMs === undefined) return;
    this.totals.observe(nowMs - this.#beganMs);
    this.#beganMs = undefined;
    this.lastSeconds = Math.floor(wallMs / 1_000);
  }
}

/** The request types whose latency is measured, with their label values. */
export const REQUEST_NAMES: readonly (readonly [type: FrameType, name: string])[] =
  REQUEST_TYPES.flatMap((type) => {
    const name = REQUESTS[type].metrics?.name;
    return name === undefined ? [] : [[type, name] as const];
  });

/** The label values in etcd's metrics, of requests and of the entries that the leader proposes. */
export const ETCD_NAMES: ReadonlyMap<FrameType, string> = new Map<FrameType, string>([
  ...REQUEST_TYPES.flatMap((type) => {
    const name = REQUESTS[type].metrics?.etcdName;
    return name === undefined ? [] : [[type, name] as const];
  }),
  [FrameType.LeaseCheckpoint, 'LeaseCheckpoint'],
  [FrameType.Expire, 'Expire'],
  [FrameType.ClusterVersion, 'ClusterVersionSet'],
  [FrameType.V2Expire, 'V2Expire'],
]);

/** The entry types whose apply time is measured. */
const APPLIED_TYPES: readonly FrameType[] = [...ETCD_NAMES.keys()].filter(
  (type) => isWriteType(type) || type in INTERNAL_COMMANDS,
);

/** The counters of one member, since it started. */
export class NodeMetrics {
  /** Seconds per synced WAL write. `logWrittenBytes` is their total size. */
  readonly logWrites = new Histogram(DISK_SECONDS_BOUNDS);
  logWrittenBytes = 0;
  /** Seconds per store flush, and per commit: the part of a flush that writes and syncs pages. */
  readonly flushes = new Histogram(DISK_SECONDS_BOUNDS);
  readonly commits = new Histogram(DISK_SECONDS_BOUNDS);
  /** Seconds per successful defragmentation. */
  readonly defragmentations = new Histogram(LONG_SECONDS_BOUNDS);
  /** Seconds per hash of the whole store. */
  readonly hashes = new Histogram(DISK_SECONDS_BOUNDS);
  /** Seconds per hash requested by a client. */
  readonly clientHashes = new Histogram(DISK_SECONDS_BOUNDS);
  /** Seconds per backup taken by a client. */
  readonly backups = new Histogram(LONG_SECONDS_BOUNDS);
  readonly snapshotsSent = new PeerSnapshots();
  readonly snapshotsReceived = new PeerSnapshots();
  readonly compactions = new CompactionTimes();
  readonly tasks = new LongTasks();
  /** Event-loop delay: the seconds by which each tick was late. */
  readonly loopDelays = new Histogram(LOOP_SECONDS_BOUNDS);

  leaderChanges = 0;
  /** Entries that were read from the WAL for lagging followers. */
  entriesReadFromWal = 0;
  /** Transfers that this member began to a voter of higher priority. */
  priorityTransfers = 0;
  proposalsFailed = 0;
  /** Reads that timed out waiting for a read index. */
  readsTimedOut = 0;
  /** ReadIndex rounds that failed because there was no leader or the leader changed. */
  readRoundsRejected = 0;
  slowApplies = 0;
  slowRequests = 0;
  /** Requests rejected with TooManyRequests. */
  rejectedRequests = 0;

  /** Heartbeats that the leader sent at least one interval late. */
  lateHeartbeats = 0;

  /** Learners promoted while this member was the leader. */
  learnersPromoted = 0;
  /** Promotions that this member rejected, by error code. */
  readonly promotionsRejected: Map<ErrorCode, number> = new Map();

  readonly writes = new AppliedWrites();
  /** Seconds per applied entry. */
  readonly applies = new LatencyByType(REQUEST_SECONDS_BOUNDS, APPLIED_TYPES);
  /** Seconds that range requests spent reading the store. */
  readonly rangeTimes = new LatencyByType(REQUEST_SECONDS_BOUNDS, [FrameType.Range]);
  ranges = 0;

  /** Corrupt members that this member repaired as the leader. */
  membersRepaired = 0;
  /** Times that this member's corrupt store was replaced by a snapshot. */
  statesReplaced = 0;

  /** Native client connections that have created a watch. Gateways count their own streams. */
  watchStreams = 0;
  /** Events delivered to watches. An event counts once per watch that receives it. */
  watchEvents = 0;

  /** Seconds from a request to its response. */
  readonly requests = new LatencyByType(
    REQUEST_SECONDS_BOUNDS,
    REQUEST_NAMES.map(([type]) => type),
  );

  /** Records a late wake-up of the event loop, which also delays a leader's heartbeats. */
  recordWakeUp(lateMs: number, { role, settings }: Pick<Raft, 'role' | 'settings'>): void {
    this.loopDelays.observe(lateMs / 1_000);
    const isLate = lateMs >= settings.heartbeatTicks * TICK_MS;
    if (role === Role.Leader && isLate) this.lateHeartbeats += 1;
  }
}
