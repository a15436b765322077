/** The start-up data of a node's thread in a development cluster, and the messages to it. */

import type { NodeId } from '../../../include/node.ts';
import type { ListedBootstrap, LogConfig, ServerConfig } from '../../../include/server.ts';
import type { ConnectMessage } from '../threads/messages.ts';

/** The configuration of one member of a development cluster. */
export type DevConfig = ServerConfig & {
  readonly bootstrap: ListedBootstrap;
  readonly log: LogConfig;
};

/** Start-up data for a worker thread that runs a node. */
export type NodeWorkerData = {
  readonly config: DevConfig;
  /** Secret that the node's front-end threads present when they connect. */
  readonly secret: string;
  /** A shared flag. After a `freeze` order, the thread blocks while the flag is 1. */
  readonly frozen: SharedArrayBuffer;
};

/** Sent by a node's worker thread once the node has started. */
export const StartedMessage = 'started';

/** Messages to a node's worker thread, apart from StopMessage. */
export type NodeThreadMessage =
  | ConnectMessage
  /** Blocks the thread until the shared `frozen` flag is 0. */
  | { readonly kind: 'freeze' }
  /** Partitions the node from the listed members only. */
  | { readonly kind: 'cut'; readonly off: readonly NodeId[] }
  /** Writes a key if the node is the leader. */
  | { readonly kind: 'write'; readonly key: string };
