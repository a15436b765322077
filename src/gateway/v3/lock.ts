/** etcd's Lock service: a mutex that the member acquires on behalf of its client. */

import { NO_RANGE_END } from '../../../include/kvstore.ts';
import { FrameType } from '../../../include/rpc.ts';
import { type LockRequest, type LockResponse, LockService } from '../../etcd/schema/v3lock.ts';
import type { Call } from '../calls/call.ts';
import type { Methods } from '../calls/methods.ts';
import type { NodeClient } from '../calls/node-client.ts';
import { type Contender, claim, runAsContender, waitUntilOldest } from './wait-queue.ts';

const NO_BYTES: Buffer = Buffer.alloc(0);

/** Registers the Lock service. */
export function addLock(methods: Methods, node: NodeClient): void {
  methods.blocking(LockService.Lock, (request, call) => {
    runAsContender(node, call, (contender) => lock(contender, request, call));
  });
  methods.unary(LockService.Unlock, ({ key }, call) => {
    runAsContender(node, call, async (contender) => {
      const body = { key, rangeEnd: NO_RANGE_END, prevKv: false };
      const reply = await node.request({ type: FrameType.DeleteRange, body }, contender);
      call.respond({ header: node.header(reply) });
    });
  });
}

async function lock(
  contender: Contender,
  request: LockRequest,
  call: Call<LockResponse>,
): Promise<void> {
  const own = await claim(contender, request, NO_BYTES);
  const head = await waitUntilOldest(contender, own, call, 'mutex: session is expired');
  if (head !== undefined) call.respond({ header: contender.node.header(head), key: own.key });
}
