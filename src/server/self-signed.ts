/**
 * Self-signed certificates, as with etcd's automatic TLS. They encrypt traffic but
 * authenticate no one. They are reused on the next start, and stored where etcd stores them,
 * because scripts pass those files to etcdctl.
 */

import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { hostname } from 'node:os';
import { join, resolve } from 'node:path';
import type { SelfSignedConfig, ServerConfig } from '../../include/server.ts';
import type { TlsNodeSettings } from '../../include/tls.ts';
import { makeDirectory } from '../node/start/directory-files.ts';
import { CERTIFICATES_NAME } from '../node/start/empty-directory.ts';
import { daysLeft, describeCertificate } from '../tls/certificates/describe.ts';
import { issueCertificate } from '../tls/certificates/issue.ts';
import { listenPeerUrl } from './urls.ts';

const YEAR_DAYS = 365;

/**
 * Creates missing or expired certificates. Returns the TLS settings with their paths.
 *
 * @param root the data directory as the user gave it
 */
export async function withSelfSigned(
  config: ServerConfig,
  { sides, validYears }: SelfSignedConfig,
  root: string,
): Promise<TlsNodeSettings | undefined> {
  const settings = config.tls;
  if (settings === undefined) return settings;
  let { client, peer } = settings;
  for (const side of sides) {
    const files = await makePair(side, config, validYears, root);
    if (side === 'client' && client !== undefined) client = { ...client, ...files };
    if (side === 'peer' && peer !== undefined) peer = { ...peer, ...files };
  }
  return { ...settings, client, peer };
}

async function makePair(
  side: 'client' | 'peer',
  config: ServerConfig,
  validYears: number,
  root: string,
) {
  // Clients may trust the certificate that a release before 0.3 has made.
  const old = join(config.dataDir, CERTIFICATES_NAME, side);
  if (isUnexpired(`${old}.crt`)) return { certFile: `${old}.crt`, keyFile: `${old}.key` };
  const directory = join(root, CERTIFICATES_NAME, side);
  const files = { certFile: join(directory, 'cert.pem'), keyFile: join(directory, 'key.pem') };
  if (isUnexpired(files.certFile)) return files;
  const urls = [
    ...config.advertisePeerUrls,
    listenPeerUrl(config),
    ...config.advertiseClientUrls,
    ...config.listenClientUrls,
  ].filter((url) => url !== undefined);
  const hosts = new Set(['localhost', '127.0.0.1', hostname(), ...urls.map(({ host }) => host)]);
  const { certificate, key } = await issueCertificate(
    {
      commonName: config.name ?? 'kvorum',
      hosts: [...hosts].filter((host) => !host.startsWith('unix:')),
      usages: ['server', 'client'],
    },
    { nowMs: Date.now(), days: validYears * YEAR_DAYS },
  );
  // This may create the data directory, whose name must be on disk before the WAL is.
  makeDirectory(resolve(directory));
  writeFileSync(files.keyFile, key, { mode: 0o600, flush: true });
  writeFileSync(files.certFile, certificate, { flush: true });
  return files;
}

function isUnexpired(path: string): boolean {
  if (!existsSync(path)) return false;
  return daysLeft(describeCertificate(readFileSync(path)), Date.now()) > 0;
}
