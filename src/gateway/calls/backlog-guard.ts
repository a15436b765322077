/**
 * Ends a stream whose client keeps sending requests without reading the responses, which would
 * otherwise accumulate without bound.
 *
 * A burst of requests behind a large backlog is normal, for example when a client cancels thousands
 * of watches while they catch up. So the backlog must also have grown during those requests.
 */

import {
  GrpcCode,
  type RpcStatus,
  STREAM_QUEUED_BYTES_MAX,
  UNREAD_GROWTH_BYTES_MAX,
  UNREAD_REQUESTS_MAX,
} from '../../../include/gateway.ts';

/** The status for a client that does not read. */
export const UNREAD: RpcStatus = {
  code: GrpcCode.ResourceExhausted,
  message: 'kvorum: too many requests with unread responses; read the stream before sending more',
};

/** Counts the requests of one stream that arrive while it has a backlog. */
export class BacklogGuard {
  #count = 0;
  /** The smallest backlog seen during those requests. */
  #backlogBytesMin = 0;

  /** Counts a request. @param queuedBytes bytes of earlier responses that wait for the client */
  isTooFast(queuedBytes: number): boolean {
    if (queuedBytes <= STREAM_QUEUED_BYTES_MAX) {
      this.#count = 0;
      return false;
    }
    if (this.#count === 0 || queuedBytes < this.#backlogBytesMin) {
      this.#backlogBytesMin = queuedBytes;
    }
    this.#count += 1;
    const growthBytes = queuedBytes - this.#backlogBytesMin;
    return this.#count > UNREAD_REQUESTS_MAX && growthBytes > UNREAD_GROWTH_BYTES_MAX;
  }
}
