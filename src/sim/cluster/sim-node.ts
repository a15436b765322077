/**
 * One simulated member: the production node on a simulated host. It can crash in several ways, and
 * restarts from whatever its disk holds afterwards.
 */

import { type HashResult, StoreCorruption, type StoreLocation } from '../../../include/kvstore.ts';
import type { Log, LogFields } from '../../../include/log.ts';
import {
  type ClusterConfig,
  type Configuration,
  CoreMessageType,
  FaultKind,
  type LogRetention,
  NodeFault,
  type NodeId,
  type ReadMode,
} from '../../../include/node.ts';
import { createRandom, type Random } from '../../base/random.ts';
import type { StoreLimits } from '../../kvstore/state/store-state.ts';
import { openStore, type Store } from '../../kvstore/store.ts';
import type { Disk } from '../../node/disk/disk.ts';
import type { ShortageRetry } from '../../node/disk/shortage-retry.ts';
import { type Node, type NodeMachine, startNode } from '../../node/node.ts';
import type { DataDirectory } from '../../node/start/data-directory.ts';
import type { GroundTruth } from '../checks/ground-truth.ts';
import { recordRevisions } from '../checks/ground-truth-watch.ts';
import { type Rejections, recordRejections } from '../checks/needless-snapshot.ts';
import type { SafetyChecker, TrackedProcess } from '../checks/safety.ts';
import { createFaultDisk, type FaultDisk } from '../disk/fault-disk.ts';
import { isInjected } from '../disk/injected-errors.ts';
import { createMemoryLocation, type MemoryLocation } from '../disk/memory-base.ts';
import { SimDirectory } from '../disk/sim-directory.ts';
import { createTimedDisk, type DiskCondition, HUNG_POLL_MS, noSpace } from '../disk/timed-disk.ts';
import { flipLastGroup } from '../disk/wal-corruption.ts';
import { formatMessage } from '../interaction/format.ts';
import { PLAIN_PASSWORDS } from '../workloads/auth-workload.ts';
import { EventKind, type Host, type Process } from '../world/host.ts';
import type { HostClock } from '../world/host-clock.ts';
import type { SimNetwork } from '../world/network.ts';
import { must } from '../world/violation.ts';
import type { World } from '../world/world.ts';
import { falsifyHash } from './diverged-store.ts';
import { LIMITS } from './store-limits.ts';

/** The hooks through which a mutation replaces or modifies parts of a node. */
export type MutationHooks = {
  readonly directory?: (directory: DataDirectory) => DataDirectory;
  readonly disk?: (disk: Disk, random: Random) => Disk;
  readonly home?: (home: StoreLocation) => StoreLocation;
  readonly store?: (store: Store, random: Random) => Store;
  /** Whether the store verifies the checksums of its records. Defaults to true. */
  readonly verifiesChecksums?: boolean;
  /** Called once the node has started. */
  readonly started?: (node: Node) => void;
  /** Called after each event of the node. */
  readonly settled?: (node: Node, random: Random) => void;
};

/** Options of a simulated member. */
export type SimNodeOptions = {
  readonly world: World;
  readonly network: SimNetwork;
  readonly safety: SafetyChecker;
  readonly truth: GroundTruth;
  readonly id: NodeId;
  readonly host: Host;
  readonly time: HostClock;
  readonly port: number;
  /** If it lists no nodes, the member joins an existing cluster. */
  readonly cluster: ClusterConfig;
  readonly random: Random;
  readonly diskCondition: DiskCondition;
  readonly heartbeatMs: number;
  readonly electionMs: number;
  readonly reads: ReadMode;
  readonly logKept: LogRetention;
  readonly segmentBytes: number;
  readonly watchProgressMs: number;
  /** Replaces the simulator's usual store limits. */
  readonly storeLimits?: StoreLimits;
  readonly mutationHooks: MutationHooks;
  /** Shared with the member's duplicates, whose replies a leader takes for the member's own. */
  readonly rejections: Rejections;
};

/** How a process crashes. */
export type CrashKind =
  /** The process is killed. Its kernel survives and resets its connections. */
  | 'kill'
  /** The power fails. The disk loses unsynced writes, and peers are not notified. */
  | 'power';

/** The duration of a process start, and of each step of a directory operation, in milliseconds. */
const START_MS = 20;
const STEP_MS = 2;

/** Milliseconds until a node that exited on a disk fault is restarted. */
const RECOVER_MS = 500;

/** The log events of members that a run counts. */
const EVENTS_COUNTED: readonly string[] = [
  'snapshot installed',
  'snapshot stream failed',
  'unfinished write cut off the log',
  'leader transfer aborted',
  'store damaged',
  'healing a corrupt member',
  'replacing a corrupt state',
  'corrupt member healed',
  'data moved aside',
  'data directory was rolled back',
  'readmitted to the cluster',
];

/** A simulated member, across all its restarts. */
export class SimNode {
  readonly options: SimNodeOptions;
  /** The running node; undefined while it is down or starting. */
  node: Node | undefined;
  process: Process | undefined;
  /** Called for each event that the node logs. */
  onEvent: (node: SimNode, event: string) => void = () => {};
  /** While true, the store reports wrong hashes. Installing a snapshot clears it. */
  isDiverged = false;
  /** The part of its hash reports that is wrong while it is diverged. */
  divergedField: keyof HashResult = 'hash';
  /** True while it holds committed entries that the cluster lacks. Its log is then not checked. */
  hasLostEntries = false;
  /** True once it has synced an entry. */
  hasLoggedEntries = false;
  /** Makes the next flush of the store fail. */
  failsFlush = false;
  /** True if it will never run again, because it was removed or its machine is lost. */
  isGone = false;
  readonly disk: FaultDisk;
  readonly #home: MemoryLocation;
  readonly directory: SimDirectory;
  #tracked: TrackedProcess | undefined;
  #space: ShortageRetry | undefined;
  #lastConfiguration: Configuration | undefined;
  #resumeWatch: () => void = () => {};
  /** True from a flipped bit in its WAL until the member has moved the WAL aside. */
  isWalCorrupted = false;
  /** True if a bit in its store has been flipped. */
  isStoreCorrupted = false;
  #restarts = 0;
  #isAlarmed = false;

  constructor(options: SimNodeOptions) {
    const { random } = options;
    this.options = options;
    this.disk = createFaultDisk(createRandom(random.below(2 ** 32)));
    const { verifiesChecksums = true } = options.mutationHooks;
    this.#home = createMemoryLocation({
      flushDelay: () => this.#flushDelay(),
      // Every other process starts with an empty page cache.
      reads: {
        isReadingFromDisk: () => this.#restarts % 2 === 0,
        prefetch: () => this.#prefetch(),
      },
      checksSeals: verifiesChecksums,
    });
    this.directory = new SimDirectory(options.id, this.disk, this.#home);
    this.directory.onSetAside = () => {
      must(this.isWalCorrupted, 'an intact log is not moved aside', () => `member ${this.id}`);
      this.isWalCorrupted = false;
    };
  }

  /** The process that accepts connections, if any. */
  get listening(): Process | undefined {
    return this.node === undefined ? undefined : this.process;
  }

  /** The current configuration or, while the node is down, the last one that it used. */
  get configuration(): Configuration | undefined {
    return this.node?.member.raft.configuration ?? this.#lastConfiguration;
  }

  get id(): NodeId {
    return this.options.id;
  }

  /** True if its hashes diverge, or it knows of an alarm or knew of one before a restart. */
  get isCorrupt(): boolean {
    return this.isDiverged || this.#isAlarmed || (this.node?.member.store.alarms().length ?? 0) > 0;
  }

  /** Starts a process on the host, unless one is running. */
  start(): void {
    const { world, network, host } = this.options;
    if (this.process !== undefined || this.isGone) return;
    const wasOff = !host.isOn;
    host.isOn = true;
    if (wasOff) network.onPowerOn(host);
    const process = world.spawn(host, () => this.#settled());
    this.process = process;
    this.#restarts += 1;
    world.trace.note(host.name, `starts, for the ${this.#restarts}. time`);
    world.after(process, START_MS, EventKind.Work, () => void this.#boot(process));
  }

  /** Crashes the process, if one is running. */
  crash(crashKind: CrashKind): void {
    const { world, network, host } = this.options;
    const { process } = this;
    world.trace.note(host.name, crashKind === 'kill' ? 'is killed' : 'loses its power');
    if (crashKind === 'power') host.isOn = false;
    if (process === undefined) return;
    world.kill(process);
    network.onProcessDeath(process, crashKind === 'kill');
    if (crashKind === 'kill') this.disk.crashProcess();
    else this.disk.crashPower();
    this.#home.crash();
    this.#lastConfiguration = this.configuration;
    this.node = undefined;
    this.process = undefined;
    this.#tracked = undefined;
  }

  /** Crashes the process and never restarts it. */
  retire(crashKind: CrashKind): void {
    this.crash(crashKind);
    this.isGone = true;
  }

  /**
   * Flips a bit in the last group of the WAL while the node is down. The node must never use that
   * WAL again.
   *
   * @returns false if there was no WAL
   */
  corruptWal(): boolean {
    const { world, host, random } = this.options;
    const offset = flipLastGroup(this.disk, random);
    world.trace.note(host.name, `a bit of its log flips at ${offset}`);
    this.isWalCorrupted ||= offset !== undefined;
    return offset !== undefined;
  }

  /** Flips a bit in the store, whether or not the node runs. Returns false if it was empty. */
  corruptStore(): boolean {
    const { world, host, random } = this.options;
    const table = this.#home.rot(random.below);
    world.trace.note(host.name, `a bit of its store flips, in table ${table}`);
    this.isStoreCorrupted ||= table !== undefined;
    return table !== undefined;
  }

  /** Runs the expensive checks of the whole log and the state hash. */
  inspect(): void {
    const { safety } = this.options;
    const { node } = this;
    if (node === undefined || this.#tracked === undefined) return;
    safety.checkLog(this.#tracked);
    this.#tolerateInjectedCorruption(() => safety.compareState(this.id, node.member.store));
  }

  /** Runs a check, and tolerates its finding corruption that the simulator injected. */
  #tolerateInjectedCorruption(check: () => void): void {
    const { world } = this.options;
    try {
      check();
    } catch (cause) {
      if (!(cause instanceof StoreCorruption) || !this.isStoreCorrupted) throw cause;
      world.counters.count('damaged store noticed');
    }
  }

  /** Runs the checks after each event of the process. */
  #settled(): void {
    const { node } = this;
    if (node === undefined) return;
    const tracked = this.#tracked ?? this.#attach(node);
    const { mutationHooks, safety, random } = this.options;
    const isRight = this.isStoreCorrupted || node.member.store.corruption() === undefined;
    must(isRight, 'an intact store is not called corrupt', () => `member ${this.id}`);
    if (!node.member.isCorrupt) this.#resumeWatch();
    this.hasLoggedEntries ||= node.member.raft.writes.persistedIndex > 0;
    mutationHooks.settled?.(node, random);
    if (!this.hasLostEntries) safety.check(tracked);
  }

  /** Connects the checks, the trace and the mutation to a member that has just started. */
  #attach(node: Node): TrackedProcess {
    const { safety, mutationHooks } = this.options;
    this.#tracked = safety.track(node.member.raft);
    this.#observeMessages(node);
    mutationHooks.started?.(node);
    return this.#tracked;
  }

  async #boot(process: Process): Promise<void> {
    const { world, host, time, port, cluster, id } = this.options;
    const { heartbeatMs, electionMs, reads, logKept, watchProgressMs } = this.options;
    try {
      const node = await startNode(
        {
          id,
          cluster,
          place: { address: host.name, port },
          dataDir: `/data/${id}`,
          version: 'sim',
          clock: time.clockOf(process),
          log: this.#log(process),
          onFatal: (cause) => this.#onFatal(process, cause),
          heartbeatMs,
          electionMs,
          reads,
          logKept,
          // A run writes little, so only a small budget makes writes wait for flushes.
          flushBudgetBytesMin: this.options.segmentBytes / 128,
          watchProgressMs,
          maintenance: { corruptCheckMs: 4_000 },
          listens: false,
          assumesOneHost: true,
          gate: { passwords: PLAIN_PASSWORDS },
        },
        this.#machine(process),
      );
      if (process.isDead) return;
      must(!this.isWalCorrupted, 'a corrupt log is rejected', () => `member ${id} started`);
      this.node = node;
      this.#attach(node);
    } catch (cause) {
      this.#onFatal(process, cause);
    }
    world.trace.note(this.options.host.name, 'is up');
  }

  /** Only an injected fault or the member's removal may end a process. Anything else is a bug. */
  #onFatal(process: Process, cause: unknown): void {
    const { world, host, id, safety } = this.options;
    if (process.isDead) return;
    world.trace.note(host.name, `ends itself: ${String(cause)}`);
    if (cause instanceof NodeFault && cause.kind === FaultKind.MemberRemoved) {
      world.counters.count('removed node ends itself');
      this.retire('kill');
      safety.checkRemoved(id);
    } else if (
      this.isWalCorrupted &&
      cause instanceof NodeFault &&
      cause.kind === FaultKind.LogCorrupt
    ) {
      world.counters.count('damaged log refused');
      this.retire('kill');
    } else if (this.isStoreCorrupted && cause instanceof StoreCorruption) {
      world.counters.count('damaged store refused');
      this.retire('kill');
    } else if (isInjected(cause)) {
      world.counters.count('disk fault ends a node');
      this.crash('kill');
      world.after(undefined, RECOVER_MS, EventKind.Fault, () => this.start());
    } else {
      world.fail(cause);
    }
  }

  #machine(process: Process): Partial<NodeMachine> {
    const { world, network, random, diskCondition, segmentBytes, mutationHooks } = this.options;
    const own = createRandom(random.below(2 ** 32));
    const timed = createTimedDisk(this.disk, { world, process, below: own.below, diskCondition });
    const home = this.#slowHome(process);
    return {
      random: own,
      disk: mutationHooks.disk?.(timed, own) ?? timed,
      segmentBytes,
      openStream: network.dialerFor(process),
      measureFreeBytes: () => Number.POSITIVE_INFINITY,
      measureRuntime: () => ({ families: () => [], stop: () => {} }),
      openDirectory: async () => {
        const directory = this.directory.open();
        return mutationHooks.directory?.(directory) ?? directory;
      },
      openStore: async (_path, space) => {
        this.#space = space;
        const { storeLimits: limits = LIMITS } = this.options;
        const store = this.#observe(await openStore(mutationHooks.home?.(home) ?? home, limits));
        return mutationHooks.store?.(store, own) ?? store;
      },
    };
  }

  /** Delays the store's directory operations, so that the process can crash between any two. */
  #slowHome(process: Process): StoreLocation {
    const { world } = this.options;
    const home = this.#home;
    const slowly = async <T>(run: () => Promise<T>): Promise<T> => {
      await world.pause(process, STEP_MS, EventKind.Store);
      const result = await run();
      await world.pause(process, STEP_MS, EventKind.Store);
      return result;
    };
    return {
      path: home.path,
      open: () => slowly(home.open),
      createIncoming: () => slowly(home.createIncoming),
      discardIncoming: () => slowly(home.discardIncoming),
      installIncoming: () => slowly(home.installIncoming),
    };
  }

  #prefetch(): Promise<void> {
    const { world, random } = this.options;
    world.counters.count('keys prefetched');
    return world.pause(this.process, random.below(5), EventKind.Store);
  }

  async #flushDelay(): Promise<void> {
    const { world, diskCondition, random } = this.options;
    const delayMs = diskCondition.latencyMs + random.below(20);
    await world.pause(this.process, delayMs, EventKind.Store);
    while (diskCondition.isHung) await world.pause(this.process, HUNG_POLL_MS, EventKind.Store);
    await this.#space?.runAsync(() =>
      diskCondition.isFull ? Promise.reject(noSpace()) : Promise.resolve(),
    );
    if (!this.failsFlush) return;
    this.failsFlush = false;
    throw new Error('injected fault');
  }

  #observe(store: Store): Store {
    const { id, safety, truth } = this.options;
    const observed: Store = {
      ...truth.tree.wrapStore(id, store),
      setApplied: (position) => {
        store.setApplied(position);
        if (this.hasLostEntries) return;
        this.#tolerateInjectedCorruption(() => safety.applied(id, store));
      },
      beginHash: (revision, hasQuotas) =>
        falsifyHash(store.beginHash(revision, hasQuotas), () =>
          this.isDiverged ? this.divergedField : undefined,
        ),
      installSnapshot: async () => {
        await store.installSnapshot();
        this.isDiverged = false;
        this.isStoreCorrupted = false;
      },
    };
    this.#resumeWatch = recordRevisions(id, observed, truth);
    return observed;
  }

  #observeMessages({ member }: Node): void {
    const { world, host } = this.options;
    const receive = member.receive.bind(member);
    member.receive = (message) => {
      world.trace.line(host.name, () => formatMessage(message));
      if (message.type === CoreMessageType.Synced) world.counters.count('sync announced');
      receive(message);
      recordRejections(this.options.rejections, member.raft, message);
    };
  }

  #log(process: Process): Log {
    const { world, host } = this.options;
    const note = (event: string, fields: LogFields = {}): void => {
      if (process.isDead) return;
      const formatted = Object.entries(fields).map(([name, value]) => ` ${name}=${String(value)}`);
      const line = `${event}${formatted.join('')}`;
      world.trace.note(host.name, line);
      if (EVENTS_COUNTED.includes(event)) world.counters.count(event);
      // Checksums reveal all corruption here, so no write has a wrong result.
      must(event !== 'result differs from the leader', 'members agree on a result', () => line);
      if (event.startsWith('alarm ')) this.#isAlarmed = event === 'alarm raised';
      if (event === 'sending a snapshot')
        this.options.safety.onSnapshotWanted(this.node!.member.raft, Number(fields.peer));
      this.onEvent(this, line);
    };
    return { debug: note, info: note, warn: note, error: note };
  }
}
