/** The options of a member, and what its parts may ask of it. */

import type { ReportOnServer } from '../../../include/debug.ts';
import type { Limits } from '../../../include/limits.ts';
import type { MetricFamily } from '../../../include/metrics.ts';
import type { LogRetention, MaintenanceSettings, Roster } from '../../../include/node.ts';
import type { ErrorCode, ReplyHeader } from '../../../include/rpc.ts';
import type { Clock } from '../../base/clock.ts';
import type { Random } from '../../base/random.ts';
import type { Store } from '../../kvstore/store.ts';
import type { StateVersion } from '../../rpc/connections/state-version.ts';
import type { DiskSpace } from '../disk/disk-space.ts';
import type { MemoryPressure } from '../maintenance/memory-pressure.ts';
import type { NodeMetrics } from '../metrics/node-metrics.ts';
import type { Founding } from '../peers/first-election.ts';
import type { Transport } from '../peers/transport.ts';
import type * as core from '../raft/raft.ts';
import type { Responder } from '../respond/responder.ts';
import type { IncarnationGuardOptions } from '../standing/incarnation-guard.ts';
import type { StandingOptions } from '../standing/standing.ts';
import type { Wal } from '../wal/wal.ts';
import type { LevelledLog } from './levelled-log.ts';

/** The components and settings that a member is built from. */
export type MemberOptions = {
  readonly clusterId: bigint;
  readonly version: string;
  /** The newest protocol version that the member supports. */
  readonly protocolVersion: number;
  /** etcd's `--strict-reconfig-check`. The node only reports it in its status. Default: true. */
  readonly checksReconfiguration?: boolean | undefined;
  /** The member records to use while the configuration has no roster. */
  readonly roster: Roster;
  readonly raft: core.Raft;
  readonly wal: Wal;
  readonly store: Store;
  readonly transport: Transport;
  readonly directory: IncarnationGuardOptions['directory'];
  readonly clock: Clock;
  /** Generates lease ids and incarnations. */
  readonly random: Random;
  readonly log: LevelledLog;
  readonly metrics: NodeMetrics;
  /** Threshold in milliseconds for logging a slow request with its latency breakdown. */
  readonly slowRequestMs: number;
  /** Returns the network and process metrics, which are collected outside the member. */
  readonly collectExternalMetrics: () => readonly MetricFamily[];
  /** Serves DEBUG. A rejection becomes the error TooManyRequests. */
  readonly reportOnServer?: ReportOnServer | undefined;
  /** Minimum lease TTL in seconds. */
  readonly leaseTtlSecondsMin: number;
  /** Milliseconds between progress notifications of an idle watch. Default: WATCH_PROGRESS_MS. */
  readonly watchProgressMs?: number;
  /** Returns whether the disk is full, in which case client writes are rejected. */
  readonly isDiskFull: () => boolean;
  readonly space: DiskSpace;
  readonly pressure: MemoryPressure;
  readonly maintenance: MaintenanceSettings;
  /** Signals state changes to threads that cache responses. */
  readonly stateVersion: StateVersion;
  readonly limits: Limits;
  /** How much of the log is kept for lagging followers. */
  readonly logKept: LogRetention;
  /** Replaces both FLUSH_BUDGET_BYTES_MIN and FLUSH_BUDGET_BYTES_START. */
  readonly flushBudgetBytesMin?: number | undefined;
  /** Set if the member is about to found a history. */
  readonly founding?: Founding | undefined;
  /** No peer can reach this member, so none can hold data that it lacks. */
  readonly isStandalone?: boolean | undefined;
  /** The member was removed, or superseded for a reason, and must stop. May be repeated. */
  readonly onRemoved: (reason?: string) => void;
  readonly createsRoot?: StandingOptions['createsRoot'];
  /** May be called repeatedly. */
  readonly onDiscard: IncarnationGuardOptions['onDiscard'];
  /** The member cannot continue, because the disk failed or an invariant was violated. */
  readonly onFatal: (cause: unknown) => void;
};

/** The member as its parts and handlers see it. Its functions are bound, to be passed on. */
export type MemberLoop = {
  readonly options: MemberOptions;
  readonly raft: core.Raft;
  readonly store: Store;
  readonly metrics: NodeMetrics;
  readonly isStopped: boolean;
  readonly isInstalling: boolean;
  readonly isCorrupt: boolean;
  /** The requests forwarded so far. Background work yields to them too. */
  forwardedCount: number;
  readonly isStoreOpen: () => boolean;
  readonly schedulePump: () => void;
  readonly header: (revision?: number) => ReplyHeader;
  readonly redirect: (responder: Responder, id: number) => void;
  /** Calls back with 0 once the store has all that was committed before the call, or an error. */
  readonly whenCurrent: (onDone: (rejection: ErrorCode | 0) => void) => void;
};
