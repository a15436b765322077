/** The server behind the library's `createNode` (include/embed.ts). */

import type { ClusterMember, CreateNodeOptions, EmbeddedNode } from '../../include/embed.ts';
import { NO_LOG } from '../../include/log.ts';
import type { ServerConfig } from '../../include/server.ts';
import { createSystemClock } from '../base/clock.ts';
import { connectIn } from '../client/connect.ts';
import { parseEndpoint } from '../client/routing/endpoint.ts';
import { openMemberTransport } from '../internal-client/member-transport.ts';
import { nodeOf, parseNodesConf } from '../node/peers/nodes-conf.ts';
import { checkNodeOptions } from './embedded-options.ts';
import { startServer } from './server.ts';
import { readAddresses } from './settings/addresses.ts';
import { DEFAULT_SETTINGS } from './settings/settings.ts';
import { readTuning } from './settings/tuning.ts';
import { ownEndpoint } from './urls.ts';

/** The nodes.conf of a standalone node. Never change it: it is part of the directory's identity. */
const STANDALONE_CONF = '0 embedded 1';

/** Starts a node in this process. @throws NodeFault, StoreError, KvorumError, ServerError */
export async function startEmbedded(options: CreateNodeOptions): Promise<EmbeddedNode> {
  checkNodeOptions(options);
  const { log = NO_LOG, tls, onFatal = throwUncaught } = options;
  const config = embeddedConfig(options);
  const server = await startServer(config, {
    log,
    isEmbedded: true,
    onFatal: (cause) => onFatal(cause),
  });
  const endpoint = ownEndpoint(config);
  const dialer = openMemberTransport(parseEndpoint(endpoint), {
    tls,
    openOwn: () => server.node().openStream(),
    clock: createSystemClock(),
    log,
  });
  return {
    id: server.id,
    client: (clientOptions = {}) =>
      connectIn({ openStream: dialer.open }, { ...clientOptions, endpoints: [endpoint] }),
    stop: async () => {
      await server.stop();
      dialer.close();
    },
  };
}

/** Returns the server configuration of an embedded node. */
export function embeddedConfig(options: CreateNodeOptions): ServerConfig {
  const { id = 0, tls, servesClientPort } = options;
  const cluster = parseNodesConf('cluster', clusterText(options));
  const addresses = readAddresses(DEFAULT_SETTINGS, nodeOf(cluster, id), tls);
  const defaults = readTuning(DEFAULT_SETTINGS);
  return {
    ...defaults,
    ...addresses,
    listenPeerUrls: options.cluster === undefined ? [] : addresses.listenPeerUrls,
    listenClientUrls: servesClientPort === false ? [] : addresses.listenClientUrls,
    heartbeatMs: options.heartbeatMs ?? defaults.heartbeatMs,
    electionMs: options.electionMs ?? defaults.electionMs,
    reads: options.reads ?? defaults.reads,
    // One thread, because the cores belong to the application.
    gateway: { ...defaults.gateway, threadCount: 1, isOptional: servesClientPort !== true },
    name: undefined,
    dataDir: options.dataDir,
    bootstrap: { kind: 'listed', cluster, id },
    publishes: 'never',
    tls,
    log: undefined,
    followsRestore: true,
    warnings: [],
  };
}

/** Formats the cluster as nodes.conf text, so that one parser validates every form of it. */
function clusterText({ cluster = STANDALONE_CONF }: CreateNodeOptions): string {
  return typeof cluster === 'string' ? cluster : cluster.map(memberLine).join('\n');
}

function memberLine(member: ClusterMember): string {
  const { id, address, port, role = 'voter', clientPort: client, zone, leaderPriority } = member;
  const attributes = { role, client, zone: zone || undefined, 'leader-priority': leaderPriority };
  const given = Object.entries(attributes).filter(([, value]) => value !== undefined);
  return [id, address, port, ...given.map((pair) => pair.join('='))].join(' ');
}

/** Throws `cause` as an uncaught exception. */
export function throwUncaught(cause: unknown): void {
  setImmediate(() => {
    throw cause;
  });
}
