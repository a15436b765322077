/** Reads a certificate's fields and validity with Node's own parser, without loading a library. */

import type { X509Certificate } from 'node:crypto';
import { SocketAddress } from 'node:net';
import type {
  CertificateInfo,
  CertificatePair,
  CertificateUsage,
} from '../../../include/certificates.ts';
import { nodeCrypto, nodeTls } from '../node-tls.ts';
import { signingAlgorithm } from './signing-algorithm.ts';

const DAY_MS = 24 * 60 * 60 * 1_000;

/** Object identifiers of extended key usages (RFC 5280, 4.2.1.12). */
const USAGES: ReadonlyMap<string, CertificateUsage> = new Map([
  ['1.3.6.1.5.5.7.3.1', 'server'],
  ['1.3.6.1.5.5.7.3.2', 'client'],
]);

/**
 * Parses a certificate.
 *
 * @param certificate PEM or DER; only the first is read if there are several
 * @throws Error if it is not a certificate
 */
export function describeCertificate(certificate: string | Buffer): CertificateInfo {
  const parsed = parse(certificate);
  // If toLegacyObject loads node:tls first, that module lacks functions until the process exits.
  nodeTls();
  const { subject, issuer } = parsed.toLegacyObject();
  // `undefined` if there are none, despite the declared type.
  const extended: readonly string[] | undefined = parsed.keyUsage;
  const usages = (extended ?? []).map((identifier) => USAGES.get(identifier));
  return {
    commonName: firstOf(subject?.CN),
    issuer: firstOf(issuer?.CN),
    hosts: readHosts(parsed.subjectAltName ?? ''),
    usages: [...(parsed.ca ? ['authority' as const] : []), ...usages.filter((each) => !!each)],
    serialNumber: parsed.serialNumber,
    startsAtMs: Date.parse(parsed.validFrom),
    endsAtMs: Date.parse(parsed.validTo),
  };
}

/** Returns the whole days until a certificate expires; negative if it has expired. */
export function daysLeft({ endsAtMs }: Pick<CertificateInfo, 'endsAtMs'>, nowMs: number): number {
  return Math.floor((endsAtMs - nowMs) / DAY_MS);
}

/** Returns why a certificate and key cannot act as a CA at any time, or undefined. */
export function findAuthorityFault(pair: CertificatePair): string | undefined {
  const certificate = parse(pair.certificate);
  if (!certificate.ca) return 'is not a CA certificate';
  const key = nodeCrypto().createPrivateKey(pair.key);
  if (!certificate.checkPrivateKey(key)) return 'does not match its private key';
  if (signingAlgorithm(key) === undefined) {
    return 'has a key that is neither RSA nor ECDSA on P-256, P-384 or P-521';
  }
  return undefined;
}

/** Returns true if the CA's key signed the certificate. */
export function isSignedBy(certificate: string, authority: string): boolean {
  return parse(certificate).verify(parse(authority).publicKey);
}

/** Returns the first common name. A certificate may have several. */
function firstOf(names: string | readonly string[] | undefined): string {
  return typeof names === 'string' ? names : (names?.[0] ?? '');
}

/**
 * Matches one entry of `DNS:localhost, IP Address:127.0.0.1`. Names with special characters,
 * including commas, are quoted. The pattern is sticky, so it never matches inside quotes.
 */
const ALTERNATIVE_NAME = /([^:]+):("(?:[^"\\]|\\.)*"|[^,]*)(?:, |$)/gy;

/** Parses subject alternative names (SANs) with their types: `DNS`, `IP Address`, `URI`. */
export function alternativeNames(
  names: string,
): { readonly kind: string; readonly name: string }[] {
  const found = [...names.matchAll(ALTERNATIVE_NAME)];
  return found.map(([, kind = '', name = '']) => ({ kind, name }));
}

/** Returns the host names and IP addresses among the subject alternative names. */
function readHosts(names: string): string[] {
  return alternativeNames(names).flatMap(({ kind, name }) => {
    if (kind === 'DNS') return name;
    if (kind !== 'IP Address') return [];
    // Node prints IPv6 addresses uncompressed, so normalize them.
    const family = name.includes(':') ? 'ipv6' : 'ipv4';
    return new SocketAddress({ address: name, family }).address;
  });
}

function parse(certificate: string | Buffer): X509Certificate {
  return new (nodeCrypto().X509Certificate)(certificate);
}
