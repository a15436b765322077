/** Generates random v2 requests and replies. */

import {
  V2_ACTIONS,
  V2_TTL_SECONDS_MAX,
  V2_WAIT_EVENTS_MAX,
  V2ErrorCode,
  type V2Event,
  type V2Method,
  type V2Node,
  type V2ReadRequest,
  type V2Response,
  type V2Time,
  type V2WriteRequest,
} from '../../../../include/kvstore.ts';
import type { V2WatchRequest } from '../../../../include/rpc.ts';
import type { Random } from '../../../../src/base/random.ts';
import { drawBytes, drawCounter, drawFlag, drawMany, drawText } from '../generate.ts';

const drawPath = (random: Random): string =>
  ['/', '/a', '/a/b', '/_h/..a/.b.', '/n\0l/\n/é€😀'][random.below(5)]!;

export const drawV2Time = (random: Random): V2Time => ({
  clockMs: drawCounter(random),
  wallMs: drawCounter(random),
});

export function drawV2Write(random: Random): V2WriteRequest {
  return {
    method: (1 + random.below(3)) as V2Method,
    path: drawPath(random),
    value: drawBytes(random),
    isDirectory: drawFlag(random),
    isRecursive: drawFlag(random),
    isRefresh: drawFlag(random),
    prevExist: [undefined, true, false][random.below(3)],
    prevValue: drawBytes(random),
    prevIndex: drawCounter(random),
    ttlSeconds: [undefined, 0, V2_TTL_SECONDS_MAX][random.below(3)],
    time: drawV2Time(random),
  };
}

export const drawV2Read = (random: Random): V2ReadRequest => ({
  path: drawPath(random),
  isRecursive: drawFlag(random),
  isLinearizable: drawFlag(random),
});

export const drawV2Wait = (random: Random): V2WatchRequest => ({
  watchId: random.below(0xffff_ffff),
  path: drawPath(random),
  isRecursive: drawFlag(random),
  fromIndex: drawCounter(random),
  eventsMax: 1 + random.below(V2_WAIT_EVENTS_MAX),
});

function drawNode(random: Random, levels: number): V2Node {
  const nodes = (): V2Node[] => drawMany(random, () => drawNode(random, levels - 1));
  return {
    key: drawPath(random),
    isDirectory: drawFlag(random),
    expirationMs: drawFlag(random) ? drawCounter(random) : undefined,
    value: drawFlag(random) ? drawBytes(random) : undefined,
    nodes: levels > 0 && drawFlag(random) ? nodes() : undefined,
    modifiedIndex: drawCounter(random),
    createdIndex: drawCounter(random),
  };
}

export const drawV2Event = (random: Random): V2Event => ({
  action: V2_ACTIONS[random.below(V2_ACTIONS.length)]!,
  timeMs: drawCounter(random),
  node: drawNode(random, 2),
  prevNode: drawFlag(random) ? drawNode(random, 0) : undefined,
  isRefresh: drawFlag(random),
});

export function drawV2Answer(random: Random): V2Response {
  const codes = Object.values(V2ErrorCode);
  const refusal = { errorCode: codes[random.below(codes.length)]!, cause: drawText(random) };
  return {
    index: drawCounter(random),
    logIndex: drawCounter(random),
    refusal: drawFlag(random) ? refusal : undefined,
    events: drawMany(random, drawV2Event),
  };
}
