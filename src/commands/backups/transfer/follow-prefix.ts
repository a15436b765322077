/**
 * Watches a prefix, also across a compaction that has removed only changes of other keys.
 *
 * A watch resumes after its last event, so on a quiet prefix a reconnect can find that revision
 * compacted. If no key is newer at the compacted revision, none was put. If there are also as many
 * keys as before, none was deleted. The watch then continues from there. It misses only keys that
 * were both created and deleted in between. All this holds only within one history.
 */

import { type Client, type RangeOptions, WatchError } from '../../../../include/client.ts';
import { ErrorCode } from '../../../../include/errors.ts';
import { EventKind, type WatchEvent } from '../../../../include/kvstore.ts';
import { hasCode } from '../../../base/errors.ts';
import { type RetryOptions, retryTransient } from '../../line/retry.ts';

/**
 * Yields the events from `startRevision` on, until `signal` aborts.
 *
 * @param retrying its signal must abort when the source's history ends
 * @param copy runs once the watch is open, and returns the highest mod revision that it has read
 * @throws WatchError
 */
export async function* followPrefix(
  source: Client,
  prefix: Buffer,
  startRevision: number,
  retrying: RetryOptions,
  copy: () => Promise<number>,
): AsyncGenerator<readonly WatchEvent[]> {
  const { signal } = retrying;
  /** Resolves with undefined if the source does not have the revision. */
  const read = (options: RangeOptions) =>
    retryTransient(retrying, () =>
      source.range(prefix, { ...options, prefix: true, signal }),
    ).catch((error: unknown) => {
      if (hasCode(error, ErrorCode.Compacted) || hasCode(error, ErrorCode.FutureRevision)) return;
      throw error;
    });
  // Revision 1 is the empty store.
  let keyCount = (await read({ revision: Math.max(1, startRevision - 1), countOnly: true }))?.count;
  let copiedRevision: number | undefined;
  let revision = 0;
  for (let next = startRevision; ; ) {
    const watcher = source.watch(prefix, { prefix: true, startRevision: next, signal });
    try {
      await watcher.created.finally(() => signal.throwIfAborted());
      copiedRevision ??= await copy();
      for await (const { revision: last, events } of watcher) {
        if (keyCount !== undefined) for (const event of events) keyCount += keysAddedBy(event);
        next = last + 1;
        yield events;
      }
      return;
    } catch (error) {
      if (!(error instanceof WatchError) || keyCount === undefined) throw error;
      // The copy may hold a key whose creation and deletion the watch has both missed.
      if (next <= (copiedRevision ?? 0)) throw error;
      if (error.compactRevision <= revision) throw error; // another attempt would end the same way
      revision = error.compactRevision;
      const then = await read({ revision, minModRevision: next, keysOnly: true, limit: 1 });
      // After a further compaction, the same watch fails again and names the new revision.
      if (then === undefined) continue;
      if (then.kvs.length > 0 || then.count !== keyCount) throw error;
      next = revision + 1;
    } finally {
      await watcher.close();
    }
  }
}

function keysAddedBy({ kind, kv }: WatchEvent): number {
  if (kind === EventKind.Delete) return -1;
  return kv.version === 1 ? 1 : 0;
}
