/**
 * Reads the rows of a folder's table: the keys under a prefix, sorted and optionally filtered. The
 * node sorts, so the order covers all keys and not only those shown. etcd's API has no substring
 * search, so a search reads the key names page by page.
 */

import { fromBase64, type Pair, type RangeResponse, readGateway, toBase64 } from '../api-client.ts';
import { keyContains } from '../key-text.ts';
import { rangeOf } from './folder.ts';
import { previewOf } from './preview.ts';

/** The columns by which a table can be sorted. */
export const SORTS = ['key', 'version', 'created', 'modified'] as const;
export type Sort = (typeof SORTS)[number];

/** The keys to list and their order. */
export type Listing = {
  readonly prefix: Uint8Array;
  /** Text that a key must contain, in either case. Empty for all keys. */
  readonly search: string;
  readonly sort: Sort;
  readonly isDescending: boolean;
};

/** Keys without their values. */
export type Rows = {
  readonly pairs: readonly Pair[];
  /** True if further keys match. */
  readonly hasMore: boolean;
};

/** Maximum rows of a table. */
export const ROWS_MAX = 1_000;

/** Keys per request of a search. */
const SEARCH_PAGE = 5_000;

/** Values per request for previews, and the base64 characters after which no more are read. */
const PREVIEW_BATCH = 10;
const PREVIEW_CHARACTERS_MAX = 4 * 1024 * 1024;

const TARGETS = { key: 'KEY', version: 'VERSION', created: 'CREATE', modified: 'MOD' } as const;
const FIELDS = {
  version: 'version',
  created: 'create_revision',
  modified: 'mod_revision',
} as const;

/** Reads a listing's first ROWS_MAX keys. @param onProgress receives the keys searched so far */
export async function readRows(
  listing: Listing,
  signal: AbortSignal,
  onProgress: (searchedCount: number) => void,
): Promise<Rows> {
  const { prefix, search, sort, isDescending } = listing;
  if (search === '') {
    const order = { sort_target: TARGETS[sort], sort_order: isDescending ? 'DESCEND' : 'ASCEND' };
    const request = { ...rangeOf(prefix), ...order, limit: ROWS_MAX, keys_only: true };
    const { kvs = [], more } = await readGateway<RangeResponse>('kv/range', request, signal);
    return { pairs: kvs, hasMore: more === true };
  }
  // Keep only the matches that come first in the order, so that memory stays bounded.
  let ascending: Pair[] = [];
  let matchCount = 0;
  for await (const matches of searchKeys(prefix, search, signal, onProgress)) {
    matchCount += matches.length;
    ascending.push(...matches);
    if (sort !== 'key') ascending.sort((a, b) => Number(a[FIELDS[sort]]) - Number(b[FIELDS[sort]]));
    ascending = isDescending ? ascending.slice(-ROWS_MAX) : ascending.slice(0, ROWS_MAX);
    if (sort === 'key' && !isDescending && matchCount > ROWS_MAX) break;
  }
  return { pairs: isDescending ? ascending.reverse() : ascending, hasMore: matchCount > ROWS_MAX };
}

/** Yields the keys under a prefix whose name contains `search`, in batches, by key. */
export async function* searchKeys(
  prefix: Uint8Array,
  search: string,
  signal: AbortSignal,
  onProgress: (searchedCount: number) => void = () => {},
): AsyncGenerator<readonly Pair[]> {
  const request = { ...rangeOf(prefix), limit: SEARCH_PAGE, keys_only: true };
  // Every key contains the prefix, so a part of that counts only in the rest of a name.
  const skippedBytes = keyContains(prefix, search) ? prefix.length : 0;
  const isMatch = (key: Uint8Array): boolean =>
    keyContains(key.length > skippedBytes ? key.subarray(skippedBytes) : key, search);
  for (let searchedCount = SEARCH_PAGE; ; searchedCount += SEARCH_PAGE) {
    const { kvs = [], more } = await readGateway<RangeResponse>('kv/range', request, signal);
    yield kvs.filter(({ key }) => isMatch(fromBase64(key)));
    const last = kvs.at(-1);
    if (more !== true || last === undefined) return;
    request.key = toBase64(Uint8Array.from([...fromBase64(last.key), 0]));
    onProgress(searchedCount);
  }
}

/** Returns previews of the pairs' values by key. It stops early if the values are large. */
export async function readPreviews(
  pairs: readonly Pair[],
  signal: AbortSignal,
): Promise<ReadonlyMap<string, string>> {
  type Response = { readonly responses?: readonly { readonly response_range: RangeResponse }[] };
  const previews = new Map<string, string>();
  let characters = 0;
  for (let at = 0; at < pairs.length && characters < PREVIEW_CHARACTERS_MAX; at += PREVIEW_BATCH) {
    const batch = pairs.slice(at, at + PREVIEW_BATCH);
    const success = batch.map(({ key }) => ({ request_range: { key } }));
    const { responses = [] } = await readGateway<Response>('kv/txn', { success }, signal);
    for (const pair of responses.flatMap(({ response_range }) => response_range.kvs ?? [])) {
      previews.set(pair.key, previewOf(pair));
      characters += pair.value?.length ?? 0;
    }
  }
  return previews;
}
