/** Converts etcd's TLS flags into node settings. The listen URLs' schemes decide if TLS is used. */

import type { SelfSignedConfig, ServerUrl } from '../../../include/server.ts';
import {
  ClientCertificates,
  TLS_VERSIONS,
  type TlsNodeSettings,
  type TlsPeerSettings,
  type TlsProtocol,
  type TlsServerSettings,
  type TlsVersion,
} from '../../../include/tls.ts';
import { splitList } from '../../base/quantities.ts';
import { formatUrl } from '../../server/urls.ts';
import { startupError } from '../line/errors.ts';
import { parseBoolean } from '../line/flag-values.ts';
import { invalidFlagsError } from './urls.ts';

/** Reads a flag, or its default. */
type Option = (name: string) => string;

/** TLS settings derived from etcd's flags. */
export type EtcdTls = {
  /** Undefined when no URL is `https://` and there is no peer certificate. */
  readonly settings: TlsNodeSettings | undefined;
  /** Undefined if no side needs a self-signed certificate. */
  readonly selfSigned: SelfSignedConfig | undefined;
  readonly warnings: readonly string[];
};

/** Reads the TLS flags. `listenClients` includes the metrics listeners. @throws CommandError */
export function readEtcdTls(
  option: Option,
  listenClients: readonly ServerUrl[],
  listenPeers: readonly ServerUrl[],
): EtcdTls {
  const protocol: TlsProtocol = {
    minVersion: readVersion(option, 'tls-min-version'),
    maxVersion: readVersion(option, 'tls-max-version'),
    cipherSuites: splitList(option('cipher-suites')),
  };
  const warnings: string[] = [];
  const sides: ('client' | 'peer')[] = [];
  const isWanted = (side: 'client' | 'peer', places: readonly ServerUrl[]): boolean => {
    const prefix = side === 'peer' ? 'peer-' : '';
    const hasPair = option(`${prefix}cert-file`) !== '' && option(`${prefix}key-file`) !== '';
    const isAuto = !hasPair && parseBoolean(option(`${prefix}auto-tls`));
    const secure = places.find((place) => place.isSecure === true);
    // A member that listens in plaintext needs its certificate to dial peers that have moved on.
    if (secure === undefined && (hasPair || isAuto)) {
      const use = side === 'peer' ? 'used only to dial https peers' : 'not used';
      warnings.push(`the scheme of ${side} URLs is http: the certificate is ${use}`);
    }
    if (secure === undefined && side === 'client') return false;
    if (isAuto) sides.push(side);
    if (hasPair || isAuto || secure === undefined) return hasPair || isAuto;
    const files = `--${prefix}cert-file, --${prefix}key-file`;
    throw invalidFlagsError(
      `TLS key/cert (${files}) must be provided for ${side} url ${formatUrl(secure)}`,
    );
  };
  const client = isWanted('client', listenClients) ? clientSide(option, protocol) : undefined;
  const peer = isWanted('peer', listenPeers) ? peerSide(option, protocol, listenPeers) : undefined;
  const unverified = { client: clientsUnverifiedReason(client), peer: peersUnverifiedReason(peer) };
  for (const side of ['client', 'peer'] as const) {
    const reason = unverified[side];
    if (reason === undefined) continue;
    const unused = checkUnverified(option, side, reason);
    // A member that only dials with TLS still uses its CA file, and has been warned already.
    if (side === 'client' || peer?.isOutgoingOnly !== true) warnings.push(...unused);
  }
  const settings = client === undefined && peer === undefined ? undefined : { client, peer };
  const validYears = Number(option('self-signed-cert-validity'));
  return { settings, selfSigned: sides.length === 0 ? undefined : { sides, validYears }, warnings };
}

function readVersion(option: Option, name: string): TlsVersion | undefined {
  const text = option(name);
  const version = TLS_VERSIONS.find((each) => each === text);
  if (version !== undefined || text === '') return version;
  throw startupError(`--${name} "${text}": expected ${TLS_VERSIONS.join(' or ')}`);
}

/** Returns why client certificates are not verified, or undefined if they are. */
function clientsUnverifiedReason(client: TlsServerSettings | undefined): string | undefined {
  if (client === undefined) return 'no client URL uses https';
  if (client.clientCertificates === ClientCertificates.Demanded) return undefined;
  return 'without --trusted-ca-file, clients are not asked for a certificate';
}

/** Returns why peer certificates are not verified, or undefined if they are. */
function peersUnverifiedReason(peer: TlsPeerSettings | undefined): string | undefined {
  if (peer === undefined || peer.isOutgoingOnly === true) return 'no peer URL uses https';
  if (peer.skipVerify === true) return '--peer-auto-tls does not verify certificates';
  if (peer.clientCertificates === ClientCertificates.Demanded) return undefined;
  return 'without --peer-trusted-ca-file, peers are not asked for a certificate';
}

/**
 * Checks the flags of a side whose certificates are not verified.
 *
 * @returns warnings for the flags that have no effect
 * @throws CommandError for a name restriction, which would admit everyone
 */
function checkUnverified(option: Option, side: 'client' | 'peer', reason: string): string[] {
  for (const name of [`${side}-cert-allowed-cn`, `${side}-cert-allowed-hostname`]) {
    if (option(name) === '') continue;
    const remedy = `use https URLs with a certificate and a trusted CA, or remove the restriction`;
    throw invalidFlagsError(`--${name} cannot be enforced: ${reason}; ${remedy}`);
  }
  const prefix = side === 'peer' ? 'peer-' : '';
  const files = [`${prefix}trusted-ca-file`, `${side}-crl-file`].filter((name) => option(name));
  const switches = [`${prefix}client-cert-auth`].filter((name) => parseBoolean(option(name)));
  return [...switches, ...files].map((name) => `--${name} has no effect: ${reason}`);
}

/** Builds the client-side TLS settings. As in etcd, setting a trusted CA turns on mTLS. */
function clientSide(option: Option, protocol: TlsProtocol): TlsServerSettings {
  const isRequired = option('trusted-ca-file') !== '' || parseBoolean(option('client-cert-auth'));
  return {
    ...protocol,
    ...sideFiles(option, ''),
    crlFile: fileOf(option('client-crl-file')),
    clientCertificates: isRequired ? ClientCertificates.Demanded : ClientCertificates.Ignored,
    allowedCommonNames: splitList(option('client-cert-allowed-cn')),
    allowedHostnames: splitList(option('client-cert-allowed-hostname')),
  };
}

/** Builds the peer TLS settings. As in etcd, setting a trusted CA turns on mTLS. */
function peerSide(
  option: Option,
  protocol: TlsProtocol,
  listens: readonly ServerUrl[],
): TlsPeerSettings {
  const isRequired =
    option('peer-trusted-ca-file') !== '' || parseBoolean(option('peer-client-cert-auth'));
  const name = 'peer-skip-client-san-verification';
  const isSkipped = [name, `experimental-${name}`].some((each) => parseBoolean(option(each)));
  return {
    ...protocol,
    ...sideFiles(option, 'peer-'),
    crlFile: fileOf(option('peer-crl-file')),
    allowedCommonNames: splitList(option('peer-cert-allowed-cn')),
    allowedHostnames: splitList(option('peer-cert-allowed-hostname')),
    clientCertificates: isRequired ? ClientCertificates.Demanded : ClientCertificates.Ignored,
    isOutgoingOnly: !listens.some(({ isSecure }) => isSecure),
    skipNameCheck: isSkipped,
    skipVerify: option('peer-cert-file') === '',
  };
}

function sideFiles(option: Option, prefix: string) {
  return {
    certFile: option(`${prefix}cert-file`),
    keyFile: option(`${prefix}key-file`),
    clientCertFile: fileOf(option(`${prefix}client-cert-file`)),
    clientKeyFile: fileOf(option(`${prefix}client-key-file`)),
    trustedCaFile: fileOf(option(`${prefix}trusted-ca-file`)),
  };
}

function fileOf(path: string): string | undefined {
  return path === '' ? undefined : path;
}
