/** Client requests that read, write and watch the tree of etcd's v2 API. */

import type { V2Requests, V2WaitOptions } from '../../../include/client.ts';
import {
  V2_WAIT_EVENTS_MAX,
  type V2Event,
  V2Method,
  type V2WriteRequest,
} from '../../../include/kvstore.ts';
import {
  ErrorCode,
  FrameType,
  KvorumError,
  type Reply,
  type V2Reply,
} from '../../../include/rpc.ts';
import { assert } from '../../assert.ts';
import { integer } from '../requests/key-requests.ts';
import { cleanPath, v2DeleteRequest, v2PutRequest } from '../requests/v2-requests.ts';
import type { Ask } from '../routing/ask.ts';
import type { Router } from '../routing/router.ts';
import { waitForV2 } from './v2-wait.ts';

/** Creates the client's v2 methods. */
export function v2Requests(ask: Ask, router: Router, drawWatchId: () => number): V2Requests {
  const write = (body: V2WriteRequest) => ({ type: FrameType.V2Write, body }) as const;
  const wait = async (path: string, how: V2WaitOptions, eventsMax: number): Promise<V2Reply> => {
    const request = {
      path: cleanPath(path),
      isRecursive: how.recursive ?? false,
      fromIndex: integer('fromIndex', how.fromIndex),
      eventsMax,
    };
    const timeoutMs = how.timeoutMs ?? Number.POSITIVE_INFINITY;
    return waitForV2({ router, request, drawWatchId }, timeoutMs, how.signal);
  };
  return {
    get: (path, how = {}) => {
      const shape = () => ({
        path: cleanPath(path),
        isRecursive: how.recursive ?? false,
        isLinearizable: !(how.serializable ?? false),
      });
      return ask(how, () => ({ type: FrameType.V2Read, body: shape() }), pickV2);
    },
    put: (path, value, how = {}) =>
      ask(how, () => write(v2PutRequest(V2Method.Put, path, value, how)), pickV2),
    post: (path, value, how = {}) =>
      ask(how, () => write(v2PutRequest(V2Method.Post, path, value, how)), pickV2),
    delete: (path, how = {}) => ask(how, () => write(v2DeleteRequest(path, how)), pickV2),
    wait: (path, how = {}) => wait(path, how, 1),
    watch: (path, how = {}) =>
      watchV2((fromIndex) => wait(path, { ...how, fromIndex }, V2_WAIT_EVENTS_MAX), how.fromIndex),
  };
}

async function* watchV2(
  wait: (fromIndex: number) => Promise<V2Reply>,
  startIndex = 0,
): AsyncGenerator<V2Event, void, undefined> {
  for (let fromIndex = startIndex; ; ) {
    const { refusal, events } = await wait(fromIndex);
    if (refusal !== undefined) throw new KvorumError(ErrorCode.Compacted, refusal.cause);
    yield* events;
    fromIndex = (events.at(-1)?.node.modifiedIndex ?? fromIndex) + 1;
  }
}

function pickV2(reply: Reply): V2Reply {
  const isOwn = reply.type === FrameType.V2Write || reply.type === FrameType.V2Read;
  assert(isOwn, 'a request about v2 is answered by its own reply', reply.type);
  return reply.body;
}
