/**
 * Watches in etcd's v2 API. `?wait=true` returns one event, and `&stream=true` returns all that
 * follow. The response headers are sent immediately and carry the index at which the watch began.
 *
 * A stream is a sequence of waits on the node. Each starts once the client has read enough, so a
 * slow client uses no extra memory and catches up from the event history. A wait ends when its
 * client disconnects.
 */

import { STREAM_QUEUED_BYTES_MAX } from '../../../include/gateway.ts';
import { V2_WAIT_EVENTS_MAX, type V2Event, type V2WaitRequest } from '../../../include/kvstore.ts';
import type { SpokenFor, V2Reply } from '../../../include/rpc.ts';
import { V2Wait, type V2WaitSink } from '../../client/operations/v2-wait.ts';
import type { Asks } from '../calls/asks.ts';
import type { NodeClient } from '../calls/node-client.ts';
import { CORS_HEADERS, type Exchange } from '../http/exchange.ts';
import { showEvent } from './event-json.ts';
import { keysHeaders, refusalOf, refuseKeys } from './refusals.ts';
import type { StoreCounts } from './stats.ts';

/** The context of a v2 watch request. */
export type WaitCall = {
  readonly node: NodeClient;
  readonly exchange: Exchange;
  readonly asks: Asks;
  readonly asker: SpokenFor | undefined;
  /** The value of the `x-etcd-cluster-id` response header. */
  readonly clusterId: string;
  readonly isStream: boolean;
  readonly counts: StoreCounts;
};

/** The path to watch and the index to start from. */
export type Awaited = Pick<V2WaitRequest, 'path' | 'isRecursive' | 'fromIndex'>;

/** Starts a watch. */
export function startWait(call: WaitCall, awaited: Awaited): void {
  const { exchange, clusterId } = call;
  let hasHead = false;
  const begin = ({ index, logIndex, term }: V2Reply): void => {
    hasHead = true;
    exchange.respond(200, { ...CORS_HEADERS, ...keysHeaders(clusterId, index, logIndex, term) });
  };
  wait(call, awaited, {
    onWaiting: (reply) => {
      begin(reply);
      // Flush the headers, so the client knows that the watch is active before any event.
      exchange.write('');
    },
    onAnswer: (reply) => {
      const { refusal, index } = reply;
      if (hasHead) return tell(call, awaited, reply);
      if (refusal !== undefined) return refuseKeys(exchange, clusterId, { ...refusal, index });
      begin(reply);
      tell(call, awaited, reply);
    },
    onFailed: (error) => {
      if (hasHead) exchange.end();
      else refuseKeys(exchange, clusterId, refusalOf(error));
    },
  });
}

/** Writes the events, then continues the stream or ends the response. */
function tell(call: WaitCall, awaited: Awaited, { refusal, events }: V2Reply): void {
  const { exchange, isStream } = call;
  for (const event of events) exchange.write(showEvent(event));
  const last = events.at(-1);
  // If the history was cleared, the client gets that error on its next request.
  if (!isStream || refusal !== undefined || last === undefined) return exchange.end();
  whenRead(exchange, () => waitOn(call, { ...awaited, fromIndex: indexOf(last) + 1 }));
}

/** Waits for the next events of a stream. */
function waitOn(call: WaitCall, awaited: Awaited): void {
  wait(call, awaited, {
    onWaiting: () => {},
    onAnswer: (reply) => tell(call, awaited, reply),
    onFailed: () => call.exchange.end(),
  });
}

function wait(
  { node, asker, asks, isStream, counts }: WaitCall,
  awaited: Awaited,
  { onWaiting, onAnswer, onFailed }: V2WaitSink,
): void {
  if (asks.isEnded) return;
  counts.waitsCount += 1;
  const settled = (): boolean => {
    counts.waitsCount -= 1;
    asks.delete(takeBack);
    return !asks.isEnded;
  };
  const wait = new V2Wait({
    router: node.router,
    request: { ...awaited, eventsMax: isStream ? V2_WAIT_EVENTS_MAX : 1 },
    asker,
    drawWatchId: node.drawWatchId,
    sink: {
      onWaiting,
      onAnswer: (reply) => {
        if (settled()) onAnswer(reply);
      },
      onFailed: (error) => {
        if (settled()) onFailed(error);
      },
    },
  });
  const takeBack = (): void => {
    counts.waitsCount -= 1;
    wait.end();
  };
  asks.add(takeBack);
  wait.start();
}

/** Calls `goOn` once the client's backlog is small enough. */
function whenRead(exchange: Exchange, goOn: () => void): void {
  const { listener } = exchange;
  if (listener === undefined || exchange.queuedBytes < STREAM_QUEUED_BYTES_MAX) return goOn();
  const onDrain = (): void => {
    exchange.listener = listener;
    goOn();
  };
  exchange.listener = { ...listener, onDrain };
}

/** Returns the index at which an event occurred. */
function indexOf({ node }: V2Event): number {
  return node.modifiedIndex;
}
