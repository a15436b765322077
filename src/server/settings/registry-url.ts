/** The setting type for the URL of a discovery registry. */

import type { RegistryConfig } from '../../../include/server.ts';
import type { SettingType } from './setting-types.ts';

/**
 * The URL selects the registry's protocol:
 * - `kvorum://host:port/TOKEN` is the native protocol, with TLS if TLS files are given.
 * - `http://host:port/TOKEN` is etcd's v3 API as JSON.
 * - `http://host:port/v2/keys/…` is etcd's v2 API.
 */
export const REGISTRY_URL: SettingType<RegistryConfig> = {
  kind: 'string',
  expected: 'kvorum://host:port/TOKEN, http(s)://host:port/TOKEN or …/v2/keys/…/TOKEN',
  parse: (url) => {
    if (/^https?:\/\/[^/]+\/v2\/keys\/./.test(url)) return { protocol: 'v2', url, files: {} };
    const [, scheme, endpoint = '', token = ''] =
      /^(kvorum|https?):\/\/([^/]+)\/([^/]+)\/?$/.exec(url) ?? [];
    if (scheme === undefined) return undefined;
    if (scheme === 'kvorum') return { protocol: 'native', endpoint, token, files: {} };
    return { protocol: 'v3', origins: [`${scheme}://${endpoint}`], token, files: {} };
  },
  format: (registry) => {
    if (registry.protocol === 'v2') return registry.url;
    const isNative = registry.protocol === 'native';
    return `${isNative ? `kvorum://${registry.endpoint}` : registry.origins[0]}/${registry.token}`;
  },
};
