/** A discovery registry in v3 keys, accessed through the JSON gateway of etcd or kvorum. */

import { setTimeout as pause } from 'node:timers/promises';
import { UnavailableError } from '../../base/retry.ts';
import { JsonGateway, type JsonGatewayOptions } from './json-gateway.ts';
import { POLL_MS, type Registry } from './registry.ts';

/** Connection options and key prefix of a JSON registry. */
export type JsonRegistryOptions = JsonGatewayOptions & {
  /** Key prefix, including the trailing slash. */
  readonly root: string;
  readonly token: string;
};

/** A JSON range response. Numbers are strings, bytes are base64 and zero values are omitted. */
type JsonRange = {
  readonly kvs?: readonly {
    readonly key: string;
    readonly value?: string;
    readonly create_revision: string;
  }[];
};

const base64 = (text: string): string => Buffer.from(text).toString('base64');
const decodeBase64 = (encoded: string): string => Buffer.from(encoded, 'base64').toString();

/** Opens a registry through the JSON gateway. */
export function openJsonRegistry(options: JsonRegistryOptions): Registry {
  const { root, token } = options;
  const request = createRequester(options);
  const range = async (path: string, range_end?: string) => {
    const { kvs = [] } = (await request('/v3/kv/range', {
      key: base64(`${root}${path}`),
      ...(range_end === undefined ? {} : { range_end: base64(`${root}${range_end}`) }),
    })) as JsonRange;
    return kvs;
  };
  return {
    token,
    size: async () => {
      const [pair] = await range('_config/size');
      return pair === undefined ? undefined : decodeBase64(pair.value ?? '');
    },
    members: async () => {
      // '0' is the character after '/', so it ends the prefix range.
      const kvs = [...(await range('members/', 'members0'))];
      kvs.sort((a, b) => Number(a.create_revision) - Number(b.create_revision));
      return kvs.map(({ key, value = '' }) => ({
        id: decodeBase64(key).slice(`${root}members/`.length),
        value: decodeBase64(value),
      }));
    },
    register: async ({ id, value }) => {
      const key = base64(`${root}members/${id}`);
      await request('/v3/kv/txn', {
        compare: [{ result: 'EQUAL', target: 'CREATE', key, create_revision: '0' }],
        success: [{ requestPut: { key, value: base64(value) } }],
      });
    },
    waitForChange: () => pause(POLL_MS),
    close: async () => {},
  };
}

/** Returns a request function that tries each origin. Registry requests are idempotent. */
function createRequester(options: JsonRegistryOptions) {
  const gateway = new JsonGateway(options);
  return async (path: string, body: object): Promise<unknown> => {
    let lastError: unknown;
    for (const _origin of options.origins) {
      try {
        return await gateway.request(path, body);
      } catch (cause) {
        if (!(cause instanceof UnavailableError)) throw cause;
        lastError = cause;
      }
    }
    throw lastError;
  };
}
