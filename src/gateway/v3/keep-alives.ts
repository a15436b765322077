/**
 * LeaseKeepAlive streams.
 *
 * A client renews all its due leases in one burst (clientv3 does so every 500 ms), so a burst is
 * queued, not rejected. Streams take turns to send renewals to the node, which keeps a client with
 * many leases from delaying a client with few.
 *
 * Limits, for all streams together: RENEWALS_IN_FLIGHT_MAX at the node; beyond RENEWALS_WAITING_MAX
 * without a response, the stream with the most is ended.
 */

import {
  RENEWALS_IN_FLIGHT_MAX,
  RENEWALS_WAITING_MAX,
  statusOf,
} from '../../../include/gateway.ts';
import { ErrorCode, FrameType, type LeaseKeepAliveReply } from '../../../include/rpc.ts';
import { Ring } from '../../base/ring.ts';
import type { LeaseKeepAliveRequest, LeaseKeepAliveResponse } from '../../etcd/schema/lease.ts';
import { type Call, failCall, OK, type Receiver } from '../calls/call.ts';
import type { NodeClient } from '../calls/node-client.ts';

const TOO_MANY = statusOf(ErrorCode.TooManyRequests, '');

type Renewal = { reply: LeaseKeepAliveReply | undefined };

type Stream = {
  readonly call: Call<LeaseKeepAliveResponse>;
  /** Lease ids that have not been sent to the node. */
  queued: Ring<bigint>;
  /** Renewals sent to the node, oldest first. Responses go out in this order. */
  readonly sent: Ring<Renewal>;
  isHalfClosed: boolean;
};

/** The keep-alive streams of one gateway thread. */
export class KeepAlives {
  readonly #node: NodeClient;
  /** Streams with queued renewals, in the order of their turns. */
  readonly #roundRobin: Ring<Stream> = new Ring();
  #queuedCount = 0;
  #inFlightCount = 0;
  #isSending = false;

  constructor(node: NodeClient) {
    this.#node = node;
  }

  /** Serves a stream. After a half-close, the last response ends it. */
  open(call: Call<LeaseKeepAliveResponse>): Receiver<LeaseKeepAliveRequest> {
    const stream: Stream = { call, queued: new Ring(), sent: new Ring(), isHalfClosed: false };
    return {
      onMessage: ({ ID: id }) => this.#add(stream, id),
      onHalfClose: () => {
        stream.isHalfClosed = true;
        this.#respond(stream);
      },
    };
  }

  #add(stream: Stream, id: bigint): void {
    const hasCapacity = this.#inFlightCount < RENEWALS_IN_FLIGHT_MAX;
    if (hasCapacity && this.#roundRobin.count === 0) return this.#send(stream, id);
    if (stream.queued.count === 0) this.#roundRobin.push(stream);
    stream.queued.push(id);
    this.#queuedCount += 1;
    if (this.#queuedCount + this.#inFlightCount > RENEWALS_WAITING_MAX) this.#endLongest();
    this.#sendQueued();
  }

  #endLongest(): void {
    let longest = this.#roundRobin.peek()!;
    for (let slot = 1; slot < this.#roundRobin.count; slot += 1) {
      const stream = this.#roundRobin.at(slot)!;
      if (stream.queued.count > longest.queued.count) longest = stream;
    }
    this.#dropQueued(longest);
    longest.call.end(TOO_MANY);
  }

  #dropQueued(stream: Stream): void {
    this.#queuedCount -= stream.queued.count;
    stream.queued = new Ring(); // a ring never shrinks
  }

  #sendQueued(): void {
    if (this.#isSending) return; // a renewal can fail synchronously
    this.#isSending = true;
    while (this.#inFlightCount < RENEWALS_IN_FLIGHT_MAX && this.#roundRobin.count > 0) {
      const stream = this.#roundRobin.shift()!;
      if (stream.call.isEnded) this.#dropQueued(stream);
      const id = stream.queued.shift();
      if (id === undefined) continue;
      this.#queuedCount -= 1;
      if (stream.queued.count > 0) this.#roundRobin.push(stream);
      else this.#dropQueued(stream);
      this.#send(stream, id);
    }
    this.#isSending = false;
  }

  #send(stream: Stream, id: bigint): void {
    const renewal: Renewal = { reply: undefined };
    stream.sent.push(renewal);
    this.#inFlightCount += 1;
    this.#node.send(
      { type: FrameType.LeaseKeepAlive, body: { id } },
      (reply) => {
        renewal.reply = reply;
        this.#respond(stream);
        this.#onSettled();
      },
      (error) => {
        failCall(stream.call, error);
        this.#onSettled();
      },
      stream.call,
    );
  }

  #onSettled(): void {
    this.#inFlightCount -= 1;
    this.#sendQueued();
  }

  #respond({ call, queued, sent, isHalfClosed }: Stream): void {
    for (let reply = sent.peek()?.reply; reply !== undefined; reply = sent.peek()?.reply) {
      sent.shift();
      call.send({ header: this.#node.header(reply), ID: reply.id, TTL: reply.ttlSeconds });
    }
    if (isHalfClosed && sent.count === 0 && queued.count === 0) call.end(OK);
  }
}
