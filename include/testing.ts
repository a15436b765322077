/**
 * A throw-away cluster for an application's tests.
 *
 *   import { startCluster } from 'kvorum/testing';
 *   await using cluster = await startCluster();
 *   await cluster.client.put('a', '10');
 *   await cluster.killLeader();
 */

import type { ConnectedClient, ConnectOptions } from './client.ts';
import type { NodeId } from './configuration.ts';
import type { Log } from './log.ts';

/** Maximum nodes in a test cluster. They share one event loop. */
export const TEST_NODES_MAX = 9;

/** Options for a test cluster. */
export type TestClusterOptions = {
  /** The number of nodes, 1 to TEST_NODES_MAX. Their IDs start at 0. Default: 3. */
  readonly size?: number;
  /** Receives the log events of all nodes. Default: no logging. */
  readonly log?: Log;
};

/**
 * A cluster that runs in this process, on free loopback ports and in a temporary directory.
 * Disposing of it calls `stop`.
 */
export type TestCluster = AsyncDisposable & {
  /** The nodes' native ports, by node ID, for `connect` or KVORUM_ENDPOINTS. */
  readonly endpoints: readonly string[];
  /** A client of the cluster. */
  readonly client: ConnectedClient;
  /** Creates another client, which `stop` closes. */
  readonly connect: (options?: ConnectOptions) => ConnectedClient;
  /** Waits until the running nodes agree on a leader, and returns it. Needs a quorum. */
  readonly leader: () => Promise<NodeId>;
  /** Stops the leader as `kill` does, and returns its ID. Does not wait for the next election. */
  readonly killLeader: () => Promise<NodeId>;
  /** Stops a node without a leadership transfer, and keeps its data. */
  readonly kill: (id: NodeId) => Promise<void>;
  /** Starts a node again on its data and port. Kills it first if it is running. */
  readonly restart: (id: NodeId) => Promise<void>;
  /** Closes the clients, stops the nodes and deletes their data. */
  readonly stop: () => Promise<void>;
};
