/** A discovery registry in a v2 directory, as named by etcd's `--discovery URL`. */

import { setTimeout as pause } from 'node:timers/promises';
import { ServerError, type TlsFiles } from '../../../include/server.ts';
import { type HttpResponse, sendHttpRequest } from '../../base/http-client.ts';
import { hideUserInfo } from '../../base/url-credentials.ts';
import { POLL_MS, type Registry } from './registry.ts';

/** Long-poll timeout, after which the member list is read again, in milliseconds. */
const LONG_POLL_MS = 60_000;

/** Error codes of v2. */
const KEY_NOT_FOUND = 100;
const KEY_EXISTS = 105;

type Node = {
  readonly key: string;
  readonly value?: string;
  readonly createdIndex: number;
  readonly nodes?: readonly Node[];
};

/** A response of etcd's v2 keys API. */
type V2Response = { readonly errorCode?: number; readonly message?: string; readonly node?: Node };

/** Opens a v2 registry. `url` names the directory and, as in etcd, also serves as the token. */
export function openV2Registry(url: string, files: TlsFiles = {}): Registry {
  const root = url.replace(/\/+$/, '');
  /** The etcd index at the last call to `members`. */
  let index = 0;
  const timeoutMs = LONG_POLL_MS;
  const get = (path: string) => sendHttpRequest({ method: 'GET', url: `${root}${path}`, files });
  return {
    token: url,
    size: async () => {
      const response = parseResponse(await get('/_config/size'), url);
      return response.errorCode === KEY_NOT_FOUND ? undefined : nodeOrThrow(response, url).value;
    },
    members: async () => {
      const reply = await get('');
      const { nodes = [] } = nodeOrThrow(parseResponse(reply, url), url);
      index = Number(reply.headers['x-etcd-index'] ?? 0);
      return nodes
        .map(({ key, value = '', createdIndex }) => {
          return { id: key.slice(key.lastIndexOf('/') + 1), value, createdIndex };
        })
        .filter(({ id }) => id !== '_config')
        .sort((a, b) => a.createdIndex - b.createdIndex);
    },
    register: async ({ id, value }) => {
      const reply = await sendHttpRequest({
        method: 'PUT',
        url: `${root}/${id}?prevExist=false`,
        headers: { 'content-type': 'application/x-www-form-urlencoded' },
        body: new URLSearchParams({ value }).toString(),
        files,
      });
      const response = parseResponse(reply, url);
      if (response.errorCode !== KEY_EXISTS) nodeOrThrow(response, url);
    },
    waitForChange: async () => {
      const query = `?wait=true&recursive=true&waitIndex=${index + 1}`;
      const pending = sendHttpRequest({ method: 'GET', url: `${root}${query}`, files, timeoutMs });
      const reply = await pending.catch(() => undefined);
      // The caller rereads the members either way; pause after a failure to avoid a busy loop.
      if (reply?.status !== 200) await pause(POLL_MS);
    },
    close: async () => {},
  };
}

function parseResponse({ status, text }: HttpResponse, url: string): V2Response {
  try {
    return JSON.parse(text) as V2Response;
  } catch {
    const what = `discovery: bad discovery endpoint: it returned status ${status}`;
    throw new ServerError(
      `${hideUserInfo(url)}: ${what} without a v2 response (etcd needs --enable-v2)`,
    );
  }
}

function nodeOrThrow({ node, errorCode, message }: V2Response, url: string): Node {
  if (node !== undefined) return node;
  const what = `${errorCode ?? 'invalid response'}: ${message ?? 'the response contains no key'}`;
  throw new ServerError(`${hideUserInfo(url)}: discovery: ${what}`);
}
