/** A member's TLS setup: what its ports present and require, and how it dials other members. */

import type { Duplex } from 'node:stream';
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
import { requiredSeparation, type Separated } from './separate-authorities.ts';
import {
  CLIENT_FLAGS,
  type FileSettings,
  fileOf,
  openServerSide,
  PEER_FLAGS,
  type ServerSide,
} from './server-side.ts';

/** The clock and log used to reload credentials. */
export type TlsEnvironment = { readonly clock: Clock; readonly log: Log };

/** TLS settings of the native port, which serves both clients and peers. */
export type PortTls = {
  readonly client: ServerSide | undefined;
  readonly peer: ServerSide | undefined;
  /** True if plaintext connections are also accepted. */
  readonly isPlainAllowed: boolean;
  /** True if every connection needs TLS, also in a role whose side has no settings. */
  readonly isTlsOnly: boolean;
  /** True if members dial with a certificate other than the one that their ports present. */
  readonly hasPeerClientCertificate: boolean;
  /** True if a peer's certificate must be valid for the peer's known address. */
  readonly checksPeerNames: boolean;
};

/**
 * Loads a native port's TLS credentials. The port's acceptor releases them.
 *
 * @param isSecure whether the port's listen URL is `https`; undefined if it has no URL
 * @returns undefined if the port is plaintext for clients and for peers
 * @throws KvorumError BadCredentials
 */
export function openPortTls(
  settings: TlsNodeSettings | undefined,
  { clock, log }: TlsEnvironment,
  isSecure?: boolean,
): PortTls | undefined {
  const { client, isPlainAllowed = false } = settings ?? {};
  const peer = isSecure === false ? undefined : settings?.peer;
  if (client === undefined && peer === undefined) return undefined;
  const peerFlags = { ...PEER_FLAGS, ...peer?.origins };
  return {
    client: client && openServerSide(client, { ...CLIENT_FLAGS, ...client.origins }, clock, log),
    peer: peer && openServerSide(peerRules(peer), peerFlags, clock, log),
    isPlainAllowed,
    isTlsOnly: isSecure === true && !isPlainAllowed,
    hasPeerClientCertificate: peer?.clientCertFile !== undefined,
    checksPeerNames: verifiesPeers({ peer }) && peer?.skipNameCheck !== true,
  };
}

/**
 * Returns the settings of a member whose native port serves both clients and peers. If their CAs
 * must be separate, both sides carry that rule, so that every port and dialer in every thread
 * applies it when it loads or reloads a CA file.
 *
 * @throws KvorumError BadCredentials
 */
export function withSharedPort(settings: TlsNodeSettings): TlsNodeSettings {
  const { client, peer } = settings;
  if (client === undefined || peer === undefined || !verifiesPeers(settings)) return settings;
  const caFileOf = (side: TlsServerSettings, flags: FileSettings) =>
    fileOf(side.trustedCaFile, side.origins?.trustedCaFile ?? flags.trustedCaFile);
  const files = {
    clientCaFile: caFileOf(client, CLIENT_FLAGS),
    peerCaFile: caFileOf(peer, PEER_FLAGS),
  };
  const rule: Separated = { separation: requiredSeparation(client, peer, files) };
  return { ...settings, client: { ...client, ...rule }, peer: { ...peer, ...rule } };
}

/** Returns whether a member uses TLS for the peers whose URL it does not know. */
export function usesPeerTls({ peer }: TlsNodeSettings = {}): boolean {
  return peer !== undefined && peer.isOutgoingOnly !== true;
}

/** Returns whether a member with these settings requires certificates from dialing peers. */
export function verifiesPeers({ peer }: TlsNodeSettings = {}): boolean {
  if (peer === undefined || !usesPeerTls({ peer })) return false;
  return peerRules(peer).clientCertificates === ClientCertificates.Demanded;
}

/** Dials other members, with or without TLS according to their URLs. Close it when done. */
export class PeerDialer {
  readonly #openPlain: OpenPlain;
  readonly #environment: TlsEnvironment;
  readonly #isSecureByDefault: boolean;
  #tls: TlsDialer | undefined;

  /** @throws KvorumError BadCredentials */
  constructor(
    { peer, isPlainAllowed = false }: TlsNodeSettings = {},
    openPlain: OpenPlain,
    environment: TlsEnvironment,
  ) {
    this.#openPlain = openPlain;
    this.#environment = environment;
    this.#isSecureByDefault = usesPeerTls({ peer });
    if (peer === undefined) return;
    // A leader sends its log on the connections that it opens, so names are checked both ways.
    const options = { isPeer: true, isPlainAllowed, allowed: allowedNamesOf(peer) };
    const names = dialerNames(peer, PEER_FLAGS, '--peer-client');
    this.#tls = new TlsDialer(dialerSettings(peer), names, openPlain, environment, options);
  }

  /** @param isSecure whether the peer's URL is `https`; if undefined, the TLS settings decide */
  readonly open = (address: string, port: number, isSecure?: boolean, ip?: string): Duplex => {
    if (!(isSecure ?? this.#isSecureByDefault)) return this.#openPlain(address, port, ip);
    // As in etcd, a member without peer settings trusts the system's CAs and has no certificate.
    this.#tls ??= new TlsDialer({}, PEER_FLAGS, this.#openPlain, this.#environment, {
      isPeer: true,
    });
    return this.#tls.open(address, port, ip);
  };

  /** Releases the credentials. */
  close(): void {
    this.#tls?.close();
  }
}

/**
 * Opens the dialer with which a server connects to a node in the Client role, if clients need TLS
 * and peers are not verified.
 *
 * @returns undefined if the peer transport also satisfies the requirements for clients
 * @throws KvorumError BadCredentials
 */
export function openClientSideDialer(
  settings: TlsNodeSettings,
  openPlain: OpenPlain,
  environment: TlsEnvironment,
): TlsDialer | undefined {
  const { client, isPlainAllowed = false } = settings;
  if (client === undefined || verifiesPeers(settings)) return undefined;
  const asClient = { ...dialerSettings(client), skipVerify: client.trustedCaFile === undefined };
  const names = dialerNames(client, CLIENT_FLAGS, '--client');
  return new TlsDialer(asClient, names, openPlain, environment, { isPlainAllowed });
}

/** Requires peer certificates (mTLS), unless they are self-signed or explicitly not requested. */
function peerRules(peer: TlsPeerSettings): TlsPeerSettings {
  const { Demanded, Ignored } = ClientCertificates;
  const isIgnored = peer.skipVerify === true || peer.clientCertificates === Ignored;
  return { ...peer, clientCertificates: isIgnored ? Ignored : Demanded };
}

/** Returns the names of the files in `dialerSettings`. @param prefix of the separate flags */
function dialerNames(side: TlsServerSettings, flags: FileSettings, prefix: string): FileSettings {
  const names = { ...flags, ...side.origins };
  if (side.clientCertFile === undefined) return names;
  return { ...names, certFile: `${prefix}-cert-file`, keyFile: `${prefix}-key-file` };
}

/** Uses the separate client certificate, if any. A server-only certificate cannot dial out. */
function dialerSettings(side: TlsServerSettings & TlsClientSettings): TlsClientSettings {
  const { clientCertFile, clientKeyFile } = side;
  if (clientCertFile === undefined) return side;
  return { ...side, certFile: clientCertFile, keyFile: clientKeyFile };
}
