/**
 * Wraps a request in a promise. Each `pick` function extracts the body of one reply type. A link
 * decodes a reply as the type of its request, so any other type is a bug.
 */

import type { CallOptions } from '../../../include/client.ts';
import type { KeyValue } from '../../../include/kvstore.ts';
import {
  type AlarmsReply,
  type CompactReply,
  type DefragmentReply,
  type DeleteRangeReply,
  type DowngradeReply,
  FrameType,
  type HashKvReply,
  type LeaseGrantReply,
  type LeaseKeepAliveReply,
  type LeaseListReply,
  type LeaseRevokeReply,
  type LeaseTimeToLiveReply,
  type LogLevelReply,
  type LogTailReply,
  type MetricsReply,
  type MoveLeaderReply,
  type PutReply,
  type RangeReply,
  type Reply,
  type Request,
  type SessionEndReply,
  type SessionListReply,
  type StandingReply,
  type StatusReply,
  type TimesReply,
  type TxnReply,
} from '../../../include/rpc.ts';
import { onAbort } from '../../base/abort.ts';
import { assert } from '../../base/assert.ts';
import { mayHaveTakenEffect } from './call.ts';
import { parseEndpoint } from './endpoint.ts';
import type { Router } from './router.ts';

/**
 * Sends the request that `build` builds. The promise rejects if `build` throws.
 *
 * @param endpoint the only node to use; any node if omitted
 */
export type SendRequest = <T>(
  options: CallOptions,
  build: () => Request,
  pick: (reply: Reply) => T,
  endpoint?: string,
) => Promise<T>;

/**
 * Marks a signal that cancels a request only while it cannot have taken effect. Otherwise the
 * request continues without a deadline, so that its sender learns what to undo.
 */
export const UNSENT_ONLY: unique symbol = Symbol.for('kvorum.unsentOnly');

/** Creates the function that sends requests through a router. */
export function createSendRequest(router: Router, requestTimeoutMs: number): SendRequest {
  return (options, build, pick, endpoint) =>
    new Promise((resolve, reject) => {
      const only = endpoint === undefined ? undefined : parseEndpoint(endpoint);
      const timeoutMs = options.timeoutMs ?? requestTimeoutMs;
      const { signal } = options;
      if (!signal) {
        router.start(build(), only, timeoutMs, (reply) => resolve(pick(reply)), reject);
        return;
      }
      signal.throwIfAborted();
      const request = build();
      const stopListening = onAbort(signal, () => {
        if (call !== undefined && UNSENT_ONLY in signal && mayHaveTakenEffect(call)) {
          call.timeoutMs = Number.POSITIVE_INFINITY;
          return;
        }
        if (call !== undefined) router.cancel(call);
        reject(signal.reason);
      });
      const onReply = (reply: Reply): void => {
        stopListening();
        resolve(pick(reply));
      };
      const onError = (error: unknown): void => {
        stopListening();
        reject(error);
      };
      const call = router.start(request, only, timeoutMs, onReply, onError);
    });
}

export function pickPut(reply: Reply): PutReply {
  assert(reply.type === FrameType.Put, 'the reply type matches the request', reply.type);
  return reply.body;
}

export function pickRange(reply: Reply): RangeReply {
  assert(reply.type === FrameType.Range, 'the reply type matches the request', reply.type);
  return reply.body;
}

export function pickPair(reply: Reply): KeyValue | undefined {
  return pickRange(reply).kvs[0];
}

export function pickDelete(reply: Reply): DeleteRangeReply {
  const isOwn = reply.type === FrameType.DeleteRange;
  assert(isOwn, 'the reply type matches the request', reply.type);
  return reply.body;
}

export function pickTxn(reply: Reply): TxnReply {
  assert(reply.type === FrameType.Txn, 'the reply type matches the request', reply.type);
  return reply.body;
}

export function pickCompact(reply: Reply): CompactReply {
  const isOwn = reply.type === FrameType.Compact;
  assert(isOwn, 'the reply type matches the request', reply.type);
  return reply.body;
}

export function pickDefragment(reply: Reply): DefragmentReply {
  const isOwn = reply.type === FrameType.Defragment;
  assert(isOwn, 'the reply type matches the request', reply.type);
  return reply.body;
}

export function pickStatus(reply: Reply): StatusReply {
  assert(reply.type === FrameType.Status, 'the reply type matches the request', reply.type);
  return reply.body;
}

export function pickStanding(reply: Reply): StandingReply {
  assert(reply.type === FrameType.Standing, 'the reply type matches the request', reply.type);
  return reply.body;
}

export function pickTimes(reply: Reply): TimesReply {
  assert(reply.type === FrameType.Times, 'the reply type matches the request', reply.type);
  return reply.body;
}

export function pickMetrics(reply: Reply): MetricsReply {
  assert(reply.type === FrameType.Metrics, 'the reply type matches the request', reply.type);
  return reply.body;
}

export function pickLogLevel(reply: Reply): LogLevelReply {
  assert(reply.type === FrameType.LogLevel, 'the reply type matches the request', reply.type);
  return reply.body;
}

export function pickLogTail(reply: Reply): LogTailReply {
  assert(reply.type === FrameType.LogTail, 'the reply type matches the request', reply.type);
  return reply.body;
}

export function pickMoveLeader(reply: Reply): MoveLeaderReply {
  const isOwn = reply.type === FrameType.MoveLeader;
  assert(isOwn, 'the reply type matches the request', reply.type);
  return reply.body;
}

export function pickAlarms(reply: Reply): AlarmsReply {
  const isOwn = reply.type === FrameType.AlarmList || reply.type === FrameType.AlarmSet;
  assert(isOwn, 'the reply type matches the request', reply.type);
  return reply.body;
}

export function pickDowngrade(reply: Reply): DowngradeReply {
  const isOwn = reply.type === FrameType.Downgrade;
  assert(isOwn, 'the reply type matches the request', reply.type);
  return reply.body;
}

export function pickSessions(reply: Reply): SessionListReply {
  assert(reply.type === FrameType.SessionList, 'the reply type matches the request', reply.type);
  return reply.body;
}

export function pickSessionEnd(reply: Reply): SessionEndReply {
  assert(reply.type === FrameType.SessionEnd, 'the reply type matches the request', reply.type);
  return reply.body;
}

export function pickHash(reply: Reply): HashKvReply {
  assert(reply.type === FrameType.HashKv, 'the reply type matches the request', reply.type);
  return reply.body;
}

export function pickGrant(reply: Reply): LeaseGrantReply {
  const isOwn = reply.type === FrameType.LeaseGrant;
  assert(isOwn, 'the reply type matches the request', reply.type);
  return reply.body;
}

export function pickRevoke(reply: Reply): LeaseRevokeReply {
  const isOwn = reply.type === FrameType.LeaseRevoke;
  assert(isOwn, 'the reply type matches the request', reply.type);
  return reply.body;
}

export function pickKeepAlive(reply: Reply): LeaseKeepAliveReply {
  const isOwn = reply.type === FrameType.LeaseKeepAlive;
  assert(isOwn, 'the reply type matches the request', reply.type);
  return reply.body;
}

export function pickTimeToLive(reply: Reply): LeaseTimeToLiveReply {
  const isOwn = reply.type === FrameType.LeaseTimeToLive;
  assert(isOwn, 'the reply type matches the request', reply.type);
  return reply.body;
}

export function pickLeases(reply: Reply): LeaseListReply {
  assert(reply.type === FrameType.LeaseList, 'the reply type matches the request', reply.type);
  return reply.body;
}
