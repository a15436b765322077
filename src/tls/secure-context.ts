/**
 * What one side shows and believes, as of one reading of its files: made whole or not at all, so
 * that a broken file never takes the place of one that works.
 */

import type { X509Certificate } from 'node:crypto';
import type { SecureContext, SecureContextOptions } from 'node:tls';
import { ErrorCode, KvorumError } from '../../include/rpc.ts';
import { TLS_VERSIONS, type TlsProtocol } from '../../include/tls.ts';
import { cipherList } from './cipher-suites.ts';
import { nodeCrypto, nodeTls } from './node-tls.ts';
import {
  checkTime,
  type PemFile,
  readAuthorities,
  readKeyPair,
  readPemFile,
  refuseFile,
} from './pem-files.ts';
import { type Revocations, readRevocations } from './revocation.ts';
import { systemAuthorities } from './system-authorities.ts';

/** Whom one side believes. */
export const Trust = {
  /** The CAs of trustedCaFile, or without one those of the system. */
  Authorities: 'authorities',
  /** Nobody is verified. */
  Anybody: 'anybody',
} as const;
/** One of the values of Trust. */
export type Trust = (typeof Trust)[keyof typeof Trust];

/** The files of one side, and how it speaks. */
export type CredentialFiles = TlsProtocol & {
  /** With its key; undefined shows none. */
  readonly certFile: PemFile | undefined;
  readonly keyFile: PemFile | undefined;
  readonly trustedCaFile: PemFile | undefined;
  readonly crlFile: PemFile | undefined;
  readonly trust: Trust;
};

/** What came of the files. */
export type LoadedCredentials = {
  /** What a server of Node's is given; the context is made of the same. */
  readonly options: SecureContextOptions;
  readonly context: SecureContext;
  /** The one that is shown. */
  readonly certificate: X509Certificate | undefined;
  readonly revocations: Revocations | undefined;
};

/**
 * A session that is taken up again would not be verified again, and so outlive a revocation: there
 * are no tickets. Who asks for a new handshake in the middle of a connection asks for work.
 */
function secureOptions(): number {
  const { constants } = nodeCrypto();
  return constants.SSL_OP_NO_TICKET | constants.SSL_OP_NO_RENEGOTIATION;
}

/**
 * Reads the files.
 *
 * @throws KvorumError BadCredentials: names file, setting and remedy
 */
export function loadCredentials(files: CredentialFiles, wallMs: number): LoadedCredentials {
  const { certFile, keyFile, trustedCaFile, crlFile } = files;
  if ((certFile === undefined) !== (keyFile === undefined)) {
    refuseFile(
      certFile ?? keyFile!,
      'a certificate and its key are given together: one is missing',
    );
  }
  const protocol = protocolOf(files);
  const pair =
    certFile === undefined || keyFile === undefined ? undefined : readKeyPair(certFile, keyFile);
  const [certificate] = pair?.certificates ?? [];
  if (certificate !== undefined) checkTime(certFile!, certificate, wallMs);
  const authorities = trustedCaFile === undefined ? [] : readAuthorities(trustedCaFile);
  const options = {
    ...protocol,
    ...(pair === undefined ? {} : { cert: readPemFile(certFile!), key: pair.key }),
    ca: authoritiesOf(files, authorities),
    honorCipherOrder: true,
    secureOptions: secureOptions(),
  };
  return {
    options,
    context: nodeTls().createSecureContext(options),
    certificate,
    revocations: crlFile && readRevocations(crlFile, authorities),
  };
}

function protocolOf({ minVersion, maxVersion, cipherSuites }: TlsProtocol) {
  const [lowest, highest] = TLS_VERSIONS;
  const [min, max] = [minVersion ?? lowest, maxVersion ?? highest];
  if (min > max) {
    const why = `--tls-min-version ${min} is above --tls-max-version ${max}: swap them`;
    throw new KvorumError(ErrorCode.BadCredentials, why);
  }
  const ciphers = cipherList(cipherSuites);
  return { minVersion: openSslVersion(min), maxVersion: openSslVersion(max), ciphers };
}

function openSslVersion(version: (typeof TLS_VERSIONS)[number]): 'TLSv1.2' | 'TLSv1.3' {
  return version === 'TLS1.2' ? 'TLSv1.2' : 'TLSv1.3';
}

function authoritiesOf(
  { trust, trustedCaFile }: CredentialFiles,
  authorities: readonly X509Certificate[],
): string[] {
  if (trust === Trust.Anybody) return [];
  if (trustedCaFile !== undefined) return authorities.map((each) => each.toString());
  return systemAuthorities();
}
