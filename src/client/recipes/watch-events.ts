/**
 * Watch helpers for recipes. Each watches from just after a read until an event arrives or the
 * caller aborts. If the event may be in compacted history, the caller reads again. It does so too
 * while a limit on open watches is reached, so that the limit takes no lock or job away.
 */

import type { Bytes, Client, WatchOptions } from '../../../include/client.ts';
import type { WatchEvent } from '../../../include/kvstore.ts';
import { ErrorCode, type RangeReply } from '../../../include/rpc.ts';
import { onAbort } from '../../base/abort.ts';
import { hasCode } from '../../base/errors.ts';
import { pause, persist } from '../operations/retry.ts';

/** Milliseconds between the reads of a recipe that gets no watch. */
const POLL_MS = 1_000;

/** Watch options. `startRevision` is the revision of the preceding read plus one. */
export type WatchFrom = WatchOptions & { readonly startRevision: number };

/** One generation of a key. Deleting and re-creating the key starts a new generation. */
export type CreatedKey = { readonly key: Buffer; readonly createRevision: number };

/**
 * Yields batches of events from complete revisions. Ends when `signal` aborts. After a compaction,
 * a restore or a rejection for too many watches it ends too, and the caller must read again.
 */
export async function* watchEvents(
  client: Client,
  key: Bytes,
  options: WatchFrom,
  signal: AbortSignal | undefined,
): AsyncGenerator<readonly WatchEvent[], void> {
  if (signal?.aborted === true) return;
  const watcher = client.watch(key, options);
  const close = (): void => void watcher.close();
  const stopListening = signal && onAbort(signal, close);
  try {
    // `for await` would wait for the node to confirm the close, which an outage delays.
    const batches = watcher[Symbol.asyncIterator]();
    for (let next = await batches.next(); next.done !== true; next = await batches.next()) {
      if (next.value.events.length > 0) yield next.value.events;
    }
  } catch (error) {
    if (hasCode(error, ErrorCode.TooManyWatches)) {
      await pause(client, POLL_MS, signal).catch((cause: unknown) => {
        if (cause !== signal?.reason) throw cause;
      });
    } else if (!hasCode(error, ErrorCode.Compacted)) throw error;
  } finally {
    stopListening?.();
    close();
  }
}

/**
 * Waits for one event.
 *
 * @returns false if the event may have been missed; the caller must read again
 * @throws the reason of `signal` if it aborts
 */
export async function awaitEvent(
  client: Client,
  key: Bytes,
  options: WatchFrom,
  signal: AbortSignal | undefined,
): Promise<boolean> {
  for await (const _events of watchEvents(client, key, options, signal)) return true;
  signal?.throwIfAborted();
  return false;
}

/**
 * Waits until a key is deleted.
 *
 * @param knownRevision a revision at which the key existed
 * @throws the reason of `signal` if it aborts
 */
export async function awaitDeletion(
  client: Client,
  { key, createRevision }: CreatedKey,
  knownRevision: number,
  signal: AbortSignal | undefined,
): Promise<void> {
  let revision = knownRevision;
  while (!(await awaitEvent(client, key, deletionsAfter(revision), signal))) {
    const reply = await readKey(client, key, signal);
    if (reply.kvs[0]?.createRevision !== createRevision) return;
    revision = reply.revision;
  }
}

/** Reads a key without its value. Waits through an outage. */
export function readKey(
  client: Client,
  key: Bytes,
  signal: AbortSignal | undefined,
): Promise<RangeReply> {
  return persist(client, signal, () => client.range(key, { keysOnly: true, signal }));
}

/**
 * Yields a fresh read whenever the caller needs one, until `signal` aborts. Only the first read
 * fails in an outage.
 */
export async function* freshReads<T>(
  client: Client,
  signal: AbortSignal | undefined,
  read: () => Promise<T>,
): AsyncGenerator<T, void> {
  try {
    yield await read();
    for (;;) yield await persist(client, signal, read);
  } catch (error) {
    if (signal?.aborted !== true) throw error;
  }
}

/** Returns watch options for deletions after a revision. */
function deletionsAfter(revision: number): WatchFrom {
  return { startRevision: revision + 1, noPut: true };
}
