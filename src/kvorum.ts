/**
 * The library entry point (`import … from 'kvorum'`): the client, its recipes, and an embeddable
 * node.
 *
 * The node's code is loaded by the first createNode call, so client-only programs never load it.
 */

import type { CreateNodeOptions, EmbeddedNode } from '../include/embed.ts';
import { NO_LOG } from '../include/log.ts';
import type { ClusterConfig } from '../include/node.ts';
import { RELEASE } from '../include/release.ts';
import { createSystemClock } from './base/clock.ts';
import { connect } from './client/connect.ts';
import { formatEndpoint, parseEndpoint } from './client/routing/endpoint.ts';
import { openMemberTransport } from './client/routing/member-transport.ts';

export * from '../include/embed.ts';
export { type Log, type LogEvent, type LogFields, NO_LOG } from '../include/log.ts';
export { FaultKind, NodeFault, type NodeId, type NodeStatus, Role } from '../include/node.ts';
export * from '../include/recipes.ts';
export * from './client/connect.ts';
export { createBarrier } from './client/recipes/barrier.ts';
export { createDoubleBarrier } from './client/recipes/double-barrier.ts';
export { createElection } from './client/recipes/election.ts';
export { createLock } from './client/recipes/lock.ts';
export { createQueue } from './client/recipes/queue.ts';
export { registerService, resolveService, watchService } from './client/recipes/services.ts';
export { transact } from './client/recipes/transact.ts';

/** The nodes.conf of a standalone node. Never change it: it is part of the directory's identity. */
const STANDALONE_CONF = '0 embedded 1';

/**
 * Starts a node in this process.
 *
 * @throws NodeFault, StoreError, KvorumError (as a rejection); the message says what failed, where,
 *   and how to fix it
 */
export async function createNode(options: CreateNodeOptions): Promise<EmbeddedNode> {
  const { startNode } = await import('./node/node.ts');
  const { nodeOf, parseNodesConf } = await import('./node/peers/nodes-conf.ts');
  const { id = 0, dataDir, heartbeatMs, electionMs, reads, log = NO_LOG, tls } = options;
  const clock = createSystemClock();
  const cluster: ClusterConfig = parseNodesConf('cluster', clusterText(options));
  const self = nodeOf(cluster, id);
  const node = await startNode({
    id,
    cluster,
    dataDir,
    version: RELEASE,
    clock,
    log,
    tls,
    onFatal: options.onFatal ?? throwUncaught,
    listens: options.cluster !== undefined,
    ...(heartbeatMs === undefined ? {} : { heartbeatMs }),
    ...(electionMs === undefined ? {} : { electionMs }),
    ...(reads === undefined ? {} : { reads }),
  });
  const endpoint = formatEndpoint(self.address, self.port);
  const openOwn = node.openStream;
  const dialer = openMemberTransport(parseEndpoint(endpoint), { tls, openOwn, clock, log });
  const endpoints = [endpoint];
  return {
    id,
    client: (clientOptions = {}) =>
      connect({ ...clientOptions, endpoints }, { openStream: dialer.open }),
    stop: async () => {
      await node.stop();
      dialer.close();
    },
  };
}

/**
 * Formats the cluster as nodes.conf text, so that one parser validates every form of the option.
 */
function clusterText({ cluster = STANDALONE_CONF }: CreateNodeOptions): string {
  if (typeof cluster === 'string') return cluster;
  return cluster
    .map(({ id, address, port, role = 'voter' }) => `${id} ${address} ${port} role=${role}`)
    .join('\n');
}

function throwUncaught(cause: unknown): void {
  setImmediate(() => {
    throw cause;
  });
}
