/**
 * The key browser's URLs. Keys are written in the notation of `showKey`, so any key has a link.
 *
 *   #keys?key=app/name     #keys?prefix=app/&search=web&sort=modified&order=desc&page=2
 *   #keys?v2=/dir/file     #keys?new=app/
 *
 * `tree=app/` in any of them narrows the tree to a prefix.
 */

import { readKey, showKey } from '../key-text.ts';
import { linkTo } from '../route.ts';
import { type Listing, SORTS } from './listing.ts';

/** The item that a URL opens. */
export type Open =
  | { readonly kind: 'key'; readonly path: Uint8Array }
  | {
      readonly kind: 'folder';
      readonly path: Uint8Array;
      readonly listing: Listing;
      readonly isTableRequested: boolean;
    }
  | { readonly kind: 'v2'; readonly path: string }
  | { readonly kind: 'new'; readonly path?: undefined; readonly prefix: Uint8Array };

/** Parses the query of a key browser URL. An empty one opens all keys. */
export function readKeysRoute(query: URLSearchParams): Open {
  const [key, v2, prefix] = [query.get('key'), query.get('v2'), query.get('new')];
  if (key) return { kind: 'key', path: readKey(key) };
  // A dot segment would make the browser request a path outside the v2 key space.
  if (v2?.startsWith('/') && !v2.split('/').includes('..')) return { kind: 'v2', path: v2 };
  if (prefix !== null) return { kind: 'new', prefix: readKey(prefix) };
  const listing: Listing = {
    prefix: readKey(query.get('prefix') ?? ''),
    search: query.get('search') ?? '',
    sort: SORTS.find((sort) => sort === query.get('sort')) ?? 'key',
    isDescending: query.get('order') === 'desc',
  };
  const isTableRequested = ['sort', 'search', 'page'].some((name) => query.has(name));
  return { kind: 'folder', path: listing.prefix, listing, isTableRequested };
}

export function keyLink(key: Uint8Array): string {
  return linkTo('keys', { key: showKey(key) });
}

export function folderLink(prefix: Uint8Array): string {
  return linkTo('keys', { prefix: showKey(prefix) || undefined });
}

export function listingLink({ prefix, search, sort, isDescending }: Listing): string {
  const order = isDescending ? 'desc' : undefined;
  const query = { prefix: showKey(prefix) || undefined, search: search || undefined, sort, order };
  return linkTo('keys', query);
}

export function v2Link(path: string): string {
  return linkTo('keys', { v2: path });
}

export function newKeyLink(prefix: Uint8Array): string {
  return linkTo('keys', { new: showKey(prefix) });
}
