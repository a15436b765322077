/**
 * Reads the history of a key: its value at the oldest retained revision, then every change up to
 * now.
 *
 * The changes come from a watch that starts at the oldest revision. The client learns that revision
 * when the node cancels a watch that starts before it. If a compaction overtakes the read before
 * any entry has been yielded, the read starts again.
 */

import {
  type Bytes,
  type CallOptions,
  type HistoryEntry,
  WatchError,
  type Watcher,
  type WatchOptions,
} from '../../../include/client.ts';
import { EventKind, type KeyValue } from '../../../include/kvstore.ts';
import { ErrorCode, FrameType } from '../../../include/rpc.ts';
import type { Clock } from '../../base/clock.ts';
import { hasCode } from '../../base/errors.ts';
import { rangeRequest } from '../requests/key-requests.ts';
import type { SendRequest } from '../routing/send-request.ts';

/** The client components needed to read a history. */
export type HistorySource = {
  readonly send: SendRequest;
  readonly watch: (key: Bytes, options: WatchOptions) => Watcher;
  readonly clock: Clock;
};

/** Delay before requesting progress again from a lagging node. */
const PROGRESS_RETRY_MS = 20;

/** Maximum number of restarts caused by compaction before the error is thrown. */
const RESTARTS_MAX = 8;

/** Yields every uncompacted revision of a key, oldest first, up to the current revision. */
export async function* readHistory(
  source: HistorySource,
  key: Bytes,
  options: CallOptions,
): AsyncGenerator<HistoryEntry> {
  const end = (await readAt(source, key, options, 0)).revision;
  let oldest = 0;
  for (let restartCount = 0; ; restartCount += 1) {
    let hasYielded = false;
    try {
      for await (const entry of historyFrom(source, key, options, oldest, end)) {
        hasYielded = true;
        yield entry;
      }
      return;
    } catch (error) {
      const isCompacted = hasCode(error, ErrorCode.Compacted);
      if (error instanceof WatchError && error.cause !== undefined) throw error.cause;
      if (!isCompacted || hasYielded || restartCount >= RESTARTS_MAX) throw error;
      oldest = error instanceof WatchError ? error.compactRevision : 0;
    }
  }
}

/**
 * Yields the key's value at revision `oldest`, if it existed, and then its later changes.
 *
 * @param oldest 0 to start at the store's first revision
 */
async function* historyFrom(
  source: HistorySource,
  key: Bytes,
  options: CallOptions,
  oldest: number,
  end: number,
): AsyncGenerator<HistoryEntry> {
  const base = oldest === 0 ? undefined : (await readAt(source, key, options, oldest)).pair;
  let isBaseYielded = base === undefined;
  for await (const entry of changesUpTo(source, key, oldest + 1, end, options.signal)) {
    // Yield the base only once the watch has started, so that changes follow without a gap.
    if (!isBaseYielded && base !== undefined) yield entryOf(base);
    isBaseYielded = true;
    if (entry !== undefined) yield entry;
  }
}

/** Yields a key's changes in revisions `start` to `end`, and undefined for each empty batch. */
async function* changesUpTo(
  { watch, clock }: HistorySource,
  key: Bytes,
  start: number,
  end: number,
  signal: AbortSignal | undefined,
): AsyncGenerator<HistoryEntry | undefined> {
  const watcher = watch(key, { startRevision: start, progressNotify: true, signal });
  const requestProgress = (): void => {
    // The response arrives as an empty batch, and a failure ends the iteration.
    watcher.progress().catch(() => {});
  };
  requestProgress();
  for await (const { revision, events } of watcher) {
    if (events.length === 0) {
      yield undefined;
      if (revision < end) clock.after(PROGRESS_RETRY_MS, requestProgress);
    }
    for (const { kind, kv } of events) {
      if (kv.modRevision > end) return;
      if (kind === EventKind.Put) yield entryOf(kv);
      else yield { revision: kv.modRevision, kind: 'delete', kv: undefined };
    }
    if (revision >= end) return;
  }
  signal?.throwIfAborted();
}

async function readAt(
  source: HistorySource,
  key: Bytes,
  options: CallOptions,
  revision: number,
): Promise<{ readonly revision: number; readonly pair: KeyValue | undefined }> {
  const body = rangeRequest(key, { revision });
  const reply = await source.send(options, () => ({ type: FrameType.Range, body }));
  return { revision: reply.revision, pair: reply.kvs[0] };
}

function entryOf(kv: KeyValue): HistoryEntry {
  return { revision: kv.modRevision, kind: 'put', kv };
}
