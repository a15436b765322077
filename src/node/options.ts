/** What a node is started with, and what it uses of its machine. */

import type { Log } from '../../include/log.ts';
import {
  type ClusterConfig,
  INCARNATIONS_VERSION,
  type NodeId,
  type ReadMode,
  type Upkeep,
} from '../../include/node.ts';
import { PROTOCOL_VERSION } from '../../include/rpc.ts';
import type { Clock } from '../clock.ts';
import type { Store } from '../kvstore/store.ts';
import type { Random } from '../random.ts';
import type { OpenStream } from '../rpc/connections/dial.ts';
import type { ConnectionsMax } from '../rpc/connections/quota.ts';
import type { MarkMemory } from '../rpc/connections/state-mark.ts';
import type { GateOptions } from './clients/gate.ts';
import type { Disk } from './disk/disk.ts';
import type { DiskRoom } from './disk/room.ts';
import type { LevelledLog } from './member/levelled-log.ts';
import type { LogKept } from './member/log-trim.ts';
import type { RuntimeMeter } from './metrics/runtime-families.ts';
import type { NetworkOptions } from './network.ts';
import type { DataDirectory, DataDirectoryOptions } from './start/data-directory.ts';

/** What a node is started with. */
export type NodeOptions = Pick<NetworkOptions, 'tls' | 'secret' | 'limits'> & {
  readonly id: NodeId;
  /**
   * What the cluster was born from. Without nodes this one joins a cluster that is there: it learns
   * from that who its members are.
   */
  readonly cluster: ClusterConfig;
  /**
   * Where it is reached as long as nothing else says it: what is known of the members in its log,
   * then nodes.conf.
   */
  readonly place?: MemberPlace;
  /** Where it listens if that is not its place, which is where the others reach it. */
  readonly listen?: MemberPlace;
  readonly dataDir: string;
  /** Whether it goes on without the other members, which are lost; false when left out. */
  readonly forcesNewCluster?: boolean;
  /** With `forcesNewCluster`: adds this to the revision and compacts up to it; 0 if left out. */
  readonly bumpRevision?: number;
  /** The cluster says that this member has run, so an empty directory is a replacement. */
  readonly hasRunBefore?: boolean;
  /**
   * Called if the log is empty and a peer says that the cluster was restored under another id. To
   * rejoin, stop the node, call adoptRestoredCluster and start it with that id.
   */
  readonly onRestored?: (clusterId: bigint) => void;
  readonly version: string;
  /** What it speaks; PROTOCOL_VERSION when left out. A lower one stands for an older release. */
  readonly protocolVersion?: number;
  readonly clock: Clock;
  /** One whose level cannot be set is given everything, and what it keeps is its own matter. */
  readonly log: Log | LevelledLog;
  /** Milliseconds from which on a request is logged with its parts; SLOW_REQUEST_MS if left out. */
  readonly slowRequestMs?: number;
  /** The node cannot go on; called once. End the process, or at least the thread. */
  readonly onFatal: (cause: unknown) => void;
  readonly heartbeatMs?: number;
  readonly electionMs?: number;
  /** How it confirms linearizable reads while it leads; `quorum` when left out. */
  readonly reads?: ReadMode;
  readonly logKept?: LogKept;
  /** What is not as UPKEEP has it. */
  readonly upkeep?: Partial<Upkeep>;
  /** Clients that it holds; CONNECTIONS_MAX and CONNECTIONS_PER_ADDRESS_MAX when left out. */
  readonly connectionsMax?: ConnectionsMax;
  /** How it knows its clients, while auth is on. */
  readonly gate?: GateOptions;
  /** Whether it opens its port; true when left out. Without one it is reached by `adopt` only. */
  readonly listens?: boolean;
  /** Where it says that its state has changed, for threads that keep answers. */
  readonly mark?: MarkMemory | undefined;
  /** Milliseconds between two notes of progress of a quiet watch; WATCH_PROGRESS_MS if left out. */
  readonly watchProgressMs?: number;
};

/** Where a member is reached, or listens. */
export type MemberPlace = { readonly address: string; readonly port: number };

/** What a node uses of its machine besides time: for a simulator to replace. */
export type NodeMachine = {
  readonly random: Random;
  readonly openDirectory: (options: DataDirectoryOptions) => Promise<DataDirectory>;
  /** Where the log is. */
  readonly disk: Disk;
  /** Bytes of a segment of the log; WAL_SEGMENT_BYTES if left out. */
  readonly segmentBytes?: number;
  /** Opens the store in a data directory. @param room what its flushes wait for */
  readonly openStore: (path: string, room: DiskRoom) => Promise<Store>;
  /** The way to other members. */
  readonly openStream: OpenStream;
  /** Begins to measure what the node runs on. */
  readonly measureRuntime: () => RuntimeMeter;
};

/** Returns whether the node speaks a protocol version that has incarnations. */
export function hasIncarnations({ protocolVersion = PROTOCOL_VERSION }: NodeOptions): boolean {
  return protocolVersion >= INCARNATIONS_VERSION;
}
