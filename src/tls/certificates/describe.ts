/** What a certificate says, and how long it will do. Node's own parser does; nothing is loaded. */

import type { X509Certificate } from 'node:crypto';
import { SocketAddress } from 'node:net';
import type {
  CertificateFacts,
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
 * Reads a certificate.
 *
 * @param certificate PEM or DER; of several, the first
 * @throws Error when it is none
 */
export function describeCertificate(certificate: string | Buffer): CertificateFacts {
  const parsed = parse(certificate);
  // Loaded by toLegacyObject, node:tls would lack functions for as long as the process lives.
  nodeTls();
  const { subject, issuer } = parsed.toLegacyObject();
  // `undefined` where there are none, whatever the type says.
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

/** Whole days until a certificate ends; below 0 when it has ended. */
export function daysLeft({ endsAtMs }: Pick<CertificateFacts, 'endsAtMs'>, nowMs: number): number {
  return Math.floor((endsAtMs - nowMs) / DAY_MS);
}

/** Why a pair cannot sign certificates, or undefined when it can. */
export function findAuthorityFault(pair: CertificatePair, nowMs: number): string | undefined {
  const certificate = parse(pair.certificate);
  if (!certificate.ca) return 'is not the certificate of an authority';
  const key = nodeCrypto().createPrivateKey(pair.key);
  if (!certificate.checkPrivateKey(key)) return 'does not fit its key';
  if (signingAlgorithm(key) === undefined) {
    return 'has a key that is neither RSA nor ECDSA on P-256, P-384 or P-521';
  }
  const endsAtMs = Date.parse(certificate.validTo);
  if (endsAtMs <= nowMs) return `ended on ${new Date(endsAtMs).toISOString().slice(0, 10)}`;
  return undefined;
}

/** Whether the key of an authority signed a certificate. */
export function isSignedBy(certificate: string, authority: string): boolean {
  return parse(certificate).verify(parse(authority).publicKey);
}

/** Certificates may have several common names: the first one counts. */
function firstOf(names: string | readonly string[] | undefined): string {
  return typeof names === 'string' ? names : (names?.[0] ?? '');
}

/**
 * `DNS:localhost, IP Address:127.0.0.1`: what has odd characters, a comma too, is in quotes. Each
 * begins where the one before ends: none is looked for inside of quotes.
 */
const ALTERNATIVE_NAME = /([^:]+):("(?:[^"\\]|\\.)*"|[^,]*)(?:, |$)/gy;

/** A certificate's alternative names, with the kind of each: `DNS`, `IP Address`, `URI`. */
export function alternativeNames(
  names: string,
): { readonly kind: string; readonly name: string }[] {
  const found = [...names.matchAll(ALTERNATIVE_NAME)];
  return found.map(([, kind = '', name = '']) => ({ kind, name }));
}

/** The host names and addresses among a certificate's alternative names. */
function readHosts(names: string): string[] {
  return alternativeNames(names).flatMap(({ kind, name }) => {
    if (kind === 'DNS') return name;
    if (kind !== 'IP Address') return [];
    // Addresses of IPv6 come with all their zeros.
    const family = name.includes(':') ? 'ipv6' : 'ipv4';
    return new SocketAddress({ address: name, family }).address;
  });
}

function parse(certificate: string | Buffer): X509Certificate {
  return new (nodeCrypto().X509Certificate)(certificate);
}
