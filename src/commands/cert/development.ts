/**
 * `kvorum dev --tls`: an authority that stays, so that clients believe it after the next start too,
 * and certificates that each start makes anew, so that they never end and name every address.
 */

import { join } from 'node:path';
import { AUTHORITY_DAYS, CERTIFICATE_DAYS } from '../../../include/certificates.ts';
import { refuseArguments } from '../line/errors.ts';
import { readDevCluster } from '../server/conf-file.ts';
import { flagReader, readDataDir, readSwitch } from '../server/flags.ts';
import type { Terminal } from '../terminal/terminal.ts';
import { AUTHORITY, certificatePath, isTaken, keyPath } from './files.ts';
import { initAuthority, issueCertificates } from './issue.ts';

/** The names of the files: one certificate does for all nodes of a process. */
const NODES = 'dev';
const CLIENT = 'client';

/** What nodes with TLS are started with, and who asks them. */
export type OwnCertificates = {
  readonly flags: Readonly<Record<string, string>>;
  /** Flags of a client, each behind a space. */
  readonly proof: string;
};

/**
 * Makes what nodes with TLS need, in `certs` of the data directory; a client's certificate, too, if
 * one is demanded.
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
