/** `GET /ui/load` reports the gateway's top callers and most-watched keys, computed on demand. */

import type { LoadView, NamedCount } from '../../../include/dashboard.ts';
import { FrameType } from '../../../include/rpc.ts';
import type { CallerSampler } from '../calls/caller-sampler.ts';
import type { NodeClient } from '../calls/node-client.ts';
import type { Exchange } from '../http/exchange.ts';
import type { Siblings } from '../threads/siblings.ts';
import type { WatchStreams } from '../v3/watch.ts';
import { respondJson } from './respond-json.ts';

/** Number of top callers and top keys in the response. */
const TOP_MAX = 10;

/** Entries that each thread contributes: enough to include those that rank high overall. */
const SHARED_MAX = 1_000;

/** Creates the handler. The caller must have permission to read the node's metrics. */
export function createLoadPage(
  node: NodeClient,
  callers: CallerSampler,
  streams: WatchStreams,
  siblings: Siblings,
): (exchange: Exchange) => void {
  const collectAll = siblings.share('load', () => ({
    callers: topOf(callers.counts(), SHARED_MAX),
    watches: topOf(addUp(watchesOf(streams)), SHARED_MAX),
  }));
  return (exchange) =>
    void respondJson(exchange, async (caller): Promise<LoadView> => {
      await node.requestLocal({ type: FrameType.Metrics }, undefined, caller);
      const all = await collectAll();
      return {
        callers: topOf(addUp(all.flatMap((each) => each.callers)), TOP_MAX),
        watches: topOf(addUp(all.flatMap((each) => each.watches)), TOP_MAX),
      };
    });
}

/** Yields watched keys one at a time, since there can be a million. */
function* watchesOf(streams: WatchStreams): Generator<NamedCount, void> {
  for (const stream of streams) {
    for (const key of stream.watchedKeys()) yield { name: key.toString('base64'), count: 1 };
  }
}

function addUp(shares: Iterable<NamedCount>): ReadonlyMap<string, number> {
  const sums = new Map<string, number>();
  for (const { name, count } of shares) sums.set(name, (sums.get(name) ?? 0) + count);
  return sums;
}

function topOf(counts: ReadonlyMap<string, number>, max: number): readonly NamedCount[] {
  const shares = [...counts].map(([name, count]) => ({ name, count }));
  return shares.sort((a, b) => b.count - a.count).slice(0, max);
}
