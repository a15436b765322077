/** The interface through which the benchmark starts and polls a system. */

import { join } from 'node:path';
import type { Certificates } from './certificates.ts';
import type { SystemName } from './wires.ts';

/** The directory and ports of a cluster's nodes. */
export type Layout = {
  /** Each cluster has its own directory. */
  readonly directory: string;
  /** Peer ports, by slot. kvorum's peers use its native port, so its gateways listen here. */
  readonly peerPorts: readonly number[];
  /** Client ports, by slot. */
  readonly clientPorts: readonly number[];
};

/** The command that starts a node or a tool. */
export type Command = {
  readonly file: string;
  readonly args: readonly string[];
  readonly env: NodeJS.ProcessEnv;
};

/** The state that a node reports. */
export type NodeState = {
  readonly isLeader: boolean;
  /** Whether the node knows a leader, which may be itself. */
  readonly hasLeader: boolean;
  readonly appliedIndex: number;
};

/** One of the compared systems. */
export type System = {
  readonly name: SystemName;
  /** What a client needs if the nodes require mTLS. */
  readonly certificates?: Certificates;
  /** Writes the files that all nodes share. Called once, before the first start. */
  readonly prepare: (layout: Layout) => void;
  readonly command: (layout: Layout, slot: number) => Command;
  /** Returns the command that compacts to a revision and waits for the physical removal. */
  readonly compact: (layout: Layout, slot: number, revision: number) => Command;
  /** Returns the ports that serve etcd's API, by slot, if the cluster has them. */
  readonly etcdPorts: (layout: Layout) => readonly number[];
  /** @throws Error if the node does not respond */
  readonly state: (port: number) => Promise<NodeState>;
  /** Counts the keys in the store with a linearizable read. */
  readonly countKeys: (port: number) => Promise<number>;
};

/** Timeout for a status request. */
export const STATE_TIMEOUT_MS = 2_000;

/** Timeout for counting all keys, which may mean reading tens of millions from disk. */
export const COUNT_TIMEOUT_MS = 600_000;

/** Returns the data directory of the node in a slot. */
export function dataPath(layout: Layout, slot: number): string {
  return join(layout.directory, `n${slot}`);
}

/** Returns the arguments for a compaction, which are the same for etcdctl and kvorum. */
export function compaction(revision: number): string[] {
  return ['compaction', String(revision), '--physical', '--command-timeout=1h'];
}
