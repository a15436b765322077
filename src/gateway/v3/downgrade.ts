/**
 * etcd's Downgrade method. It uses the version numbers of the emulated etcd release: etcd's
 * previous minor release stands for kvorum's previous release.
 */

import { type EtcdRelease, GrpcCode } from '../../../include/gateway.ts';
import { DowngradeAction } from '../../../include/kvstore.ts';
import {
  ErrorCode,
  FrameType,
  KvorumError,
  PROTOCOL_VERSION,
  WIRE_VERSION_MIN,
} from '../../../include/rpc.ts';
import type { DowngradeRequest, DowngradeResponse } from '../../etcd/schema/maintenance.ts';
import { type Call, RpcError } from '../calls/call.ts';
import type { NodeClient } from '../calls/node-client.ts';
import { downgradeInfo } from './downgrade-info.ts';

/** Handles a Downgrade request. The response has the cluster version from before the request. */
export async function handleDowngrade(
  node: NodeClient,
  release: EtcdRelease,
  { action, version: target }: DowngradeRequest,
  call: Call<never>,
): Promise<DowngradeResponse> {
  const known = Object.values(DowngradeAction).find((each) => each === action);
  if (known === undefined) {
    throw new RpcError(GrpcCode.Unknown, 'etcdserver: unknown method');
  }
  const isCancel = known === DowngradeAction.Cancel;
  if (isCancel) await requireDowngrade(node, release, call);
  const body = { action: known, version: isCancel ? 0 : targetOf(release, target) };
  const reply = await node.request({ type: FrameType.Downgrade, body }, call);
  const minor = reply.clusterVersion < PROTOCOL_VERSION ? release.previousMinor : release.minor;
  // etcd 3.5 includes the patch level.
  const version = release.isBefore36 ? `${minor}.0` : minor;
  return { header: node.header(reply), version };
}

/** etcd rejects a cancellation when there is no downgrade, whereas a node accepts it. */
async function requireDowngrade(
  node: NodeClient,
  release: EtcdRelease,
  call: Call<never>,
): Promise<void> {
  // After a linearizable read, the local status includes every acknowledged downgrade.
  await node.request({ type: FrameType.MemberList, body: { serializable: false } }, call);
  const { enabled } = downgradeInfo(await node.status(), release);
  if (!enabled) throw new KvorumError(ErrorCode.DowngradeNone);
}

/** Returns the kvorum protocol version that corresponds to an etcd target version. */
function targetOf(release: EtcdRelease, version: string): number {
  const minor = /^(\d+\.\d+)(?:\.\d+\S*)?$/.exec(version)?.[1];
  if (minor === undefined) {
    const reason = 'etcdserver: wrong downgrade target version format';
    throw new RpcError(GrpcCode.InvalidArgument, reason);
  }
  if (minor !== release.previousMinor) throw new KvorumError(ErrorCode.DowngradeTargetInvalid);
  return WIRE_VERSION_MIN;
}
