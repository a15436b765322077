/** Peer TLS settings for tests, from a CA that is made in this process. */

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { TlsPeerSettings } from '../../../include/tls.ts';
import { createAuthority, issueCertificate } from '../../../src/tls/certificates/issue.ts';

/** Issues a certificate with a common name, valid for some hosts (127.0.0.1 by default). */
export type IssuePeer = (commonName: string, hosts?: readonly string[]) => Promise<TlsPeerSettings>;

/** Makes a CA whose files are written to `directory`. */
export async function createPeerAuthority(directory: string): Promise<IssuePeer> {
  const validity = { nowMs: Date.now(), days: 1 };
  const authority = await createAuthority('peers', validity);
  const write = (name: string, content: string): string => {
    writeFileSync(join(directory, name), content);
    return join(directory, name);
  };
  const trustedCaFile = write('ca.pem', authority.certificate);
  return async (commonName, hosts = ['127.0.0.1']) => {
    const request = { commonName, hosts, usages: ['server', 'client'] } as const;
    const { certificate, key } = await issueCertificate(request, validity, authority);
    const certFile = write(`${commonName}.pem`, certificate);
    return { certFile, keyFile: write(`${commonName}.key`, key), trustedCaFile };
  };
}
