/** Starts a `kvorum dev` cluster, which accepts fault injection from the web UI. */

import type { Test } from 'tap';
import { createCluster, NodeProcess, type ProcessCluster } from '../cluster/processes.ts';
import { freePorts } from '../free-ports.ts';

/** A development cluster. */
export type Development = {
  readonly cluster: ProcessCluster;
  /** All its nodes. */
  readonly process: NodeProcess;
  /** `http://host:port` of the first node's web UI. */
  readonly place: string;
};

/** Starts a development cluster, which stops when the test ends. */
export async function startDevelopment(t: Test, size: number): Promise<Development> {
  const ports = await freePorts(size);
  const attributes = Object.fromEntries(ports.map((port, id) => [id, `client=${port}`]));
  const cluster = await createCluster(t, { size, attributes });
  const process = new NodeProcess(['dev', '--data-dir', 'data'], cluster.directory).endWith(t);
  await cluster.leader();
  await process.waitFor((line) => line.event === 'gateway started' && line.node === 0);
  return { cluster, process, place: `http://127.0.0.1:${ports[0]}` };
}
