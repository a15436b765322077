/** Expands a member's address and client port, as nodes.conf gives them, into lists of URLs. */

import type { NodeConfig } from '../../../include/node.ts';
import type { Placement } from '../../../include/placement.ts';
import { type ServerAddresses, ServerError, type ServerUrl } from '../../../include/server.ts';
import type { TlsNodeSettings } from '../../../include/tls.ts';
import { placementOf } from '../../model/placement.ts';
import { unixAddress } from '../../rpc/connections/unix-path.ts';
import { secureIf } from '../urls.ts';
import type { ServerSettings } from './settings.ts';

/** A member's own addresses. */
export type OwnAddress = Pick<NodeConfig, 'address' | 'port' | 'clientPort' | 'clientPath'>;

/** Returns the URLs of a member that is reached at `own`. @throws KvorumError, ServerError */
export function readAddresses(
  settings: ServerSettings,
  own: OwnAddress,
  tls: TlsNodeSettings | undefined,
): ServerAddresses {
  const { get } = settings;
  const secure = (url: ServerUrl): ServerUrl => ({
    ...url,
    ...secureIf(tls?.client !== undefined),
  });
  const clientUrls = clientAddresses(own).map(secure);
  const boundUrls = boundClientAddresses(settings, own).map(secure);
  const ui = get('listen-ui');
  return {
    listenPeerUrls: 'advertised',
    bindAddress: get('bind'),
    advertisePeerUrls: [
      { host: own.address, port: own.port, ...secureIf(tls?.peer !== undefined) },
    ],
    listenClientUrls: ui === undefined ? boundUrls : [...boundUrls, secure(ui)],
    advertiseClientUrls: clientUrls.filter(({ port }) => port !== 0),
    listenMetricsUrls: get('listen-metrics-urls') ?? [],
  };
}

function boundClientAddresses({ get, label }: ServerSettings, own: OwnAddress): ServerUrl[] {
  const bound = get('bind-client');
  if (bound === undefined)
    return clientAddresses({ ...own, address: get('bind')?.host ?? own.address });
  if (own.clientPort !== undefined) return [bound];
  const remedy = `add client=PORT to its line in nodes.conf, or give ${label('client-port')}`;
  throw new ServerError(`${label('bind-client')} needs a client port to advertise: ${remedy}`);
}

function clientAddresses({ address, clientPort, clientPath }: OwnAddress): ServerUrl[] {
  if (clientPath !== undefined) return [{ host: unixAddress(clientPath), port: 0 }];
  return clientPort === undefined ? [] : [{ host: address, port: clientPort }];
}

/** Reads the member's zone and leader priority, if they are set. @throws ServerError */
export function readPlacement({ get }: ServerSettings): Placement {
  return placementOf({ zone: get('zone'), leaderPriority: get('leader-priority') });
}
