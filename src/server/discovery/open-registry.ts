/** Selects the implementation of a discovery registry, and loads only that one. */

import type { RegistryConfig } from '../../../include/server.ts';
import type { Registry } from './registry.ts';

/** Key prefix of v3 discovery registries in both etcd and kvorum. */
const PREFIX = '/_etcd/registry';

/** Opens a registry. @throws KvorumError (as rejection) */
export async function openRegistry(config: RegistryConfig): Promise<Registry> {
  if (config.protocol === 'v2') {
    const { openV2Registry } = await import('./v2-registry.ts');
    return openV2Registry(config.url, config.files);
  }
  const root = `${PREFIX}/${config.token}/`;
  if (config.protocol === 'native') {
    const { openNativeRegistry } = await import('./native-registry.ts');
    return openNativeRegistry(config.endpoint, root, config.token, config.files);
  }
  const { openJsonRegistry } = await import('./json-registry.ts');
  return openJsonRegistry({ ...config, root });
}
