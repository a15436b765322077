/** `PUT /config/local/log` with `{"Level":"DEBUG"}` sets the node's log level, as in etcd 3.4. */

import { HTTP_STATUS } from '../../../include/gateway.ts';
import { LOG_LEVELS } from '../../../include/log.ts';
import { FrameType } from '../../../include/rpc.ts';
import { parseJsonObject } from '../../base/objects.ts';
import { statusOfError } from '../calls/call.ts';
import type { NodeClient } from '../calls/node-client.ts';
import { principalFromToken } from '../calls/principal.ts';
import { type Exchange, IDLE_LISTENER, respondText, respondWith } from '../http/exchange.ts';

/** Maximum size of the request body. */
const BODY_BYTES_MAX = 1_024;

/** Reads the level from the request body and sets it on the local node. */
export function handleLogLevel(node: NodeClient, exchange: Exchange): void {
  const parts: Buffer[] = [];
  let sizeBytes = 0;
  exchange.listener = {
    ...IDLE_LISTENER,
    onBody: (chunk) => {
      sizeBytes += chunk.length;
      if (sizeBytes <= BODY_BYTES_MAX) parts.push(chunk);
    },
    onEnd: () => void setLevel(node, exchange, Buffer.concat(parts).toString()),
  };
}

async function setLevel(node: NodeClient, exchange: Exchange, text: string): Promise<void> {
  const named = parseJsonObject(text)?.Level;
  if (typeof named !== 'string') return respondBadRequest(exchange, 'Invalid json body');
  const level = LOG_LEVELS.find((each) => each === named.toLowerCase());
  if (level === undefined) return respondBadRequest(exchange, `Invalid log level ${named}`);
  try {
    const principal = principalFromToken(undefined, exchange.header('authorization'));
    await node.requestLocal({ type: FrameType.LogLevel, body: { level } }, node.timeoutMs, {
      principal,
      origin: exchange.origin,
    });
    respondWith(exchange, 204, {}, '');
  } catch (error) {
    const { code, message } = statusOfError(error);
    respondText(exchange, HTTP_STATUS[code] ?? 500, `${message}\n`);
  }
}

function respondBadRequest(exchange: Exchange, message: string): void {
  const type = { 'content-type': 'application/json' };
  respondWith(exchange, 400, type, JSON.stringify({ message }));
}
