/**
 * The transport that a gateway or other component of a member uses to reach nodes. It reaches its
 * own node in-process, bypassing the port and TLS, and other nodes the same way as its node does.
 */

import type { Duplex } from 'node:stream';
import type { Log } from '../../../include/log.ts';
import type { TlsNodeSettings } from '../../../include/tls.ts';
import type { Clock } from '../../base/clock.ts';
import { type OpenStream, openTcp } from '../../rpc/connections/dial.ts';
import { openGatewayDialer } from '../../tls/member-tls.ts';
import type { Endpoint } from './endpoint.ts';
import type { ClientTransport } from './transport.ts';

/** Options of a member's transport. */
export type MemberTransportOptions = {
  readonly tls?: TlsNodeSettings | undefined;
  /** Opens an in-process stream to the local node. If omitted, the node's port is used. */
  readonly openOwn?: (() => Duplex) | undefined;
  /** Opens a plaintext stream to a node. Defaults to TCP. */
  readonly openStream?: OpenStream;
  readonly clock: Clock;
  readonly log: Log;
};

/** Opens a member's transport. @throws KvorumError BadCredentials */
export function openMemberTransport(
  own: Endpoint,
  options: MemberTransportOptions,
): ClientTransport {
  const { tls, openOwn, openStream = openTcp } = options;
  const tlsTransport = tls && openGatewayDialer(tls, openStream, options);
  const open: OpenStream = (address, port) => {
    const isOwn = address === own.host && port === own.port;
    if (isOwn && openOwn !== undefined) return openOwn();
    return (tlsTransport?.open ?? openStream)(address, port);
  };
  return { open, close: () => tlsTransport?.close() };
}
