/** A discovery registry in v3 keys, accessed through kvorum's native protocol. */

import { setTimeout as pause } from 'node:timers/promises';
import { ERRORS, KvorumError, Retry } from '../../../include/rpc.ts';
import type { TlsFiles } from '../../../include/server.ts';
import { createSystemClock } from '../../base/clock.ts';
import { UnavailableError } from '../../base/retry.ts';
import { createClient } from '../../client/create-client.ts';
import { openTransport } from '../../client/routing/transport.ts';
import { CLIENT_FLAGS } from '../../tls/server-side.ts';
import { POLL_MS, REGISTRY_TIMEOUT_MS, type Registry } from './registry.ts';

/** Opens a registry over the native protocol. `root` is its key prefix, with a trailing slash. */
export function openNativeRegistry(
  endpoint: string,
  root: string,
  token: string,
  { caFile: trustedCaFile, certFile, keyFile, skipVerify }: TlsFiles,
): Registry {
  const endpoints = [endpoint];
  const isSecure = trustedCaFile !== undefined || certFile !== undefined;
  const tls = isSecure ? { trustedCaFile, certFile, keyFile, skipVerify } : undefined;
  const clock = createSystemClock();
  const dialer = openTransport({ endpoints, tls }, clock, CLIENT_FLAGS);
  const client = createClient(
    { endpoints, requestTimeoutMs: REGISTRY_TIMEOUT_MS },
    { clock, openStream: dialer.open },
  );
  return {
    token,
    size: () =>
      tryOnce(endpoint, async () => {
        const pair = await client.get(`${root}_config/size`);
        return pair === undefined ? undefined : String(pair.value);
      }),
    members: () =>
      tryOnce(endpoint, async () => {
        const prefix = `${root}members/`;
        const { kvs } = await client.range(prefix, { prefix: true });
        return [...kvs]
          .sort((a, b) => a.createRevision - b.createRevision)
          .map(({ key, value }) => {
            return { id: String(key).slice(prefix.length), value: String(value) };
          });
      }),
    register: ({ id, value }) =>
      tryOnce(endpoint, async () => {
        await client.compareAndSwap(`${root}members/${id}`, { absent: true }, value);
      }),
    waitForChange: () => pause(POLL_MS),
    close: async () => {
      await client.close();
      dialer.close();
    },
  };
}

async function tryOnce<T>(endpoint: string, attempt: () => Promise<T>): Promise<T> {
  try {
    return await attempt();
  } catch (cause) {
    if (!(cause instanceof KvorumError)) throw cause;
    if (ERRORS.get(cause.code)?.retry === Retry.Never) throw cause;
    throw new UnavailableError(`the registry at ${endpoint}: ${cause.message}`, { cause });
  }
}
