/**
 * Watches in etcd's v2 API. `?wait=true` returns one event, and `&stream=true` returns all that
 * follow. The response headers are sent immediately and carry the index at which the watch began.
 *
 * A stream is a sequence of waits on the node. Each starts once the client has read enough, so a
 * slow client uses no extra memory and catches up from the event history. A wait ends when its
 * client disconnects.
 */

import { V2_WAIT_EVENTS_MAX, type V2Event, type V2WaitRequest } from '../../../include/kvstore.ts';
import type { ForwardedPrincipal, V2Reply } from '../../../include/rpc.ts';
import { V2Wait, type V2WaitSink } from '../../client/operations/v2-wait.ts';
import type { NodeClient } from '../calls/node-client.ts';
import type { PendingRequests } from '../calls/pending-requests.ts';
import type { Exchange } from '../http/exchange.ts';
import { keysErrorOf, keysHeaders, respondKeysError } from './errors.ts';
import { showEvent } from './event-json.ts';
import type { StoreCounts } from './stats.ts';

/** The context of a v2 watch request. */
export type WaitCall = {
  readonly node: NodeClient;
  readonly exchange: Exchange;
  readonly pendingRequests: PendingRequests;
  readonly principal: ForwardedPrincipal | undefined;
  /** The value of the `x-etcd-cluster-id` response header. */
  readonly clusterId: string;
  readonly isStream: boolean;
  readonly counts: StoreCounts;
};

/** The path to watch and the index to start from. */
export type WaitTarget = Pick<V2WaitRequest, 'path' | 'isRecursive' | 'fromIndex'>;

/** Starts a watch. */
export function startWait(call: WaitCall, target: WaitTarget): void {
  const { exchange, clusterId } = call;
  let hasHead = false;
  const begin = ({ index, logIndex, term }: V2Reply): void => {
    hasHead = true;
    exchange.respond(200, keysHeaders(clusterId, index, logIndex, term));
  };
  wait(call, target, {
    onWaiting: (reply) => {
      begin(reply);
      // Flush the headers, so the client knows that the watch is active before any event.
      exchange.write('');
    },
    onResponse: (reply) => {
      const { refusal, index } = reply;
      if (hasHead) return writeEvents(call, target, reply);
      if (refusal !== undefined)
        return respondKeysError(exchange, clusterId, { ...refusal, index });
      begin(reply);
      writeEvents(call, target, reply);
    },
    onFailed: (error) => {
      if (hasHead) exchange.end();
      else respondKeysError(exchange, clusterId, keysErrorOf(error));
    },
  });
}

/** Writes the events, then continues the stream or ends the response. */
function writeEvents(call: WaitCall, target: WaitTarget, { refusal, events }: V2Reply): void {
  const { exchange, isStream } = call;
  for (const event of events) {
    const line = showEvent(event);
    exchange.write(typeof line === 'string' ? line : line.join(''));
  }
  const last = events.at(-1);
  // If the history was cleared, the client gets that error on its next request.
  if (!isStream || refusal !== undefined || last === undefined) return exchange.end();
  whenDrained(exchange, () => waitOn(call, { ...target, fromIndex: indexOf(last) + 1 }));
}

/** Waits for the next events of a stream. */
function waitOn(call: WaitCall, target: WaitTarget): void {
  wait(call, target, {
    onWaiting: () => {},
    onResponse: (reply) => writeEvents(call, target, reply),
    onFailed: () => call.exchange.end(),
  });
}

function wait(
  { node, exchange, principal, pendingRequests, isStream, counts }: WaitCall,
  target: WaitTarget,
  { onWaiting, onResponse, onFailed }: V2WaitSink,
): void {
  if (pendingRequests.isEnded) return;
  counts.waitsCount += 1;
  const settled = (): boolean => {
    counts.waitsCount -= 1;
    pendingRequests.delete(abort);
    return !pendingRequests.isEnded;
  };
  const wait = new V2Wait({
    router: node.channel,
    request: { ...target, eventsMax: isStream ? V2_WAIT_EVENTS_MAX : 1 },
    principal,
    connectionId: exchange.outbox.connectionId,
    sink: {
      onWaiting,
      onResponse: (reply) => {
        if (settled()) onResponse(reply);
      },
      onFailed: (error) => {
        if (settled()) onFailed(error);
      },
    },
  });
  const abort = (): void => {
    counts.waitsCount -= 1;
    wait.end();
  };
  pendingRequests.add(abort);
  wait.start();
}

/** Calls `resume` once the client's backlog is small enough. */
function whenDrained(exchange: Exchange, resume: () => void): void {
  const { listener, outbox } = exchange;
  if (listener === undefined || exchange.queuedBytes <= outbox.all.streamBytesMax) return resume();
  const onDrain = (): void => {
    exchange.listener = listener;
    resume();
  };
  exchange.listener = { ...listener, onDrain };
}

/** Returns the index at which an event occurred. */
function indexOf({ node }: V2Event): number {
  return node.modifiedIndex;
}
