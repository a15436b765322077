/**
 * Finds the members of a new cluster, through DNS SRV records or a registry that waits for the
 * expected number of members. All members arrive at the same ordered list, which takes the place of
 * nodes.conf.
 */

import type { ClusterConfig, NodeId } from '../../../include/node.ts';
import {
  type Discovery,
  type RegistryConfig,
  type ServerConfig,
  ServerError,
} from '../../../include/server.ts';
import { formatEndpoint } from '../../client/routing/endpoint.ts';
import type { StartObserver } from '../start-observer.ts';
import { memberAddress } from '../urls.ts';
import { registerAndWait } from './bootstrap.ts';
import { newClusterOf } from './new-cluster.ts';
import type { Registry } from './registry.ts';

/** Key prefix of v3 discovery registries in both etcd and kvorum. */
const PREFIX = '/_etcd/registry';

/** Opens a registry. @throws KvorumError (as rejection) */
async function openRegistry(config: RegistryConfig): Promise<Registry> {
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

/** A new cluster, and which of its members this server is. */
type Discovered = { readonly id: NodeId; readonly cluster: ClusterConfig };

/** Discovers the cluster. @throws ServerError, KvorumError */
export async function discover(
  discovery: Discovery,
  config: ServerConfig,
  { onNotice: write = () => {} }: StartObserver,
): Promise<Discovered> {
  const own = memberAddress(config.advertisePeerUrls[0]);
  if (discovery.kind === 'srv') {
    const { resolveSrvMembers } = await import('./srv-records.ts');
    const { record, server, token } = discovery;
    const { members, self } = await resolveSrvMembers({ name: record, server }, own);
    return findSelf(newClusterOf(members, token, record), self.name, config);
  }
  const { name = formatEndpoint(own.address, own.port) } = config;
  const registry = await openRegistry(discovery.registry);
  try {
    const members = await registerAndWait(registry, { name, urls: discovery.peerUrls }, { write });
    return findSelf(newClusterOf(members, registry.token, 'the registry'), name, config);
  } finally {
    await registry.close();
  }
}

function findSelf(cluster: ClusterConfig, name: string, config: ServerConfig): Discovered {
  const self = cluster.nodes.find((node) => node.name === name);
  if (self === undefined) throw new ServerError(`discovery: the registry no longer has ${name}`);
  if (config.publishes !== 'never') return { id: self.id, cluster };
  // A member that will not publish its client port lists it from the start.
  const clientPort = config.advertiseClientUrls[0]?.port;
  const nodes = cluster.nodes.map((node) => (node === self ? { ...node, clientPort } : node));
  return { id: self.id, cluster: { ...cluster, nodes } };
}
