/**
 * Checks a configuration against the files that it names. Every start begins here, and
 * `--check-config` runs nothing else, so both reject the same settings with the same error.
 *
 * Nothing here opens a port, resolves a name, contacts a host, or creates or locks a file.
 */

import { accessSync, constants, statSync } from 'node:fs';
import { isIPv4 } from 'node:net';
import { dirname, join, resolve, sep } from 'node:path';
import { NO_LOG } from '../../include/log.ts';
import {
  type RegistryConfig,
  type ServerConfig,
  ServerError,
  type ServerUrl,
} from '../../include/server.ts';
import { createSystemClock } from '../base/clock.ts';
import { readUserBytes } from '../base/user-file.ts';
import { formatEndpoint } from '../client/routing/endpoint.ts';
import { checkCreatable, unusableFault } from '../node/start/directory-files.ts';
import { checkIdentity, readIdentity } from '../node/start/identity-file.ts';
import { checkWalDirectoryUsable } from '../node/start/wal-directory.ts';
import { openTcp } from '../rpc/connections/dial.ts';
import {
  openClientSideDialer,
  openPortTls,
  PeerDialer,
  withSharedPort,
} from '../tls/member-tls.ts';
import { readRootLogin } from './bootstrap/enable-auth.ts';
import { listedIdentity } from './bootstrap/listed-identity.ts';
import { findNodeDir } from './etcd-import/data-dir.ts';
import { hasMemberData } from './etcd-import/layout.ts';
import { logFileError } from './log/log-file.ts';
import { type NodeStart, openJwt } from './open-node.ts';
import { nativeListenUrl, peerListeners } from './urls.ts';

/** The secrets that the check has read, and all warnings about the configuration. */
export type CheckedConfig = Pick<NodeStart, 'jwt' | 'rootLogin'> & Pick<ServerConfig, 'warnings'>;

/** @throws ServerError, NodeFault, KvorumError, UserFileError (as rejection) */
export async function checkConfig(config: ServerConfig): Promise<CheckedConfig> {
  const jwt = await openJwt(config.auth.jwt);
  const rootLogin = readRootLogin(config);
  checkPortsDistinct(config);
  const warnings = [...config.warnings];
  if (config.skipsFsync === true) {
    warnings.push('WRITES ARE NOT SYNCED: a power failure loses them (--unsafe-no-fsync)');
  }
  if (config.backup !== undefined) {
    const { checkBackupConfig } = await import('./backup/first-start.ts');
    warnings.push(...(await checkBackupConfig(config.backup)));
  }
  if (config.backup?.restoresAtFirstStart && config.bootstrap.kind === 'join') {
    warnings.push(
      '--backup-auto-restore has no effect on a member that joins a cluster: if all members lose ' +
        'their data, run kvorum backup restore',
    );
  }
  checkDataDir(config);
  await checkLogFiles(config);
  checkTls(withTlsRules(config));
  return { jwt, rootLogin, warnings };
}

/** Rejects a port that is given to two services. */
function checkPortsDistinct(config: ServerConfig): void {
  const { listenPeerUrls, gateway, dns } = config;
  const services = {
    peers: listenPeerUrls === 'advertised' ? [nativeListenUrl(config)] : listenPeerUrls,
    clients: gateway.isOptional ? [] : config.listenClientUrls,
    metrics: gateway.isOptional ? [] : config.listenMetricsUrls,
    DNS: dns === undefined || dns.isOptional ? [] : [dns.listen],
  };
  const ports = Object.entries(services).flatMap(([service, urls]) =>
    urls.map((url) => ({ ...url, service })),
  );
  for (const one of ports) {
    const other = ports.find((each) => each.service !== one.service && covers(one, each));
    if (other === undefined) continue;
    const uses = [one, other].map(
      ({ service, host, port }) => `for ${service} on ${formatEndpoint(host, port)}`,
    );
    throw new ServerError(`cannot listen ${uses.join(' and ')}: give each its own port`);
  }
}

/** Returns true if listening at `url` certainly takes the port of `other`. */
function covers(url: ServerUrl, other: ServerUrl): boolean {
  if (url.port === 0 || url.port !== other.port) return false;
  if (url.host === other.host) return true;
  // BSD sockets allow a specific address beside a wildcard.
  if (process.platform !== 'linux') return false;
  if (url.host === '::') return true;
  return url.host === '0.0.0.0' && (url.isDualStack === true || isIPv4(other.host));
}

/** Checks that the directories are usable and this member's, or that a first start is possible. */
function checkDataDir(config: ServerConfig): void {
  const { bootstrap } = config;
  const path = resolve(findNodeDir(config));
  const known = readIdentity(path);
  try {
    checkCreatable(path);
  } catch (cause) {
    throw unusableFault(path, cause);
  }
  if (bootstrap.kind === 'listed' && known !== undefined) {
    const { id: nodeId, cluster } = listedIdentity(config, bootstrap, path);
    checkIdentity(path, { clusterId: cluster.clusterId, nodeId });
  }
  checkWalDirectoryUsable(path, config.walDir);
  if (hasMemberData(config.dataDir)) return;
  if (bootstrap.kind === 'restart-only') throw new ServerError(bootstrap.reason);
  if (bootstrap.kind === 'registry') checkRegistryFiles(bootstrap.registry);
}

function checkRegistryFiles(registry: RegistryConfig): void {
  // The native protocol uses the server's own TLS files.
  if (registry.protocol === 'native') return;
  const urls = registry.protocol === 'v2' ? [registry.url] : registry.origins;
  if (!urls.some((url) => url.startsWith('https:'))) return;
  const { caFile, certFile, keyFile } = registry.files;
  for (const path of [caFile, certFile, keyFile]) if (path) readUserBytes(path);
}

async function checkLogFiles({ log, audit, dataDir }: ServerConfig): Promise<void> {
  for (const output of [log?.output, ...(log?.moreOutputs ?? [])]) {
    if (typeof output === 'object') checkAppendable(output.path, dataDir, logFileError);
  }
  if (audit === undefined) return;
  const { auditFileFault } = await import('../node/audit/audit-file.ts');
  checkAppendable(audit.path, dataDir, auditFileFault);
}

/** Does not open the file, because closing a named pipe would end its reader. */
function checkAppendable(
  path: string,
  dataDir: string,
  errorOf: (path: string, cause: unknown) => Error,
): void {
  try {
    const stats = statSync(path, { throwIfNoEntry: false });
    if (stats?.isDirectory()) throw Object.assign(new Error('is a directory'), { code: 'EISDIR' });
    const parent = join(resolve(dirname(path)), sep);
    // The start creates the data directory and its parents before it opens a log.
    const isCreated =
      join(resolve(dataDir), sep).startsWith(parent) &&
      !statSync(parent, { throwIfNoEntry: false });
    if (!isCreated) accessSync(stats === undefined ? parent : path, constants.W_OK);
  } catch (cause) {
    throw errorOf(path, cause);
  }
}

/** Adds the TLS rules that follow from a member's ports. @throws KvorumError BadCredentials */
export function withTlsRules(config: ServerConfig): ServerConfig {
  // A peer URL serves no clients.
  if (config.tls === undefined || peerListeners(config) !== undefined) return config;
  return { ...config, tls: withSharedPort(config.tls) };
}

/** Loads the credentials of every port and dialer, except certificates that the start creates. */
function checkTls(config: ServerConfig): void {
  if (config.tls === undefined) return;
  let { tls } = config;
  for (const side of config.selfSigned?.sides ?? []) {
    tls = { ...tls, [side]: tls[side] && { ...tls[side], certFile: '', keyFile: '' } };
  }
  // Without a ticker, the credentials do not poll their files and need no closing.
  const clock = { ...createSystemClock(), every: () => ({ cancel: () => {} }) };
  const environment = { clock, log: NO_LOG };
  const schemes = peerListeners(config)?.map(({ isSecure }) => isSecure) ?? [undefined];
  for (const isSecure of schemes) openPortTls(tls, environment, isSecure);
  new PeerDialer(tls, openTcp, environment).close();
  openClientSideDialer(tls, openTcp, environment)?.close();
}
