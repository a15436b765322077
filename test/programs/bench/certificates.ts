/** The TLS certificates of a run. */

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createAuthority, issueCertificate } from '../../../src/tls/certificates/issue.ts';

/** Paths of PEM files: the CA certificate, and the certificate and key that all nodes share. */
export type Certificates = {
  readonly caFile: string;
  readonly certFile: string;
  readonly keyFile: string;
};

/** Creates certificates for nodes at 127.0.0.1 and writes them to `directory`. */
export async function makeCertificates(directory: string): Promise<Certificates> {
  const validity = { nowMs: Date.now(), days: 1 };
  const authority = await createAuthority('bench', validity);
  const node = await issueCertificate(
    { commonName: 'node', hosts: ['127.0.0.1', 'localhost'], usages: ['server', 'client'] },
    validity,
    authority,
  );
  const write = (name: string, pem: string): string => {
    const path = join(directory, name);
    writeFileSync(path, pem, { mode: 0o600 });
    return path;
  };
  return {
    caFile: write('ca.crt', authority.certificate),
    certFile: write('node.crt', node.certificate),
    keyFile: write('node.key', node.key),
  };
}
