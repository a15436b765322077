/** The cluster behind `kvorum/testing` (include/testing.ts): embedded nodes on loopback ports. */

import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { ConnectedClient, ConnectOptions } from '../../include/client.ts';
import { type Log, NO_LOG } from '../../include/log.ts';
import { type NodeId, Role } from '../../include/node.ts';
import { PROTOCOL_VERSION } from '../../include/rpc.ts';
import { ServerError } from '../../include/server.ts';
import {
  TEST_NODES_MAX,
  type TestCluster,
  type TestClusterOptions,
} from '../../include/testing.ts';
import { connect } from '../client/library.ts';
import { backOff } from '../client/operations/retry.ts';
import { checkOptions, type Fields, TYPES } from '../client/requests/argument-checks.ts';
import { embeddedConfig, throwUncaught } from './embedded.ts';
import { freePorts } from './free-ports.ts';
import { type Server, startServer } from './server.ts';

/** Shorter than the defaults, so that elections are quick and a lease's TTL can be 1 s. */
const TIMING = { heartbeatMs: 50, electionMs: 500 };

/** The clients' default request timeout, which allows for a busy test machine. */
const TIMEOUT_MS = 30_000;

/** Polls for a leader before giving up, which takes about a minute. */
const POLLS_MAX = 600;

/** Limits the delay between polls to about 100 ms. */
const POLL_DOUBLINGS_MAX = 4;

const CLUSTER_FIELDS: Fields<TestClusterOptions> = { size: TYPES.number, log: TYPES.object };

/** Starts a test cluster. If that fails, nothing is left running or on disk. */
export async function startTestCluster(options: TestClusterOptions): Promise<TestCluster> {
  checkOptions('startCluster', options, CLUSTER_FIELDS);
  const { size = 3, log = NO_LOG } = options;
  if (!Number.isInteger(size) || size < 1 || size > TEST_NODES_MAX) {
    throw new ServerError(
      `size must be a whole number from 1 to ${TEST_NODES_MAX}, but is ${size}`,
    );
  }
  const ports = await freePorts(size);
  const cluster = new Cluster(await mkdtemp(join(tmpdir(), 'kvorum-test-')), ports, log);
  try {
    await Promise.all(ports.map((_, id) => cluster.restart(id)));
    await cluster.leader();
  } catch (error) {
    await cluster.stop();
    throw error;
  }
  return cluster;
}

class Cluster implements TestCluster {
  readonly endpoints: readonly string[];
  readonly client: ConnectedClient;

  readonly #directory: string;
  readonly #ports: readonly number[];
  readonly #log: Log;
  readonly #clients: ConnectedClient[] = [];
  /** Polls the nodes' status, and stays open if the test closes `client`. */
  readonly #monitor: ConnectedClient;
  readonly #servers: Map<NodeId, Server> = new Map();
  /** The last start or stop of each node. The next one waits for it. */
  readonly #steps: Map<NodeId, Promise<unknown>> = new Map();
  #isStopped = false;

  constructor(directory: string, ports: readonly number[], log: Log) {
    this.#directory = directory;
    this.#ports = ports;
    this.#log = log;
    this.endpoints = ports.map((port) => `127.0.0.1:${port}`);
    this.client = this.connect();
    this.#monitor = this.connect();
  }

  readonly connect = (options: ConnectOptions = {}): ConnectedClient => {
    const client = connect(this.endpoints, { requestTimeoutMs: TIMEOUT_MS, ...options });
    this.#clients.push(client);
    return client;
  };

  readonly leader = async (): Promise<NodeId> => {
    for (let pollCount = 0; pollCount < POLLS_MAX; pollCount += 1) {
      const running = [...this.#servers.keys()];
      if (running.length * 2 <= this.#ports.length) {
        const counts = `${running.length} of ${this.#ports.length} nodes are running`;
        throw new ServerError(`the test cluster has no quorum: ${counts}; restart a node`);
      }
      const leader = await this.#agreedLeader(running);
      if (leader !== undefined) return leader;
      await backOff(Math.min(pollCount, POLL_DOUBLINGS_MAX), undefined);
    }
    throw new ServerError('the test cluster elected no leader; pass `log` to see why');
  };

  readonly killLeader = async (): Promise<NodeId> => {
    const id = await this.leader();
    await this.kill(id);
    return id;
  };

  readonly kill = (id: NodeId): Promise<void> => this.#step(id, () => this.#stopNode(id));

  readonly restart = (id: NodeId): Promise<void> =>
    this.#step(id, async () => {
      if (this.#isStopped) throw new ServerError('the test cluster is stopped; start a new one');
      await this.#stopNode(id);
      const cluster = this.#ports.map((port, slot) => ({ id: slot, address: '127.0.0.1', port }));
      const dataDir = join(this.#directory, `node-${id}`);
      // The ports were free, so no member of an earlier cluster can dial them.
      const config = { ...embeddedConfig({ ...TIMING, cluster, id, dataDir }), foundingWaitMs: 0 };
      const host = { log: this.#log, isEmbedded: true, onFatal: throwUncaught };
      this.#servers.set(id, await startServer(config, host));
    });

  readonly stop = async (): Promise<void> => {
    this.#isStopped = true;
    await Promise.all(this.#clients.splice(0).map((client) => client.close()));
    await Promise.all(this.#ports.map((_, id) => this.kill(id)));
    await rm(this.#directory, { recursive: true, force: true });
  };

  [Symbol.asyncDispose](): Promise<void> {
    return this.stop();
  }

  /** Returns the leader if all these nodes follow it, and have enabled this release's features. */
  async #agreedLeader(ids: readonly NodeId[]): Promise<NodeId | undefined> {
    const statusOf = (id: NodeId) =>
      this.#monitor.status({ endpoint: this.endpoints[id]! }).catch(() => undefined);
    const statuses = await Promise.all(ids.map(statusOf));
    const leader = statuses.find((status) => status?.role === Role.Leader)?.nodeId;
    const isAgreed = statuses.every(
      (status) => status?.leader === leader && status?.clusterVersion === PROTOCOL_VERSION,
    );
    return isAgreed ? leader : undefined;
  }

  async #step(id: NodeId, run: () => Promise<void>): Promise<void> {
    if (this.#ports[id] === undefined) {
      throw new ServerError(`there is no node ${id}: the IDs are 0 to ${this.#ports.length - 1}`);
    }
    const step = (this.#steps.get(id) ?? Promise.resolve()).then(run, run);
    this.#steps.set(id, step);
    await step;
  }

  async #stopNode(id: NodeId): Promise<void> {
    const server = this.#servers.get(id);
    this.#servers.delete(id);
    await server?.stop({ handsOver: false });
  }
}
