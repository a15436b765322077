/** A minimal HTTP client for discovery registries and other HTTP servers. */

import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import type { Agent, IncomingMessage } from 'node:http';
import { text } from 'node:stream/consumers';
import { assert } from '../../assert.ts';
import { REGISTRY_TIMEOUT_MS, RegistryTrouble } from './registry.ts';

/** Maximum response size, far above the member list of the largest cluster. */
const ANSWER_BYTES_MAX = 4 * 1024 * 1024;

/** TLS files for a registry: the CA to trust and the client certificate. */
export type RegistryFiles = {
  readonly caFile?: string | undefined;
  readonly certFile?: string | undefined;
  readonly keyFile?: string | undefined;
  /** Skips verification of the registry's certificate. */
  readonly skipVerify?: boolean;
};

/** An HTTP request. */
export type RegistryQuestion = {
  readonly method: 'GET' | 'PUT' | 'POST';
  readonly url: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: string;
  readonly files?: RegistryFiles;
  readonly timeoutMs?: number;
  /** Agent for connection reuse. Without one, each request opens its own connection. */
  readonly agent?: Agent | undefined;
  /** Name of the server in error messages. Defaults to `the registry`. */
  readonly who?: string;
};

/** An HTTP response. `askRegistry` returns only those with a status below 500. */
export type RegistryReply = {
  readonly status: number;
  readonly headers: IncomingMessage['headers'];
  readonly text: string;
};

/** A response exceeded ANSWER_BYTES_MAX. A retry will not help, but a smaller request may. */
export class AnswerTooLong extends Error {
  override readonly name = 'AnswerTooLong';
}

/**
 * Sends a request and reads the response.
 *
 * @throws RegistryTrouble if the server is unreachable or returns a 5xx status
 */
export async function askRegistry(question: RegistryQuestion): Promise<RegistryReply> {
  try {
    const signal = AbortSignal.timeout(question.timeoutMs ?? REGISTRY_TIMEOUT_MS);
    const reply = await readReply(await openAnswer(question, signal));
    if (reply.status < 500) return reply;
    throw new Error(`${reply.status} ${reply.text.trim()}`);
  } catch (cause) {
    if (cause instanceof AnswerTooLong) throw cause;
    throw troubleWith(question, cause);
  }
}

/** Builds the retryable error for a server that is unavailable. */
export function troubleWith(
  { url, who = 'the registry' }: Pick<RegistryQuestion, 'url' | 'who'>,
  cause: unknown,
): RegistryTrouble {
  const why = cause instanceof Error ? cause.message : String(cause);
  return new RegistryTrouble(`${who} at ${new URL(url).origin}: ${why}`, { cause });
}

/** Sends a request and returns the response with its body unread. */
export async function openAnswer(
  question: RegistryQuestion,
  signal: AbortSignal,
): Promise<IncomingMessage> {
  const { method, url, headers = {}, body, files = {}, agent = false } = question;
  const read = (path: string | undefined) => (path ? readFileSync(path) : undefined);
  const options = { method, headers, signal, agent };
  const sent = url.startsWith('https:')
    ? (await import('node:https')).request(url, {
        ...options,
        ca: read(files.caFile),
        cert: read(files.certFile),
        key: read(files.keyFile),
        rejectUnauthorized: files.skipVerify !== true,
      })
    : (await import('node:http')).request(url, options);
  sent.end(body);
  const [response]: IncomingMessage[] = await once(sent, 'response');
  assert(response !== undefined, 'a response comes with its event');
  return response;
}

/** Reads a response body to its end. */
export async function readReply(response: IncomingMessage): Promise<RegistryReply> {
  let bytes = 0;
  response.on('data', (chunk: Buffer) => {
    bytes += chunk.length;
    if (bytes <= ANSWER_BYTES_MAX) return;
    response.destroy(new AnswerTooLong(`an answer of more than ${ANSWER_BYTES_MAX} bytes`));
  });
  const { statusCode: status = 0, headers: told } = response;
  return { status, headers: told, text: await text(response) };
}
