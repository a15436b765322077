/**
 * The web UI's HTTP client. It calls etcd's JSON gateway and authenticates with a cookie. Keys and
 * values are base64, and 64-bit integers are strings.
 */

import { describeError } from './error-text.ts';
import { isLoginRequired, readLogin, user, userOf } from './login.ts';

/** The gRPC status codes of an outage. */
const DEADLINE_EXCEEDED = 4;
const UNAVAILABLE = 14;

const UNAUTHENTICATED = 16;

/** An error response. Its message is a sentence for the user. */
export class ApiError extends Error {
  /** The gRPC status code. */
  readonly code: number;
  /** The node's own message. */
  readonly reason: string;

  constructor(code: number, reason: string) {
    super(describeError(reason));
    this.code = code;
    this.reason = reason;
  }
}

/** Returns true for an error that ends with an outage or with the next login. */
export function isTransient(cause: unknown): boolean {
  const codes = [DEADLINE_EXCEEDED, UNAVAILABLE, UNAUTHENTICATED];
  return cause instanceof ApiError && codes.includes(cause.code);
}

/** A key-value pair in etcd's JSON. */
export type Pair = {
  readonly key: string;
  readonly value?: string;
  readonly create_revision: string;
  readonly mod_revision: string;
  readonly version: string;
  readonly lease?: string;
};

/** A range response. Zero-valued fields are omitted. */
export type RangeResponse = {
  readonly header: { readonly revision?: string };
  readonly kvs?: readonly Pair[];
  readonly count?: string;
  readonly more?: boolean;
};

/** Error messages which mean that a login is required. */
const LOGIN_REQUIRED = /user name is empty|invalid auth token|revision of auth store is old/;

/** Calls a JSON gateway method, such as `kv/range`. @throws ApiError */
export async function callGateway<Result>(
  path: string,
  body: object,
  signal?: AbortSignal,
): Promise<Result> {
  const response = await sendRequest(`v3/${path}`, 'POST', { body: JSON.stringify(body), signal });
  return (await response.json()) as Result;
}

/** Gets JSON from a web UI endpoint or a v2 path. @throws ApiError */
export async function getJson<Result>(path: string): Promise<Result> {
  return (await sendRequest(path, 'GET')).json() as Promise<Result>;
}

/** Sends a PUT to a web UI endpoint or a v2 path. @throws ApiError */
export async function sendPut(
  path: string,
  form?: Readonly<Record<string, string>>,
): Promise<void> {
  await sendRequest(path, 'PUT', { body: form && new URLSearchParams(form) });
}

/** Sends a PUT to a web UI endpoint, and returns its JSON. @throws ApiError */
export async function putJson<Result>(path: string): Promise<Result> {
  return (await sendRequest(path, 'PUT')).json() as Promise<Result>;
}

/** Sends a DELETE to a web UI endpoint or a v2 path. @throws ApiError */
export async function sendDelete(path: string): Promise<void> {
  await sendRequest(path, 'DELETE');
}

type RequestOptions = {
  readonly body?: string | URLSearchParams | undefined;
  readonly headers?: Record<string, string>;
  readonly signal?: AbortSignal | undefined;
};

/** Sends a request, and returns its response if it succeeded. @throws ApiError */
export async function sendRequest(
  path: string,
  method: string,
  { body, headers = {}, signal }: RequestOptions = {},
): Promise<Response> {
  const login = readLogin();
  // Another tab has changed the user, and this one is about to reload.
  if (userOf(login) !== user) throw new ApiError(UNAUTHENTICATED, 'the user has changed');
  const request = { method, headers, body: body ?? null, signal: signal ?? null };
  const response = await fetch(path, request).catch(rethrowAsUnreachable);
  if (response.ok) return response;
  const text = await response.text();
  const { code = response.status > 501 ? UNAVAILABLE : 2, message = text } = parse(text);
  throw errorOf(code, message, login);
}

/** Returns the error for a rejection, and locks the page if `login` is current and has ended. */
export function errorOf(code: number, reason: string, login: string): ApiError {
  if (!LOGIN_REQUIRED.test(reason)) return new ApiError(code, reason);
  if (login === readLogin()) isLoginRequired.value = true;
  return new ApiError(UNAUTHENTICATED, 'you are not logged in');
}

function rethrowAsUnreachable(cause: Error): never {
  throw cause.name === 'AbortError' ? cause : new ApiError(UNAVAILABLE, 'cannot reach the node');
}

/** Streams JSON lines from a web UI endpoint until the node ends the response. @throws ApiError */
export function streamJson<Line>(
  path: string,
  onLine: (line: Line) => void,
  signal: AbortSignal,
): Promise<void> {
  return readLines(path, undefined, (line) => onLine(JSON.parse(line)), signal);
}

/**
 * Requests a stream and passes each line to `onLine`.
 *
 * @param body the POST body for the JSON gateway; undefined to GET a web UI endpoint
 * @throws ApiError
 */
export async function readLines(
  path: string,
  body: string | undefined,
  onLine: (line: string) => void,
  signal: AbortSignal,
): Promise<void> {
  const method = body === undefined ? 'GET' : 'POST';
  const { body: stream } = await sendRequest(path, method, { body, signal });
  const reader = stream!.pipeThrough(new TextDecoderStream()).getReader();
  const parts: string[] = [];
  for (;;) {
    const { done, value } = await reader.read().catch(rethrowAsUnreachable);
    if (done) return;
    const [end = '', ...lines] = value.split('\n');
    parts.push(end);
    for (const next of lines) {
      onLine(parts.splice(0).join(''));
      parts.push(next);
    }
  }
}

function parse(text: string): { readonly code?: number; readonly message?: string } {
  try {
    return JSON.parse(text);
  } catch {
    return {};
  }
}

/** Encodes bytes as base64. */
export function toBase64(bytes: Uint8Array): string {
  let text = '';
  for (const byte of bytes) text += String.fromCharCode(byte);
  return btoa(text);
}

/** Encodes a string as UTF-8. */
export function fromText(text: string): Uint8Array {
  return new TextEncoder().encode(text);
}

/** Decodes base64. */
export function fromBase64(text = ''): Uint8Array {
  const characters = atob(text);
  const bytes = new Uint8Array(characters.length);
  for (let offset = 0; offset < bytes.length; offset += 1) {
    bytes[offset] = characters.charCodeAt(offset);
  }
  return bytes;
}
