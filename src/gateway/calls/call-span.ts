/** The interface between calls and distributed tracing. */

import type { RpcStatus } from '../../../include/gateway.ts';
import type { Method } from '../../etcd/protobuf/schema.ts';
import type { Call } from './call.ts';

/** The trace span of one sampled call. */
export type CallSpan = {
  /** Records the decoded request. For a streaming call, only the first counts. */
  readonly onRequest: (request: unknown) => void;
  readonly onEnd: (code: RpcStatus['code']) => void;
};

/** Starts a span for a call. Returns undefined if the call is not sampled. */
export type TraceCall = (
  method: Method,
  call: Pick<Call, 'metadata' | 'origin'>,
) => CallSpan | undefined;
