/** Reads a key's uncompacted history with a watch from the oldest available revision. */

import { callGateway, getJson, type Pair, type RangeResponse } from '../api-client.ts';
import { CompactedError, watch } from '../watch.ts';

/** Maximum changes kept, and total characters of their values. */
const CHANGES_MAX = 50;
const CHARACTERS_MAX = 16 * 1024 * 1024;

/** One change to a key. */
export type Change = {
  readonly revision: string;
  /** When it was written, in Unix milliseconds, if that is known. */
  readonly timeMs?: number | undefined;
  /** Undefined for a deletion. */
  readonly pair: Pair | undefined;
};

/**
 * Returns a key's most recent changes, newest first.
 *
 * @param key in base64
 */
export async function readHistory(key: string): Promise<readonly Change[]> {
  let oldest = '1';
  for (;;) {
    try {
      const first = oldest === '1' ? undefined : await readAt(key, oldest);
      const start_revision = oldest === '1' ? oldest : String(Number(oldest) + 1);
      return await withTimes(await readFrom(key, start_revision, first));
    } catch (cause) {
      // A compaction may happen during the read.
      if (!(cause instanceof CompactedError)) throw cause;
      oldest = cause.revision;
    }
  }
}

async function readAt(key: string, revision: string): Promise<Pair | undefined> {
  const { kvs = [] } = await callGateway<RangeResponse>('kv/range', { key, revision });
  return kvs[0];
}

async function readFrom(
  key: string,
  start_revision: string,
  first: Pair | undefined,
): Promise<readonly Change[]> {
  const changes: Change[] =
    first === undefined ? [] : [{ revision: first.mod_revision, pair: first }];
  let characters = lengthOf(first);
  const done = new AbortController();
  await watch(
    { key, start_revision },
    (events) => {
      for (const { type, kv } of events) {
        const pair = type === undefined ? kv : undefined;
        changes.push({ revision: kv.mod_revision, pair });
        characters += lengthOf(pair);
        while (
          changes.length > CHANGES_MAX ||
          (characters > CHARACTERS_MAX && changes.length > 1)
        ) {
          characters -= lengthOf(changes.shift()!.pair);
        }
      }
    },
    done.signal,
    () => done.abort(),
  ).catch((cause: Error) => {
    if (!done.signal.aborted) throw cause;
  });
  return changes.reverse();
}

function lengthOf(pair: Pair | undefined): number {
  return pair?.value?.length ?? 0;
}

/** Adds the times. The history is shown without them if they cannot be read. */
async function withTimes(changes: readonly Change[]): Promise<readonly Change[]> {
  if (changes.length === 0) return changes;
  const revisions = changes.map(({ revision }) => revision).join();
  const times = await getJson<number[]>(`times?revisions=${revisions}`).catch(() => []);
  return changes.map((change, slot) => ({ ...change, timeMs: times[slot] || undefined }));
}
