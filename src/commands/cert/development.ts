/**
 * Certificates for `kvorum dev --tls`. The CA is kept, so clients still trust it after a restart.
 * The certificates are reissued on every start, so they do not expire and cover every address.
 */

import { join } from 'node:path';
import { AUTHORITY_DAYS, CERTIFICATE_DAYS } from '../../../include/certificates.ts';
import { refuseArguments } from '../line/errors.ts';
import { readDevCluster } from '../server/conf-file.ts';
import { flagReader, readDataDir, readSwitch } from '../server/flags.ts';
import type { Terminal } from '../terminal/terminal.ts';
import { AUTHORITY, certificatePath, isTaken, keyPath } from './files.ts';
import { initAuthority, issueCertificates } from './issue.ts';

/** Base names of the files. All nodes of the process share one certificate. */
const NODES = 'dev';
const CLIENT = 'client';

/** TLS flags for the development nodes and for their clients. */
export type OwnCertificates = {
  readonly flags: Readonly<Record<string, string>>;
  /** Flags for a client, each preceded by a space. */
  readonly proof: string;
};

/**
 * Creates the CA and the node certificate in the data directory's `certs` folder. Also issues a
 * client certificate if `--client-cert-auth` is set.
 *
 * @throws CommandError, NodeFault
 */
export async function makeOwnCertificates(
  argv: Readonly<Record<string, unknown>>,
  terminal: Terminal,
): Promise<OwnCertificates> {
  const flag = flagReader(argv, terminal.environment);
  const given = ['cert-file', 'key-file', 'trusted-ca-file'].find((name) => flag(name));
  if (given !== undefined) refuseArguments(`--tls makes certificates: leave out --${given}`);
  const { nodes } = readDevCluster(flag);
  const dir = join(readDataDir(flag), 'certs');
  const silent = { ...terminal, write: () => {} };
  const nowMs = Date.now();
  if (!isTaken(dir, AUTHORITY)) {
    const validity = { nowMs, days: AUTHORITY_DAYS };
    await initAuthority(silent, { dir, name: 'kvorum dev CA', force: false, validity });
  }
  const how = { dir, force: true, validity: { nowMs, days: CERTIFICATE_DAYS } };
  const hosts = nodes.map(({ address }) => address).join();
  await issueCertificates(silent, { ...how, server: NODES, hosts });
  const caFile = certificatePath(dir, AUTHORITY);
  const flags = {
    'cert-file': certificatePath(dir, NODES),
    'key-file': keyPath(dir, NODES),
    'trusted-ca-file': caFile,
  };
  const proof = ` --cacert ${caFile}`;
  if (!readSwitch(argv, flag, 'client-cert-auth')) return { flags, proof };
  await issueCertificates(silent, { ...how, client: CLIENT });
  const own = ` --cert ${certificatePath(dir, CLIENT)} --key ${keyPath(dir, CLIENT)}`;
  return { flags, proof: `${proof}${own}` };
}
