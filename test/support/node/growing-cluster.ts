/** Test helper: an in-process cluster on real ports that starts with one node. */

import { join } from 'node:path';
import type { Test } from 'tap';
import type { Client, ClientOptions, MembersReply } from '../../../include/client.ts';
import type { Alarm } from '../../../include/kvstore.ts';
import { NO_LOG } from '../../../include/log.ts';
import { type ClusterConfig, type NodeFault, Role } from '../../../include/node.ts';
import { createSystemClock } from '../../../src/base/clock.ts';
import { createClient } from '../../../src/client/create-client.ts';
import { type Node, type NodeOptions, startNode } from '../../../src/node/node.ts';
import type { NodeMachine } from '../../../src/node/options.ts';
import { parseNodesConf } from '../../../src/node/peers/nodes-conf.ts';
import { freePorts } from '../free-ports.ts';
import { temporaryDirectory } from '../temporary-directory.ts';
import { until } from '../wait.ts';

/** The options of a node that founds its cluster at once, and whose fault fails the test. */
export function nodeOptionsOf(
  t: Test,
  id: number,
  cluster: ClusterConfig,
  dataDir: string,
): NodeOptions {
  return {
    id,
    cluster,
    dataDir,
    version: 'test',
    clock: createSystemClock(),
    log: NO_LOG,
    foundingWaitMs: 0,
    onFatal: (cause) => t.fail(`node ${id} failed: ${cause}`),
  };
}

/** The cluster. */
export class GrowingCluster {
  readonly #t: Test;
  readonly #directory: string;
  readonly #more: Partial<NodeOptions>;
  readonly nodes: Map<number, Node> = new Map();
  readonly ports: Map<number, number> = new Map();
  /** The fault of each node that stopped by itself. */
  readonly faults: Map<number, NodeFault> = new Map();
  #cluster: ClusterConfig;
  readonly #clients: Client[] = [];

  private constructor(t: Test, directory: string, port: number, more: Partial<NodeOptions>) {
    this.#t = t;
    this.#directory = directory;
    this.#more = more;
    this.#cluster = parseNodesConf('nodes.conf', `0 127.0.0.1 ${port}`);
    this.ports.set(0, port);
  }

  /** Starts with node 0 alone. */
  static async start(
    t: Test,
    more: Partial<NodeOptions> = {},
    machine: Partial<NodeMachine> = {},
  ): Promise<GrowingCluster> {
    const directory = temporaryDirectory(t);
    const [port = 0] = await freePorts(1);
    const cluster = new GrowingCluster(t, directory, port, more);
    t.teardown(() => cluster.#close());
    cluster.nodes.set(0, await startNode(cluster.optionsOf(0), machine));
    return cluster;
  }

  /** Starts a node, again or for the first time. */
  async startNode(id: number, more: Partial<NodeOptions> = {}): Promise<Node> {
    const node = await startNode({ ...this.optionsOf(id), ...more });
    this.nodes.set(id, node);
    return node;
  }

  /** The options that a node is started with. */
  optionsOf(id: number): NodeOptions {
    const port = this.ports.get(id) ?? 0;
    const isFirst = id === 0;
    const cluster = isFirst ? this.#cluster : { ...this.#cluster, nodes: [] };
    return {
      ...nodeOptionsOf(this.#t, id, cluster, this.directoryOf(id)),
      ...(isFirst ? {} : { place: { address: '127.0.0.1', port } }),
      heartbeatMs: 30,
      electionMs: 200,
      onFatal: (cause) => this.faults.set(id, cause as NodeFault),
      ...this.#more,
    };
  }

  /** Returns a node's data directory. */
  directoryOf(id: number): string {
    return join(this.#directory, `node-${id}`);
  }

  /** Stops a node. */
  async stopNode(id: number): Promise<void> {
    await this.nodes.get(id)?.stop({ handsOver: false });
    this.nodes.delete(id);
  }

  /** Allocates a port for a future node. */
  async choosePort(): Promise<number> {
    const [port = 0] = await freePorts(1);
    return port;
  }

  /** Adds a node and starts it. */
  async add(client: Client, isLearner = false): Promise<number> {
    const port = await this.choosePort();
    const { added } = await client.addMember({ address: '127.0.0.1', port, isLearner });
    const [id = -1] = added;
    this.ports.set(id, port);
    await this.startNode(id);
    return id;
  }

  /** Adds a node, starts it, and waits until it votes. */
  async addVoter(client: Client): Promise<number> {
    const id = await this.add(client);
    await this.until(client, ({ members }) => {
      return members.some((member) => member.id === id && !member.isLearner);
    });
    return id;
  }

  /** Adds two voters. Returns a client of the first node. */
  async growToThree(): Promise<Client> {
    const client = this.client([0]);
    await this.addVoter(client);
    await this.addVoter(client);
    return client;
  }

  /** Waits until every node has applied a revision, and flushes their stores. */
  async flushAt(revision: number): Promise<void> {
    for (const { member } of this.nodes.values()) {
      await until(() => member.store.revision() >= revision);
      await member.store.flush();
    }
  }

  /** Polls the member list until `isWanted` accepts it. */
  until(client: Client, isWanted: (reply: MembersReply) => boolean): Promise<MembersReply> {
    const find = () => client.members().then((reply) => isWanted(reply) && reply);
    return until(find, { what: `the members ${isWanted}` });
  }

  /** Waits for a leader and returns its ID. */
  async leader(): Promise<number> {
    const find = () => [...this.nodes].find(([, { member }]) => member.raft.role === Role.Leader);
    return (await until(find, { what: 'a leader' }))[0];
  }

  /** Waits until a node stops by itself, and returns its fault. */
  fault(id: number): Promise<NodeFault> {
    return until(() => this.faults.get(id), { what: `node ${id} to stop by itself` });
  }

  /** A client of some nodes, or of all that run. */
  client(ids?: readonly number[], options: Partial<ClientOptions> = {}): Client {
    const endpoints = (ids ?? [...this.nodes.keys()]).map(
      (id) => `127.0.0.1:${this.ports.get(id)}`,
    );
    const client = createClient({ endpoints, requestTimeoutMs: 30_000, ...options });
    this.#clients.push(client);
    return client;
  }

  async #close(): Promise<void> {
    for (const client of this.#clients) await client.close();
    await Promise.all([...this.nodes.keys()].map((id) => this.stopNode(id)));
    for (const [id, fault] of this.faults) {
      if (fault.kind !== 'member-removed') this.#t.fail(`node ${id} failed: ${fault}`);
    }
  }
}

/** Waits until the given members list alarms, and returns them. */
export function alarmsOf(
  cluster: GrowingCluster,
  ids: readonly number[],
): Promise<readonly Alarm[]> {
  const client = cluster.client(ids);
  return until(() => client.alarms().then(({ alarms }) => alarms.length > 0 && alarms));
}
