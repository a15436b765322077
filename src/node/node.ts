/**
 * A node: one member with its disk and its network, started and stopped as a whole.
 *
 * Start: lock the directory, recover log and store, then open the port. Stop: hand leadership over,
 * close the port, sync everything, unlock. After a fault of the disk nothing more is written: the
 * owner is told once and ends the process, which is what a restart recovers from.
 */

import { crc32 } from 'node:zlib';
import { LIMITS } from '../../include/limits.ts';
import type { Log } from '../../include/log.ts';
import {
  APPEND_BYTES_MAX,
  type ClusterConfig,
  type Configuration,
  ELECTION_MS,
  HEARTBEAT_MS,
  INCARNATIONS_VERSION,
  INFLIGHT_BYTES_MAX,
  INFLIGHT_MESSAGES_MAX,
  LOG_START_READ_SHARE,
  LOST_LEADER_STAGGER_MS,
  type NodeId,
  type ReadMode,
  SLOW_REQUEST_MS,
  TICK_MS,
  UNCOMMITTED_BYTES_MAX,
  UPKEEP,
  type Upkeep,
} from '../../include/node.ts';
import { PROTOCOL_VERSION } from '../../include/rpc.ts';
import type { Clock } from '../clock.ts';
import { createLmdbHome, storeFileOf } from '../kvstore/lmdb/home.ts';
import { STORE_LIMITS } from '../kvstore/state/store-state.ts';
import { openStore, type Store } from '../kvstore/store.ts';
import { memoryBudget } from '../memory.ts';
import { createRandom, drawSeed, type Random } from '../random.ts';
import { type OpenStream, openTcp } from '../rpc/connections/dial.ts';
import type { ConnectionsMax } from '../rpc/connections/quota.ts';
import { type MarkMemory, StateMark } from '../rpc/connections/state-mark.ts';
import type { GateOptions } from './clients/gate.ts';
import { createSystemDisk, type Disk } from './disk/disk.ts';
import { DiskSpace, type DiskSpaceOptions } from './disk/disk-space.ts';
import { DiskRoom, withRoom } from './disk/room.ts';
import { handOver } from './handover.ts';
import { drawReplacement } from './incarnation/own-incarnation.ts';
import { type LevelledLog, levelled } from './member/levelled-log.ts';
import { LOG_KEPT, type LogKept } from './member/log-trim.ts';
import { Member } from './member/member.ts';
import { createMeasuredDisk } from './metrics/measured-disk.ts';
import { NodeMetrics } from './metrics/node-metrics.ts';
import { measureRuntime, type RuntimeMeter } from './metrics/runtime-families.ts';
import { Network, type NetworkOptions } from './network.ts';
import { nodeOf } from './peers/nodes-conf.ts';
import { firstConfiguration, recordOf, rosterOfNodes } from './peers/roster.ts';
import { createRaft, type Raft } from './raft/raft.ts';
import { type Node, type StartRun, type StopOptions, startRestartable } from './restarts.ts';
import {
  type DataDirectory,
  type DataDirectoryOptions,
  openDataDirectory,
} from './start/data-directory.ts';
import { startForced } from './start/forced-start.ts';
import { isReplaceable, planRollback, settleIncarnation } from './start/incarnation.ts';
import { readLeaseOptions } from './start/read-lease-options.ts';
import { reconcile } from './start/reconcile.ts';
import { refuseNewer, refuseRemoved, removedFault } from './start/refused-starts.ts';
import { reportStart } from './start/report-start.ts';
import { refuseSpentTerm } from './start/usable-term.ts';
import type { Recovered } from './wal/recover.ts';
import { openWal, type Wal } from './wal/wal.ts';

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

export type { Node, StopOptions };

type Parts = {
  directory: DataDirectory;
  room: DiskRoom;
  wal: Wal;
  recovered: Recovered;
  store: Store;
};

/**
 * Starts a node.
 *
 * @param replaced what of the machine is not the real one
 * @throws NodeFault, StoreError, KvorumError (as rejection): what was wrong, where, and what to do
 */
export async function startNode(
  options: NodeOptions,
  replaced: Partial<NodeMachine> = {},
): Promise<Node> {
  const machine: NodeMachine = { ...createMachine(options), ...replaced };
  if (options.place === undefined) nodeOf(options.cluster, options.id);
  const onFatal = once(options.onFatal);
  const log = levelled(options.log, options.clock.wallMs);
  let next = { ...options, onFatal };
  return startRestartable((restart) => {
    const current = next;
    next = { ...next, forcesNewCluster: false };
    return startRun(current, machine, log, restart);
  }, onFatal);
}

async function startRun(
  options: NodeOptions,
  machine: NodeMachine,
  log: LevelledLog,
  restart: Parameters<StartRun>[0],
): Promise<Node> {
  const { clock, onFatal } = options;
  const startedMs = clock.nowMs();
  const metrics = new NodeMetrics();

  // The log calls back only after the member exists: it has nothing to sync before.
  let member: Member | undefined;
  const onSynced = (ticket: number): void => member?.synced(ticket);
  const disk = createMeasuredDisk(machine.disk, clock, metrics);
  const parts = await openParts(options, { ...machine, disk }, onSynced, onFatal);
  const { directory, room, wal, store } = parts;
  const raft = createCore(options, parts, machine.random);
  const place = placeOf(options, raft.configuration);
  const network = createNetwork(options, machine, parts, place);
  const runtime = machine.measureRuntime();
  member = new Member({
    ...memberSettings(options),
    raft,
    wal,
    store,
    transport: network.transport,
    directory,
    clock,
    random: machine.random,
    log,
    metrics,
    measureOthers: () => [...network.families(), ...runtime.families()],
    isDiskFull: () => room.isFull,
    space: new DiskSpace({ raft, store, clock, log, measure: spaceMeterOf(disk, directory) }),
    onRemoved: () => {
      if (stopped !== undefined) return;
      log.error('removed from the cluster', { dataDir: directory.path });
      stop({ handsOver: false }).then(() => onFatal(removedFault(options)), onFatal);
    },
    onDiscard: (reason) =>
      restart(() =>
        stop({ handsOver: false }, () => setAside(options, machine, directory, reason)),
      ),
    onFatal,
  });
  const running = member;
  let stopped: Promise<void> | undefined;
  const stop = (how?: StopOptions, onClosed?: () => void): Promise<void> => {
    runtime.stop();
    stopped ??= stopNode(running, network, parts, how, onClosed);
    return stopped;
  };
  network.attach(member);
  try {
    refuseRemoved(options, store);
    refuseNewer(options, store);
    await network.open();
  } catch (cause) {
    runtime.stop();
    await closeParts(parts);
    throw cause;
  }
  directory.confirm();
  member.start();
  reportStart(log, place, parts, clock.nowMs() - startedMs);
  return {
    member: running,
    openStream: () => network.openStream(),
    adopt: (stream, remote) => network.adopt(stream, remote),
    stop,
  };
}

function spaceMeterOf(
  { measureSpace }: Disk,
  { path }: DataDirectory,
): DiskSpaceOptions['measure'] {
  return measureSpace && (() => measureSpace(storeFileOf(path)));
}

/** What of a member is a matter of flags and nodes.conf. */
function memberSettings(options: NodeOptions) {
  const { cluster, electionMs = ELECTION_MS, watchProgressMs } = options;
  return {
    clusterId: cluster.clusterId,
    version: options.version,
    protocolVersion: options.protocolVersion ?? PROTOCOL_VERSION,
    roster: rosterOfNodes(cluster.nodes),
    leaseTtlSecondsMin: Math.ceil((1.5 * electionMs) / 1_000),
    ...(watchProgressMs === undefined ? {} : { watchProgressMs }),
    upkeep: { ...UPKEEP, ...options.upkeep },
    mark: new StateMark(options.mark),
    limits: options.limits ?? LIMITS,
    logKept: options.logKept ?? LOG_KEPT,
    slowRequestMs: options.slowRequestMs ?? SLOW_REQUEST_MS,
  };
}

function createNetwork(
  options: NodeOptions,
  { random, openStream }: NodeMachine,
  { store, directory }: Parts,
  place: MemberPlace,
): Network {
  const { id: selfId, cluster, clock, log, listens = true } = options;
  const { clusterId } = cluster;
  const { protocolVersion = PROTOCOL_VERSION, connectionsMax, limits } = options;
  return new Network({
    clusterId,
    bornId: directory.bornId,
    onRestored: options.onRestored,
    protocolVersion,
    selfId,
    ...place,
    listens,
    ...(connectionsMax === undefined ? {} : { connectionsMax }),
    ...{ tls: options.tls, secret: options.secret, gate: options.gate, limits },
    store,
    clock,
    random,
    openStream,
    log,
  });
}

/** Where this node listens. */
function placeOf(options: NodeOptions, { roster }: Configuration): MemberPlace {
  if (options.listen !== undefined) return options.listen;
  const known = roster === undefined ? undefined : recordOf(roster, options.id);
  const { address, port } = known ?? options.place ?? nodeOf(options.cluster, options.id);
  return { address, port };
}

function createMachine({ limits }: NodeOptions): NodeMachine {
  const { responseBytesMax, responsePairsMax, watchesBytesMax } = memoryBudget(limits);
  const storeLimits = { ...STORE_LIMITS, responseBytesMax, responsePairsMax, watchesBytesMax };
  return {
    random: createRandom(drawSeed()),
    openDirectory: openDataDirectory,
    disk: createSystemDisk(),
    openStore: (path, room) =>
      openStore(
        createLmdbHome(path, (attempt) => room.until(attempt)),
        storeLimits,
      ),
    openStream: openTcp,
    measureRuntime,
  };
}

async function openParts(
  options: NodeOptions,
  machine: NodeMachine,
  onSynced: (ticket: number) => void,
  onFatal: (cause: unknown) => void,
): Promise<Parts> {
  const { id: nodeId, cluster, logKept = LOG_KEPT } = options;
  const { clusterId } = cluster;
  const { random, disk, segmentBytes } = machine;
  const directory = await machine.openDirectory({ path: options.dataDir, clusterId, nodeId });
  const room = new DiskRoom(options.clock, options.log);
  const isForced = options.forcesNewCluster === true;
  let store: Store | undefined;
  let damage: string | undefined;
  try {
    if (hasIncarnations(options)) settleIncarnation(directory, random, options);
    store = await machine.openStore(directory.path, room);
    const { wal, recovered } = openWal({
      clusterId,
      nodeId,
      disk: withRoom(disk, room),
      directory: directory.walPath,
      mayCreate: directory.isNew,
      applied: store.applied(),
      readBytesMin: logKept.bytesMax * LOG_START_READ_SHARE,
      initial: { index: 0, term: 0, configuration: firstConfiguration(cluster.nodes) },
      randomBelow: random.below,
      onSynced,
      onFatal,
      ...(segmentBytes === undefined ? {} : { segmentBytes }),
    });
    const agreed = reconcile(wal, recovered, store, directory);
    if (!isForced) {
      refuseSpentTerm(agreed, directory.walPath);
      return { directory, room, wal, recovered: agreed, store };
    }
    const forced = await startForced(options, agreed, wal, store);
    if (forced !== undefined) return { directory, room, wal, recovered: forced, store };
  } catch (cause) {
    if (store === undefined || isForced || !isReplaceable(cause, store, nodeId)) {
      await store?.close();
      await directory.close();
      throw cause;
    }
    damage = cause.message;
  }
  // The revision was bumped or the log is damaged: start again from what is then on disk.
  try {
    room.close();
    await store.close();
    if (damage !== undefined) setAside(options, machine, directory, damage);
  } finally {
    await directory.close();
  }
  return openParts({ ...options, forcesNewCluster: false }, machine, onSynced, onFatal);
}

/** Moves the closed log and store aside, so that the next start rejoins the cluster. */
function setAside(
  { clock, log }: NodeOptions,
  { random }: NodeMachine,
  directory: DataDirectory,
  reason: string,
): void {
  const path = directory.setAside(drawReplacement(random), clock.wallMs());
  log.error('data moved aside', { reason, path, remedy: 'delete it when it is no longer needed' });
}

function createCore(
  options: NodeOptions,
  { recovered, store, directory }: Parts,
  random: Random,
): Raft {
  const { heartbeatMs = HEARTBEAT_MS, electionMs = ELECTION_MS } = options;
  const claim = hasIncarnations(options) ? directory.incarnation() : undefined;
  return createRaft({
    id: options.id,
    ...(claim === undefined ? {} : { claim }),
    snapshot: recovered.snapshot,
    hardState: recovered.hardState,
    entries: recovered.entries,
    applied: store.applied().index,
    heartbeatTicks: Math.max(1, Math.round(heartbeatMs / TICK_MS)),
    electionTicks: Math.max(2, Math.round(electionMs / TICK_MS)),
    lostLeaderStaggerTicks: Math.round(LOST_LEADER_STAGGER_MS / TICK_MS),
    checksum: crc32,
    appendBytesMax: APPEND_BYTES_MAX,
    inflightMessagesMax: INFLIGHT_MESSAGES_MAX,
    inflightBytesMax: INFLIGHT_BYTES_MAX,
    uncommittedBytesMax: UNCOMMITTED_BYTES_MAX,
    readLease: readLeaseOptions(options, directory),
    randomBelow: random.below,
  });
}

function hasIncarnations({ protocolVersion = PROTOCOL_VERSION }: NodeOptions): boolean {
  return protocolVersion >= INCARNATIONS_VERSION;
}

/** @param onClosed called when the log and the store are closed, before the directory is free */
async function stopNode(
  member: Member,
  network: Network,
  parts: Parts,
  { handsOver = true }: StopOptions = {},
  onClosed: () => void = () => {},
): Promise<void> {
  const { log } = member.options;
  log.info('node stopping', {});
  if (handsOver) await handOver(member);
  member.stop();
  await network.close();
  const { store, wal, directory } = parts;
  const cutLog = member.isInstalling ? undefined : planRollback(member.raft, store, wal);
  await closeParts(parts, cutLog, () => {
    if (cutLog !== undefined && wal.pendingBytes === 0) directory.noteFormat(false);
    onClosed();
  });
  log.info('node stopped', {});
}

/** The store first: what it flushes is in the log already. */
async function closeParts(
  { directory, room, wal, store }: Parts,
  onFlushed?: () => void,
  onClosed?: () => void,
): Promise<void> {
  room.close();
  await store.close();
  onFlushed?.();
  await new Promise<void>((resolve) => wal.close(resolve));
  try {
    onClosed?.();
  } finally {
    await directory.close();
  }
}

function once(call: (cause: unknown) => void): (cause: unknown) => void {
  let isCalled = false;
  return (cause) => {
    if (isCalled) return;
    isCalled = true;
    call(cause);
  };
}
