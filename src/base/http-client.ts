/** A minimal HTTP client for discovery registries and the checks of a migration. */

import { once } from 'node:events';
import type { IncomingMessage } from 'node:http';
import { text } from 'node:stream/consumers';
import type { ConnectionOptions } from 'node:tls';
import type { TlsFiles } from '../../include/server.ts';
import { assert } from './assert.ts';
import { messageOf } from './errors.ts';
import { normalizePem } from './pem.ts';
import { UnavailableError } from './retry.ts';
import { readUserBytes } from './user-file.ts';

/** The default timeout of a request, in milliseconds. */
const TIMEOUT_MS = 10_000;

/** Maximum response size, far above the member list of the largest cluster. */
const RESPONSE_BYTES_MAX = 4 * 1024 * 1024;

/** An HTTP request. */
export type HttpRequest = {
  readonly method: 'GET' | 'PUT' | 'POST';
  readonly url: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: string;
  readonly files?: TlsFiles;
  readonly timeoutMs?: number;
};

/** An HTTP response. `sendHttpRequest` returns only those with a status below 500. */
export type HttpResponse = {
  readonly status: number;
  readonly headers: IncomingMessage['headers'];
  readonly text: string;
};

/** A response exceeded RESPONSE_BYTES_MAX. A retry will not help. */
class ResponseTooLongError extends Error {
  override readonly name = 'AnswerTooLong';
}

/**
 * Sends a request and reads the response.
 *
 * @throws UnavailableError if the server is unreachable or returns a 5xx status
 */
export async function sendHttpRequest(request: HttpRequest): Promise<HttpResponse> {
  try {
    const signal = AbortSignal.timeout(request.timeoutMs ?? TIMEOUT_MS);
    const reply = await readResponse(await openResponse(request, signal));
    if (reply.status < 500) return reply;
    throw new Error(`${reply.status} ${reply.text.trim()}`);
  } catch (cause) {
    if (cause instanceof ResponseTooLongError) throw cause;
    throw unavailableError(request, cause);
  }
}

/** Builds the retryable error for a server that is unavailable. */
export function unavailableError(
  { url, serverName = 'the registry' }: { readonly url: string; readonly serverName?: string },
  cause: unknown,
): UnavailableError {
  const reason = messageOf(cause);
  return new UnavailableError(`${serverName} at ${new URL(url).origin}: ${reason}`, { cause });
}

/** Reads the files of a TLS client. */
export function tlsOptionsOf(
  files: TlsFiles = {},
): Pick<ConnectionOptions, 'ca' | 'cert' | 'key' | 'rejectUnauthorized'> {
  const read = (path: string | undefined) => (path ? normalizePem(readUserBytes(path)) : undefined);
  return {
    ca: read(files.caFile),
    cert: read(files.certFile),
    key: read(files.keyFile),
    rejectUnauthorized: files.skipVerify !== true,
  };
}

/** Sends a request and returns the response with its body unread. */
async function openResponse(request: HttpRequest, signal: AbortSignal): Promise<IncomingMessage> {
  const { method, url, headers = {}, body, files } = request;
  const options = { method, headers, signal, agent: false };
  const sent = url.startsWith('https:')
    ? (await import('node:https')).request(url, {
        ...options,
        ...tlsOptionsOf(files),
      })
    : (await import('node:http')).request(url, options);
  sent.end(body);
  const [response]: IncomingMessage[] = await once(sent, 'response');
  assert(response !== undefined, 'the response event carries a response');
  return response;
}

/** Reads a response body to its end. */
async function readResponse(response: IncomingMessage): Promise<HttpResponse> {
  let bytes = 0;
  response.on('data', (chunk: Buffer) => {
    bytes += chunk.length;
    if (bytes <= RESPONSE_BYTES_MAX) return;
    response.destroy(
      new ResponseTooLongError(`the response is larger than ${RESPONSE_BYTES_MAX} bytes`),
    );
  });
  const { statusCode: status = 0, headers: responseHeaders } = response;
  return { status, headers: responseHeaders, text: await text(response) };
}
