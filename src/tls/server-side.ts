/** A port's credentials, and what it wants to see of those who come. */

import type { X509Certificate } from 'node:crypto';
import type { TLSSocket } from 'node:tls';
import type { Log } from '../../include/log.ts';
import { ErrorCode, KvorumError } from '../../include/rpc.ts';
import {
  ClientCertificates,
  type TlsClientSettings,
  type TlsServerSettings,
} from '../../include/tls.ts';
import type { Clock } from '../clock.ts';
import { type Credentials, openCredentials } from './credentials.ts';
import { TLS_WORDS } from './fault-words.ts';
import { type AllowedNames, allowedNamesOf, refuseNames } from './names.ts';
import type { PemFile } from './pem-files.ts';
import { isRevoked } from './revocation.ts';
import { type CredentialFiles, Trust } from './secure-context.ts';

/** What the settings of files are called, for errors: etcd's flags. */
export type FileSettings = {
  readonly certFile: string;
  readonly keyFile: string;
  readonly trustedCaFile: string;
  readonly crlFile: string;
};

/** For clients. */
export const CLIENT_FLAGS: FileSettings = {
  certFile: '--cert-file',
  keyFile: '--key-file',
  trustedCaFile: '--trusted-ca-file',
  crlFile: '--client-crl-file',
};

/** For peers. */
export const PEER_FLAGS: FileSettings = {
  certFile: '--peer-cert-file',
  keyFile: '--peer-key-file',
  trustedCaFile: '--peer-trusted-ca-file',
  crlFile: '--peer-crl-file',
};

/** One kind of party at a port: clients or peers. */
export type ServerSide = {
  readonly credentials: Credentials;
  readonly clientCertificates: ClientCertificates;
  readonly allowed: AllowedNames;
  readonly hasRevocations: boolean;
};

/** Reads what a port needs. @throws KvorumError BadCredentials */
export function openServerSide(
  settings: TlsServerSettings,
  flags: FileSettings,
  clock: Clock,
  log: Log,
): ServerSide {
  const { clientCertificates = ClientCertificates.Ignored, crlFile } = settings;
  const isVerified = clientCertificates !== ClientCertificates.Ignored;
  const files = credentialFiles(settings, flags, isVerified ? Trust.Authorities : Trust.Anybody);
  return {
    credentials: openCredentials(files, clock, log),
    clientCertificates,
    allowed: allowedNamesOf(settings),
    hasRevocations: crlFile !== undefined,
  };
}

/** What of the settings makes credentials, with what errors call the files. */
export function credentialFiles(
  settings: TlsClientSettings,
  names: FileSettings,
  trust: Trust,
): CredentialFiles {
  const { minVersion, maxVersion, cipherSuites, certFile, keyFile, trustedCaFile } = settings;
  return {
    ...{ minVersion, maxVersion, cipherSuites, trust },
    certFile: fileOf(certFile, names.certFile),
    keyFile: fileOf(keyFile, names.keyFile),
    trustedCaFile: fileOf(trustedCaFile, names.trustedCaFile),
    crlFile: fileOf(settings.crlFile, names.crlFile),
  };
}

function fileOf(path: string | undefined, setting: string): PemFile | undefined {
  return path === undefined || path === '' ? undefined : { path, setting };
}

/**
 * Whether a certificate stands on a list of any side: who is revoked as a client could else come as
 * a peer does, where one CA signs for both.
 */
export function isRevokedAt(sides: readonly ServerSide[], certificate: X509Certificate): boolean {
  return sides.some(({ credentials: { current } }) => {
    return current.revocations !== undefined && isRevoked(current.revocations, certificate);
  });
}

/**
 * Why somebody may not come in whose handshake is done; undefined when it may.
 *
 * @param sides all of the port
 */
export function refuseGuest(
  side: ServerSide,
  sides: readonly ServerSide[],
  socket: TLSSocket,
  certificate: X509Certificate | undefined,
): KvorumError | undefined {
  const { clientCertificates, allowed } = side;
  if (clientCertificates === ClientCertificates.Ignored) return undefined;
  if (certificate === undefined) {
    if (clientCertificates !== ClientCertificates.Demanded) return undefined;
    return refused('this port demands a certificate: give --cert and --key');
  }
  if (!socket.authorized) return refused(`the certificate shown: ${whyUnverified(socket)}`);
  if (isRevokedAt(sides, certificate)) return refused('the certificate shown is revoked');
  const why = refuseNames(certificate, allowed);
  return why === undefined ? undefined : refused(`the certificate shown: ${why}`);
}

/** Node gives a code where its types have an error. */
function whyUnverified({ authorizationError }: TLSSocket): string {
  const code = String(authorizationError);
  return TLS_WORDS.get(code) ?? code;
}

function refused(why: string): KvorumError {
  return new KvorumError(ErrorCode.CertificateRefused, why);
}
