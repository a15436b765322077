/** The downgrade state in etcd's Status. `kvorum etcdctl` loads this file without the gateway. */

import type { EtcdRelease } from '../../../include/gateway.ts';
import type { NodeStatus } from '../../../include/node.ts';
import type { DowngradeInfo } from '../../etcd/schema/maintenance.ts';

/** Returns whether the cluster can run the previous release. */
export function downgradeInfo(
  { clusterVersion, protocolVersion }: NodeStatus,
  { previousMinor }: EtcdRelease,
): DowngradeInfo {
  const enabled = clusterVersion < protocolVersion;
  return { enabled, targetVersion: enabled ? `${previousMinor}.0` : '' };
}
