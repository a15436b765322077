/**
 * Certificates that kvorum generates: a private certificate authority (CA) for the cluster, and the
 * node and client certificates it signs. Keys are ECDSA P-256. Certificates and keys are PEM.
 */

/** Default validity of a CA in days. It is long so that the CA need not be redistributed. */
export const AUTHORITY_DAYS = 3_650;

/** Default validity of node and client certificates, in days. */
export const CERTIFICATE_DAYS = 365;

/** Maximum validity of a certificate, in days. */
export const CERTIFICATE_DAYS_MAX = 36_500;

/** Days before a certificate expires at which warnings start. */
export const CERTIFICATE_WARNING_DAYS = 30;

/** Maximum characters of a common name (RFC 5280, ub-common-name). */
export const COMMON_NAME_CHARACTERS_MAX = 64;

/** A certificate and its key, each as PEM. */
export type CertificatePair = { readonly certificate: string; readonly key: string };

/** What a certificate may be used for. */
export type CertificateUsage = 'authority' | 'server' | 'client';

/** A certificate's validity period: its start in milliseconds since the epoch, and its length. */
export type Validity = { readonly nowMs: number; readonly days: number };

/** The contents of a certificate to issue. */
export type CertificateRequest = {
  /** The subject's common name (CN). In a client certificate, this is the user name. */
  readonly commonName: string;
  /** Host names and IP addresses at which a server is reached. */
  readonly hosts: readonly string[];
  /** A node needs both usages, because it accepts and opens connections. */
  readonly usages: readonly ('server' | 'client')[];
};

/** The fields of a parsed certificate. */
export type CertificateInfo = {
  /** The subject's common name; empty if it has none. */
  readonly commonName: string;
  /** The issuer's common name. */
  readonly issuer: string;
  readonly hosts: readonly string[];
  /** Empty if the certificate may be used for anything except signing other certificates. */
  readonly usages: readonly CertificateUsage[];
  /** Hexadecimal, upper case. */
  readonly serialNumber: string;
  /** Milliseconds since the epoch. */
  readonly startsAtMs: number;
  readonly endsAtMs: number;
};
