/** Validates request headers: pseudo-headers come first, once each (RFC 9113 8.2, 8.3). */

import type { Header } from './hpack.ts';

const PSEUDO_HEADERS = [':method', ':path', ':scheme', ':authority'];
const NEEDED = [':method', ':path', ':scheme'];

/** Connection-specific headers, which HTTP/2 forbids. */
const FORBIDDEN = ['connection', 'keep-alive', 'proxy-connection', 'transfer-encoding', 'upgrade'];

/** Cached results, since most requests on a connection share one header list. */
const validated: WeakMap<readonly Header[], boolean> = new WeakMap();

/** Returns true if the headers form a valid request. */
export function areRequestHeaders(headers: readonly Header[]): boolean {
  const known = validated.get(headers);
  if (known !== undefined) return known;
  const verdict = validate(headers);
  validated.set(headers, verdict);
  return verdict;
}

function validate(headers: readonly Header[]): boolean {
  const found = new Set<string>();
  let isRegular = false;
  for (const [name, value] of headers) {
    if (name.startsWith(':')) {
      if (isRegular || found.has(name) || !PSEUDO_HEADERS.includes(name)) return false;
      found.add(name);
    } else {
      isRegular = true;
      if (name === '' || /[A-Z\s]/.test(name) || FORBIDDEN.includes(name)) return false;
      if (name === 'te' && value !== 'trailers') return false;
    }
  }
  return NEEDED.every((name) => found.has(name));
}
