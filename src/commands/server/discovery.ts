/**
 * Cluster discovery for `kvorum serve`, through DNS SRV records or a registry that waits for the
 * expected number of members. All members arrive at the same ordered list, which takes the place of
 * nodes.conf. A node with an existing data directory keeps its identity and skips discovery.
 */

import type { ClusterConfig } from '../../../include/node.ts';
import { assert } from '../../base/assert.ts';
import { formatEndpoint, parseEndpoint } from '../../client/routing/endpoint.ts';
import { readIdentity } from '../../node/start/data-directory.ts';
import { type NewMember, newClusterOf } from '../../server/discovery/new-cluster.ts';
import { CommandError, ExitCode } from '../line/errors.ts';
import type { Flags } from '../line/settings.ts';
import type { Terminal } from '../terminal/terminal.ts';
import { type FlagReader, readPort } from './flags.ts';
import type { Joined } from '../../server/bootstrap/join.ts';

/** The cluster discovery flags. */
export const DISCOVERY_FLAGS = {
  discovery: {
    type: 'string',
    requiresArg: true,
    describe:
      'URL of a registry that collects the members: kvorum://host:port/TOKEN, or http(s)://…',
  },
  'discovery-srv': {
    type: 'string',
    requiresArg: true,
    describe: 'domain whose records _kvorum._tcp name the members',
  },
  'discovery-dns': {
    type: 'string',
    requiresArg: true,
    describe: 'with --discovery-srv: the DNS server to ask, address:port',
    defaultDescription: 'those of the system',
  },
} as const satisfies Flags;

/** This node's name and address, before discovery assigns it an id. */
type Self = NewMember & { readonly clientPort: number | undefined };

/**
 * Discovers the cluster. Returns undefined if no discovery flag is set.
 *
 * @throws CommandError, NodeFault, KvorumError
 */
export async function discoverCluster(
  flag: FlagReader,
  dataDir: string,
  { writeError: write }: Pick<Terminal, 'writeError'>,
): Promise<Joined | undefined> {
  const [url, domain] = [flag('discovery'), flag('discovery-srv')];
  const source = url ?? domain;
  if (source === undefined) return undefined;
  if (url !== undefined && domain !== undefined)
    throw flagError('give --discovery or --discovery-srv, not both');
  const self = readSelf(flag);
  const known = readIdentity(dataDir);
  if (known !== undefined) {
    const { address, port, clientPort } = self;
    const node = { id: known.nodeId, address, port, clientPort, role: 'voter' as const, line: 0 };
    const cluster = { path: source, nodes: [], clusterId: known.clusterId };
    return { id: known.nodeId, cluster, self: node };
  }
  if (url === undefined) {
    const { resolveSrvMembers } = await import('../../server/discovery/srv-records.ts');
    const query = { name: `_kvorum._tcp.${source}`, server: flag('discovery-dns') };
    const { members, self: named } = await resolveSrvMembers(query, self);
    return joinedAs(newClusterOf(members, source, source), { ...self, name: named.name });
  }
  const { openRegistry } = await import('../../server/discovery/open-registry.ts');
  const { registerAndWait } = await import('../../server/discovery/bootstrap.ts');
  const registry = openRegistry(url, {
    caFile: flag('trusted-ca-file'),
    certFile: flag('cert-file'),
    keyFile: flag('key-file'),
  });
  try {
    const urls = [`http://${formatEndpoint(self.address, self.port)}`];
    const members = await registerAndWait(registry, { name: self.name, urls }, { write });
    return joinedAs(newClusterOf(members, registry.token, url), self);
  } finally {
    await registry.close();
  }
}

function joinedAs(cluster: ClusterConfig, { name, clientPort }: Self): Joined {
  const nodes = cluster.nodes.map((node) => (node.name === name ? { ...node, clientPort } : node));
  const self = nodes.find((node) => node.name === name);
  assert(self !== undefined, 'a member finds itself among those that it has found', name);
  return { id: self.id, cluster: { ...cluster, nodes }, self };
}

function readSelf(flag: FlagReader): Self {
  const listen = flag('listen');
  if (listen === undefined) {
    throw flagError('discovery needs --listen: host:port where the others reach this node');
  }
  const { host: address, port, name } = parseEndpoint(listen);
  const clientPort = readPort('client-port', flag('client-port'));
  return { address, port, name: flag('name') ?? name, clientPort };
}

function flagError(text: string): CommandError {
  return new CommandError(ExitCode.Error, text);
}
