/**
 * Builds a TLS context, with its certificate and trusted CAs, from one read of the files. Loading
 * is all or nothing, so an invalid file never replaces working credentials.
 */

import type { X509Certificate } from 'node:crypto';
import type { SecureContext, SecureContextOptions } from 'node:tls';
import { ErrorCode, KvorumError } from '../../include/rpc.ts';
import { TLS_VERSIONS, type TlsProtocol } from '../../include/tls.ts';
import { cipherList } from './cipher-suites.ts';
import { TOO_WEAK, tlsCode } from './error-messages.ts';
import { nodeCrypto, nodeTls } from './node-tls.ts';
import {
  checkValidity,
  type PemFile,
  readAuthorities,
  readKeyPair,
  readPemFile,
  rejectFile,
} from './pem-files.ts';
import { type Revocations, readRevocations } from './revocation.ts';
import { checkSeparation, type Separation } from './separate-authorities.ts';
import { type TrustAnchors, trustAnchorsAt } from './trust-anchors.ts';

/** Returns the system's CAs as PEM, or those bundled with Node if the system has none. */
function systemAuthorities(): string[] {
  const tls = nodeTls();
  const system = tls.getCACertificates('system');
  return system.length > 0 ? system : [...tls.rootCertificates];
}

/** The shortest RSA key that OpenSSL's default security level accepts. */
const RSA_BITS_MIN = 2_048;

/** How the other side's certificate is verified. */
export const Trust = {
  /** Against the CAs in `trustedCaFile`, or the system's CAs if there is none. */
  Authorities: 'authorities',
  /** No verification. */
  SkipVerify: 'skip-verify',
} as const;
/** One of the values of Trust. */
export type Trust = (typeof Trust)[keyof typeof Trust];

/** The credential files and protocol settings of one side. */
export type CredentialFiles = TlsProtocol & {
  /** Given together with `keyFile`. If undefined, no certificate is presented. */
  readonly certFile: PemFile | undefined;
  readonly keyFile: PemFile | undefined;
  readonly trustedCaFile: PemFile | undefined;
  readonly crlFile: PemFile | undefined;
  readonly trust: Trust;
  /** Set if the CAs of clients and of peers must be separate. `trustedCaFile` is one of them. */
  readonly separation?: Separation | undefined;
};

/** The credentials loaded from the files. */
export type LoadedCredentials = {
  /** Options for a Node TLS server. `context` is built from the same options. */
  readonly options: SecureContextOptions;
  readonly context: SecureContext;
  /** The certificate presented to the other side. */
  readonly certificate: X509Certificate | undefined;
  /** A trusted CA whose key is too short for the chains that it signs to be accepted. */
  readonly weakAuthority: X509Certificate | undefined;
  readonly revocations: Revocations | undefined;
  /** The CAs of the CA file, if they verify the other side. */
  readonly anchors: TrustAnchors | undefined;
};

/**
 * Disables session tickets, because a resumed session is not verified again and would outlive a
 * revocation. Disables renegotiation, which lets the other side cause extra work.
 */
function secureOptions(): number {
  const { constants } = nodeCrypto();
  return constants.SSL_OP_NO_TICKET | constants.SSL_OP_NO_RENEGOTIATION;
}

/** Loads the files. @throws KvorumError BadCredentials, naming the file, setting and remedy */
export function loadCredentials(files: CredentialFiles, wallMs: number): LoadedCredentials {
  const { certFile, keyFile, trustedCaFile, crlFile } = files;
  if ((certFile === undefined) !== (keyFile === undefined)) {
    rejectFile(
      certFile ?? keyFile!,
      'a certificate and its key must be set together, but one is missing',
    );
  }
  const protocol = protocolOf(files);
  const pair =
    certFile === undefined || keyFile === undefined ? undefined : readKeyPair(certFile, keyFile);
  const [certificate] = pair?.certificates ?? [];
  if (certificate !== undefined) checkValidity(certFile!, certificate, wallMs);
  const authorities = trustedCaFile === undefined ? [] : readAuthorities(trustedCaFile);
  if (files.separation !== undefined)
    checkSeparation(files.separation, trustedCaFile!, authorities);
  const isVerified = files.trust === Trust.Authorities;
  const anchors = isVerified && trustedCaFile ? trustAnchorsAt(authorities, wallMs) : undefined;
  const options = {
    ...protocol,
    ...(pair === undefined ? {} : { cert: readPemFile(certFile!), key: pair.key }),
    ca: anchors?.pems ?? (isVerified ? systemAuthorities() : []),
    honorCipherOrder: true,
    secureOptions: secureOptions(),
  };
  return {
    options,
    context: createContext(options, certFile),
    weakAuthority: authorities.find(hasShortKey),
    certificate,
    revocations: crlFile && readRevocations(crlFile, authorities),
    anchors,
  };
}

/**
 * Returns the credentials with the trust anchors of another time, or `loaded` itself if those are
 * the same. Reads no file, so that a CA expires even while the files cannot be loaded.
 */
export function withAnchorsAt(loaded: LoadedCredentials, wallMs: number): LoadedCredentials {
  const { anchors: old } = loaded;
  if (old === undefined || (old.fromMs <= wallMs && wallMs < old.untilMs)) return loaded;
  const anchors = trustAnchorsAt(old.authorities, wallMs);
  const options = { ...loaded.options, ca: anchors.pems };
  return { ...loaded, anchors, options, context: nodeTls().createSecureContext(options) };
}

/** @throws KvorumError BadCredentials if OpenSSL rejects the certificate or its chain */
function createContext(
  options: SecureContextOptions,
  certFile: PemFile | undefined,
): SecureContext {
  try {
    return nodeTls().createSecureContext(options);
  } catch (cause) {
    if (certFile === undefined || !(cause instanceof Error)) throw cause;
    const isWeak = /KEY_TOO_SMALL|MD_TOO_WEAK/.test(tlsCode(cause));
    rejectFile(certFile, isWeak ? TOO_WEAK : `cannot be used: ${cause.message}`, cause);
  }
}

function hasShortKey({ publicKey }: X509Certificate): boolean {
  return (publicKey.asymmetricKeyDetails?.modulusLength ?? RSA_BITS_MIN) < RSA_BITS_MIN;
}

function protocolOf({ minVersion, maxVersion, cipherSuites }: TlsProtocol) {
  const [lowest, highest] = TLS_VERSIONS;
  const [min, max] = [minVersion ?? lowest, maxVersion ?? highest];
  if (min > max) {
    const reason = `--tls-min-version ${min} is above --tls-max-version ${max}: swap them`;
    throw new KvorumError(ErrorCode.BadCredentials, reason);
  }
  const ciphers = cipherList(cipherSuites);
  return { minVersion: openSslVersion(min), maxVersion: openSslVersion(max), ciphers };
}

function openSslVersion(version: (typeof TLS_VERSIONS)[number]): 'TLSv1.2' | 'TLSv1.3' {
  return version === 'TLS1.2' ? 'TLSv1.2' : 'TLSv1.3';
}
