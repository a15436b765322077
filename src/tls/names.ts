/** Whom a certificate names, and whether that is one of those who may come in. */

import type { X509Certificate } from 'node:crypto';
import { isIP } from 'node:net';
import type { CertificateNames, TlsServerSettings } from '../../include/tls.ts';
import { alternativeNames } from './certificates/describe.ts';

/** Who may come in; nobody is kept out by an empty list. */
export type AllowedNames = {
  readonly commonNames: readonly string[];
  readonly hostnames: readonly string[];
};

/** What is written in quotes, for its odd characters, is no host name. */
const HOST = /^[^",\s]+$/;

/** Returns the name restrictions in a port's settings. */
export function allowedNamesOf(settings: TlsServerSettings): AllowedNames {
  const { allowedCommonNames: commonNames = [], allowedHostnames: hostnames = [] } = settings;
  return { commonNames, hostnames };
}

/** Reads the names of a certificate that was verified. */
export function namesOf(certificate: X509Certificate): CertificateNames {
  const hostnames: string[] = [];
  const addresses: string[] = [];
  for (const { kind, name } of alternativeNames(certificate.subjectAltName ?? '')) {
    if (!HOST.test(name)) continue;
    if (kind === 'DNS') hostnames.push(name);
    if (kind === 'IP Address') addresses.push(name);
  }
  return {
    commonName: commonNameOf(certificate),
    hostnames,
    addresses,
    serialNumber: certificate.serialNumber,
  };
}

/** Empty when there is none, or more than one: nobody could tell which one counts. */
function commonNameOf(certificate: X509Certificate): string {
  const name: unknown = certificate.toLegacyObject().subject?.CN;
  return typeof name === 'string' ? name : '';
}

/**
 * Whether a certificate is valid for a host, by its alternative names alone: a common name is none.
 *
 * @param host a name or an IP address
 */
export function isValidFor(certificate: X509Certificate, host: string): boolean {
  if (isIP(host) !== 0) return certificate.checkIP(host) !== undefined;
  return certificate.checkHost(host, { subject: 'never' }) !== undefined;
}

/** Says why a certificate's names are not among those allowed; undefined when they are. */
export function refuseNames(
  certificate: X509Certificate,
  { commonNames, hostnames }: AllowedNames,
): string | undefined {
  const commonName = commonNameOf(certificate);
  if (commonNames.length > 0 && !commonNames.includes(commonName)) {
    return `its common name ${JSON.stringify(commonName)} is not among those allowed`;
  }
  if (hostnames.length > 0 && !hostnames.some((host) => isValidFor(certificate, host))) {
    return `it is valid for none of the host names allowed: ${hostnames.join(', ')}`;
  }
  return undefined;
}
