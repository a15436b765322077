/** Builds a ConnectedClient (include/connected-client.ts) on top of any Client. */

import type { Client } from '../../../include/client.ts';
import type {
  AcquireOptions,
  AdminClient,
  ConnectedClient,
} from '../../../include/connected-client.ts';
import { RUNTIME, runtimeOf } from '../operations/runtime.ts';
import { campaign } from '../recipes/election.ts';
import { acquireLock, tryAcquireLock } from '../recipes/lock.ts';
import { copyBytes } from '../recipes/recipe-key.ts';
import { createWorkQueue } from '../recipes/work-queue.ts';
import {
  checkNoOptions,
  checkOptions,
  checkType,
  type Fields,
  TYPES,
} from '../requests/argument-checks.ts';
import { HOLD_FIELDS, WAIT_FIELDS } from '../requests/option-fields.ts';
import { jsonCodec, TEXT_CODEC } from '../values/codecs.ts';
import { createCollection } from '../values/collection.ts';
import { checkedClient } from './checked-client.ts';
import { namespacedMethods } from './namespace.ts';
import { makeLoggable, makeReadable, type Present } from './readable.ts';
import { createTransactionBuilder } from './transaction-builder.ts';

const ACQUIRE_FIELDS: Fields<AcquireOptions> = { ...HOLD_FIELDS, ...WAIT_FIELDS };

/** The result of `extendClient` for each client that this module has created. */
const extensions: WeakMap<Client, ConnectedClient> = new WeakMap();

/**
 * Returns a ConnectedClient for any Client, such as that of `connect({ endpoints: [...] })`, that
 * of an embedded node, or a mock. Both use the same connections, so closing one closes both. The
 * methods of a mock must be its own properties.
 */
export function extendClient(base: Client): ConnectedClient {
  const known = extensions.get(base);
  if (known !== undefined) return known;
  const client = createClient(base, makeReadable);
  extensions.set(client, client);
  return client;
}

/**
 * Like `extendClient`, with a type that also has the methods for usage, quotas, rate limits and
 * blocks. ConnectedClient does not declare them, so that mocks written for 0.3 keep compiling.
 */
export function adminClient(base: Client): AdminClient {
  return extendClient(base) as AdminClient;
}

/**
 * Like `extendClient`, for the call forms of release 0.2. The results have no `toJSON`, because it
 * would hide the Buffers and bigints from the replacers that programs pass to JSON.stringify.
 */
export function extendClientKeepingJson(base: Client): ConnectedClient {
  const client = createClient(base, makeLoggable);
  extensions.set(client, extendClient(base));
  return client;
}

function createClient(base: Client, present: Present): ConnectedClient {
  const checked = checkedClient(base, present);
  const runtime = runtimeOf(base);
  const inherited = { ...checked, [RUNTIME]: runtime };
  const client: ConnectedClient = {
    ...inherited,
    adoptLease: checked.keepLease,
    queryAuth: checked.askAuth,
    namespace: (prefix) => {
      checkType('namespace: prefix', TYPES.bytes, prefix);
      if (prefix.length === 0) return client;
      const bytes = copyBytes(prefix);
      const inner = {
        [RUNTIME]: { ...runtime, prefix: runtime.prefix + bytes.toString('latin1') },
      };
      return extendClient({ ...base, ...namespacedMethods(base, bytes), ...inner });
    },
    text: (prefix = '', ...extra) => {
      checkNoOptions('text', extra);
      return createCollection(client, prefix, TEXT_CODEC);
    },
    json: (prefix = '', options = {}) => {
      checkOptions('json', options, { schema: TYPES.schema });
      return createCollection(client, prefix, jsonCodec(options.schema));
    },
    collection: (prefix, codec) => {
      checkType('collection: codec.encode', TYPES.function, codec?.encode);
      checkType('collection: codec.decode', TYPES.function, codec?.decode);
      return createCollection(client, prefix, codec);
    },
    transaction: () => createTransactionBuilder(client),
    workQueue: (name, options = {}) => createWorkQueue(client, name, options),
    lock: async (name, options = {}) => {
      checkOptions('lock', options, ACQUIRE_FIELDS);
      return await acquireLock(client, name, options, options.signal);
    },
    tryLock: async (name, options = {}) => {
      checkOptions('tryLock', options, ACQUIRE_FIELDS);
      return await tryAcquireLock(client, name, options, options.signal);
    },
    campaign: async (name, value, options = {}) => {
      checkOptions('campaign', options, ACQUIRE_FIELDS);
      return await campaign(client, name, value, options, options.signal);
    },
    [Symbol.asyncDispose]: checked.close,
  };
  return client;
}
