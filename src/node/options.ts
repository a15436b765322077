/** A node's start-up options, and the machine resources that it uses. */

import type { ReportOnServer } from '../../include/debug.ts';
import type { Log } from '../../include/log.ts';
import type { MetricFamily } from '../../include/metrics.ts';
import type {
  ClusterConfig,
  FoundingObstacle,
  LogRetention,
  MaintenanceSettings,
  NodeId,
  ReadMode,
} from '../../include/node.ts';
import type { Clock } from '../base/clock.ts';
import type { Random } from '../base/random.ts';
import type { Store } from '../kvstore/store.ts';
import type { OpenStream } from '../rpc/connections/dial.ts';
import type { ConnectionsMax } from '../rpc/connections/quota.ts';
import type { StateVersionMemory } from '../rpc/connections/state-version.ts';
import type { AuthenticatorOptions } from './admit/authenticator.ts';
import type { Disk } from './disk/disk.ts';
import type { ShortageRetry } from './disk/shortage-retry.ts';
import type { LevelledLog } from './member/levelled-log.ts';
import type { RuntimeMeter } from './metrics/runtime-families.ts';
import type { NetworkOptions } from './network.ts';
import type { DataDirectory, DataDirectoryOptions, EtcdVolume } from './start/data-directory.ts';
import type { ForcedPlace } from './start/force-new-cluster.ts';

/** The options for starting a node. */
export type NodeOptions = Pick<NetworkOptions, 'tls' | 'secret' | 'limits' | 'listeners'> & {
  readonly id: NodeId;
  /**
   * The initial cluster configuration. If it lists no nodes, this node joins an existing cluster
   * and learns the members from it.
   */
  readonly cluster: ClusterConfig;
  /** The peer address to use if the configuration in the log has none. Overrides nodes.conf. */
  readonly place?: MemberAddress;
  /** Where the node listens. Default: at its peer address. */
  readonly bindAddress?: MemberAddress | undefined;
  readonly dataDir: string;
  /** A directory for the WAL, on a disk of its own. */
  readonly walDir?: string | undefined;
  /**
   * Continue as a single-member cluster because the other members are lost. It acts once
   * (start/forced-start.ts). Default: false.
   */
  readonly forcesNewCluster?: boolean;
  /** With `forcesNewCluster`: BUMP_BY_CLOCK, or an amount to add and compact up to. Default: 0. */
  readonly bumpRevision?: number;
  /** With `forcesNewCluster`: also forces a directory that is known to lack entries. */
  readonly acceptsDataLoss?: boolean;
  /** With `forcesNewCluster`: where the member is from now on, if not at its recorded address. */
  readonly forcedPlace?: ForcedPlace | undefined;
  /** The server creates the user root by itself, which is therefore no client's data. */
  readonly createsRoot?: boolean | undefined;
  /** Called if the member is empty and may found a cluster. With an obstacle, it only joins one. */
  readonly findFoundingObstacle?: (() => Promise<FoundingObstacle | undefined>) | undefined;
  /** For simulators: the members found a cluster as if all had one address (founding.ts). */
  readonly assumesOneHost?: boolean | undefined;
  /** Milliseconds that a member waits before it founds a history. Default: FOUNDING_WAIT_MS. */
  readonly foundingWaitMs?: number | undefined;
  /** No peer can ever reach this node, so it waits for none and is never behind. */
  readonly isStandalone?: boolean;
  /** Set if the data directory is part of etcd's layout. */
  readonly volume?: EtcdVolume | undefined;
  /** The cluster reports that this member has run, so an empty directory is a replacement. */
  readonly hasRunBefore?: boolean;
  /**
   * Called if the member has nothing to lose, and a peer shows that a restore has left its cluster
   * with another id. To rejoin, stop it, call adoptRestoredCluster and start it with that id.
   */
  readonly onRestored?: (clusterId: bigint) => void;
  readonly version: string;
  /** Default: PROTOCOL_VERSION. WIRE_VERSION_MIN makes the node pose as the previous release. */
  readonly protocolVersion?: number;
  readonly clock: Clock;
  /** A logger without `setLevel` receives every event and does its own filtering. */
  readonly log: Log | LevelledLog;
  /** Threshold in milliseconds for logging a slow request. Default: SLOW_REQUEST_MS. */
  readonly slowRequestMs?: number;
  /** Called once if the node cannot continue. End the process, or at least the thread. */
  readonly onFatal: (cause: unknown) => void;
  /** Returns the metrics of the server's other parts, which the node reports with its own. */
  readonly collectMetrics?: () => readonly MetricFamily[];
  /** Serves DEBUG. A rejection becomes the error TooManyRequests. */
  readonly reportOnServer?: ReportOnServer | undefined;
  readonly heartbeatMs?: number;
  readonly electionMs?: number;
  /** How the leader confirms linearizable reads. Default: `quorum`. */
  readonly reads?: ReadMode;
  readonly logKept?: LogRetention;
  /** Replaces both FLUSH_BUDGET_BYTES_MIN and FLUSH_BUDGET_BYTES_START. */
  readonly flushBudgetBytesMin?: number;
  /** Overrides for the maintenance defaults in MAINTENANCE_DEFAULTS. */
  readonly maintenance?: Partial<MaintenanceSettings>;
  /** Client connection limits. Default: CONNECTIONS_MAX and CONNECTIONS_PER_ADDRESS_MAX. */
  readonly connectionsMax?: ConnectionsMax;
  /** How the node authenticates clients while authentication is enabled. */
  readonly gate?: AuthenticatorOptions;
  /** Whether to open the port. Default: true. If false, connections arrive only through `adopt`. */
  readonly listens?: boolean;
  /** Shared memory in which the node signals state changes to threads that cache responses. */
  readonly stateVersion?: StateVersionMemory | undefined;
  /** Milliseconds between progress notifications of an idle watch. Default: WATCH_PROGRESS_MS. */
  readonly watchProgressMs?: number;
  /** etcd's `--strict-reconfig-check`. The node only reports it in its status. Default: true. */
  readonly checksReconfiguration?: boolean | undefined;
};

/** A member's peer address or listen address. */
export type MemberAddress = { readonly address: string; readonly port: number };

/** The machine resources that a node uses, apart from the clock. A simulator replaces them. */
export type NodeMachine = {
  readonly random: Random;
  readonly openDirectory: (options: DataDirectoryOptions) => Promise<DataDirectory>;
  /** The disk that holds the WAL. */
  readonly disk: Disk;
  /** Size of a WAL segment in bytes. Default: WAL_SEGMENT_BYTES. */
  readonly segmentBytes?: number;
  /**
   * Opens the store in a data directory. @param diskRetry makes flushes wait for free disk space
   */
  readonly openStore: (path: string, diskRetry: ShortageRetry) => Promise<Store>;
  /** Dials another member. */
  readonly openStream: OpenStream;
  /** Returns the memory that the process may still take. */
  readonly measureFreeBytes: () => number;
  /** Starts collecting runtime metrics. */
  readonly measureRuntime: () => RuntimeMeter;
};
