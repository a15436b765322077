/**
 * Starts and stops a node: one member together with its disk and its network.
 *
 * Start-up locks the data directory, recovers the WAL and the store, then opens the port. Shutdown
 * transfers leadership, closes the port, syncs everything and unlocks. After a disk fault the node
 * writes nothing more. It calls `onFatal` once, the owner ends the process, and a restart recovers.
 */

import { LIMITS } from '../../include/limits.ts';
import {
  APPEND_BYTES_MAX,
  type Configuration,
  ELECTION_MS,
  HEARTBEAT_MS,
  INFLIGHT_BYTES_MAX,
  INFLIGHT_MESSAGES_MAX,
  LOG_RETENTION,
  LOST_LEADER_STAGGER_MS,
  MAINTENANCE_DEFAULTS,
  SLOW_REQUEST_MS,
  START_VERIFY_MS,
  TICK_MS,
  UNCOMMITTED_BYTES_MAX,
} from '../../include/node.ts';
import { ErrorCode, KvorumError, PROTOCOL_VERSION } from '../../include/rpc.ts';
import { crc32 } from '../base/crc32.ts';
import { hasCode, messageOf } from '../base/errors.ts';
import { freeMemoryBytes, memoryBudget } from '../base/memory.ts';
import { createRandom, generateSeed, type Random } from '../base/random.ts';
import { createLmdbLocation, storeFileOf } from '../kvstore/lmdb/store-directory.ts';
import { STORE_LIMITS } from '../kvstore/state/store-state.ts';
import { openStore } from '../kvstore/store.ts';
import { openTcp } from '../rpc/connections/dial.ts';
import { StateVersion } from '../rpc/connections/state-version.ts';
import { createSystemDisk } from './disk/disk.ts';
import { DiskSpace } from './disk/disk-space.ts';
import { planFounding } from './founding.ts';
import { handOver } from './handover.ts';
import { MemoryPressure } from './maintenance/memory-pressure.ts';
import { type LevelledLog, levelled } from './member/levelled-log.ts';
import { Member } from './member/member.ts';
import type { MemberOptions } from './member/options.ts';
import { createMeasuredDisk } from './metrics/measured-disk.ts';
import { NodeMetrics } from './metrics/node-metrics.ts';
import { measureRuntime } from './metrics/runtime-families.ts';
import { Network } from './network.ts';
import type { MemberAddress, NodeMachine, NodeOptions } from './options.ts';
import { nodeOf } from './peers/nodes-conf.ts';
import { recordOf, rosterOfNodes } from './peers/roster.ts';
import { createRaft, type Raft } from './raft/raft.ts';
import { type Node, type StartRun, type StopOptions, startRestartable } from './restarts.ts';
import { historyRecordOf } from './standing/origin.ts';
import { openDataDirectory } from './start/data-directory.ts';
import { readLeaseOptions } from './start/read-lease-options.ts';
import { reportStart } from './start/report-start.ts';
import { removedFault } from './start/start-checks.ts';
import { closeStorage, type NodeStorage, openStorage, setAside } from './storage.ts';

export type { MemberAddress, Node, NodeMachine, NodeOptions, StopOptions };

/**
 * Starts a node.
 *
 * @param replaced substitutes for parts of the real machine
 * @throws NodeFault, StoreError, KvorumError (as rejection) with the problem, location and remedy
 */
export async function startNode(
  options: NodeOptions,
  replaced: Partial<NodeMachine> = {},
): Promise<Node> {
  const machine: NodeMachine = { ...createMachine(options), ...replaced };
  if (options.place === undefined) nodeOf(options.cluster, options.id);
  const onFatal = once(options.onFatal);
  const log = levelled(options.log, options.clock.wallMs);
  const each = { ...options, onFatal };
  return startRestartable((restart) => startRun(each, machine, log, restart), onFatal);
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

  // The WAL calls back only after the member exists, because it has nothing to sync before then.
  let member: Member | undefined;
  const onSynced = (ticket: number): void => member?.synced(ticket);
  const disk = createMeasuredDisk(machine.disk, clock, metrics);
  const storage = await openStorage(options, { ...machine, disk }, onSynced, onFatal);
  const { directory, wal, store } = storage;
  const discard = (reason: string): Promise<void> =>
    stop({ handsOver: false }, () => setAside(options, machine, directory, reason));
  const raft = createCore(options, storage, machine.random);
  const founding = await planFounding(options, raft, historyRecordOf(directory));
  const place = listenAddressOf(options, raft.configuration);
  const network = createNetwork(options, machine, storage, place);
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
    collectExternalMetrics: () => [
      ...network.families(),
      ...runtime.families(),
      ...(options.collectMetrics?.() ?? []),
    ],
    ...resourceMeters({ ...machine, disk }, storage, { ...options, raft, log }),
    founding,
    onRemoved: (reason) => {
      if (stopped !== undefined) return;
      log.error('removed from the cluster', { dataDir: directory.path });
      stop({ handsOver: false }).then(() => onFatal(removedFault(options, reason)), onFatal);
    },
    onDiscard: discardHandlerOf(options, (reason) => restart(() => discard(reason))),
    onFatal,
  });
  const running = member;
  let stopped: Promise<void> | undefined;
  const stop = (stopOptions?: StopOptions, onClosed?: () => void): Promise<void> => {
    runtime.stop();
    stopped ??= stopNode(running, network, storage, stopOptions, onClosed);
    return stopped;
  };
  network.attach(member);
  await openNetwork(network, storage, [runtime, member]);
  directory.confirm();
  member.start();
  reportStart(log, place, storage, clock.nowMs() - startedMs);
  return {
    member: running,
    openStream: () => network.openStream(),
    adopt: (stream, remote) => network.adopt(stream, remote),
    adoptLocal: (stream, client) => network.adoptLocal(stream, client),
    stop,
  };
}

/** A node restarts by itself within its cluster, but only its owner can give it another id. */
function discardHandlerOf(
  { onRestored, log }: NodeOptions,
  restartEmpty: (reason: string) => void,
): MemberOptions['onDiscard'] {
  return (reason, clusterId) => {
    if (clusterId === undefined || onRestored === undefined) return restartEmpty(reason);
    log.warn('giving up an unused cluster', { reason });
    onRestored(clusterId);
  };
}

/**
 * Opens the port. Closes everything on failure.
 *
 * @param parts stopped before the files close, because the WAL may be syncing a forced entry
 */
async function openNetwork(
  network: Network,
  storage: NodeStorage,
  parts: readonly { readonly stop: () => void }[],
): Promise<void> {
  try {
    await network.open();
  } catch (cause) {
    for (const part of parts) part.stop();
    const mayRepeat = storage.isJustForced && hasCode(cause, ErrorCode.BadEndpoint);
    // No member can have joined, so the flag may act again.
    await closeStorage(storage, () => mayRepeat && storage.directory.saveForceUse(undefined));
    if (!mayRepeat) throw cause;
    const remedy =
      'to move the member, repeat the force with --listen and --join, or a new nodes.conf';
    throw new KvorumError(ErrorCode.BadEndpoint, `${messageOf(cause)}; ${remedy}`, { cause });
  }
}

/** Returns the member options that watch the free disk space and memory. */
function resourceMeters(
  { disk: { measureSpace }, measureFreeBytes }: NodeMachine,
  { directory, diskRetry, store }: NodeStorage,
  { raft, clock, log }: NodeOptions & Pick<MemberOptions, 'raft'>,
): Pick<MemberOptions, 'isDiskFull' | 'space' | 'pressure'> {
  const measure =
    measureSpace && (() => measureSpace(storeFileOf(directory.path), directory.walPath));
  return {
    isDiskFull: () => diskRetry.isFull,
    space: new DiskSpace({ raft, store, clock, log, measure }),
    pressure: new MemoryPressure(measureFreeBytes, clock, log),
  };
}

/** Returns the member options that come from flags and nodes.conf. */
function memberSettings(options: NodeOptions) {
  const { cluster, electionMs = ELECTION_MS, watchProgressMs } = options;
  return {
    clusterId: cluster.clusterId,
    isStandalone: options.isStandalone,
    createsRoot: options.createsRoot,
    reportOnServer: options.reportOnServer,
    version: options.version,
    protocolVersion: options.protocolVersion ?? PROTOCOL_VERSION,
    checksReconfiguration: options.checksReconfiguration,
    roster: rosterOfNodes(cluster.nodes),
    leaseTtlSecondsMin: Math.ceil((1.5 * electionMs) / 1_000),
    ...(watchProgressMs === undefined ? {} : { watchProgressMs }),
    maintenance: { ...MAINTENANCE_DEFAULTS, ...options.maintenance },
    stateVersion: new StateVersion(options.stateVersion),
    limits: options.limits ?? LIMITS,
    logKept: options.logKept ?? LOG_RETENTION,
    flushBudgetBytesMin: options.flushBudgetBytesMin,
    slowRequestMs: options.slowRequestMs ?? SLOW_REQUEST_MS,
  };
}

function createNetwork(
  options: NodeOptions,
  { random, openStream }: NodeMachine,
  { store }: NodeStorage,
  place: MemberAddress,
): Network {
  const { id: selfId, cluster, clock, log, listens = true } = options;
  const { clusterId } = cluster;
  const { protocolVersion = PROTOCOL_VERSION, connectionsMax, limits } = options;
  return new Network({
    clusterId,
    onRestored: options.onRestored,
    protocolVersion,
    selfId,
    ...place,
    advertised: options.place,
    listens,
    listeners: options.listeners,
    ...(connectionsMax === undefined ? {} : { connectionsMax }),
    tls: options.tls,
    secret: options.secret,
    gate: options.gate,
    limits,
    store,
    clock,
    random,
    openStream,
    log,
  });
}

/** Returns the address and port that this node listens on. */
function listenAddressOf(options: NodeOptions, { roster }: Configuration): MemberAddress {
  const known = roster === undefined ? undefined : recordOf(roster, options.id);
  const { address, port } =
    options.listeners?.[0] ??
    options.bindAddress ??
    known ??
    options.place ??
    nodeOf(options.cluster, options.id);
  return { address, port };
}

function createMachine({ limits, maintenance }: NodeOptions): NodeMachine {
  const verifyMs = maintenance?.scrubMs === 0 ? undefined : START_VERIFY_MS;
  const { pacedBytes, responseBytesMax, responsePairsMax, watchesBytesMax } = memoryBudget(limits);
  const storeLimits = { ...STORE_LIMITS, responseBytesMax, responsePairsMax, watchesBytesMax };
  return {
    random: createRandom(generateSeed()),
    openDirectory: openDataDirectory,
    disk: createSystemDisk(),
    openStore: (path, diskRetry) =>
      openStore(
        createLmdbLocation(path, (attempt) => diskRetry.runAsync(attempt), verifyMs),
        storeLimits,
      ),
    openStream: openTcp,
    measureFreeBytes: () => freeMemoryBytes(pacedBytes),
    measureRuntime,
  };
}

function createCore(
  options: NodeOptions,
  { recovered, store, directory }: NodeStorage,
  random: Random,
): Raft {
  const { heartbeatMs = HEARTBEAT_MS, electionMs = ELECTION_MS } = options;
  return createRaft({
    id: options.id,
    claim: directory.incarnation()!,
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

/**
 * Stops a node.
 *
 * @param onClosed called after the WAL and the store are closed, before the directory is unlocked
 */
async function stopNode(
  member: Member,
  network: Network,
  storage: NodeStorage,
  { handsOver = true }: StopOptions = {},
  onClosed?: () => void,
): Promise<void> {
  const { log } = member.options;
  log.info('node stopping', {});
  if (handsOver) await handOver(member);
  member.stop();
  await network.close();
  await closeStorage(storage, onClosed);
  log.info('node stopped', {});
}

function once(call: (cause: unknown) => void): (cause: unknown) => void {
  let isCalled = false;
  return (cause) => {
    if (isCalled) return;
    isCalled = true;
    call(cause);
  };
}
