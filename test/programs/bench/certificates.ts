/** The TLS certificates of a run, and connections that trust them. */

import { readFileSync, writeFileSync } from 'node:fs';
import { connect, type OnReadOpts, type Socket } from 'node:net';
import { join } from 'node:path';
import { connect as connectTls } from 'node:tls';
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

/**
 * Connects to a port on 127.0.0.1, with TLS if a CA file is given.
 *
 * @param protocol the ALPN protocol, which etcd needs for HTTP/2
 * @param opened called when the connection is ready for data
 */
export function openSocket(
  port: number,
  caFile: string | undefined,
  protocol: 'h2' | undefined,
  onread: OnReadOpts | undefined,
  opened: () => void,
): Socket {
  const place = { host: '127.0.0.1', port, ...(onread && { onread }) };
  if (caFile === undefined) return connect({ ...place, noDelay: true }, opened);
  const ALPNProtocols = protocol === undefined ? [] : [protocol];
  const socket = connectTls({ ...place, ca: readFileSync(caFile), ALPNProtocols }, opened);
  return socket.setNoDelay(true);
}
