/** The CA certificates that the operating system trusts. */

import { readFileSync } from 'node:fs';
import { nodeTls } from './node-tls.ts';

/** The CA bundles of Debian, Red Hat and SUSE, and of Alpine and macOS. */
const BUNDLE_PATHS = [
  '/etc/ssl/certs/ca-certificates.crt',
  '/etc/pki/tls/certs/ca-bundle.crt',
  '/etc/ssl/ca-bundle.pem',
  '/etc/ssl/cert.pem',
];

/** The API that `node:tls` has had since Node 22.15. */
type NewerTls = { readonly getCACertificates?: (type: 'system') => string[] };

/** Returns the system's CAs as PEM, or those bundled with Node if the system has none. */
export function systemAuthorities(): string[] {
  const tls = nodeTls();
  const system = (tls as NewerTls).getCACertificates?.('system') ?? readBundle();
  return system.length > 0 ? system : [...tls.rootCertificates];
}

/** As in OpenSSL, SSL_CERT_FILE replaces the system's bundle. */
function readBundle(): string[] {
  const { SSL_CERT_FILE: chosen } = process.env;
  for (const path of chosen ? [chosen] : BUNDLE_PATHS) {
    try {
      return [readFileSync(path, 'utf8')];
    } catch {
      // This system keeps its bundle elsewhere.
    }
  }
  return [];
}
