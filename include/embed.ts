/**
 * The API for embedding a node in an application.
 *
 *   import { createNode } from 'kvorum';
 *   const node = await createNode({ dataDir: 'data' });
 *   const client = node.client();
 *   await client.put('a', '10');
 *   await client.close();
 *   await node.stop();
 *
 * The node shares the application's event loop. If the loop is blocked for longer than the election
 * timeout, other members treat the node as failed. The node does not keep the process alive by
 * itself. Acknowledged writes are on disk, however the process exits.
 */

import type { ConnectedClient, ConnectOptions } from './client.ts';
import type { Log } from './log.ts';
import type { NodeId, ReadMode } from './node.ts';
import type { Placement } from './placement.ts';
import type { TlsNodeSettings } from './tls.ts';

/** A cluster member: the equivalent of one line of nodes.conf. */
export type ClusterMember = {
  readonly id: NodeId;
  /** Host name or IP address that the member listens on and that other members connect to. */
  readonly address: string;
  /** 1 to 65535. */
  readonly port: number;
  /** Default: `voter`. */
  readonly role?: 'voter' | 'learner';
  /** The port for etcd clients and the web UI; `client=` in nodes.conf. Default: none. */
  readonly clientPort?: number;
} & Placement;

/** Selects whether a node runs standalone or as a cluster member. */
export type NodePlace =
  /** Standalone: the node opens no port and is reachable only through `client`. */
  | { readonly cluster?: undefined; readonly id?: undefined }
  /**
   * Cluster member: `cluster` lists all members or is the text of a nodes.conf; `id` is this node.
   */
  | { readonly cluster: string | readonly ClusterMember[]; readonly id: NodeId };

/** Options for createNode. */
export type CreateNodeOptions = NodePlace & {
  /** The data directory, created if missing. It must not be shared with another node. */
  readonly dataDir: string;
  /** Heartbeat interval in milliseconds. Default: HEARTBEAT_MS. */
  readonly heartbeatMs?: number;
  /** Minimum election timeout in milliseconds. Default: ELECTION_MS. */
  readonly electionMs?: number;
  /**
   * How the node confirms linearizable reads as leader. Default: `quorum`. `lease` requires that a
   * majority of voters are started with it and that their clocks run at about the same rate.
   */
  readonly reads?: ReadMode;
  /** TLS settings for the node's port and its peer connections. Default: plaintext. */
  readonly tls?: TlsNodeSettings;
  /**
   * Whether the node serves the client port that `cluster` gives it, in a worker thread. If true, a
   * port that cannot be opened fails the start. If false, the port stays closed. By default the
   * node serves the port if it can, and otherwise logs a warning.
   */
  readonly servesClientPort?: boolean;
  /** The logger. Default: no logging. */
  readonly log?: Log;
  /**
   * Called once if the node cannot continue because its disk failed. The node stops writing, and
   * the process should exit; a restart recovers. By default, the cause is thrown as an uncaught
   * exception.
   */
  readonly onFatal?: (cause: unknown) => void;
};

/** A node running in this process. */
export type EmbeddedNode = {
  readonly id: NodeId;
  /**
   * Creates an in-process client of this node. In a cluster, the node forwards its writes to the
   * leader. Close it before stopping the node.
   */
  readonly client: (options?: ConnectOptions) => ConnectedClient;
  /**
   * Transfers leadership, then syncs and closes everything. Resolves once the data directory is
   * released.
   */
  readonly stop: () => Promise<void>;
};
