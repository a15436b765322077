/** Runs cluster discovery for a new member that was started with etcd's flags. */

import type { ClusterConfig, NodeId } from '../../../include/node.ts';
import { registerAndWait } from './bootstrap.ts';
import { newClusterOf } from './new-cluster.ts';
import { registryRoot } from './open-registry.ts';
import type { Registry } from './registry.ts';
import type { EtcdDiscovery } from '../../commands/etcd/discovery-flags.ts';
import type { EtcdPlan } from '../../commands/etcd/plan.ts';
import { formatUrl, invalidFlagsError } from '../../commands/etcd/urls.ts';

/** Finds the members of a new cluster, and which of them this one is. @throws CommandError */
export async function discover(
  discovery: EtcdDiscovery,
  plan: EtcdPlan,
  write: (text: string) => void,
): Promise<{ readonly id: NodeId; readonly cluster: ClusterConfig }> {
  if (discovery.kind === 'srv') return lookUp(discovery, plan);
  const registry = await open(discovery);
  try {
    const self = { name: plan.name, urls: plan.peers.map(formatUrl) };
    const members = await registerAndWait(registry, self, { write });
    return findSelfIn(newClusterOf(members, registry.token, 'the registry'), plan.name);
  } finally {
    await registry.close();
  }
}

async function open(discovery: Exclude<EtcdDiscovery, { kind: 'srv' }>): Promise<Registry> {
  if (discovery.kind === 'v2') {
    const { openV2Registry } = await import('./v2-registry.ts');
    return openV2Registry(discovery.url);
  }
  const { openJsonRegistry } = await import('./json-registry.ts');
  return openJsonRegistry({ ...discovery, root: registryRoot(discovery.token) });
}

async function lookUp(
  { domain, service, server }: Extract<EtcdDiscovery, { kind: 'srv' }>,
  { peer, token }: EtcdPlan,
) {
  const { resolveSrvMembers } = await import('./srv-records.ts');
  const words = ['_etcd-server', ...(peer.isSecure ? ['ssl'] : []), ...(service ? [service] : [])];
  const query = { name: `${words.join('-')}._tcp.${domain}`, server };
  const own = { address: peer.host, port: peer.port };
  const { members, self } = await resolveSrvMembers(query, own);
  return findSelfIn(newClusterOf(members, token, query.name), self.name);
}

function findSelfIn(cluster: ClusterConfig, name: string) {
  const self = cluster.nodes.find((node) => node.name === name);
  if (self === undefined) throw invalidFlagsError(`the registry does not have ${name} any more`);
  return { id: self.id, cluster };
}
