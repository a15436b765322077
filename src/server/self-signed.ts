/**
 * Self-signed certificates for `--auto-tls` and `--peer-auto-tls`. They encrypt traffic but
 * authenticate no one. They are stored in the data directory and reused on the next start.
 */

import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { hostname } from 'node:os';
import { join } from 'node:path';
import type { TlsNodeSettings } from '../../include/tls.ts';
import { daysLeft, describeCertificate } from '../tls/certificates/describe.ts';
import { issueCertificate } from '../tls/certificates/issue.ts';
import type { EtcdPlan } from '../commands/etcd/plan.ts';

const YEAR_DAYS = 365;

/** Creates missing or expired certificates. Returns the TLS settings with their paths. */
export async function withSelfSigned(plan: EtcdPlan): Promise<TlsNodeSettings | undefined> {
  const { settings, selfSigned } = plan.tls;
  if (settings === undefined || selfSigned.length === 0) return settings;
  let { client, peer } = settings;
  for (const side of selfSigned) {
    const files = await makePair(side, plan);
    if (side === 'client' && client !== undefined) client = { ...client, ...files };
    if (side === 'peer' && peer !== undefined) peer = { ...peer, ...files };
  }
  return { ...settings, client, peer };
}

async function makePair(side: 'client' | 'peer', plan: EtcdPlan) {
  const directory = join(plan.dataDir, 'fixtures');
  const files = {
    certFile: join(directory, `${side}.crt`),
    keyFile: join(directory, `${side}.key`),
  };
  if (isUnexpired(files.certFile)) return files;
  const places = [plan.peer, plan.client, plan.listenPeers, ...plan.listenClients];
  const hosts = new Set(['localhost', '127.0.0.1', hostname(), ...places.map(({ host }) => host)]);
  const { certificate, key } = await issueCertificate(
    {
      commonName: plan.name,
      hosts: [...hosts].filter((host) => !host.startsWith('unix:')),
      usages: ['server', 'client'],
    },
    { nowMs: Date.now(), days: plan.tls.selfSignedYears * YEAR_DAYS },
  );
  mkdirSync(directory, { recursive: true, mode: 0o700 });
  writeFileSync(files.keyFile, key, { mode: 0o600 });
  writeFileSync(files.certFile, certificate);
  return files;
}

function isUnexpired(path: string): boolean {
  if (!existsSync(path)) return false;
  return daysLeft(describeCertificate(readFileSync(path)), Date.now()) > 0;
}
