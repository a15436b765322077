/** Starts the kvorum node that a differential test compares with etcd. */

import type { Test } from 'tap';
import { PROTOCOL_VERSION } from '../../../include/rpc.ts';
import { createCluster, type ProcessCluster } from '../cluster/processes.ts';
import { freePorts } from '../free-ports.ts';

/** A cluster, and the client port of its node 0. */
export type SubjectNode = { readonly cluster: ProcessCluster; readonly port: number };

/**
 * Starts a cluster that ends with the test. Unless it is alone, node 0 is a follower, where most of
 * a real cluster's clients are connected.
 */
export async function startSubjectNode(
  t: Test,
  size: 1 | 3,
  flags: readonly string[] = [],
): Promise<SubjectNode> {
  const [port = 0] = await freePorts(1);
  const cluster = await createCluster(t, { size, flags, attributes: { 0: `client=${port}` } });
  // The others elect a leader first, because a leadership transfer can time out.
  const others = size === 1 ? [] : [1, 2];
  await Promise.all(others.map((id) => cluster.start(id)));
  if (size > 1) await cluster.leader(others);
  await cluster.start(0);
  await cluster.node(0).logged('gateway started');
  await cluster.untilVersion([0, ...others], PROTOCOL_VERSION);
  return { cluster, port };
}
