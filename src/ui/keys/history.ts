/**
 * Reads a key's uncompacted history with a watch from the oldest available revision. The node's
 * samples of the last hour give the approximate time of a revision.
 */

import type { ActivitySample } from '../../../include/dashboard.ts';
import { callGateway, type Pair, type RangeResponse } from '../api-client.ts';
import { showTime } from '../format.ts';
import { CompactedError, watch } from '../watch.ts';

/** Maximum changes kept, and total characters of their values. */
const CHANGES_MAX = 50;
const CHARACTERS_MAX = 16 * 1024 * 1024;

/** One change to a key. */
export type Change = {
  readonly revision: string;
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
      return await readFrom(key, start_revision, first);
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

/**
 * Describes when a revision was written, from the node's periodic samples. Returns an empty string
 * if that is unknown.
 *
 * @param past oldest first
 */
export function describeRevisionTime(revision: number, past: readonly ActivitySample[]): string {
  const known = past.filter((work) => work.revision !== undefined);
  const after = known.findIndex((work) => work.revision! >= revision);
  if (known.length === 0) return '';
  if (after < 0) return `after ${showTime(known.at(-1)!.atSeconds)}`;
  const until = showTime(known[after]!.atSeconds);
  return after === 0 ? `before ${until}` : `${showTime(known[after - 1]!.atSeconds)} to ${until}`;
}
