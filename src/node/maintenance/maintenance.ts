/**
 * A member's background maintenance. It checks the store against the quota, compares hashes with
 * other members, repairs corrupt members, scrubs the store and compacts. It also decides whether
 * the member is fit to lead.
 */

import { AlarmAction, AlarmKind, type ReportedAlarm } from '../../../include/kvstore.ts';
import type { Log } from '../../../include/log.ts';
import type { TaskKind } from '../../../include/metrics.ts';
import {
  DEADLINE_CHECK_MS,
  type LogIndex,
  type MaintenanceSettings,
  type NodeId,
  Role,
} from '../../../include/node.ts';
import { FrameType, type MemberReport } from '../../../include/rpc.ts';
import type { Clock } from '../../base/clock.ts';
import type { Store } from '../../kvstore/store.ts';
import type { DiskSpace } from '../disk/disk-space.ts';
import type { NodeMetrics } from '../metrics/node-metrics.ts';
import type { Transport } from '../peers/transport.ts';
import type { Proposer } from '../propose/proposer.ts';
import type * as core from '../raft/raft.ts';
import { Alarms } from './alarms.ts';
import { AutoCompactor } from './auto-compaction.ts';
import { BackgroundHash } from './background-hash.ts';
import { ensureClusterSecret } from './cluster-secret.ts';
import { Fitness } from './fitness.ts';
import { HashCheck } from './hash-check.ts';
import { HistoryMeter } from './history-meter.ts';
import { QuotaCounter } from './quota-counter.ts';
import { QuotaLog } from './quota-log.ts';
import { Repair } from './repair.ts';
import { Scrub, type ScrubState } from './scrub.ts';
import { StoreRoom } from './store-room.ts';
import type { Throttle } from './throttle.ts';
import { RoomCompactor } from './when-full.ts';

/** Milliseconds after a mismatch of results in which further ones start no checks. */
const MISMATCH_GAP_MS = 10_000;

/** The tasks that keep a temporary copy of the store on its disk. */
const COPYING_TASKS: readonly TaskKind[] = ['defragmentation', 'snapshot-receive'];

/** What maintenance needs from its member. */
export type MemberMaintenanceOptions = {
  readonly raft: core.Raft;
  readonly store: Store;
  readonly clock: Clock;
  readonly log: Log;
  readonly metrics: NodeMetrics;
  readonly proposer: Proposer;
  readonly transport: Transport;
  readonly throttle: Throttle;
  /** Returns whether the store may be used now. */
  readonly isOpen: () => boolean;
  readonly maintenance: MaintenanceSettings;
  readonly space: DiskSpace;
  /** Whether a flush is far too late and delays writes. */
  readonly flushPacer: { readonly isOverdue: boolean };
  /** Whether a write has failed for lack of space and is being retried. */
  readonly isDiskFull: () => boolean;
  /** Schedules a pass of the member loop. */
  readonly schedulePump: () => void;
  readonly onFatal: (cause: unknown) => void;
};

/** The maintenance tasks of one member. */
export class MemberMaintenance {
  readonly fitness: Fitness;
  readonly room: StoreRoom;
  /** Undefined unless the member has `--when-full=compact`. */
  readonly roomCompactor: RoomCompactor | undefined;
  readonly #alarms: Alarms;
  readonly #hash: BackgroundHash;
  readonly #check: HashCheck;
  readonly #repair: Repair;
  readonly #compactor: AutoCompactor | undefined;
  readonly #scrub: Scrub;
  readonly #quotaCounter: QuotaCounter;
  readonly #quotaLog: QuotaLog;
  readonly #options: MemberMaintenanceOptions;
  #roomCheckedMs = Number.NEGATIVE_INFINITY;
  #mismatchMs = Number.NEGATIVE_INFINITY;

  constructor(options: MemberMaintenanceOptions) {
    const { quotaBytes, corruptCheckMs, autoCompaction: policy, scrubMs } = options.maintenance;
    const { raft, store, clock, proposer } = options;
    this.#options = options;
    const compact = (revision: number): boolean =>
      !store.copy.isReadOnly() &&
      !store.copy.isDemotable() &&
      proposer.propose({ type: FrameType.Compact, body: { revision, physical: false } });
    const history = new HistoryMeter(options);
    this.room = new StoreRoom({ ...options, history });
    if (options.maintenance.whenFull === 'compact') {
      this.roomCompactor = new RoomCompactor({
        ...options,
        room: this.room,
        history,
        quotaBytes,
        lacksDiskSpace: () => this.fitness.alarms.some(({ kind }) => kind === AlarmKind.NoSpace),
        compact,
      });
    }
    const mayFitInto = (sizeBytes: number): boolean =>
      this.roomCompactor?.isMakingRoom(sizeBytes) ?? false;
    this.#alarms = new Alarms({
      ...options,
      quotaBytes,
      isMakingRoom: () => mayFitInto(quotaBytes),
    });
    this.fitness = new Fitness({
      ...options,
      isCorrupt: () => this.#alarms.isCorrupt,
      isMakingRoom: () => mayFitInto(this.room.limitBytes),
      onDeferred: () => this.room.countRejection(),
    });
    this.#scrub = new Scrub({ ...options, scrubMs });
    this.#quotaCounter = new QuotaCounter(options);
    this.#quotaLog = new QuotaLog(options);
    const isUrgent = (): boolean =>
      this.#alarms.known.some(({ kind }) => kind === AlarmKind.Corrupt);
    this.#hash = new BackgroundHash({ ...options, isUrgent });
    this.#check = new HashCheck({
      ...options,
      hash: this.#hash,
      alarms: this.#alarms,
      corruptCheckMs,
      onReport: (...check) => this.#repair.evaluateHashes(...check),
    });
    this.#repair = new Repair({
      ...options,
      check: this.#check,
      alarms: () => this.#alarms.known,
    });
    if (policy === undefined) return;
    this.#compactor = new AutoCompactor({
      policy,
      nowMs: () => clock.nowMs(),
      revision: () => store.revision(),
      compactRevision: () => store.compactRevision(),
      isLeader: () => raft.role === Role.Leader,
      compact,
    });
  }

  /** Whether the hash of a hash check is in progress. */
  get isHashing(): boolean {
    return this.#hash.isRunning;
  }

  /** Whether this member's data is known to be corrupt and must not be served. */
  get isCorrupt(): boolean {
    return this.#alarms.isCorrupt;
  }

  /** The raised alarms, including those known only to this member. */
  get alarms(): readonly ReportedAlarm[] {
    return union(this.#alarms.known, this.fitness.alarms);
  }

  /** Like `alarms`, plus the disk alarms of peers that do not affect this member. */
  get clusterAlarms(): readonly ReportedAlarm[] {
    return union(this.#alarms.known, this.fitness.clusterAlarms);
  }

  /** The progress of the store scrub. */
  get scrub(): ScrubState {
    return this.#scrub.state;
  }

  /** Runs the maintenance tasks that are due. */
  tick(): void {
    this.#checkRoom();
    this.#alarms.tick();
    this.fitness.tick();
    this.#check.tick();
    this.#repair.tick();
    this.#compactor?.tick();
    this.#scrub.tick();
    this.#quotaCounter.tick();
    this.#quotaLog.tick();
    ensureClusterSecret(this.#options);
  }

  #checkRoom(): void {
    const { store, clock, metrics, space } = this.#options;
    const nowMs = clock.nowMs();
    if (nowMs - this.#roomCheckedMs < DEADLINE_CHECK_MS) return;
    this.#roomCheckedMs = nowMs;
    if (metrics.tasks.has(COPYING_TASKS)) space.noteCopy();
    this.room.tick();
    this.roomCompactor?.tick();
    store.expireHolds(nowMs, this.room.limitBytes);
  }

  /** Starts hashing the store when a HashCheck entry is applied. */
  beginCheck(index: LogIndex): void {
    this.#check.begin(index);
  }

  /** On the leader, disarms the alarms of a member whose store no longer exists. */
  disarmAlarmsOf(id: NodeId): void {
    this.#alarms.disarmWhere(({ nodeId }) => nodeId === id);
  }

  /** On the leader, compares the members' stores soon. */
  requestCheck(): void {
    this.#check.request();
  }

  /**
   * Handles an entry whose result here differs from the leader's. Either store may be the corrupt
   * one, so both are checked, and the checks raise the alarm. If followers blamed themselves, one
   * corrupt leader would leave no healthy majority for its repair.
   */
  handleMismatch(leader: NodeId, index: LogIndex): void {
    const { clock, log, transport } = this.#options;
    if (this.isCorrupt || clock.nowMs() - this.#mismatchMs < MISMATCH_GAP_MS) return;
    this.#mismatchMs = clock.nowMs();
    log.error('result differs from the leader', { leader, index });
    this.#scrub.request();
    const body = { nodeId: leader, kind: AlarmKind.Corrupt, action: AlarmAction.Raise };
    transport.report(leader, { type: FrameType.AlarmSet, body });
  }

  /** Handles a peer that is reachable again. */
  peerReconnected(): void {
    this.#check.peerReconnected();
    this.#repair.peerReconnected();
  }

  /** Handles a peer's report about itself. */
  handleReport(from: NodeId, { type, body }: MemberReport): void {
    if (type === FrameType.HashReport) this.#check.handleReport(from, body);
    if (type === FrameType.Fitness) this.fitness.handleReport(from, body);
    if (type === FrameType.Room) this.roomCompactor?.handleRequest(from, body);
    if (type !== FrameType.AlarmSet) return;
    if (body.nodeId === from) this.#alarms.request(body);
    else if (body.nodeId === this.#options.raft.id && body.kind === AlarmKind.Corrupt) {
      // The peer has found a mismatch, which proves nothing against this member yet.
      this.#scrub.request();
      this.#check.request();
    }
  }
}

function union(
  alarms: readonly ReportedAlarm[],
  more: readonly ReportedAlarm[],
): readonly ReportedAlarm[] {
  const isNew = ({ nodeId, kind }: ReportedAlarm): boolean =>
    !alarms.some((alarm) => alarm.nodeId === nodeId && alarm.kind === kind);
  return [...alarms, ...more.filter(isNew)];
}
