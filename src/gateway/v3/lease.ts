/** etcd's Lease service. */

import { ErrorCode, FrameType, KvorumError } from '../../../include/rpc.ts';
import { LeaseService } from '../../etcd/schema/lease.ts';
import type { Methods } from '../calls/methods.ts';
import type { NodeClient } from '../calls/node-client.ts';
import { KeepAlives } from './keep-alives.ts';

/** Registers the Lease service. */
export function addLease(methods: Methods, node: NodeClient): void {
  methods.unaryAsync(LeaseService.LeaseGrant, async ({ ID: id, TTL: ttlSeconds }, call) => {
    const body = { id, ttlSeconds };
    const reply = await node.request({ type: FrameType.LeaseGrant, body }, call);
    return { header: node.header(reply), ID: reply.id, TTL: reply.ttlSeconds, error: '' };
  });
  methods.unaryAsync(LeaseService.LeaseRevoke, async ({ ID: id }, call) => {
    const reply = await node.request({ type: FrameType.LeaseRevoke, body: { id } }, call);
    return { header: node.header(reply) };
  });
  methods.unaryAsync(LeaseService.LeaseTimeToLive, async ({ ID: id, keys }, call) => {
    const body = { id, keys };
    const reply = await node.request({ type: FrameType.LeaseTimeToLive, body }, call);
    return {
      header: node.header(reply),
      ID: reply.id,
      TTL: reply.ttlSeconds,
      grantedTTL: reply.grantedTtlSeconds,
      keys: [...reply.keys],
    };
  });
  methods.unaryAsync(LeaseService.LeaseLeases, async (_request, call) => {
    const reply = await node.request({ type: FrameType.LeaseList }, call);
    // etcd requires read permission for the keys of all leases.
    if (reply.isPartial) throw new KvorumError(ErrorCode.PermissionDenied);
    return { header: node.header(reply), leases: reply.ids.map((id) => ({ ID: id })) };
  });
  const keepAlives = new KeepAlives(node);
  methods.stream(LeaseService.LeaseKeepAlive, (call) => keepAlives.open(call));
}
