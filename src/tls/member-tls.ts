/** TLS of a member: what its ports show and demand, and its way to other members. */

import type { Log } from '../../include/log.ts';
import {
  ClientCertificates,
  type TlsClientSettings,
  type TlsNodeSettings,
  type TlsPeerSettings,
  type TlsServerSettings,
} from '../../include/tls.ts';
import type { Clock } from '../clock.ts';
import { allowedNamesOf } from './names.ts';
import { CLIENT_FLAGS, openServerSide, PEER_FLAGS, type ServerSide } from './server-side.ts';
import { type OpenPlain, WayOut } from './way-out.ts';

/** What credentials are followed with. */
export type TlsMachine = { readonly clock: Clock; readonly log: Log };

/** The native port, which clients and peers come to. */
export type PortTls = {
  readonly client: ServerSide | undefined;
  readonly peer: ServerSide | undefined;
  /** Who speaks in clear comes in too. */
  readonly isPlainAllowed: boolean;
  /** Whether a peer's certificate must be valid for the address that it is known at. */
  readonly arePeersNamed: boolean;
};

/** Reads what a native port needs. @throws KvorumError BadCredentials */
export function openPortTls(settings: TlsNodeSettings, { clock, log }: TlsMachine): PortTls {
  const { client, peer, isPlainAllowed = false } = settings;
  return {
    client: client && openServerSide(client, CLIENT_FLAGS, clock, log),
    peer: peer && openServerSide(peerRules(peer), PEER_FLAGS, clock, log),
    isPlainAllowed,
    arePeersNamed: peer?.skipVerify !== true && peer?.skipNameCheck !== true,
  };
}

/** Opens the way to other members; undefined without TLS. @throws KvorumError BadCredentials */
export function openPeerWay(
  { peer, isPlainAllowed = false }: TlsNodeSettings,
  openPlain: OpenPlain,
  machine: TlsMachine,
): WayOut | undefined {
  if (peer === undefined) return undefined;
  // A leader sends its log on the connections that it opens, so names are checked both ways.
  const how = { isPeer: true, isPlainAllowed, allowed: allowedNamesOf(peer) };
  return new WayOut(asDialler(peer), PEER_FLAGS, openPlain, machine, how);
}

/**
 * Opens the way of a member's gateway to other members: as a peer if that proves who it is, else as
 * a client.
 *
 * @throws KvorumError BadCredentials
 */
export function openGatewayWay(
  settings: TlsNodeSettings,
  openPlain: OpenPlain,
  machine: TlsMachine,
): WayOut | undefined {
  const { client, peer, isPlainAllowed = false } = settings;
  if (client === undefined || (peer !== undefined && peer.skipVerify !== true)) {
    return openPeerWay(settings, openPlain, machine);
  }
  const asClient = { ...asDialler(client), skipVerify: client.trustedCaFile === undefined };
  return new WayOut(asClient, CLIENT_FLAGS, openPlain, machine, { isPlainAllowed });
}

/** Peers are verified, always: unless each has made its certificate for itself. */
function peerRules(peer: TlsPeerSettings): TlsPeerSettings {
  const { Demanded, Ignored } = ClientCertificates;
  return { ...peer, clientCertificates: peer.skipVerify === true ? Ignored : Demanded };
}

/** A certificate made for servers only needs another one for the way out. */
function asDialler(side: TlsServerSettings & TlsClientSettings): TlsClientSettings {
  const { clientCertFile, clientKeyFile } = side;
  if (clientCertFile === undefined) return side;
  return { ...side, certFile: clientCertFile, keyFile: clientKeyFile };
}
