/** A member's TLS setup: what its ports present and require, and how it dials other members. */

import type { Log } from '../../include/log.ts';
import {
  ClientCertificates,
  type TlsClientSettings,
  type TlsNodeSettings,
  type TlsPeerSettings,
  type TlsServerSettings,
} from '../../include/tls.ts';
import type { Clock } from '../base/clock.ts';
import { type OpenPlain, TlsDialer } from './dialer.ts';
import { allowedNamesOf } from './names.ts';
import { CLIENT_FLAGS, openServerSide, PEER_FLAGS, type ServerSide } from './server-side.ts';

/** The clock and log used to reload credentials. */
export type TlsEnvironment = { readonly clock: Clock; readonly log: Log };

/** TLS settings of the native port, which serves both clients and peers. */
export type PortTls = {
  readonly client: ServerSide | undefined;
  readonly peer: ServerSide | undefined;
  /** True if plaintext connections are also accepted. */
  readonly isPlainAllowed: boolean;
  /** True if a peer's certificate must be valid for the peer's known address. */
  readonly checksPeerNames: boolean;
};

/** Loads the native port's TLS credentials. @throws KvorumError BadCredentials */
export function openPortTls(settings: TlsNodeSettings, { clock, log }: TlsEnvironment): PortTls {
  const { client, peer, isPlainAllowed = false } = settings;
  return {
    client: client && openServerSide(client, CLIENT_FLAGS, clock, log),
    peer: peer && openServerSide(peerRules(peer), PEER_FLAGS, clock, log),
    isPlainAllowed,
    checksPeerNames: peer?.skipVerify !== true && peer?.skipNameCheck !== true,
  };
}

/** Opens the dialer for peers; returns undefined without TLS. @throws KvorumError BadCredentials */
export function openPeerDialer(
  { peer, isPlainAllowed = false }: TlsNodeSettings,
  openPlain: OpenPlain,
  environment: TlsEnvironment,
): TlsDialer | undefined {
  if (peer === undefined) return undefined;
  // A leader sends its log on the connections that it opens, so names are checked both ways.
  const options = { isPeer: true, isPlainAllowed, allowed: allowedNamesOf(peer) };
  return new TlsDialer(dialerSettings(peer), PEER_FLAGS, openPlain, environment, options);
}

/**
 * Opens the dialer that a member's gateway uses for other members. It connects as a peer if peer
 * certificates are verified, and otherwise as a client.
 *
 * @throws KvorumError BadCredentials
 */
export function openGatewayDialer(
  settings: TlsNodeSettings,
  openPlain: OpenPlain,
  environment: TlsEnvironment,
): TlsDialer | undefined {
  const { client, peer, isPlainAllowed = false } = settings;
  if (client === undefined || (peer !== undefined && peer.skipVerify !== true)) {
    return openPeerDialer(settings, openPlain, environment);
  }
  const asClient = { ...dialerSettings(client), skipVerify: client.trustedCaFile === undefined };
  return new TlsDialer(asClient, CLIENT_FLAGS, openPlain, environment, { isPlainAllowed });
}

/** Requires peer certificates (mTLS), unless `skipVerify` is set for self-signed ones. */
function peerRules(peer: TlsPeerSettings): TlsPeerSettings {
  const { Demanded, Ignored } = ClientCertificates;
  return { ...peer, clientCertificates: peer.skipVerify === true ? Ignored : Demanded };
}

/** Uses the separate client certificate, if any. A server-only certificate cannot dial out. */
function dialerSettings(side: TlsServerSettings & TlsClientSettings): TlsClientSettings {
  const { clientCertFile, clientKeyFile } = side;
  if (clientCertFile === undefined) return side;
  return { ...side, certFile: clientCertFile, keyFile: clientKeyFile };
}
