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
import { ErrorCode, FrameType, KvorumError } from '../../../include/rpc.ts';
import type { Clock } from '../../clock.ts';
import { rangeRequest } from '../requests/key-requests.ts';
import { type Ask, pickRange } from '../routing/ask.ts';

/** The client components needed to read a history. */
export type HistorySource = {
  readonly ask: Ask;
  readonly watch: (key: Bytes, options: WatchOptions) => Watcher;
  readonly clock: Clock;
};

/** Delay before requesting progress again from a lagging node. */
const BEHIND_PAUSE_MS = 20;

/** Maximum number of restarts caused by compaction before the error is thrown. */
const OVERTAKEN_MAX = 8;

/** Yields every uncompacted revision of a key, oldest first, up to the current revision. */
export async function* readHistory(
  source: HistorySource,
  key: Bytes,
  how: CallOptions,
): AsyncGenerator<HistoryEntry> {
  const end = (await readAt(source, key, how, 0)).revision;
  let oldest = 0;
  for (let overtakenCount = 0; ; overtakenCount += 1) {
    let hasTold = false;
    try {
      for await (const entry of historyFrom(source, key, how, oldest, end)) {
        hasTold = true;
        yield entry;
      }
      return;
    } catch (error) {
      const isOvertaken = error instanceof KvorumError && error.code === ErrorCode.Compacted;
      if (!isOvertaken || hasTold || overtakenCount >= OVERTAKEN_MAX) throw error;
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
  how: CallOptions,
  oldest: number,
  end: number,
): AsyncGenerator<HistoryEntry> {
  const base = oldest === 0 ? undefined : (await readAt(source, key, how, oldest)).pair;
  let isBaseTold = base === undefined;
  for await (const entry of changesUpTo(source, key, oldest + 1, end)) {
    // Yield the base only once the watch has started, so that changes follow without a gap.
    if (!isBaseTold && base !== undefined) yield entryOf(base);
    isBaseTold = true;
    if (entry !== undefined) yield entry;
  }
}

/** Yields a key's changes in revisions `start` to `end`, and undefined for each empty batch. */
async function* changesUpTo(
  { watch, clock }: HistorySource,
  key: Bytes,
  start: number,
  end: number,
): AsyncGenerator<HistoryEntry | undefined> {
  const watcher = watch(key, { startRevision: start, progressNotify: true });
  const askProgress = (): void => {
    // The response arrives as an empty batch, and a failure ends the iteration.
    watcher.progress().catch(() => {});
  };
  askProgress();
  for await (const { revision, events } of watcher) {
    if (events.length === 0) {
      yield undefined;
      if (revision < end) clock.after(BEHIND_PAUSE_MS, askProgress);
    }
    for (const { kind, kv } of events) {
      if (kv.modRevision > end) return;
      if (kind === EventKind.Put) yield entryOf(kv);
      else yield { revision: kv.modRevision, kind: 'delete', kv: undefined };
    }
    if (revision >= end) return;
  }
}

async function readAt(
  source: HistorySource,
  key: Bytes,
  how: CallOptions,
  revision: number,
): Promise<{ readonly revision: number; readonly pair: KeyValue | undefined }> {
  const body = rangeRequest(key, { revision });
  const reply = await source.ask(how, () => ({ type: FrameType.Range, body }), pickRange);
  return { revision: reply.revision, pair: reply.kvs[0] };
}

function entryOf(kv: KeyValue): HistoryEntry {
  return { revision: kv.modRevision, kind: 'put', kv };
}
