/** The deployed cluster of a chaos run, and its network: the targets of its faults. */

import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import type { Client } from '../../../include/client.ts';
import { type NodeStatus, Role } from '../../../include/node.ts';
import { KvorumError } from '../../../include/rpc.ts';
import type { Random } from '../../../src/base/random.ts';
import { createClient } from '../../../src/client/create-client.ts';
import { DEPLOYED_MEMORY_MIB, Deployment } from '../cluster/deployed.ts';
import { removeOnceEmpty } from '../cluster/memory-group.ts';
import { freePorts } from '../free-ports.ts';
import { createMemoryCgroup } from '../kube-node/cgroups.ts';
import type { Cleanup } from './cleanup.ts';
import { FreezableDisk } from './freezable-disk.ts';
import type { Machine } from './machine.ts';
import { NamespaceNetwork } from './namespaces.ts';
import { createLoopback, type Network } from './network.ts';
import { NodeProcess } from './node-process.ts';
import { SmallDisk } from './small-disk.ts';

/** Options of a cluster. */
export type ClusterOptions = {
  readonly nodeCount: number;
  /** The time that proxies add to a round trip between members; 0 for no proxies. */
  readonly roundTripMs: number;
  readonly binary: string;
  readonly directory: string;
  readonly machine: Machine;
  /** Whether a file system can be frozen. */
  readonly hasFreezing: boolean;
  readonly cleanup: Cleanup;
  readonly random: Random;
  readonly onUnasked: (node: NodeProcess, how: string) => void;
};

/** Large enough for a node's log and store, so that only an injected fault fills the disk. */
const SMALL_DISK_MIB = 384;

/** The image is sparse, so only what the node writes takes space. */
const FREEZABLE_DISK_MIB = 2_048;

/** Milliseconds that a transfer of leadership may take. */
const TRANSFER_MS = 1_500;

/** Timeout of a status request. */
const STATUS_MS = 500;

/** A node advertises `native`. With delayed links, it listens on `bound`. */
type Ports = { readonly native: number; readonly bound: number; readonly client: number };

/** The ports of every node, where each has an address of its own. */
const PORTS: Ports = { native: 7001, bound: 7002, client: 2379 };

/** The cluster. */
export class Cluster {
  readonly network: Network;
  readonly nodes: readonly NodeProcess[];
  readonly deployment: Deployment;
  /** The proxy in front of each node, if the links are delayed. No fault strikes them. */
  readonly proxies: readonly NodeProcess[];
  /** One client of root per node, which connects to that node only. */
  readonly observers: readonly Client[];
  /** The node that lives on a small disk, if that is possible. */
  readonly smallDisk: { readonly node: number; readonly disk: SmallDisk } | undefined;
  /** Another node, whose disk can hang, if that is possible. */
  readonly freezableDisk: { readonly node: number; readonly disk: FreezableDisk } | undefined;
  readonly #options: ClusterOptions;
  #pathCount = 0;

  private constructor(
    options: ClusterOptions,
    network: Network,
    ports: readonly Ports[],
    deployment: Deployment,
  ) {
    const { nodeCount, binary, directory, machine, cleanup, random, onUnasked } = options;
    this.#options = options;
    this.network = network;
    this.deployment = deployment;
    const isDelayed = options.roundTripMs > 0;
    const endpoints = deployment.endpoints('native');
    const logEntriesKept = [50, 1_000, 10_000][random.below(3)]!;
    const small = random.below(nodeCount);
    this.smallDisk = machine.hasMounts
      ? {
          node: small,
          disk: new SmallDisk(join(directory, 'small-disk'), SMALL_DISK_MIB, cleanup),
        }
      : undefined;
    this.freezableDisk = options.hasFreezing
      ? {
          node: (small + 1) % nodeCount,
          disk: new FreezableDisk(join(directory, 'freezable-disk'), FREEZABLE_DISK_MIB, cleanup),
        }
      : undefined;
    this.nodes = endpoints.map((endpoint, id) => {
      const serve = deployment.serveArgs(id, this.homeOf(id));
      // The checks need every revision, which `compact` would discard while a disk is full.
      const flags = ['--when-full=reject', `--log-entries-kept=${logEntriesKept}`];
      flags.push(`--memory-limit-bytes=${DEPLOYED_MEMORY_MIB * 2 ** 20}`);
      if (isDelayed) flags.push(`--bind=${network.addresses[id]}:${ports[id]!.bound}`);
      const command = [...this.#capMemory(id), ...network.enter(id), binary, ...serve, ...flags];
      const logPath = join(directory, `node-${id}.log`);
      return new NodeProcess({ id, endpoint, command, directory, logPath, cleanup, onUnasked });
    });
    this.proxies = isDelayed ? ports.map((each, id) => this.#createProxy(id, each)) : [];
    const tls = deployment.tlsOf('root');
    this.observers = endpoints.map((endpoint) => createClient({ endpoints: [endpoint], tls }));
  }

  /** Creates a cluster without starting its nodes. */
  static async create(options: ClusterOptions): Promise<Cluster> {
    const { nodeCount, directory, machine, cleanup } = options;
    const { hasNamespaces } = machine;
    const network = hasNamespaces
      ? new NamespaceNetwork(nodeCount, machine, cleanup)
      : createLoopback(nodeCount);
    const free = hasNamespaces ? [] : await freePorts(3 * nodeCount);
    const ports = network.addresses.map(() =>
      hasNamespaces ? PORTS : { native: free.pop()!, bound: free.pop()!, client: free.pop()! },
    );
    const places = network.addresses.map((address, id) => ({ address, ...ports[id]! }));
    mkdirSync(directory, { recursive: true });
    return new Cluster(options, network, ports, await Deployment.create(directory, places));
  }

  /** Where the nodes listen. */
  get endpoints(): readonly string[] {
    return this.nodes.map(({ endpoint }) => endpoint);
  }

  /** Returns the directory that holds a node's data directory and its WAL directory. */
  homeOf(id: number): string {
    const own = [this.smallDisk, this.freezableDisk].find((each) => each?.node === id);
    return own?.disk.path ?? join(this.#options.directory, `node-${id}`);
  }

  /** Returns a path in the run's directory that has not been used yet. */
  freshPath(name: string): string {
    this.#pathCount += 1;
    return join(this.#options.directory, `${name}-${this.#pathCount}`);
  }

  /** Makes a second process of a member on a copy of its directory; it does not run yet. */
  createTwin(id: number, dataDir: string): NodeProcess {
    const { directory, cleanup, onUnasked } = this.#options;
    const program = [process.execPath, join(import.meta.dirname, 'twin.ts')];
    const tls = JSON.stringify(this.deployment.tlsOf(`node-${id}`));
    const command = [...this.network.enter(id), ...program, `${id}`, 'nodes.conf', dataDir, tls];
    const logPath = `${dataDir}.log`;
    return new NodeProcess({ id, endpoint: '', command, directory, logPath, cleanup, onUnasked });
  }

  /** Returns a node's status, or undefined if it does not answer. */
  statusOf(id: number): Promise<NodeStatus | undefined> {
    const { endpoint } = this.nodes[id]!;
    return this.observers[id]!.status({ endpoint, timeoutMs: STATUS_MS }).catch(
      (error: unknown) => {
        if (error instanceof KvorumError) return undefined;
        throw error;
      },
    );
  }

  /** Returns the node that claims leadership in the highest term. */
  async findLeader(): Promise<NodeProcess | undefined> {
    const asked = this.nodes.map(({ id }) => this.statusOf(id));
    const leaders = (await Promise.all(asked)).filter((status) => status?.role === Role.Leader);
    leaders.sort((one, other) => (other?.term ?? 0) - (one?.term ?? 0));
    return this.nodes[leaders[0]?.nodeId ?? -1];
  }

  /** Tries to make a node the leader, which other faults may prevent. Returns whether it leads. */
  async makeLeader(id: number): Promise<boolean> {
    const leader = await this.findLeader();
    if (leader === undefined || leader.id === id) return leader !== undefined;
    try {
      await this.observers[leader.id]!.moveLeader(id, { timeoutMs: TRANSFER_MS });
      return true;
    } catch (error) {
      if (error instanceof KvorumError) return false;
      throw error;
    }
  }

  /** Clears all faults, so that every node is running, connected and has free disk space. */
  mend(): void {
    this.network.heal();
    this.smallDisk?.disk.clear();
    this.freezableDisk?.disk.thaw();
    for (const node of this.nodes) {
      node.thaw();
      node.start();
    }
  }

  /** Closes the observer clients. */
  async close(): Promise<void> {
    for (const observer of this.observers) await observer.close();
  }

  /** Returns the prefix that runs a node in its memory cgroup, if there can be one. */
  #capMemory(id: number): readonly string[] {
    const { machine, cleanup } = this.#options;
    if (!machine.hasMemoryGroups) return [];
    // The files of a small disk count as memory.
    const memoryMib = DEPLOYED_MEMORY_MIB + (this.smallDisk?.node === id ? SMALL_DISK_MIB : 0);
    const { groups, enter } = createMemoryCgroup(`kvorum-chaos-${process.pid}-${id}`, memoryMib);
    cleanup.add(() => groups.forEach(removeOnceEmpty));
    return enter;
  }

  /** A proxy runs on its node's host, so partitions still separate the hosts. */
  #createProxy(id: number, { native, bound }: Ports): NodeProcess {
    const { roundTripMs, directory, cleanup } = this.#options;
    const program = [process.execPath, join(import.meta.dirname, 'delayed-link.ts')];
    const route = [this.network.addresses[id]!, `${native}`, `${bound}`];
    const command = [...this.network.enter(id), ...program, `${roundTripMs}`, ...route];
    const logPath = join(directory, `proxy-${id}.log`);
    const onUnasked: ClusterOptions['onUnasked'] = (proxy, how) =>
      this.#options.onUnasked(proxy, `its proxy ended: ${how}`);
    return new NodeProcess({ id, endpoint: '', command, directory, logPath, cleanup, onUnasked });
  }
}
