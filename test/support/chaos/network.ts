/**
 * The network between the nodes and clients of a run, which can be partitioned, healed and degraded
 * under traffic. A host is a node's slot or `clients`: all clients share one host.
 */

/** The network of one cluster. */
export type Network = {
  /** Where each node listens. */
  readonly addresses: readonly string[];
  /** The clients' host number, which follows that of the last node. */
  readonly clients: number;
  /** Whether links can be cut at all. */
  readonly canCut: boolean;
  /** Whether links can be degraded. */
  readonly canSpoil: boolean;
  /** Returns the prefix that runs a command on a node's host. */
  readonly enter: (slot: number) => readonly string[];
  /** Starts dropping the packets on these paths. */
  readonly cut: (paths: readonly Path[]) => void;
  /** Stops dropping the packets on these paths. */
  readonly join: (paths: readonly Path[]) => void;
  /** Degrades a node's link, and returns a description of the impairment. */
  readonly spoil: (slot: number, severity: number) => string;
  /** Removes the impairment of a node's link. */
  readonly clean: (slot: number) => void;
  /** Removes all partitions and impairments. */
  readonly heal: () => void;
};

/** One direction between two hosts. */
export type Path = { readonly from: number; readonly to: number };

/** Creates a network with all nodes at 127.0.0.1, which cannot be partitioned. */
export function createLoopback(nodeCount: number): Network {
  return {
    addresses: Array.from({ length: nodeCount }, () => '127.0.0.1'),
    clients: nodeCount,
    canCut: false,
    canSpoil: false,
    enter: () => [],
    cut: () => {},
    join: () => {},
    spoil: () => 'nothing',
    clean: () => {},
    heal: () => {},
  };
}
