/** Transforms what a watch yields. */

import type { WatchEvents, Watcher } from '../../../include/client.ts';

/** Returns a watch that yields the converted batches of `watcher`. */
export function mapWatcher(
  watcher: Watcher,
  convert: (batch: WatchEvents) => WatchEvents,
  onError?: (error: unknown) => never,
): Watcher {
  const close = (): Promise<void> => watcher.close();
  const convertResult = (result: IteratorResult<WatchEvents>): IteratorResult<WatchEvents> =>
    result.done ? result : { done: false, value: convert(result.value) };
  return {
    created: watcher.created,
    progress: () => watcher.progress(),
    close,
    [Symbol.asyncDispose]: close,
    [Symbol.asyncIterator]: () => {
      const batches = watcher[Symbol.asyncIterator]();
      return {
        next: () => batches.next().then(convertResult, onError),
        return: async () => {
          await close();
          return { done: true, value: undefined };
        },
      };
    },
  };
}
