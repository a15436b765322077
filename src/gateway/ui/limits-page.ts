/**
 * `/ui/limits`: quotas and rate limits. GET lists them. PUT sets one and DELETE deletes one, named
 * by `kind=quota|user|prefix` and `target=BASE64`. The other parameters of a PUT are its levels.
 */

import type { LimitsView } from '../../../include/dashboard.ts';
import { GrpcCode } from '../../../include/gateway.ts';
import type { QuotaChange, QuotaReport } from '../../../include/kvstore.ts';
import { FrameType } from '../../../include/rpc.ts';
import { COUNT_FORM, parseByteSize, parseCount, SIZE_FORM } from '../../base/quantities.ts';
import {
  deleteLimitRequest,
  deleteQuotaRequest,
  setLimitRequest,
  setQuotaRequest,
} from '../../client/requests/quota-requests.ts';
import { quotaStateOf } from '../../model/quotas.ts';
import { RpcError } from '../calls/call.ts';
import type { NodeClient } from '../calls/node-client.ts';
import type { Exchange } from '../http/exchange.ts';
import { respondJson } from './respond-json.ts';

/** Handles a request. The node shows a user its own limits, and lets only root change any. */
export function handleLimits(node: NodeClient, exchange: Exchange): Promise<void> {
  return respondJson(exchange, async (caller) => {
    if (exchange.method === 'GET') {
      return viewOf(await node.request({ type: FrameType.QuotaList }, caller));
    }
    await node.request({ type: FrameType.QuotaChange, body: readChange(exchange) }, caller);
    return {};
  });
}

function viewOf({ quotas, rateLimits }: QuotaReport): LimitsView {
  return {
    quotas: quotas.map((quota) => ({
      ...quota,
      prefix: quota.prefix.toString('base64'),
      state: quotaStateOf(quota),
    })),
    rateLimits: rateLimits.map((limit) => ({ ...limit, target: limit.target.toString('base64') })),
  };
}

function readChange({ method, search }: Exchange): QuotaChange {
  const {
    kind = '',
    target = '',
    isLogOnly,
    ...texts
  } = Object.fromEntries(new URLSearchParams(search));
  const prefix = Buffer.from(target, 'base64');
  const isNamed = new URLSearchParams(search).get('target') === prefix.toString('base64');
  if (!isNamed || !['quota', 'user', 'prefix'].includes(kind)) {
    const expected = 'parameter "kind" must be quota, user or prefix, and "target" must be base64';
    throw new RpcError(GrpcCode.InvalidArgument, expected);
  }
  const subject = kind === 'user' ? { user: prefix.toString() } : { prefix };
  if (method === 'DELETE') {
    return kind === 'quota' ? deleteQuotaRequest(prefix) : deleteLimitRequest(subject);
  }
  const numbers = Object.entries(texts).map(([name, text]) => [name, readLevel(name, text)]);
  const levels = { ...Object.fromEntries(numbers), isLogOnly: isLogOnly === 'true' };
  return kind === 'quota' ? setQuotaRequest(prefix, levels) : setLimitRequest(subject, levels);
}

function readLevel(name: string, text: string): number {
  const isSize = /bytes/i.test(name);
  const level = (isSize ? parseByteSize : parseCount)(text.trim() || '0');
  if (level !== undefined) return level;
  const reason = `${name} ${JSON.stringify(text)}: expected ${isSize ? SIZE_FORM : COUNT_FORM}`;
  throw new RpcError(GrpcCode.InvalidArgument, reason);
}
