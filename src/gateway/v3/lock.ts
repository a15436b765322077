/** etcd's Lock service: a mutex that the member acquires on behalf of its client. */

import { NO_RANGE_END } from '../../../include/kvstore.ts';
import { FrameType } from '../../../include/rpc.ts';
import type { Call } from '../calls/call.ts';
import type { Methods } from '../calls/methods.ts';
import type { NodeClient } from '../calls/node-client.ts';
import { type LockRequest, type LockResponse, LockService } from '../schema/v3lock.ts';
import { claim, contest, type Party, waitForTurn } from './contest.ts';

const NO_BYTES: Buffer = Buffer.alloc(0);

/** Registers the Lock service. */
export function addLock(methods: Methods, node: NodeClient): void {
  methods.blocking(LockService.Lock, (request, call) => {
    contest(node, call, (party) => lock(party, request, call));
  });
  methods.unary(LockService.Unlock, ({ key }, call) => {
    contest(node, call, async (party) => {
      const body = { key, rangeEnd: NO_RANGE_END, prevKv: false };
      const reply = await node.request({ type: FrameType.DeleteRange, body }, party);
      call.answer({ header: node.header(reply) });
    });
  });
}

async function lock(party: Party, request: LockRequest, call: Call<LockResponse>): Promise<void> {
  const own = await claim(party, request, NO_BYTES);
  const head = await waitForTurn(party, own, call, 'mutex: session is expired');
  if (head !== undefined) call.answer({ header: party.node.header(head), key: own.key });
}
