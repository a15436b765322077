/** Requests to one port of one member, with given credentials and without retries. */

import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { request as httpRequest } from 'node:http';
import { request as httpsRequest } from 'node:https';
import { text } from 'node:stream/consumers';
import { createClient } from '../../../src/client/create-client.ts';
import type { Credentials } from './security.ts';

/** Not a limit on speed, only an end to waiting. */
export const REQUEST_MS = 120_000;

/** All test data is stored under this prefix. */
export const PREFIX = 'data/';

/** Keys and their values. */
export type Data = Record<string, string>;

/** Reads all data from a native port. Rejects at the first failed connection. */
export async function readNative(port: number, credentials: Credentials): Promise<Data> {
  const disconnected = Promise.withResolvers<never>();
  const client = createClient({
    ...credentials,
    endpoints: [`127.0.0.1:${port}`],
    requestTimeoutMs: REQUEST_MS,
    dialTimeoutMs: REQUEST_MS,
    onEvent: (event) => {
      if (event.kind === 'disconnected') disconnected.reject(new Error(event.reason));
    },
  });
  try {
    const range = client.range(PREFIX, { prefix: true });
    const { kvs } = await Promise.race([range, disconnected.promise]);
    return Object.fromEntries(kvs.map(({ key, value }) => [String(key), String(value)]));
  } finally {
    await client.close();
  }
}

/** Reads all data from a gateway, which serves it from the store of its own member. */
export async function readGateway(port: number, credentials: Credentials): Promise<Data> {
  const body = { key: btoa(PREFIX), range_end: btoa(`${PREFIX}~`) };
  const { kvs = [] } = await callGateway(port, credentials, 'kv/range', body);
  const pairs = kvs as { key: string; value: string }[];
  return Object.fromEntries(pairs.map(({ key, value }) => [atob(key), atob(value)]));
}

/** Calls a method of the JSON gateway, after a login if the credentials name a user. */
export async function callGateway(
  port: number,
  { tls, user, password }: Credentials,
  method: string,
  body: object,
): Promise<Record<string, unknown>> {
  const login = { name: user, password };
  const token = user && (await callGateway(port, { tls }, 'auth/authenticate', login)).token;
  const read = (path: string | undefined) => path && readFileSync(path);
  const call = (tls === undefined ? httpRequest : httpsRequest)({
    host: '127.0.0.1',
    port,
    method: 'POST',
    path: `/v3/${method}`,
    headers: token ? { authorization: String(token) } : {},
    agent: false,
    ca: read(tls?.trustedCaFile),
    cert: read(tls?.certFile),
    key: read(tls?.keyFile),
  });
  const [response] = await once(call.end(JSON.stringify(body)), 'response');
  const answer = await text(response);
  if (response.statusCode !== 200) throw new Error(`${response.statusCode}: ${answer}`);
  return JSON.parse(answer);
}
