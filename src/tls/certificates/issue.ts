/**
 * Issues CA, CA-signed and self-signed certificates. The X.509 library is loaded on first use, so
 * importing this file is cheap.
 *
 * Profile: RFC 5280. A CA can sign certificates and CRLs, but no intermediate CAs. Certificates
 * identify their CA by key, so they stay valid when the CA is renewed with the same key.
 */

import { createPrivateKey, generateKeyPairSync, type KeyObject, webcrypto } from 'node:crypto';
import { isIP } from 'node:net';
import type { Extension, Name, PublicKeyType, X509Certificate } from '@peculiar/x509';
import type {
  CertificatePair,
  CertificateRequest,
  Validity,
} from '../../../include/certificates.ts';
import { assert } from '../../base/assert.ts';
import { signingAlgorithm } from './signing-algorithm.ts';

const DAY_MS = 24 * 60 * 60 * 1_000;

/** Certificates are backdated by this much to allow for clock skew. */
const BACKDATE_MS = 5 * 60 * 1_000;

/** OID of the authority key identifier extension. */
const AUTHORITY_KEY = '2.5.29.35';

/** The certificate fields to sign. */
type Content = {
  readonly subject: Name;
  readonly publicKey: PublicKeyType;
  readonly extensions: readonly Extension[];
  readonly validity: Validity;
};

/** Creates a CA's certificate, which establishes trust, and its key, which signs. */
export async function createAuthority(name: string, validity: Validity): Promise<CertificatePair> {
  const x509 = await loadLibrary();
  const { privateKey, publicKey } = createKey();
  const { keyCertSign, cRLSign } = x509.KeyUsageFlags;
  const content: Content = {
    subject: await subjectNamed(name),
    publicKey,
    extensions: [
      new x509.BasicConstraintsExtension(true, 0, true),
      new x509.KeyUsagesExtension(keyCertSign | cRLSign, true),
      await x509.SubjectKeyIdentifierExtension.create(publicKey),
    ],
    validity,
  };
  return { certificate: await sign(content, privateKey), key: toPem(privateKey) };
}

/**
 * Issues a certificate with a new key.
 *
 * @param authority the signing CA, which must pass `findAuthorityFault`. The certificate expires no
 *   later than the CA. Without a CA it is self-signed and must be trusted explicitly.
 */
export async function issueCertificate(
  request: CertificateRequest,
  validity: Validity,
  authority?: CertificatePair,
): Promise<CertificatePair> {
  const x509 = await loadLibrary();
  const { privateKey, publicKey } = createKey();
  const names = request.hosts.map((value) => {
    return { type: isIP(value) === 0 ? ('dns' as const) : ('ip' as const), value };
  });
  const { serverAuth, clientAuth } = x509.ExtendedKeyUsage;
  const usages = request.usages.map((usage) => (usage === 'server' ? serverAuth : clientAuth));
  const content: Content = {
    subject: await subjectNamed(request.commonName),
    publicKey,
    extensions: [
      new x509.BasicConstraintsExtension(false, undefined, true),
      new x509.KeyUsagesExtension(x509.KeyUsageFlags.digitalSignature, true),
      new x509.ExtendedKeyUsageExtension(usages),
      ...(names.length === 0 ? [] : [new x509.SubjectAlternativeNameExtension(names)]),
      await x509.SubjectKeyIdentifierExtension.create(publicKey),
    ],
    validity,
  };
  const certificate =
    authority === undefined
      ? await sign(content, privateKey)
      : await signBy(content, authority, new x509.X509Certificate(authority.certificate));
  return { certificate, key: toPem(privateKey) };
}

/**
 * Renews a certificate with the same contents and key but a new expiry. A CA can renew its own
 * certificate this way, and the certificates that it signed stay valid.
 *
 * @returns PEM
 */
export async function renewCertificate(
  certificate: string,
  validity: Validity,
  authority: CertificatePair,
): Promise<string> {
  const x509 = await loadLibrary();
  const old = new x509.X509Certificate(certificate);
  const signer = new x509.X509Certificate(authority.certificate);
  const content: Content = {
    subject: old.subjectName,
    publicKey: old.publicKey,
    extensions: old.extensions.filter(({ type }) => type !== AUTHORITY_KEY),
    validity,
  };
  return old.equal(signer)
    ? sign(content, createPrivateKey(authority.key))
    : signBy(content, authority, signer);
}

/** The library would parse a plain string as DN syntax, which turns `ci "root" job` into `root`. */
async function subjectNamed(commonName: string): Promise<Name> {
  const x509 = await loadLibrary();
  return new x509.Name([{ CN: [{ utf8String: commonName }] }]);
}

/** Signs with a CA. Adds the authority key identifier and caps the expiry at the CA's. */
async function signBy(
  content: Content,
  { key }: CertificatePair,
  signer: X509Certificate,
): Promise<string> {
  const x509 = await loadLibrary();
  const own = signer.getExtension(x509.SubjectKeyIdentifierExtension);
  const named =
    own === null
      ? await x509.AuthorityKeyIdentifierExtension.create(signer.publicKey)
      : new x509.AuthorityKeyIdentifierExtension(own.keyId);
  const extensions = [...content.extensions, named];
  return sign({ ...content, extensions }, createPrivateKey(key), signer);
}

async function sign(
  { subject, publicKey, extensions, validity }: Content,
  key: KeyObject,
  signer?: X509Certificate,
): Promise<string> {
  const x509 = await loadLibrary();
  const endsAtMs = validity.nowMs + validity.days * DAY_MS;
  const certificate = await x509.X509CertificateGenerator.create({
    subject,
    issuer: signer?.subjectName ?? subject,
    notBefore: new Date(validity.nowMs - BACKDATE_MS),
    notAfter: new Date(Math.min(endsAtMs, signer?.notAfter.getTime() ?? endsAtMs)),
    publicKey,
    signingKey: await signingKey(key),
    extensions: [...extensions],
  });
  return `${certificate.toString('pem')}\n`;
}

/** Loads the X.509 library, whose dependency injection requires reflect-metadata. */
async function loadLibrary(): Promise<typeof import('@peculiar/x509')> {
  await import('reflect-metadata');
  return import('@peculiar/x509');
}

function createKey(): { readonly privateKey: KeyObject; readonly publicKey: Buffer } {
  const { privateKey, publicKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  return { privateKey, publicKey: publicKey.export({ type: 'spki', format: 'der' }) };
}

function toPem(key: KeyObject): string {
  return String(key.export({ type: 'pkcs8', format: 'pem' }));
}

/** Converts a key to the Web Crypto key that the library signs with. */
function signingKey(key: KeyObject): Promise<webcrypto.CryptoKey> {
  const algorithm = signingAlgorithm(key);
  assert(algorithm !== undefined, 'the CA key has a supported signing algorithm');
  const bytes = key.export({ type: 'pkcs8', format: 'der' });
  return webcrypto.subtle.importKey('pkcs8', bytes, algorithm, false, ['sign']);
}
