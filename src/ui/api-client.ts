/**
 * The web UI's HTTP client. It calls etcd's JSON gateway and authenticates with a cookie. Keys and
 * values are base64, and 64-bit integers are strings.
 *
 * Over HTTP/1.1, all tabs of a browser share six connections to a member. So every read takes the
 * signal of an owner, which aborts it, and a stream is a WebSocket, which is not one of the six. A
 * change has no such signal: it runs until the node responds, so that its result is known.
 */

import { describeError } from './error-text.ts';
import { LANES } from './lanes.ts';
import { isLoginRequired, readLogin, user, userOf } from './login.ts';

/** The gRPC status codes of an outage. */
const DEADLINE_EXCEEDED = 4;
const UNAVAILABLE = 14;

const UNKNOWN = 2;
const UNAUTHENTICATED = 16;

/** The status with which the node closes a WebSocket whose response is complete. */
const NORMAL_CLOSURE = 1_000;

/** A browser does not reveal why a WebSocket failed to open, so this names each cause. */
const NOT_OPENED =
  'cannot open a WebSocket to the node. It is down, or a proxy does not forward WebSockets or ' +
  'rewrites the Host header';

const UNREACHABLE = 'cannot reach the node';

/** The owner of a read that is part of a change, and so continues on other pages. */
export const UNTIL_DONE: AbortSignal = new AbortController().signal;

/** An error response. Its message is a sentence for the user. */
export class ApiError extends Error {
  /** The gRPC status code. */
  readonly code: number;
  /** The node's own message. */
  readonly reason: string;

  constructor(code: number, reason: string, isChange = false) {
    super(describeError(reason, isChange));
    this.code = code;
    this.reason = reason;
  }
}

/** Returns true for an error that ends with an outage or the next login, or was caused by one. */
export function isTransient(cause: unknown): boolean {
  const codes = [DEADLINE_EXCEEDED, UNAVAILABLE, UNAUTHENTICATED];
  if (cause instanceof ApiError) return codes.includes(cause.code);
  return cause instanceof Error && isTransient(cause.cause);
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

/** The error of a snapshot during an outage. Its code says that a client must not retry at once. */
const NOT_CURRENT = /cannot confirm that its data is current/;

/** Calls a JSON gateway method that only reads, such as `kv/range`. @throws ApiError */
export function readGateway<Result>(
  path: string,
  body: object,
  signal: AbortSignal,
): Promise<Result> {
  return sendRequest(`v3/${path}`, { method: 'POST', body: JSON.stringify(body), signal });
}

/** Gets JSON from a web UI endpoint or a v2 path. @throws ApiError */
export function getJson<Result>(path: string, signal: AbortSignal): Promise<Result> {
  return sendRequest(path, { signal });
}

/** Calls a JSON gateway method that changes something. @throws ApiError */
export function callGateway<Result>(path: string, body: object): Promise<Result> {
  return sendRequest(`v3/${path}`, { method: 'POST', body: JSON.stringify(body) });
}

/** Sends a PUT to a web UI endpoint or a v2 path. @throws ApiError */
export function sendPut<Result>(
  path: string,
  form?: Readonly<Record<string, string>>,
): Promise<Result> {
  return sendRequest(path, { method: 'PUT', body: form ? new URLSearchParams(form) : null });
}

/** Sends a DELETE to a web UI endpoint or a v2 path. @throws ApiError */
export function sendDelete(path: string): Promise<unknown> {
  return sendRequest(path, { method: 'DELETE' });
}

/** Sends a request, and returns its JSON if it has any. @throws ApiError */
export async function sendRequest<Result>(path: string, request: RequestInit): Promise<Result> {
  const login = currentLogin();
  const isChange = request.signal === undefined;
  const rethrow = (cause: Error): never => {
    throw cause.name === 'AbortError' ? cause : new ApiError(UNAVAILABLE, UNREACHABLE, isChange);
  };
  const response = await fetch(path, request).catch(rethrow);
  const text = await response.text().catch(rethrow);
  if (response.ok) return text === '' ? (undefined as Result) : JSON.parse(text);
  const isOutage = response.status > 501;
  // The node sends no error as HTML.
  if (response.headers.get('content-type')?.startsWith('text/html')) {
    if (isOutage) throw new ApiError(UNAVAILABLE, UNREACHABLE, isChange);
    throw new ApiError(UNKNOWN, `a proxy rejected the request with HTTP status ${response.status}`);
  }
  const { code = isOutage ? UNAVAILABLE : UNKNOWN, message = text } = statusIn(parse(text));
  throw errorOf(code, message, login, isChange);
}

/**
 * Reads something for each item, a few at a time. It starts no further read after one has failed.
 *
 * @param items at most a page of them
 */
export async function readEach<Item, Result>(
  items: readonly Item[],
  read: (item: Item) => Promise<Result>,
): Promise<Result[]> {
  const results: Result[] = [];
  // A generator, unlike an array's iterator, ends for all lanes when one of them throws.
  const waiting = (function* () {
    yield* items.entries();
  })();
  const lane = async (): Promise<void> => {
    for (const [slot, item] of waiting) results[slot] = await read(item);
  };
  await Promise.all(Array.from({ length: LANES }, lane));
  return results;
}

/**
 * Passes each message of a stream to `onMessage`, until the node ends the stream, `onMessage`
 * throws or `signal` aborts. In each case, the stream is closed.
 *
 * @param requests the requests for a JSON gateway method; none for a web UI endpoint
 * @throws ApiError
 */
export async function readStream<Message>(
  path: string,
  requests: readonly object[],
  onMessage: (message: Message) => void,
  signal: AbortSignal,
): Promise<void> {
  signal.throwIfAborted();
  const login = currentLogin();
  const socket = new WebSocket(new URL(path, location.href).href.replace(/^http/, 'ws'));
  const ended = new AbortController();
  let loss = NOT_OPENED;
  await new Promise<void>((resolve, reject) => {
    signal.addEventListener('abort', () => reject(signal.reason), { signal: ended.signal });
    socket.onopen = () => {
      loss = 'the connection to the node was lost';
      for (const request of requests) socket.send(JSON.stringify(request));
    };
    socket.onmessage = ({ data }) => {
      try {
        const json = parse(data);
        const { code = UNKNOWN, message } = statusIn(json);
        if (message !== undefined) throw errorOf(code, message, login);
        onMessage(json as Message);
      } catch (cause) {
        reject(cause);
      }
    };
    socket.onclose = ({ code }) =>
      code === NORMAL_CLOSURE ? resolve() : reject(new ApiError(UNAVAILABLE, loss));
  }).finally(() => {
    ended.abort();
    socket.close();
  });
}

/** Returns the login under which a request is sent. @throws ApiError if this tab has lost it */
function currentLogin(): string {
  const login = readLogin();
  if (userOf(login) !== user.peek()) throw new ApiError(UNAUTHENTICATED, 'the user has changed');
  return login;
}

/** Returns the error for a rejection, and locks the page if `login` is current and has ended. */
export function errorOf(code: number, reason: string, login: string, isChange = false): ApiError {
  if (NOT_CURRENT.test(reason)) return new ApiError(UNAVAILABLE, reason);
  if (!LOGIN_REQUIRED.test(reason)) return new ApiError(code, reason, isChange);
  if (login === readLogin()) isLoginRequired.value = true;
  return new ApiError(UNAUTHENTICATED, 'you are not logged in');
}

/** A response as far as it reports an error. A stream of the JSON gateway nests it in `error`. */
type Failure = {
  readonly code?: number;
  readonly grpc_code?: number;
  readonly message?: string;
  readonly error?: Failure | string;
};

function statusIn(json: Failure): { code: number | undefined; message: string | undefined } {
  const {
    grpc_code,
    code = grpc_code,
    message,
  } = typeof json.error === 'object' ? json.error : json;
  return { code, message };
}

/** Parses a response. The node sends text other than JSON only as an error. */
function parse(text: string): Failure {
  try {
    return Object(JSON.parse(text));
  } catch {
    return { message: text };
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
