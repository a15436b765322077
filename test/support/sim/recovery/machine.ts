/**
 * A machine with its usual flags and a mounted volume, and the server processes that run on it. A
 * process finds its identity as a server does, and then runs the production join and node.
 */

import type { Log, LogFields } from '../../../../include/log.ts';
import type { ClusterConfig, NodeId } from '../../../../include/node.ts';
import type { Placement } from '../../../../include/placement.ts';
import { PROTOCOL_VERSION } from '../../../../include/rpc.ts';
import type { Timer } from '../../../../src/base/clock.ts';
import { openStore, type Store } from '../../../../src/kvstore/store.ts';
import type { Member } from '../../../../src/node/member/member.ts';
import {
  type Node,
  type NodeMachine,
  type NodeOptions,
  startNode,
} from '../../../../src/node/node.ts';
import { recordOf } from '../../../../src/node/peers/roster.ts';
import { adoptRestoredCluster, type RestoreMachine } from '../../../../src/node/start/restore.ts';
import { joinCluster, type MemberIdentity } from '../../../../src/server/bootstrap/join.ts';
import type { MutationHooks } from '../../../../src/sim/cluster/sim-node.ts';
import { createTimedDisk, noSpace } from '../../../../src/sim/disk/timed-disk.ts';
import { formatMessage } from '../../../../src/sim/interaction/format.ts';
import { EventKind, type Host, type Process } from '../../../../src/sim/world/host.ts';
import { HostClock } from '../../../../src/sim/world/host-clock.ts';
import type { Environment } from './environment.ts';
import type { State } from './histories.ts';
import { DATA_DIR, type Volume, type VolumeUser } from './volume.ts';

/** A machine's usual flags: `--conf` with `--id`, or `--join`. */
export type Flags = { readonly placement?: Placement | undefined } & (
  | { readonly kind: 'listed'; readonly id: NodeId; readonly cluster: ClusterConfig }
  | { readonly kind: 'join'; readonly endpoints: readonly string[]; readonly isLearner?: boolean }
);

/** The flags of a start with `--force-new-cluster`. */
export type Force = Pick<NodeOptions, 'forcedPlace'> & {
  readonly bumpRevision: number;
  readonly acceptsDataLoss: boolean;
};

/** The events of a process that the checker follows. */
export type RunObserver = {
  /** The process has started, and may fill an empty volume. */
  readonly onStarting: (run: Run) => Promise<void>;
  /** The process is about to open its volume. */
  readonly onOpening: (run: Run) => void;
  /** Returns the store that the node is to use. */
  readonly onStoreOpened: (run: Run, store: Store) => Store;
  readonly onUp: (run: Run) => void;
  readonly onSettled: (run: Run) => void;
  readonly onSetAside: (run: Run, copy: Volume) => void;
  readonly onStamped: (run: Run, volume: Volume) => void;
  /** The process exits by itself. Returns whether a supervisor should restart it. */
  readonly onExit: (run: Run, cause: unknown) => boolean;
  /** The process is about to end, for any reason. */
  readonly onEnding: (run: Run) => void;
};

/** What all machines of a run share. */
export type MachineOptions = {
  readonly site: Environment;
  readonly observer: RunObserver;
  readonly settings: Pick<
    NodeOptions,
    'heartbeatMs' | 'electionMs' | 'logKept' | 'foundingWaitMs' | 'assumesOneHost'
  >;
  readonly mutationHooks: MutationHooks;
};

const PORT_MIN = 7_001;

/** The duration of a process start, and the delay before a supervisor restarts a process. */
const START_MS = 20;
const RESTART_MS = 1_000;

/** Milliseconds after which a process that is asked to stop is killed. */
const STOP_MS_MAX = 1_000;

/** A machine, across all its processes and volumes. */
export class Machine {
  readonly options: MachineOptions;
  readonly host: Host;
  readonly port: number;
  readonly time: HostClock;
  /** Undefined while the machine is a spare. */
  flags: Flags | undefined;
  /** The protocol version of the installed release. */
  protocolVersion: number = PROTOCOL_VERSION;
  /** The volume at DATA_DIR. A process keeps using the one that it has opened. */
  volume: Volume;
  /** The volumes that the operator has moved into set-aside directories, by their names. */
  readonly asides: Map<string, Volume> = new Map();
  run: Run | undefined;
  /** Why a process last exited by itself. */
  lastExit = '';
  #restart: Timer | undefined;

  constructor(options: MachineOptions, slot: number) {
    const { site } = options;
    const { world, network, random } = site;
    this.options = options;
    this.host = world.createHost(`n${slot}`);
    this.port = PORT_MIN + slot;
    this.time = new HostClock(world, random.below(1_000_000), 0.99 + random.below(20) / 1_000);
    this.volume = site.createVolume();
    network.listen(this.port, {
      host: this.host,
      process: () => this.run?.node && this.run.process,
      accept: (stream, remote) => this.run?.node?.adopt(stream, remote),
    });
  }

  get name(): string {
    return this.host.name;
  }

  get endpoint(): string {
    return `${this.name}:${this.port}`;
  }

  /** The address that a force records if the flags name one. */
  get forcedPlace(): NonNullable<Force['forcedPlace']> {
    return { address: this.name, port: this.port, clientPort: undefined, listedId: undefined };
  }

  /** Starts a process, unless one is running or the machine is a spare. */
  start(force?: Force): void {
    if (this.run !== undefined || this.flags === undefined) return;
    const wasOff = !this.host.isOn;
    this.host.isOn = true;
    if (wasOff) this.options.site.network.onPowerOn(this.host);
    this.run = new Run(this, this.flags, force);
  }

  /** Lets the supervisor start a process after its delay. */
  restartLater(): void {
    const { world } = this.options.site;
    this.#restart?.cancel();
    this.#restart = world.after(undefined, RESTART_MS, EventKind.Fault, () => this.start());
  }

  /** Keeps the supervisor from starting a process that has exited. */
  cancelRestart(): void {
    this.#restart?.cancel();
  }

  /** Mounts another volume, and keeps the present one in a set-aside directory. */
  setAside(replacement: Volume, name = `set-aside-${this.asides.size}`): void {
    this.asides.set(name, this.volume);
    this.volume = replacement;
  }

  /** Ends the process, if one is running. */
  crash(kind: 'kill' | 'power'): void {
    const { site, observer } = this.options;
    const { run } = this;
    if (run === undefined) return;
    site.world.trace.note(this.name, kind === 'kill' ? 'ends' : 'loses its power');
    observer.onEnding(run);
    if (kind === 'power') this.host.isOn = false;
    site.world.kill(run.process);
    site.network.onProcessDeath(run.process, kind === 'kill');
    if (kind === 'kill') run.volume.disk.crashProcess();
    else run.volume.disk.crashPower();
    run.volume.home.crash();
    this.run = undefined;
  }

  /** Stops the process as SIGTERM does, and kills it if that takes too long. */
  async stop(): Promise<void> {
    const { world } = this.options.site;
    const { run } = this;
    if (run?.node !== undefined) {
      await new Promise<void>((resolve) => {
        world.after(undefined, STOP_MS_MAX, EventKind.Fault, resolve);
        run.soon(() => void run.node?.stop().then(resolve, (cause) => run.exit(cause)));
      });
      await world.pause(undefined, 0, EventKind.Fault);
    }
    this.crash('kill');
  }

  /** Returns the resources with which a process restores into a volume. */
  restoreMachine(process: Process, volume: Volume, user: VolumeUser): RestoreMachine {
    const { site } = this.options;
    const random = site.fork();
    const disk = { world: site.world, process, below: random.below };
    return {
      random,
      clock: this.time.clockOf(process),
      disk: createTimedDisk(volume.disk, { ...disk, diskCondition: volume.condition }),
      openDirectory: async (options) => volume.open(options, user),
      createLocation: () => volume.home,
      rewriteIdentity: (_directory, identity) => {
        volume.identity = identity;
      },
    };
  }
}

/** One server process. */
export class Run {
  readonly machine: Machine;
  readonly process: Process;
  readonly protocolVersion: number;
  /** Cleared once the forced start has succeeded. */
  force: Force | undefined;
  /** The volume that it has opened. */
  volume: Volume;
  /** Undefined while the process starts. */
  node: Node | undefined;
  clusterId = 0n;
  /** When its port opened. */
  startedMs = 0;
  /** The member on which the mutation and the trace have been installed. */
  #attached: Member | undefined;

  constructor(machine: Machine, flags: Flags, force: Force | undefined) {
    const { world } = machine.options.site;
    this.machine = machine;
    this.force = force;
    this.volume = machine.volume;
    this.protocolVersion = machine.protocolVersion;
    this.process = world.spawn(machine.host, () => this.#settled());
    const forced = force === undefined ? '' : ` forced ${JSON.stringify(force)}`;
    world.trace.note(
      machine.name,
      `starts ${flags.kind}, version ${this.protocolVersion}${forced}`,
    );
    world.after(this.process, START_MS, EventKind.Work, () => {
      this.#findIdentity(flags)
        .then((identity) => this.#boot(identity))
        .catch((cause: unknown) => this.exit(cause));
    });
  }

  get member(): Member | undefined {
    return this.node?.member;
  }

  get state(): State | undefined {
    return this.volume.provenance.state;
  }

  /** Returns whether this member's configuration has the other's id at the other's address. */
  lists({ member, machine }: Run): boolean {
    const roster = this.member?.raft.configuration.roster;
    if (roster === undefined || member === undefined) return false;
    return recordOf(roster, member.raft.id)?.port === machine.port;
  }

  /** Returns whether this member has the other one's address in its configuration, under any id. */
  dials({ machine }: Run): boolean {
    const members = this.member?.raft.configuration.roster?.members ?? [];
    return members.some(({ port }) => port === machine.port);
  }

  /** Runs a function as an event of this process. */
  soon(run: () => void): void {
    this.machine.options.site.world.after(this.process, 0, EventKind.Work, run);
  }

  /** Ends the process because of a fault. */
  exit(cause: unknown): void {
    const { machine } = this;
    const { site, observer } = machine.options;
    if (this.process.isDead) return;
    machine.lastExit = String(cause);
    site.world.trace.note(machine.name, `exits: ${machine.lastExit}`);
    try {
      const restarts = observer.onExit(this, cause);
      machine.crash('kill');
      if (restarts) machine.restartLater();
    } catch (violation) {
      site.world.fail(violation);
    }
  }

  /** Chooses between the flags and the `identity` file, as a server's findIdentity does. */
  async #findIdentity(flags: Flags): Promise<MemberIdentity> {
    const { machine, process } = this;
    const { site, observer } = machine.options;
    machine.volume.checkPairing();
    await observer.onStarting(this);
    if (process.isDead) return new Promise(() => {});
    const known = machine.volume.identity;
    if (flags.kind === 'listed') {
      if (known?.bornId !== flags.cluster.clusterId) return flags;
      return { id: flags.id, cluster: { ...flags.cluster, clusterId: known.clusterId } };
    }
    if (known !== undefined) {
      return {
        id: known.nodeId,
        cluster: { path: DATA_DIR, nodes: [], clusterId: known.clusterId },
      };
    }
    const clock = machine.time.clockOf(process);
    const environment = {
      clock,
      random: site.fork(),
      openStream: site.network.dialerFor(process),
      onOpened: (close: () => Promise<void>) => void site.cleanUps.push(close),
    };
    return joinCluster({
      endpoints: flags.endpoints,
      place: { address: machine.name, port: machine.port },
      clientPort: undefined,
      isLearner: flags.isLearner ?? false,
      credentials: { environment },
    });
  }

  async #boot(identity: MemberIdentity): Promise<void> {
    const { machine, process, force } = this;
    const { site, observer, settings } = machine.options;
    this.volume = machine.volume;
    this.clusterId = identity.cluster.clusterId;
    observer.onOpening(this);
    let isAdopting = false;
    const clock = machine.time.clockOf(process);
    const options: NodeOptions = {
      ...settings,
      ...(force && { ...force, forcesNewCluster: true }),
      id: identity.id,
      cluster: identity.cluster,
      hasRunBefore: identity.hasRunBefore ?? false,
      place: { address: machine.name, port: machine.port },
      dataDir: DATA_DIR,
      version: 'sim',
      protocolVersion: this.protocolVersion,
      // The names of backup files hold whole milliseconds.
      clock: { ...clock, wallMs: () => Math.floor(clock.wallMs()) },
      log: this.log(),
      listens: false,
      onFatal: (cause) => this.exit(cause),
      onRestored: (clusterId) => {
        if (isAdopting) return;
        isAdopting = true;
        this.soon(() => void this.#adopt(identity, clusterId).catch((cause) => this.exit(cause)));
      },
    };
    const node = await startNode(options, this.#resources());
    if (process.isDead) return;
    this.node = node;
    this.startedMs = site.world.nowMs;
    observer.onUp(this);
    this.force = undefined;
  }

  /** Restarts an empty member into the restored cluster that a peer has reported. */
  async #adopt({ id, cluster }: MemberIdentity, clusterId: bigint): Promise<void> {
    const { machine, process } = this;
    await this.node?.stop();
    this.node = undefined;
    const resources = machine.restoreMachine(process, machine.volume, this.#volumeUser());
    await adoptRestoredCluster(DATA_DIR, id, cluster.clusterId, clusterId, resources);
    await this.#boot({ id, cluster: { ...cluster, clusterId } });
  }

  #volumeUser(): VolumeUser {
    const { observer } = this.machine.options;
    return {
      mounted: () => this.machine.volume,
      onSetAside: (copy) => observer.onSetAside(this, copy),
      onStamped: (volume) => observer.onStamped(this, volume),
    };
  }

  #resources(): Partial<NodeMachine> {
    const { machine, process, volume } = this;
    const { site, observer, mutationHooks } = machine.options;
    const { random, disk, openDirectory } = machine.restoreMachine(
      process,
      volume,
      this.#volumeUser(),
    );
    return {
      random,
      disk,
      segmentBytes: 256 * 1024,
      openStream: site.network.dialerFor(process),
      measureFreeBytes: () => Number.POSITIVE_INFINITY,
      measureRuntime: () => ({ families: () => [], stop: () => {} }),
      openDirectory: async (options) => {
        const directory = await openDirectory(options);
        return mutationHooks.directory?.(directory) ?? directory;
      },
      openStore: async (_path, diskRetry) => {
        volume.flushDelay = async () => {
          await site.world.pause(process, 1 + random.below(10), EventKind.Store);
          const { condition } = volume;
          await diskRetry.runAsync(async () => {
            if (condition.isFull) throw noSpace();
          });
        };
        const store = await openStore(volume.home);
        return observer.onStoreOpened(this, mutationHooks.store?.(store, random) ?? store);
      },
    };
  }

  #settled(): void {
    const { node, machine } = this;
    const { site, observer, mutationHooks } = machine.options;
    if (node === undefined || node.member.isStopped) return;
    const { member } = node;
    if (this.#attached !== member) {
      this.#attached = member;
      const receive = member.receive.bind(member);
      member.receive = (message) => {
        site.world.trace.line(`${machine.name} messages`, () => formatMessage(message));
        receive(message);
      };
      mutationHooks.started?.(node);
    }
    mutationHooks.settled?.(node, site.random);
    observer.onSettled(this);
  }

  /** Returns a log that writes to the trace. */
  log(): Log {
    const { world } = this.machine.options.site;
    const note = (event: string, fields: LogFields = {}): void => {
      if (this.process.isDead) return;
      const formatted = Object.entries(fields).map(([name, value]) => ` ${name}=${String(value)}`);
      world.trace.note(this.machine.name, `${event}${formatted.join('')}`);
    };
    const count = (event: string, fields?: LogFields): void => {
      world.counters.count(`log: ${event}`);
      note(event, fields);
    };
    return { debug: () => {}, info: note, warn: count, error: count };
  }
}
