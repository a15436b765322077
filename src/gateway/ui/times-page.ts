/** `GET /ui/times?revisions=A,B`: when each revision was written, in Unix milliseconds or 0. */

import { GrpcCode } from '../../../include/gateway.ts';
import { NO_TIME, TIMES_REVISIONS_MAX } from '../../../include/kvstore.ts';
import { FrameType } from '../../../include/rpc.ts';
import { RpcError } from '../calls/call.ts';
import type { NodeClient } from '../calls/node-client.ts';
import type { Exchange } from '../http/exchange.ts';
import { respondJson } from './respond-json.ts';

/** Responds with the times, in the order of the revisions. */
export function handleTimes(node: NodeClient, exchange: Exchange): Promise<void> {
  return respondJson(exchange, async (caller) => {
    const list = new URLSearchParams(exchange.search).get('revisions') ?? '';
    const revisions = list.split(',').map(Number);
    const isRevision = (each: number): boolean => Number.isSafeInteger(each) && each > 0;
    if (revisions.length > TIMES_REVISIONS_MAX || !revisions.every(isRevision)) {
      const expected = `1 to ${TIMES_REVISIONS_MAX} revisions, separated by commas`;
      throw new RpcError(GrpcCode.InvalidArgument, `parameter "revisions" must be ${expected}`);
    }
    const body = { revisions, atMs: NO_TIME };
    return (await node.request({ type: FrameType.Times, body }, caller)).timesMs;
  });
}
