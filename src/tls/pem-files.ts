/**
 * Reads and validates certificate and key files. Each error is one line that names the file, its
 * setting and the remedy.
 */

import type { KeyObject, X509Certificate } from 'node:crypto';
import { statSync } from 'node:fs';
import { USER_FILE_BYTES_MAX } from '../../include/input.ts';
import { ErrorCode, KvorumError } from '../../include/rpc.ts';
import { codeTextOf } from '../base/errors.ts';
import { normalizePem } from '../base/pem.ts';
import { readUserBytes } from '../base/user-file.ts';
import { nodeCrypto } from './node-tls.ts';

/** A file and the name of the setting that specifies it, such as `--cert-file`. */
export type PemFile = { readonly path: string; readonly setting: string };

const CERTIFICATE =
  /-----BEGIN (?:TRUSTED )?CERTIFICATE-----[^-]+-----END (?:TRUSTED )?CERTIFICATE-----/g;

/** Rejects a file. @throws KvorumError BadCredentials, always */
export function rejectFile({ path, setting }: PemFile, reason: string, cause?: unknown): never {
  throw new KvorumError(ErrorCode.BadCredentials, `${setting} ${path}: ${reason}`, { cause });
}

/** Reads a file, and normalizes it if it is PEM. @throws KvorumError BadCredentials */
export function readPemFile(file: PemFile, bytesMax = USER_FILE_BYTES_MAX): Buffer {
  let bytes: Buffer;
  try {
    // TLS files are read again on reload, when opening a pipe would block the event loop.
    const isPipe = statSync(file.path).isFIFO();
    bytes = isPipe ? Buffer.alloc(0) : readUserBytes(file.path, { bytesMax });
  } catch (cause) {
    const code = codeTextOf(cause);
    if (code === 'ENOENT') rejectFile(file, 'no such file: check the path', cause);
    if (code === 'EACCES') rejectFile(file, 'permission denied: check its owner and mode', cause);
    if (code === 'EFBIG')
      rejectFile(file, `exceeds the limit of ${bytesMax} bytes: check the path`);
    rejectFile(file, `cannot be read: ${code}`, cause);
  }
  return bytes.length === 0 ? rejectFile(file, 'is empty') : normalizePem(bytes);
}

/** Reads the certificates in a file, at least one. @throws KvorumError BadCredentials */
export function readCertificates(file: PemFile): X509Certificate[] {
  const blocks = readPemFile(file).toString('latin1').match(CERTIFICATE);
  if (blocks === null) rejectFile(file, 'contains no certificate: use a PEM file');
  return blocks.map((block, slot) => {
    try {
      return new (nodeCrypto().X509Certificate)(block);
    } catch (cause) {
      return rejectFile(file, `certificate ${slot + 1} cannot be parsed: replace the file`, cause);
    }
  });
}

/**
 * Reads a CA bundle. A self-signed certificate counts as a CA, because it can verify itself.
 *
 * @throws KvorumError BadCredentials, also if it contains no CA
 */
export function readAuthorities(file: PemFile): X509Certificate[] {
  const certificates = readCertificates(file);
  if (certificates.some(({ ca, subject, issuer }) => ca || subject === issuer)) return certificates;
  const [first] = certificates;
  const reason =
    `contains no CA certificate: ${subjectOf(first!)} is not a CA; ` +
    "use its issuer's certificate";
  rejectFile(file, reason);
}

/** A certificate with its chain, and its key. */
export type KeyPair = { readonly certificates: readonly X509Certificate[]; readonly key: Buffer };

/** Reads a certificate and its key. @throws KvorumError BadCredentials, also on a mismatch */
export function readKeyPair(certFile: PemFile, keyFile: PemFile): KeyPair {
  const certificates = readCertificates(certFile);
  const key = readPemFile(keyFile);
  const [own] = certificates;
  if (!own!.checkPrivateKey(parseKey(keyFile, key))) {
    const reason = `is not the key of ${subjectOf(own!)} in ${certFile.setting} ${certFile.path}`;
    rejectFile(keyFile, `${reason}: use the certificate's own private key`);
  }
  return { certificates, key };
}

function parseKey(file: PemFile, key: Buffer): KeyObject {
  try {
    return nodeCrypto().createPrivateKey(key);
  } catch (cause) {
    const reason = key.includes('ENCRYPTED')
      ? "is encrypted: remove the passphrase and set the file's mode to 0600"
      : 'contains no private key: use a PEM file';
    return rejectFile(file, reason, cause);
  }
}

/** Rejects a certificate that has expired or is not yet valid. */
export function checkValidity(file: PemFile, certificate: X509Certificate, wallMs: number): void {
  const validFromDate = new Date(certificate.validFrom);
  const validToDate = new Date(certificate.validTo);
  if (wallMs > validToDate.getTime()) {
    rejectFile(file, `expired on ${validToDate.toISOString()}: renew the certificate`);
  }
  if (wallMs < validFromDate.getTime()) {
    rejectFile(file, `is not valid until ${validFromDate.toISOString()}: check the clock`);
  }
}

/** Returns a certificate's subject on one line. */
export function subjectOf({ subject }: X509Certificate): string {
  return (subject ?? 'a certificate without a subject').replaceAll('\n', ', ');
}
