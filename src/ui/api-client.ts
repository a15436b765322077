/**
 * The web UI's HTTP client. It calls etcd's JSON gateway and authenticates with a cookie. Keys and
 * values are base64, and 64-bit integers are strings.
 */

import { signal } from '@preact/signals';

/** True from when the node requires a login until the user logs in. */
export const isLoginRequired = signal(false);

/** The logged-in user, as stored in this browser. Empty if none, or outside a browser. */
export const user = signal<string>(globalThis.localStorage?.user ?? '');

/** An error response, with the node's message. */
export class ApiError extends Error {
  /** The gRPC status code. */
  readonly code: number;

  constructor(code: number, message: string) {
    super(message);
    this.code = code;
  }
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
const LOGIN_REQUIRED = /user name is empty|invalid auth token|user name not found/;

/** Calls a JSON gateway method, such as `kv/range`. @throws ApiError */
export async function callGateway<Result>(
  path: string,
  body: object,
  signal?: AbortSignal,
): Promise<Result> {
  const response = await send(`v3/${path}`, 'POST', JSON.stringify(body), {}, signal);
  return (await response.json()) as Result;
}

/** Gets JSON from a web UI endpoint or a v2 path. @throws ApiError */
export async function getJson<Result>(path: string): Promise<Result> {
  return (await send(path, 'GET')).json() as Promise<Result>;
}

/** Sends a PUT to a web UI endpoint or a v2 path. @throws ApiError */
export async function sendPut(
  path: string,
  form?: Readonly<Record<string, string>>,
): Promise<void> {
  const type = { 'content-type': 'application/x-www-form-urlencoded' };
  if (form === undefined) await send(path, 'PUT');
  else await send(path, 'PUT', new URLSearchParams(form).toString(), type);
}

/** Sends a PUT to a web UI endpoint, and returns its JSON. @throws ApiError */
export async function putJson<Result>(path: string): Promise<Result> {
  return (await send(path, 'PUT')).json() as Promise<Result>;
}

/** Sends a DELETE to a web UI endpoint or a v2 path. @throws ApiError */
export async function sendDelete(path: string): Promise<void> {
  await send(path, 'DELETE');
}

/** Logs in. The session cookie authenticates later requests. @throws ApiError */
export async function logIn(name: string, password: string): Promise<void> {
  const { token } = await callGateway<{ token: string }>('auth/authenticate', { name, password });
  await send('session', 'PUT', undefined, { authorization: token });
  remember(name);
}

/** Logs out. */
export async function logOut(): Promise<void> {
  await send('session', 'PUT');
  remember('');
}

function remember(name: string): void {
  localStorage.user = name;
  user.value = name;
  isLoginRequired.value = name === '';
}

async function send(
  path: string,
  method: string,
  body?: string,
  headers: Record<string, string> = {},
  signal?: AbortSignal,
): Promise<Response> {
  const response = await fetch(path, {
    method,
    headers,
    body: body ?? null,
    signal: signal ?? null,
  }).catch((cause: Error) => {
    if (cause.name === 'AbortError') throw cause;
    throw new ApiError(14, 'Cannot reach the node');
  });
  if (response.ok) return response;
  const text = await response.text();
  const { code = 2, message = text } = parse(text);
  if (LOGIN_REQUIRED.test(message)) isLoginRequired.value = true;
  throw new ApiError(code, message);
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
  const { body: stream } = await send(path, body === undefined ? 'GET' : 'POST', body, {}, signal);
  const reader = stream!.pipeThrough(new TextDecoderStream()).getReader();
  const parts: string[] = [];
  for (;;) {
    const { done, value } = await reader.read();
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
