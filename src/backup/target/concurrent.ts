/** Overlaps requests to a target, because a timeline has thousands of small files. */

import { CONCURRENT_REQUESTS_MAX } from '../../base/request-each.ts';
import { type Listed, readAll, type Target } from './target.ts';

/** The total size of the files that are fetched ahead. A larger file is streamed in its turn. */
export const AHEAD_BYTES_MAX = 8 * 1024 * 1024;

/** Returns a view of a target that fetches `files` ahead while they are read in that order. */
export function fetchingAhead(
  target: Target,
  files: readonly Listed[],
): Pick<Target, 'url' | 'get'> {
  const small = files.filter(({ sizeBytes }) => sizeBytes <= AHEAD_BYTES_MAX);
  /** The content of the files from `readCount` on. */
  const ahead: Promise<Buffer | undefined>[] = [];
  let aheadBytes = 0;
  let readCount = 0;
  const fetchMore = (): void => {
    const wanted = small.slice(readCount + ahead.length, readCount + CONCURRENT_REQUESTS_MAX);
    for (const { name, sizeBytes } of wanted) {
      if (aheadBytes + sizeBytes > AHEAD_BYTES_MAX) return;
      aheadBytes += sizeBytes;
      // A file that fails, or exceeds its listed size, is requested again in its turn.
      ahead.push(readAll(target.get(name), sizeBytes, name).catch(() => undefined));
    }
  };
  return {
    url: target.url,
    async *get(name) {
      const next = small[readCount];
      if (name !== next?.name) return yield* target.get(name);
      fetchMore();
      aheadBytes -= next.sizeBytes;
      readCount += 1;
      const content = await ahead.shift();
      if (content === undefined) yield* target.get(name);
      else yield content;
    },
  };
}
