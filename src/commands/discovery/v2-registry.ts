/** A discovery registry in a v2 directory, as named by etcd's `--discovery URL`. */

import { setTimeout as pause } from 'node:timers/promises';
import { CommandError, ExitCode } from '../line/errors.ts';
import { askRegistry, type RegistryFiles, type RegistryReply } from './ask-registry.ts';
import { LOOK_MS, type Registry } from './registry.ts';

/** Long-poll timeout, after which the member list is read again, in milliseconds. */
const NEWS_MS = 60_000;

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
type Answer = { readonly errorCode?: number; readonly message?: string; readonly node?: Node };

/** Opens a v2 registry. `url` names the directory and, as in etcd, also serves as the token. */
export function openV2Registry(url: string, files: RegistryFiles = {}): Registry {
  const root = url.replace(/\/+$/, '');
  /** The etcd index at the last call to `members`. */
  let index = 0;
  const timeoutMs = NEWS_MS;
  const get = (path: string) => askRegistry({ method: 'GET', url: `${root}${path}`, files });
  return {
    token: url,
    size: async () => {
      const answer = parseAnswer(await get('/_config/size'), url);
      return answer.errorCode === KEY_NOT_FOUND ? undefined : take(answer, url).value;
    },
    members: async () => {
      const reply = await get('');
      const { nodes = [] } = take(parseAnswer(reply, url), url);
      index = Number(reply.headers['x-etcd-index'] ?? 0);
      return nodes
        .map(({ key, value = '', createdIndex }) => {
          return { id: key.slice(key.lastIndexOf('/') + 1), value, createdIndex };
        })
        .filter(({ id }) => id !== '_config')
        .sort((a, b) => a.createdIndex - b.createdIndex);
    },
    register: async ({ id, value }) => {
      const reply = await askRegistry({
        method: 'PUT',
        url: `${root}/${id}?prevExist=false`,
        headers: { 'content-type': 'application/x-www-form-urlencoded' },
        body: new URLSearchParams({ value }).toString(),
        files,
      });
      const answer = parseAnswer(reply, url);
      if (answer.errorCode !== KEY_EXISTS) take(answer, url);
    },
    news: async () => {
      const question = `?wait=true&recursive=true&waitIndex=${index + 1}`;
      const asked = askRegistry({ method: 'GET', url: `${root}${question}`, files, timeoutMs });
      const reply = await asked.catch(() => undefined);
      // The caller rereads the members either way; pause after a failure to avoid a busy loop.
      if (reply?.status !== 200) await pause(LOOK_MS);
    },
    close: async () => {},
  };
}

function parseAnswer({ status, text }: RegistryReply, url: string): Answer {
  try {
    return JSON.parse(text) as Answer;
  } catch {
    const what = `discovery: bad discovery endpoint: it answers ${status}`;
    throw refusal(url, `${what}, not with v2 keys (etcd serves them with --enable-v2)`);
  }
}

function take({ node, errorCode, message }: Answer, url: string): Node {
  if (node !== undefined) return node;
  throw refusal(url, `discovery: ${errorCode ?? 'no answer'}: ${message ?? 'it names no key'}`);
}

function refusal(url: string, why: string): CommandError {
  return new CommandError(ExitCode.Error, `${url}: ${why}`);
}
