/** Reads the names in a certificate and checks them against an allowlist. */

import type { X509Certificate } from 'node:crypto';
import { isIP } from 'node:net';
import type { CertificateNames, TlsServerSettings } from '../../include/tls.ts';
import { alternativeNames } from './certificates/describe.ts';

/** The allowed certificate names. An empty list allows any name. */
export type AllowedNames = {
  readonly commonNames: readonly string[];
  readonly hostnames: readonly string[];
};

/** Rejects names that Node quotes for their special characters, which are not host names. */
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

/** Returns the common name, or an empty string if it is missing or ambiguous (more than one). */
function commonNameOf(certificate: X509Certificate): string {
  const name: unknown = certificate.toLegacyObject().subject?.CN;
  return typeof name === 'string' ? name : '';
}

/**
 * Returns true if a certificate's subject alternative names cover a host. The common name is
 * ignored. Names are matched as in Go: OpenSSL rejects short wildcards such as `*.etcd`, which are
 * common in Kubernetes.
 *
 * @param host a name or an IP address
 */
export function isValidFor(certificate: X509Certificate, host: string): boolean {
  if (isIP(host) !== 0) return certificate.checkIP(host) !== undefined;
  const name = host.toLowerCase().replace(/\.$/, '');
  const wildcard = name.replace(/^[^.]+(?=\.)/, '*');
  return alternativeNames(certificate.subjectAltName ?? '').some(
    (each) => each.kind === 'DNS' && [name, wildcard].includes(each.name.toLowerCase()),
  );
}

/** Returns why a certificate's names are not allowed, or undefined if they are. */
export function checkAllowedNames(
  certificate: X509Certificate,
  { commonNames, hostnames }: AllowedNames,
): string | undefined {
  // Reading the common name converts the whole certificate, so do it only if it is needed.
  const commonName = commonNames.length > 0 ? commonNameOf(certificate) : undefined;
  if (commonName !== undefined && !commonNames.includes(commonName)) {
    return `its common name ${JSON.stringify(commonName)} is not an allowed common name`;
  }
  if (hostnames.length > 0 && !hostnames.some((host) => isValidFor(certificate, host))) {
    return `it is not valid for any of the allowed host names: ${hostnames.join(', ')}`;
  }
  return undefined;
}
