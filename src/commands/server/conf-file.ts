/** Finds the nodes.conf that a command uses, and the built-in clusters for when there is none. */

import { lstatSync } from 'node:fs';
import { ENDPOINT_DEFAULT } from '../../../include/client.ts';
import type { ClusterConfig, NodeConfig, NodeId } from '../../../include/node.ts';
import { parseEndpoint } from '../../client/routing/endpoint.ts';
import { parseNodesConf } from '../../node/peers/nodes-conf.ts';
import { readNodesConf } from '../../node/peers/nodes-conf-file.ts';
import type { ServerSettings } from '../../server/settings/settings.ts';
import { CommandError, ExitCode } from '../line/errors.ts';
import { NODES_CONF_DEFAULT } from '../line/settings.ts';

/** The cluster of `kvorum dev` when there is no nodes.conf. */
export const DEV_NODES_CONF = `0 127.0.0.1 7001 client=2379
1 127.0.0.1 7002 client=2479
2 127.0.0.1 7003 client=2579
`;

/** The client port of a single node (etcd's default). */
const CLIENT_PORT_DEFAULT = 2379;

/**
 * Reads the file named by `--conf`, or nodes.conf in the working directory.
 *
 * @throws UserFileError, NodeFault
 */
export function readCluster(settings: ServerSettings): ClusterConfig {
  return readNodesConf(settings.get('conf') ?? NODES_CONF_DEFAULT);
}

/** Like `readCluster`, but returns three local nodes if there is no file. */
export function readDevCluster(settings: ServerSettings): ClusterConfig {
  return hasConf(settings)
    ? readCluster(settings)
    : parseNodesConf('built-in cluster', DEV_NODES_CONF);
}

/**
 * Returns a cluster of one node, or undefined if there is a nodes.conf or `--id` is given.
 * With `--id`, a missing file stays an error, so that a member of a larger cluster that is started
 * in the wrong directory does not form a cluster of its own.
 *
 * @throws KvorumError, NodeFault if `--listen` is not a valid address
 */
export function singleNode(
  settings: ServerSettings,
): { readonly cluster: ClusterConfig; readonly self: NodeConfig } | undefined {
  if (settings.isGiven('id') || hasConf(settings)) return undefined;
  const { host, port } = settings.get('listen') ?? parseEndpoint(ENDPOINT_DEFAULT);
  const clientPort = settings.get('client-port') ?? CLIENT_PORT_DEFAULT;
  const cluster = parseNodesConf(
    settings.label('listen'),
    `0 ${host} ${port} client=${clientPort}`,
  );
  return { cluster, self: cluster.nodes[0]! };
}

/** Returns the id of the node in nodes.conf that a command is about. @throws CommandError */
export function readNodeId({ get, label }: ServerSettings): NodeId {
  const id = get('id');
  if (id !== undefined) return id;
  const expected = 'expected the number of a node in nodes.conf';
  throw new CommandError(ExitCode.Error, `${label('id')} is not given: ${expected}`);
}

/** Returns true if a nodes.conf is named or exists. A broken link counts, so reading it fails. */
function hasConf(settings: ServerSettings): boolean {
  if (settings.isGiven('conf')) return true;
  return lstatSync(NODES_CONF_DEFAULT, { throwIfNoEntry: false }) !== undefined;
}
