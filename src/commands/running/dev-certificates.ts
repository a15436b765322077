/**
 * Certificates for `kvorum dev --tls`. The CA is kept, so clients still trust it after a restart.
 * The certificates are reissued on every start, so they do not expire and cover every address.
 */

import { join } from 'node:path';
import { AUTHORITY_DAYS, CERTIFICATE_DAYS } from '../../../include/certificates.ts';
import type { ServerSettings } from '../../server/settings/settings.ts';
import { rejectArguments } from '../line/errors.ts';
import { AUTHORITY, certificateExists, certificatePath, keyPath } from '../security/cert/files.ts';
import { initAuthority, issueCertificates } from '../security/cert/issue.ts';
import { readDevCluster } from '../server/conf-file.ts';
import type { Terminal } from '../terminal/terminal.ts';

/** Base names of the files. All nodes of the process share one certificate. */
const NODES = 'dev';
const CLIENT = 'client';

/** TLS flags for the development nodes and for their clients. */
export type DevCertificates = {
  readonly flags: Readonly<Record<string, string>>;
  /** Flags for a client. */
  readonly clientFlags: readonly string[];
};

/**
 * Creates the CA and the node certificate in the data directory's `certs` folder. Also issues a
 * client certificate if `--client-cert-auth` is set.
 *
 * @throws CommandError, NodeFault
 */
export async function createDevCertificates(
  settings: ServerSettings,
  terminal: Terminal,
): Promise<DevCertificates> {
  const flags = devTlsFlags(settings);
  const { nodes } = readDevCluster(settings);
  const dir = directoryOf(settings);
  const silent = { ...terminal, write: () => {} };
  const nowMs = Date.now();
  if (!certificateExists(dir, AUTHORITY)) {
    const validity = { nowMs, days: AUTHORITY_DAYS };
    await initAuthority(silent, { dir, name: 'kvorum dev CA', force: false, validity });
  }
  const issueOptions = { dir, force: true, validity: { nowMs, days: CERTIFICATE_DAYS } };
  const hosts = nodes.map(({ address }) => address).join();
  await issueCertificates(silent, { ...issueOptions, server: NODES, hosts });
  const clientFlags = ['--cacert', certificatePath(dir, AUTHORITY)];
  if (!settings.get('client-cert-auth')) return { flags, clientFlags };
  await issueCertificates(silent, { ...issueOptions, client: CLIENT });
  const certFlags = ['--cert', certificatePath(dir, CLIENT), '--key', keyPath(dir, CLIENT)];
  return { flags, clientFlags: [...clientFlags, ...certFlags] };
}

/** Returns the nodes' TLS flags without creating their files. @throws CommandError */
export function devTlsFlags(settings: ServerSettings): DevCertificates['flags'] {
  const given = (['cert-file', 'key-file', 'trusted-ca-file'] as const).find(settings.isGiven);
  if (given !== undefined) rejectArguments(`--tls creates its own certificates: remove --${given}`);
  const dir = directoryOf(settings);
  return {
    'cert-file': certificatePath(dir, NODES),
    'key-file': keyPath(dir, NODES),
    'trusted-ca-file': certificatePath(dir, AUTHORITY),
  };
}

function directoryOf(settings: ServerSettings): string {
  return join(settings.get('data-dir'), 'certs');
}
