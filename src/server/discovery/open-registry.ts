/** Selects the discovery registry implementation for a URL. */

import { CommandError, ExitCode } from '../../commands/line/errors.ts';
import type { TlsFiles } from './http-client.ts';
import { openJsonRegistry } from './json-registry.ts';
import { openNativeRegistry } from './native-registry.ts';
import type { Registry } from './registry.ts';
import { openV2Registry } from './v2-registry.ts';

/** Key prefix of v3 discovery registries in both etcd and kvorum. */
const PREFIX = '/_etcd/registry';

/** Returns the v3 key prefix for a discovery token. */
export function registryRoot(token: string): string {
  return `${PREFIX}/${token}/`;
}

/**
 * Opens the registry at a URL:
 * - `kvorum://host:port/TOKEN` uses the native protocol, with TLS if TLS files are given.
 * - `http://host:port/TOKEN` uses the JSON gateway.
 * - `http://host:port/v2/keys/…` uses the v2 API.
 *
 * @throws CommandError
 */
export function openRegistry(url: string, files: TlsFiles): Registry {
  if (/^https?:\/\/[^/]+\/v2\/keys\/./.test(url)) return openV2Registry(url, files);
  const [, scheme, place = '', token = ''] =
    /^(kvorum|https?):\/\/([^/]+)\/([^/]+)\/?$/.exec(url) ?? [];
  if (scheme === undefined) {
    const forms = 'kvorum://host:port/TOKEN, http(s)://host:port/TOKEN or …/v2/keys/…/TOKEN';
    throw new CommandError(ExitCode.Error, `--discovery "${url}": expected ${forms}`);
  }
  const root = registryRoot(token);
  if (scheme === 'kvorum') return openNativeRegistry(place, root, token, files);
  return openJsonRegistry({ origins: [`${scheme}://${place}`], root, token, files });
}
