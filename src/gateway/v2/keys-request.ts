/**
 * Pure parser for `/v2/keys` requests. It validates parameters in etcd's order, so a request with
 * several errors gets the same error as from etcd.
 */

import {
  NO_V2_TIME,
  V2Method,
  type V2ReadRequest,
  type V2WaitRequest,
  type V2WriteRequest,
} from '../../../include/kvstore.ts';
import { KeysErrorCode, RequestError } from './errors.ts';
import { type Form, FormError, readForm } from './form.ts';

/** The HTTP methods that `/v2/keys` supports. */
export const KEYS_METHODS = ['HEAD', 'GET', 'PUT', 'POST', 'DELETE'] as const;
/** One of KEYS_METHODS. */
export type KeysMethod = (typeof KEYS_METHODS)[number];

/** A parsed `/v2/keys` request. */
export type KeysRequest =
  /** With `isQuiet` (`noValueOnSuccess`), the response omits the nodes. */
  | { readonly kind: 'write'; readonly write: V2WriteRequest; readonly isQuiet: boolean }
  | { readonly kind: 'read'; readonly read: V2ReadRequest }
  | {
      readonly kind: 'wait';
      readonly wait: Pick<V2WaitRequest, 'path' | 'isRecursive' | 'fromIndex'>;
      readonly isStream: boolean;
    };

/** The spellings of true and false that Go accepts. */
const BOOLEANS: ReadonlyMap<string, boolean> = new Map([
  ...['1', 't', 'T', 'TRUE', 'true', 'True'].map((word) => [word, true] as const),
  ...['0', 'f', 'F', 'FALSE', 'false', 'False'].map((word) => [word, false] as const),
]);

/** The methods that write. */
const WRITES: Readonly<Partial<Record<KeysMethod, V2Method>>> = {
  PUT: V2Method.Put,
  POST: V2Method.Post,
  DELETE: V2Method.Delete,
};

/**
 * Maximum TTL, about 7,900 years, so that the expiration has the four-digit year that JSON
 * timestamps require. Longer TTLs are clamped.
 */
const TTL_SECONDS_MAX = 250_000_000_000;

const NO_BYTES: Buffer = Buffer.alloc(0);

/** One more than the largest uint64. */
const UINT64_END = 2n ** 64n;

/**
 * Parses a `/v2/keys` request.
 *
 * @param path the normalized key
 * @param query the query string as Latin-1, without the question mark
 * @param body the form body as Latin-1, or an empty string if there is none
 * @throws RequestError
 */
export function readKeysRequest(
  method: KeysMethod,
  path: string,
  query: string,
  body: string,
): KeysRequest {
  if (query === '' && method === 'GET') return plainRead(path);
  const form = formOf(query, body);
  const prevIndex = indexOf(form, 'prevIndex');
  const waitIndex = indexOf(form, 'waitIndex');
  const isRecursive = flagOf(form, 'recursive');
  flagOf(form, 'sorted'); // only validated: results are always sorted
  const isWait = flagOf(form, 'wait');
  const isDirectory = flagOf(form, 'dir');
  const isLinearizable = flagOf(form, 'quorum');
  const isStream = flagOf(form, 'stream');
  if (isWait && method !== 'GET') {
    throw new RequestError(KeysErrorCode.InvalidField, '"wait" can only be used with GET requests');
  }
  const prevValue = form.get('prevValue') ?? '';
  if (prevValue === '' && form.has('prevValue')) {
    throw new RequestError(KeysErrorCode.PrevValueEmpty, '"prevValue" cannot be empty');
  }
  const isQuiet = flagOf(form, 'noValueOnSuccess');
  const ttlSeconds = ttlOf(form);
  const prevExist = form.has('prevExist')
    ? flagOf(form, 'prevExist', 'invalid value for prevExist')
    : undefined;
  const isRefresh = refreshOf(form, ttlSeconds);

  // etcd serves a quorum GET on a separate code path, which ignores `wait`.
  if (isWait && !isLinearizable) {
    return { kind: 'wait', wait: { path, isRecursive, fromIndex: waitIndex }, isStream };
  }
  const write = WRITES[method];
  if (write === undefined) {
    const isConfirmed = isLinearizable && method === 'GET';
    return { kind: 'read', read: { path, isRecursive, isLinearizable: isConfirmed } };
  }
  const request: V2WriteRequest = {
    method: write,
    value: bytesOf(form.get('value') ?? ''),
    prevValue: bytesOf(prevValue),
    path,
    isDirectory,
    isRecursive,
    isRefresh,
    prevExist,
    prevIndex,
    ttlSeconds,
    time: NO_V2_TIME,
  };
  return { kind: 'write', write: request, isQuiet };
}

function bytesOf(text: string): Buffer {
  return text === '' ? NO_BYTES : Buffer.from(text, 'latin1');
}

function plainRead(path: string): KeysRequest {
  return { kind: 'read', read: { path, isRecursive: false, isLinearizable: false } };
}

function formOf(query: string, body: string): Form {
  try {
    return readForm(query, body);
  } catch (error) {
    if (!(error instanceof FormError)) throw error;
    throw new RequestError(KeysErrorCode.InvalidForm, error.message);
  }
}

function flagOf(form: Form, name: string, wrong?: string): boolean {
  const text = form.get(name);
  if (text === undefined) return false;
  const value = BOOLEANS.get(text);
  if (value !== undefined) return value;
  throw new RequestError(KeysErrorCode.InvalidField, wrong ?? `invalid value for "${name}"`);
}

/** Parses an index parameter. A valid uint64 is clamped to the safe integer range. */
function indexOf(form: Form, name: string): number {
  const text = form.get(name);
  if (text === undefined) return 0;
  const value = numberOf(text);
  if (value !== undefined) return value;
  throw new RequestError(KeysErrorCode.IndexNotANumber, `invalid value for "${name}"`);
}

/** Parses `ttl`. An empty value is treated as absent. */
function ttlOf(form: Form): number | undefined {
  const text = form.get('ttl') ?? '';
  if (text === '') return undefined;
  const value = numberOf(text);
  if (value !== undefined) return Math.min(value, TTL_SECONDS_MAX);
  throw new RequestError(KeysErrorCode.TtlNotANumber, 'invalid value for "ttl"');
}

function numberOf(text: string): number | undefined {
  if (!/^\d+$/.test(text)) return undefined;
  const value = Number(text);
  if (Number.isSafeInteger(value)) return value;
  const isThere = text.replace(/^0+/, '').length <= 20 && BigInt(text) < UINT64_END;
  return isThere ? Number.MAX_SAFE_INTEGER : undefined;
}

function refreshOf(form: Form, ttlSeconds: number | undefined): boolean {
  if (!form.has('refresh')) return false;
  if (!flagOf(form, 'refresh', 'invalid value for refresh')) return false;
  if ((form.get('value') ?? '') !== '') {
    throw new RequestError(KeysErrorCode.RefreshWithValue, 'A value was provided on a refresh');
  }
  if (ttlSeconds === undefined) {
    throw new RequestError(KeysErrorCode.RefreshWithoutTtl, 'No TTL value set');
  }
  return true;
}
