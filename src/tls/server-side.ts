/** A port's TLS credentials and its requirements for client certificates. */

import type { X509Certificate } from 'node:crypto';
import type { TLSSocket } from 'node:tls';
import type { Log } from '../../include/log.ts';
import { ErrorCode, KvorumError } from '../../include/rpc.ts';
import {
  ClientCertificates,
  type TlsClientSettings,
  type TlsServerSettings,
} from '../../include/tls.ts';
import type { Clock } from '../base/clock.ts';
import { type Credentials, openCredentials } from './credentials.ts';
import { TLS_ERROR_MESSAGES } from './error-messages.ts';
import { type AllowedNames, allowedNamesOf, checkAllowedNames } from './names.ts';
import type { PemFile } from './pem-files.ts';
import { isRevoked } from './revocation.ts';
import { type CredentialFiles, Trust } from './secure-context.ts';
import type { Separated } from './separate-authorities.ts';

/** The names of the file settings in error messages, such as etcd's flags. */
export type FileSettings = {
  readonly certFile: string;
  readonly keyFile: string;
  readonly trustedCaFile: string;
  readonly crlFile: string;
};

/** The flag names for client connections. */
export const CLIENT_FLAGS: FileSettings = {
  certFile: '--cert-file',
  keyFile: '--key-file',
  trustedCaFile: '--trusted-ca-file',
  crlFile: '--client-crl-file',
};

/** The flag names for peer connections. */
export const PEER_FLAGS: FileSettings = {
  certFile: '--peer-cert-file',
  keyFile: '--peer-key-file',
  trustedCaFile: '--peer-trusted-ca-file',
  crlFile: '--peer-crl-file',
};

/** A port's TLS configuration for one kind of connection: clients or peers. */
export type ServerSide = {
  readonly credentials: Credentials;
  readonly clientCertificates: ClientCertificates;
  readonly allowed: AllowedNames;
  readonly hasRevocations: boolean;
};

/** Loads the TLS configuration for one side of a port. @throws KvorumError BadCredentials */
export function openServerSide(
  settings: TlsServerSettings,
  flags: FileSettings,
  clock: Clock,
  log: Log,
): ServerSide {
  const { clientCertificates = ClientCertificates.Ignored, crlFile } = settings;
  const isVerified = clientCertificates !== ClientCertificates.Ignored;
  const files = credentialFiles(settings, flags, isVerified ? Trust.Authorities : Trust.SkipVerify);
  return {
    credentials: openCredentials(files, clock, log),
    clientCertificates,
    allowed: allowedNamesOf(settings),
    hasRevocations: crlFile !== undefined,
  };
}

/** Extracts the credential settings, and pairs each file with its name for error messages. */
export function credentialFiles(
  settings: TlsClientSettings & Separated,
  names: FileSettings,
  trust: Trust,
): CredentialFiles {
  const { minVersion, maxVersion, cipherSuites, certFile, keyFile, trustedCaFile } = settings;
  return {
    minVersion,
    maxVersion,
    cipherSuites,
    trust,
    separation: settings.separation,
    certFile: fileOf(certFile, names.certFile),
    keyFile: fileOf(keyFile, names.keyFile),
    trustedCaFile: fileOf(trustedCaFile, names.trustedCaFile),
    crlFile: fileOf(settings.crlFile, names.crlFile),
  };
}

/** Pairs a path, if there is one, with the name of its setting. */
export function fileOf(path: string | undefined, setting: string): PemFile | undefined {
  return path === undefined || path === '' ? undefined : { path, setting };
}

/**
 * Returns true if any side's CRL lists the certificate. If one CA signs for both sides, a revoked
 * client could otherwise connect as a peer.
 */
export function isRevokedAt(sides: readonly ServerSide[], certificate: X509Certificate): boolean {
  return sides.some(({ credentials: { current } }) => {
    return current.revocations !== undefined && isRevoked(current.revocations, certificate);
  });
}

/**
 * Returns the error that rejects a connection after its handshake, or undefined to accept it.
 *
 * @param sides all sides of the port
 */
export function checkClientCertificate(
  side: ServerSide,
  sides: readonly ServerSide[],
  socket: TLSSocket,
  certificate: X509Certificate | undefined,
): KvorumError | undefined {
  const { clientCertificates, allowed } = side;
  if (clientCertificates === ClientCertificates.Ignored) return undefined;
  if (certificate === undefined) {
    if (clientCertificates !== ClientCertificates.Demanded) return undefined;
    return certificateError('this port requires a client certificate: set --cert and --key');
  }
  if (!socket.authorized)
    return certificateError(`the certificate shown was rejected: ${describeVerifyError(socket)}`);
  if (isRevokedAt(sides, certificate)) return certificateError('the certificate shown is revoked');
  const reason = checkAllowedNames(certificate, allowed);
  return reason === undefined
    ? undefined
    : certificateError(`the certificate shown was rejected: ${reason}`);
}

/** Explains a failed verification. Node supplies a code, although its types declare an Error. */
function describeVerifyError({ authorizationError }: TLSSocket): string {
  const code = String(authorizationError);
  return TLS_ERROR_MESSAGES.get(code) ?? code;
}

function certificateError(reason: string): KvorumError {
  return new KvorumError(ErrorCode.CertificateRefused, reason);
}
