/** `kvorum cert init` and `kvorum cert issue`: create certificates with new keys. */

import { isIP } from 'node:net';
import {
  type CertificateInfo,
  type CertificatePair,
  type CertificateRequest,
  COMMON_NAME_CHARACTERS_MAX,
  type Validity,
} from '../../../../include/certificates.ts';
import { splitList } from '../../../base/quantities.ts';
import { isAddress, nodeOf } from '../../../node/peers/nodes-conf.ts';
import { daysLeft, describeCertificate, isSignedBy } from '../../../tls/certificates/describe.ts';
import { createAuthority, issueCertificate } from '../../../tls/certificates/issue.ts';
import { CommandError, ExitCode, rejectArguments } from '../../line/errors.ts';
import { readCluster, readNodeId } from '../../server/conf-file.ts';
import { readServerSettings } from '../../server/flags.ts';
import type { Terminal } from '../../terminal/terminal.ts';
import {
  AUTHORITY,
  certificateExists,
  certificatePath,
  checkAuthorityExpiry,
  describeFile,
  readAuthority,
  readPair,
  writePair,
} from './files.ts';

/** Loopback names that every node certificate includes. */
const LOOPBACK_HOSTS = ['localhost', '127.0.0.1', '::1'];

/** The flags of `cert init`. */
export type InitOptions = {
  readonly dir: string;
  readonly name: string;
  readonly force: boolean;
  readonly validity: Validity;
};

/** The flags of `cert issue`. */
export type IssueOptions = {
  readonly dir: string;
  readonly conf?: string | undefined;
  readonly id?: string | undefined;
  readonly hosts?: string | undefined;
  readonly server?: string | undefined;
  readonly client?: string | undefined;
  readonly force: boolean;
  readonly validity: Validity;
};

/** Creates a CA. @throws CommandError */
export async function initAuthority(terminal: Terminal, options: InitOptions): Promise<void> {
  const { dir, name, validity } = options;
  validateName('name', name);
  if (!options.force && certificateExists(dir, AUTHORITY)) {
    const there = `${certificatePath(dir, AUTHORITY)} or its key already exists`;
    throw new CommandError(ExitCode.Error, `${there}: use --force to replace the CA`);
  }
  const pair = await createAuthority(name, validity);
  writePair(dir, AUTHORITY, pair);
  printCertificate(
    terminal,
    certificatePath(dir, AUTHORITY),
    describeCertificate(pair.certificate),
  );
}

/**
 * Issues certificates. Unless `force` is set, existing certificates that match the request are
 * kept, and nothing is written if an existing one does not match.
 *
 * @throws CommandError, NodeFault
 */
export async function issueCertificates(terminal: Terminal, options: IssueOptions): Promise<void> {
  const { dir, validity } = options;
  const requests = readRequests(terminal, options);
  const authority = readAuthority(dir);
  checkAuthorityExpiry(terminal, dir, authority, validity.nowMs);
  const kept = options.force
    ? []
    : requests.filter((request) => hasMatchingCertificate(dir, request, authority, validity.nowMs));
  for (const request of requests) {
    const path = certificatePath(dir, request.commonName);
    if (kept.includes(request)) {
      terminal.write(`${path} already exists\n`);
      continue;
    }
    const pair = await issueCertificate(request, validity, authority);
    writePair(dir, request.commonName, pair);
    printCertificate(terminal, path, describeCertificate(pair.certificate));
  }
}

/** Prints one line that describes a newly written certificate. */
export function printCertificate(terminal: Terminal, path: string, facts: CertificateInfo): void {
  const { commonName, hosts, endsAtMs } = facts;
  const subject = hosts.length === 0 ? commonName : `${commonName} at ${hosts.join(', ')}`;
  terminal.write(
    `${path}: ${subject}, valid until ${new Date(endsAtMs).toISOString().slice(0, 10)}\n`,
  );
}

/** Builds the certificate requests from the flags. Each common name is also the file name. */
function readRequests(terminal: Terminal, options: IssueOptions): CertificateRequest[] {
  const { client, server, id, conf, hosts = '' } = options;
  if (client !== undefined) {
    if ([server, conf, id, options.hosts].some((flag) => flag !== undefined)) {
      rejectArguments('--client cannot be combined with --server, --conf, --id or --hosts');
    }
    return [{ commonName: fileName('client', client), hosts: [], usages: ['client'] }];
  }
  const others = splitList(hosts);
  const wrong = others.find((host) => !isAddress(host));
  if (wrong !== undefined) {
    rejectArguments(`--hosts "${wrong}": expected host names and IP addresses, comma-separated`);
  }
  const request = (commonName: string, own: readonly string[]): CertificateRequest => ({
    commonName,
    hosts: [...new Set([...own, ...LOOPBACK_HOSTS, ...others].map(normalizeHost))],
    usages: ['server', 'client'],
  });
  if (server !== undefined) {
    if (conf !== undefined || id !== undefined) {
      rejectArguments('--server cannot be combined with --conf or --id');
    }
    return [request(fileName('server', server), [])];
  }
  const settings = readServerSettings({ conf, id }, terminal.environment);
  const cluster = readCluster(settings);
  const nodes = id === undefined ? cluster.nodes : [nodeOf(cluster, readNodeId(settings))];
  return nodes.map((node) => request(`node-${node.id}`, [node.address]));
}

/** Checks that a common name is usable as a file name, and returns it. @throws CommandError */
function fileName(flag: 'client' | 'server', name: string): string {
  validateName(flag, name);
  const isReserved = name === AUTHORITY || (flag === 'client' && /^node-\d+$/.test(name));
  if (!isReserved && !/^[.-]|[/\\]/.test(name)) return name;
  const reserved = flag === 'client' ? 'ca or node-N' : 'ca';
  const expected = `must not be ${reserved}, start with a dot or a dash, or contain a slash`;
  return rejectArguments(`--${flag} "${name}": ${expected}`);
}

/** Normalises a host for a certificate: lower case, no trailing dot, canonical IPv6, no zone. */
function normalizeHost(host: string): string {
  if (isIP(host) === 6) return new URL(`http://[${host.split('%')[0]}]`).hostname.slice(1, -1);
  return host.replace(/\.$/, '').toLowerCase();
}

function validateName(flag: string, name: string): void {
  if (name !== '' && name.length <= COMMON_NAME_CHARACTERS_MAX && !/\p{Cc}/u.test(name)) return;
  rejectArguments(`--${flag}: expected 1 to ${COMMON_NAME_CHARACTERS_MAX} characters`);
}

/**
 * Returns true if a certificate that satisfies the request already exists.
 *
 * @throws CommandError if one exists but does not satisfy it
 */
function hasMatchingCertificate(
  dir: string,
  { commonName, hosts, usages }: CertificateRequest,
  authority: CertificatePair,
  nowMs: number,
): boolean {
  if (!certificateExists(dir, commonName)) return false;
  const path = certificatePath(dir, commonName);
  const fail = (reason: string, remedy = 'replace it with `kvorum cert issue --force`'): never => {
    throw new CommandError(ExitCode.Error, `${path} already exists, but ${reason}: ${remedy}`);
  };
  const { certificate } = readPair(dir, commonName);
  const facts = describeFile(path, certificate);
  if (String(facts.usages) !== String(usages))
    fail(`is a ${facts.usages.join(' and ')} certificate`);
  const missing = hosts.find((host) => !facts.hosts.includes(host));
  if (missing !== undefined) fail(`does not cover the host ${missing}`);
  if (!isSignedBy(certificate, authority.certificate)) fail('was signed by another CA');
  if (daysLeft(facts, nowMs) < 0) fail('has expired', 'renew it with `kvorum cert renew`');
  return true;
}
