/** Requests over HTTP/1.1 as they are written, to a gateway that serves v2. */

import { Agent, type IncomingMessage, request } from 'node:http';
import type { Test } from 'tap';
import { answerTo, responseTo } from '../../http-client.ts';
import { startInProcess } from '../in-process.ts';

const FORM = { 'content-type': 'application/x-www-form-urlencoded' };

/** An answer. */
export type V2Answer = {
  readonly status: number;
  readonly headers: IncomingMessage['headers'];
  readonly text: string;
};

/** A gateway under test. */
export type V2Gateway = {
  readonly port: number;
  /** Sends a request. The body is a form unless the headers specify another type. */
  readonly ask: (
    method: string,
    path: string,
    body?: string,
    headers?: Readonly<Record<string, string>>,
  ) => Promise<V2Answer>;
  /** Sends a request and returns the response as a stream. */
  readonly open: (path: string) => Promise<IncomingMessage>;
};

/** Starts a gateway with its node, both in this process; they end with the test. */
export async function startV2(t: Test): Promise<V2Gateway> {
  const { port } = await startInProcess(t, { hasV2: true });
  return v2At(t, port);
}

/** The gateway at a port. */
export function v2At(t: Test, port: number): V2Gateway {
  const agent = new Agent({ keepAlive: true });
  t.teardown(() => agent.destroy());
  const begin = (
    method: string,
    path: string,
    body = '',
    headers: Readonly<Record<string, string>> = body === '' ? {} : FORM,
  ) => request({ host: '127.0.0.1', port, method, path, headers, agent });
  return {
    port,
    ask: (method, path, body, headers) => answerTo(begin(method, path, body, headers), body),
    open: (path) => responseTo(begin('GET', path)),
  };
}
