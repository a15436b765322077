/**
 * A cluster discovery service like https://discovery.etcd.io. `GET /new?size=3` returns a URL with
 * which to start three members. They register under `/_etcd/registry/TOKEN`, for which `/TOKEN` is
 * an alias.
 */

import { randomBytes } from 'node:crypto';
import { NO_V2_TIME, V2Method, type V2WriteRequest } from '../../../include/kvstore.ts';
import { FrameType } from '../../../include/rpc.ts';
import type { NodeClient } from '../calls/node-client.ts';
import type { Caller } from '../calls/principal.ts';
import type { Exchange } from '../http/exchange.ts';
import { MessageError } from './messages.ts';

/** The v2 directory that holds the discovery tokens. */
const REGISTRY = '/_etcd/registry';

const TOKEN_BYTES = 16;

/** Matches `/TOKEN` and the paths under it. */
const SHORT = /^\/[0-9a-f]{32}(\/.*)?$/;

/** The cluster size if the request does not specify one. */
const SIZE_DEFAULT = '3';

/** Returns the key for a `/TOKEN` path, or undefined for any other path. */
export function keyOfToken(path: string): string | undefined {
  return path.length > 2 * TOKEN_BYTES && SHORT.test(path) ? `${REGISTRY}${path}` : undefined;
}

/** Generates a random discovery token, stores the cluster size, and returns the token's URL. */
export async function createDiscoveryToken(
  node: NodeClient,
  caller: Caller,
  exchange: Exchange,
): Promise<string> {
  const size = new URLSearchParams(exchange.search).get('size') ?? SIZE_DEFAULT;
  if (!/^[1-9]\d{0,3}$/.test(size))
    throw new MessageError(400, `invalid size ${size}: must be an integer from 1 to 9999`);
  const token = randomBytes(TOKEN_BYTES).toString('hex');
  const path = `${REGISTRY}/${token}`;
  const body: V2WriteRequest = {
    method: V2Method.Put,
    path: `${path}/_config/size`,
    value: Buffer.from(size),
    isDirectory: false,
    isRecursive: false,
    isRefresh: false,
    prevExist: false,
    prevValue: Buffer.alloc(0),
    prevIndex: 0,
    ttlSeconds: undefined,
    time: NO_V2_TIME,
  };
  await node.request({ type: FrameType.V2Write, body }, caller);
  const host = exchange.header('host') ?? exchange.header(':authority') ?? 'localhost';
  return `${node.clientScheme}://${host}/v2/keys${path}`;
}
