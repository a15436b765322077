/** Finds out which member of which cluster a server is, and announces it once it runs. */

import { type ServerConfig, ServerError } from '../../../include/server.ts';
import { hasPlacement, placementOf } from '../../model/placement.ts';
import { nodeOf } from '../../node/peers/nodes-conf.ts';
import { readIdentity } from '../../node/start/identity-file.ts';
import type { StartObserver } from '../start-observer.ts';
import { memberAddress, nativeListenUrl, peerListeners } from '../urls.ts';
import { joinCluster, type MemberIdentity } from './join.ts';
import { listedIdentity } from './listed-identity.ts';
import { connectAsMember, MEMBER_REQUEST_TIMEOUT_MS } from './member-client.ts';
import { publishAttributes, publishPlacement } from './publish.ts';
import { readReplicaState } from './replica-state.ts';
import type { RunningMember } from './running-member.ts';

/** Determines the member's id and cluster. @throws ServerError, NodeFault, KvorumError */
export async function findIdentity(
  config: ServerConfig,
  observer: StartObserver,
): Promise<MemberIdentity> {
  const { bootstrap, dataDir } = config;
  if (bootstrap.kind === 'listed') return listedIdentity(config, bootstrap, dataDir);
  const known = readIdentity(dataDir);
  const isRemoved = bootstrap.kind === 'replica' && readReplicaState(dataDir) === 'removed';
  if (known !== undefined && !isRemoved) {
    return { id: known.nodeId, cluster: { path: dataDir, nodes: [], clusterId: known.clusterId } };
  }
  switch (bootstrap.kind) {
    case 'new':
      return bootstrap;
    case 'restart-only':
      throw new ServerError(bootstrap.reason);
    case 'join':
      return joinCluster({
        ...bootstrap,
        place: memberAddress(config.advertisePeerUrls[0]),
        listeners: peerListeners(config) ?? [memberAddress(nativeListenUrl(config))],
        clientPort: config.advertiseClientUrls[0]?.port,
        credentials: { tls: config.tls, usesSchemes: config.listenPeerUrls !== 'advertised' },
      });
    case 'replica':
      return (await import('./replica.ts')).findReplicaIdentity(config, bootstrap, observer);
    default: {
      const { discover } = await import('../discovery/discover.ts');
      return discover(bootstrap, config, observer);
    }
  }
}

/** In the background, publishes the member's attributes and lets the observer follow its join. */
export function announceMember(
  config: ServerConfig,
  member: RunningMember,
  { onJoined }: StartObserver,
): void {
  const { bootstrap, tls } = config;
  if (config.publishes !== 'never') void publishAttributes(config, member);
  const listed = bootstrap.kind === 'listed' ? nodeOf(bootstrap.cluster, bootstrap.id) : {};
  const placement = placementOf({ ...listed, ...config.placement });
  if (hasPlacement(placement)) void publishPlacement(placement, member);
  if (bootstrap.kind !== 'join' || onJoined === undefined) return;
  const options = { endpoints: bootstrap.endpoints, requestTimeoutMs: MEMBER_REQUEST_TIMEOUT_MS };
  const client = connectAsMember(options, { tls });
  member.stopped.addEventListener('abort', () => void client.close(), { once: true });
  void onJoined(client, member.id, member.stopped).then(() => client.close());
}
