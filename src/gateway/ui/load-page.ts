/** `GET /ui/load` reports the node's top callers and most-watched keys, computed on demand. */

import type { LoadView, NamedCount } from '../../../include/dashboard.ts';
import { FrameType } from '../../../include/rpc.ts';
import { clientsRequest } from '../../client/requests/client-requests.ts';
import type { NodeClient } from '../calls/node-client.ts';
import type { Exchange } from '../http/exchange.ts';
import type { Siblings } from '../threads/siblings.ts';
import type { WatchStreams } from '../v3/watch.ts';
import { respondJson } from './respond-json.ts';

/** Number of top callers and top keys in the response. */
const TOP_MAX = 10;

/** Entries that each thread contributes: enough to include those that rank high overall. */
const SHARED_MAX = 1_000;

const OWN_LOAD = { ...clientsRequest({ parts: ['load'], limit: TOP_MAX }).body, isLocal: true };

/** Creates the handler. The caller must have permission to read the node's metrics. */
export function createLoadPage(
  node: NodeClient,
  streams: WatchStreams,
  siblings: Siblings,
): (exchange: Exchange) => void {
  const collectAll = siblings.share('load', () => topOf(watchesOf(streams), SHARED_MAX));
  return (exchange) =>
    void respondJson(exchange, async (caller): Promise<LoadView> => {
      await node.requestLocal({ type: FrameType.Activity }, undefined, caller);
      const { addresses } = await node.requestLocal({ type: FrameType.Clients, body: OWN_LOAD });
      const callers = addresses.map(({ address, reads, writes }) => ({
        name: address,
        count: Math.ceil(reads + writes),
      }));
      const watches = (await collectAll()).flat();
      return { callers: topOf(callers, TOP_MAX), watches: topOf(watches, TOP_MAX) };
    });
}

/** Yields watched keys one at a time, since there can be a million. */
function* watchesOf(streams: WatchStreams): Generator<NamedCount, void> {
  for (const stream of streams) {
    for (const key of stream.watchedKeys()) yield { name: key.toString('base64'), count: 1 };
  }
}

/** Adds up the counts of each name, and returns the highest. */
function topOf(counts: Iterable<NamedCount>, max: number): readonly NamedCount[] {
  const sums = new Map<string, number>();
  for (const { name, count } of counts) sums.set(name, (sums.get(name) ?? 0) + count);
  const totals = [...sums].map(([name, count]) => ({ name, count }));
  return totals.sort((a, b) => b.count - a.count).slice(0, max);
}
