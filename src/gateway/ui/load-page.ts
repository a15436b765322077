/** `GET /ui/load` reports the gateway's top callers and most-watched keys, computed on demand. */

import type { LoadView, Share } from '../../../include/dashboard.ts';
import { FrameType } from '../../../include/rpc.ts';
import type { Callers } from '../calls/callers.ts';
import type { NodeClient } from '../calls/node-client.ts';
import type { Exchange } from '../http/exchange.ts';
import type { Siblings } from '../threads/siblings.ts';
import type { WatchStreams } from '../v3/watch.ts';
import { answerJson } from './answer-json.ts';

/** Number of top callers and top keys in the response. */
const TOLD_MAX = 10;

/** Entries that each thread contributes: enough to include those that rank high overall. */
const SHARED_MAX = 1_000;

/** Creates the handler. The caller must have permission to read the node's metrics. */
export function createLoadPage(
  node: NodeClient,
  callers: Callers,
  streams: WatchStreams,
  siblings: Siblings,
): (exchange: Exchange) => void {
  const askAll = siblings.share('load', () => ({
    callers: mostOf(callers.counts(), SHARED_MAX),
    watches: mostOf(addUp(watchesOf(streams)), SHARED_MAX),
  }));
  return (exchange) =>
    void answerJson(exchange, async (by): Promise<LoadView> => {
      await node.askOwn({ type: FrameType.Metrics }, undefined, by);
      const all = await askAll();
      return {
        callers: mostOf(addUp(all.flatMap((each) => each.callers)), TOLD_MAX),
        watches: mostOf(addUp(all.flatMap((each) => each.watches)), TOLD_MAX),
      };
    });
}

/** Yields watched keys one at a time, since there can be a million. */
function* watchesOf(streams: WatchStreams): Generator<Share, void> {
  for (const stream of streams) {
    for (const key of stream.watchedKeys()) yield { name: key.toString('base64'), count: 1 };
  }
}

function addUp(shares: Iterable<Share>): ReadonlyMap<string, number> {
  const sums = new Map<string, number>();
  for (const { name, count } of shares) sums.set(name, (sums.get(name) ?? 0) + count);
  return sums;
}

function mostOf(counts: ReadonlyMap<string, number>, max: number): readonly Share[] {
  const shares = [...counts].map(([name, count]) => ({ name, count }));
  return shares.sort((a, b) => b.count - a.count).slice(0, max);
}
