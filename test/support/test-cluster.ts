/** Clusters in the test's own process, on the public `kvorum/testing`. */

import type { Test } from 'tap';
import { startCluster, type TestCluster } from '../../src/testing.ts';

/** Starts a cluster that stops when the test ends. To reach into its nodes, use GrowingCluster. */
export async function clusterFor(t: Test, size: number): Promise<TestCluster> {
  const cluster = await startCluster({ size });
  t.teardown(() => cluster.stop());
  return cluster;
}
