/**
 * Certificate revocation lists (CRLs; RFC 5280, section 5). Both ends of every connection check the
 * other's certificate and its intermediates against them.
 *
 * OpenSSL's own check requires a CRL for every CA, and rejects all certificates once a CRL is out
 * of date. Here, as in etcd, a CRL only rejects the certificates that it lists. The DER is parsed
 * here because X.509 libraries fail on lists of some ten thousand certificates.
 *
 * Invariant: if a CRL's issuer is not a trusted CA, its serial numbers are revoked for every CA.
 * This errs on the side of rejecting.
 */

import type { X509Certificate } from 'node:crypto';
import { CRL_FILE_BYTES_MAX } from '../../include/tls.ts';
import { type DerElement, DerTag, derChildren, derElement } from './der.ts';
import { nodeTls } from './node-tls.ts';
import { type PemFile, readPemFile, rejectFile } from './pem-files.ts';

const LIST = /-----BEGIN X509 CRL-----([^-]+)-----END X509 CRL-----/g;

/** The key for CRLs whose issuer is not a trusted CA. */
const ANY_ISSUER = '';

/** The revocations from all CRLs in a file. */
export type Revocations = {
  /** Uppercase serial numbers by issuer name (as Node formats it) or ANY_ISSUER. */
  readonly serialNumbers: ReadonlyMap<string, ReadonlySet<string>>;
  /** The earliest nextUpdate time of the CRLs; undefined if none has one. */
  readonly nextUpdateMs: number | undefined;
};

/** Reads a file with CRLs in PEM, or one CRL in DER. @throws KvorumError BadCredentials */
export function readRevocations(
  file: PemFile,
  authorities: readonly X509Certificate[],
): Revocations {
  const content: Buffer<ArrayBufferLike> = readPemFile(file, CRL_FILE_BYTES_MAX);
  const blocks = [...content.toString('latin1').matchAll(LIST)];
  const lists: Buffer[] = blocks.map(([, body = '']) => Buffer.from(body, 'base64'));
  if (lists.length === 0 && content[0] === DerTag.Sequence) lists.push(content);
  if (lists.length === 0) rejectFile(file, 'contains no revocation list: use an X.509 CRL file');

  const names = new Map(authorities.map((each) => [subjectBytesOf(each), each.subject ?? '']));
  const serialNumbers = new Map<string, Set<string>>();
  const updates: number[] = [];
  for (const list of lists) {
    try {
      nodeTls().createSecureContext({ crl: toPem(list), ca: [] });
      const { issuer, serials, nextUpdateMs } = readList(list);
      const name = names.get(issuer) ?? ANY_ISSUER;
      const known = serialNumbers.getOrInsert(name, new Set());
      for (const serial of serials) known.add(serial);
      if (nextUpdateMs !== undefined) updates.push(nextUpdateMs);
    } catch (cause) {
      rejectFile(file, 'cannot be parsed: regenerate the revocation list', cause);
    }
  }
  return { serialNumbers, nextUpdateMs: updates.sort((a, b) => a - b)[0] };
}

/** Returns true if a certificate or one in its chain is revoked. */
export function isRevoked(
  { serialNumbers }: Revocations,
  certificate: X509Certificate | undefined,
): boolean {
  const seen = new Set<string>();
  for (let each = certificate; each !== undefined; each = each.issuerCertificate) {
    const { issuer, serialNumber, fingerprint256 } = each;
    if (seen.has(fingerprint256)) return false;
    seen.add(fingerprint256);
    if (serialNumbers.get(issuer ?? '')?.has(serialNumber) === true) return true;
    if (serialNumbers.get(ANY_ISSUER)?.has(serialNumber) === true) return true;
  }
  return false;
}

function toPem(list: Buffer): string {
  return `-----BEGIN X509 CRL-----\n${list.toString('base64')}\n-----END X509 CRL-----\n`;
}

/**
 * CertificateList { tbs { version?, algorithm, issuer, thisUpdate, nextUpdate?, revoked?, … }, … }.
 */
function readList(list: Buffer): {
  readonly issuer: string;
  readonly serials: string[];
  readonly nextUpdateMs: number | undefined;
} {
  const [signed] = derChildren(list, derElement(list, 0, list.length));
  const parts = [...derChildren(list, signed!)];
  if (parts[0]!.tag === DerTag.Integer) parts.shift();
  const [, issuer, , ...rest] = parts;
  const isTime = ({ tag }: DerElement): boolean =>
    tag === DerTag.UtcTime || tag === DerTag.GeneralizedTime;
  const nextUpdate = rest.find(isTime);
  const revoked = rest.find(({ tag }) => tag === DerTag.Sequence);
  const serials: string[] = [];
  if (revoked !== undefined) {
    for (const entry of derChildren(list, revoked)) {
      const serial = derElement(list, entry.contentStart, entry.end);
      serials.push(serialNumberOf(list, serial));
    }
  }
  return {
    issuer: list.toString('latin1', issuer!.start, issuer!.end),
    serials,
    nextUpdateMs: nextUpdate && timeOf(list, nextUpdate),
  };
}

/** Formats a serial number as Node does: uppercase hex, whole bytes, no leading sign byte. */
function serialNumberOf(bytes: Buffer, { contentStart, end }: DerElement): string {
  let start = contentStart;
  while (start < end - 1 && bytes[start] === 0) start += 1;
  return bytes.toString('hex', start, end).toUpperCase();
}

/** Parses `YYMMDDHHMMSSZ`, where years from 50 mean 19YY, or `YYYYMMDDHHMMSSZ`. */
function timeOf(bytes: Buffer, { tag, contentStart, end }: DerElement): number {
  const text = bytes.toString('latin1', contentStart, end);
  const century = tag === DerTag.GeneralizedTime ? '' : text < '50' ? '20' : '19';
  const digits = `${century}${text}`;
  const [year, month, day] = [digits.slice(0, 4), digits.slice(4, 6), digits.slice(6, 8)];
  const clock = [digits.slice(8, 10), digits.slice(10, 12), digits.slice(12, 14)].join(':');
  return Date.parse(`${year}-${month}-${day}T${clock}Z`);
}

/** Certificate { tbs { version?, serial, algorithm, issuer, validity, subject, … }, … }. */
function subjectBytesOf({ raw }: X509Certificate): string {
  const [signed] = derChildren(raw, derElement(raw, 0, raw.length));
  const parts = [...derChildren(raw, signed!)];
  if (parts[0]!.tag === DerTag.Context0) parts.shift();
  const subject = parts[4]!;
  return raw.toString('latin1', subject.start, subject.end);
}
