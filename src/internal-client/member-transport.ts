/**
 * The transport with which a component of a server reaches several nodes. It reaches its own node
 * in-process, bypassing the port and TLS, and other nodes over the peer transport.
 */

import type { Duplex } from 'node:stream';
import type { Log } from '../../include/log.ts';
import { NO_NODE, type NodeId } from '../../include/node.ts';
import type { RelayedClient } from '../../include/rpc.ts';
import type { TlsNodeSettings } from '../../include/tls.ts';
import type { Clock } from '../base/clock.ts';
import type { Endpoint } from '../client/routing/endpoint.ts';
import type { MemberRole } from '../client/routing/link.ts';
import type { ClientTransport } from '../client/routing/transport.ts';
import { type OpenStream, openTcp } from '../rpc/connections/dial.ts';
import { openClientSideDialer, PeerDialer } from '../tls/member-tls.ts';

/** Options of a member's transport. */
export type MemberTransportOptions = {
  readonly tls?: TlsNodeSettings | undefined;
  /** The member's id. Omitted for a server that has not joined yet. */
  readonly nodeId?: NodeId | undefined;
  /** Opens an in-process stream to the local node. If omitted, the node's port is used. */
  readonly openOwn?: ((client?: RelayedClient) => Duplex) | undefined;
  /** Opens a plaintext stream to a node. Defaults to TCP. */
  readonly openStream?: OpenStream;
  /** Returns whether a peer's URL is https. If undefined, the TLS settings decide. */
  readonly isSecureAt?: (address: string, port: number) => boolean | undefined;
  readonly clock: Clock;
  readonly log: Log;
};

/** A member's transport. `open` connects in the Client role. */
export type MemberTransport = ClientTransport & {
  /**
   * Set for a member, because a peer URL and the cluster secret are only for members. Also set for
   * a joining server whose peer transport does not satisfy other nodes' TLS rules for clients.
   */
  readonly memberRole: MemberRole | undefined;
};

/** Opens a member's transport. @throws KvorumError BadCredentials */
export function openMemberTransport(
  own: Endpoint,
  options: MemberTransportOptions,
): MemberTransport {
  const { tls, nodeId = NO_NODE, openOwn, openStream = openTcp, isSecureAt } = options;
  const peers = new PeerDialer(tls, openStream, options);
  const asClient = tls && openClientSideDialer(tls, openStream, options);
  const isOwn = (address: string, port: number): boolean =>
    openOwn !== undefined && address === own.host && port === own.port;
  const openPeer: OpenStream = (address, port) =>
    peers.open(address, port, isSecureAt?.(address, port));
  const needsRole = asClient !== undefined || nodeId !== NO_NODE;
  return {
    open: (address, port) =>
      isOwn(address, port) ? openOwn!() : (asClient?.open ?? openPeer)(address, port),
    memberRole: needsRole ? { nodeId, openStream: openPeer } : undefined,
    close: () => {
      peers.close();
      asClient?.close();
    },
  };
}
