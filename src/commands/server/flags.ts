/**
 * The server flags and their environment variables: `--data-dir` is also KVORUM_DATA_DIR. A flag
 * overrides the environment. An invalid value ends the command with a message that states what is
 * expected.
 */

import type { AccessRules, EtcdRelease } from '../../../include/gateway.ts';
import type { Limits } from '../../../include/limits.ts';
import { LOG_LEVELS, type LogLevel } from '../../../include/log.ts';
import {
  type AuditSettings,
  type ClusterConfig,
  CORRUPT_CHECK_MS,
  ELECTION_MS,
  HEARTBEAT_MS,
  LOG_KEPT_BYTES_MAX,
  LOG_KEPT_ENTRIES_MAX,
  type MaintenanceSettings,
  NODE_ID_MAX,
  type NodeId,
  READ_MODES,
  type ReadMode,
  SCRUB_MS,
  SLOW_REQUEST_MS,
  TICK_MS,
} from '../../../include/node.ts';
import type { TlsNodeSettings } from '../../../include/tls.ts';
import type { Tracing } from '../../../include/tracing.ts';
import { parseGoDuration } from '../../base/go-duration.ts';
import { parseEndpoint } from '../../client/routing/endpoint.ts';
import type { ListenAddress } from '../../gateway/connections/listen.ts';
import type { AuthenticatorOptions } from '../../node/admit/authenticator.ts';
import type { LogRetention } from '../../node/member/log-trim.ts';
import type { ConnectionsMax } from '../../rpc/connections/quota.ts';
import { CommandError, ExitCode } from '../line/errors.ts';
import { parseBoolean } from '../line/flag-values.ts';
import { environmentName, type Flags } from '../line/settings.ts';
import { ACCESS_FLAGS, readAccess } from './access-flags.ts';
import { AUDIT_FLAGS, readAudit } from './audit-flags.ts';
import { AUTH_FLAGS, readAuthOptions, readBcryptCost } from './auth-flags.ts';
import { readCluster } from './conf-file.ts';
import {
  CONNECTION_FLAGS,
  readClientPortConnections,
  readConnections,
} from './connection-flags.ts';
import { DNS_FLAGS, type DnsSettings, readDns } from './dns-flags.ts';
import { LIMIT_SERVER_FLAGS, readLimits } from './limit-flags.ts';
import {
  MAINTENANCE_FLAGS,
  readAutoCompaction,
  readCheckTime,
  readQuota,
} from './maintenance-flags.ts';
import { REPORT_FLAGS, readRelease } from './report-version.ts';
import { readGatewayThreads, THREAD_FLAGS } from './thread-flags.ts';
import { readServerTls, TLS_SERVER_FLAGS } from './tls-flags.ts';
import { readTracing, TRACING_FLAGS } from './tracing-flags.ts';

/** Longest election timeout, in milliseconds (etcd's). */
const ELECTION_MS_MAX = 50_000;

/** An election must outlast this many lost heartbeats (etcd's rule). */
const HEARTBEATS_PER_ELECTION_MIN = 5;

/** Flags that serve and dev share. Values are read by `readServerSettings`. */
export const SERVER_FLAGS = {
  conf: {
    type: 'string',
    requiresArg: true,
    describe: 'the members: one "id address port" a line',
    defaultDescription: 'nodes.conf',
  },
  'data-dir': {
    type: 'string',
    requiresArg: true,
    describe: 'where log and store are kept',
    defaultDescription: 'data',
  },
  'log-level': {
    type: 'string',
    requiresArg: true,
    describe: LOG_LEVELS.join(', '),
    defaultDescription: 'info',
  },
  'heartbeat-interval': {
    type: 'string',
    requiresArg: true,
    describe: "milliseconds between a leader's heartbeats",
    defaultDescription: String(HEARTBEAT_MS),
  },
  'election-timeout': {
    type: 'string',
    requiresArg: true,
    describe: 'milliseconds without a leader before an election',
    defaultDescription: String(ELECTION_MS),
  },
  reads: {
    type: 'string',
    requiresArg: true,
    describe: 'how linearizable reads are confirmed: quorum, or lease, by the clock',
    defaultDescription: 'quorum',
  },
  'log-entries-kept': {
    type: 'string',
    requiresArg: true,
    describe: 'log entries kept for followers that lag; beyond, they get a snapshot',
    defaultDescription: String(LOG_KEPT_ENTRIES_MAX),
  },
  'warning-unary-request-duration': {
    type: 'string',
    requiresArg: true,
    describe: 'from which time on a request is logged with its parts',
    defaultDescription: `${SLOW_REQUEST_MS}ms`,
  },
  ...MAINTENANCE_FLAGS,
  ...CONNECTION_FLAGS,
  ...LIMIT_SERVER_FLAGS,
  ...TRACING_FLAGS,
  ...ACCESS_FLAGS,
  ...TLS_SERVER_FLAGS,
  'listen-metrics-urls': {
    type: 'string',
    requiresArg: true,
    describe: 'where metrics and health are served besides: http://host:port, ...',
  },
  'listen-ui': {
    type: 'string',
    requiresArg: true,
    describe: 'host:port where the pages for people are served besides, and all that they ask',
  },
  'no-ui': {
    type: 'boolean',
    describe: 'serve no pages for people at /ui/ of the client port',
  },
  'no-v2': {
    type: 'boolean',
    describe: "serve nothing of etcd's v2 API at the client port",
  },
  ...THREAD_FLAGS,
  ...REPORT_FLAGS,
  ...DNS_FLAGS,
  ...AUTH_FLAGS,
  ...AUDIT_FLAGS,
} as const satisfies Flags;

/** A server's settings, read from its flags. */
export type ServerSettings = {
  readonly cluster: ClusterConfig;
  readonly dataDir: string;
  readonly logLevel: LogLevel;
  readonly heartbeatMs: number;
  readonly electionMs: number;
  readonly reads: ReadMode;
  readonly logKept: LogRetention;
  /** Requests that take at least this long are logged with a breakdown, in milliseconds. */
  readonly slowRequestMs: number;
  readonly maintenance: MaintenanceSettings;
  /** Undefined when there is no audit log. */
  readonly audit: AuditSettings | undefined;
  readonly limits: Limits;
  readonly access: AccessRules;
  /** Undefined if tracing is off. */
  readonly tracing: Tracing | undefined;
  /** Connection limits for native clients. */
  readonly connectionsMax: ConnectionsMax;
  /** Connection limits of the etcd-compatible port. */
  readonly clientPortConnectionsMax: ConnectionsMax;
  /** Undefined for plaintext. */
  readonly tls: TlsNodeSettings | undefined;
  /** Additional listen addresses for metrics and health checks. */
  readonly metricsPlaces: readonly ListenAddress[];
  /** Additional listen address of the client port, for the web UI. */
  readonly uiPlace: ListenAddress | undefined;
  /** Number of threads that serve the client port; undefined derives it from the core count. */
  readonly gatewayThreads: number | undefined;
  /** Whether the client port serves the web UI. */
  readonly hasUi: boolean;
  /** Whether the client port serves etcd's v2 API. */
  readonly hasV2: boolean;
  /** The etcd version that the client port reports. */
  readonly release: EtcdRelease;
  /** Undefined if DNS is off. */
  readonly dns: DnsSettings | undefined;
  /** bcrypt cost for password hashes: the base-2 logarithm of the number of rounds. */
  readonly bcryptCost: number;
  /** Client authentication settings. */
  readonly gate: AuthenticatorOptions;
};

/** Returns the value of a flag or its environment variable, or undefined if neither is set. */
export type FlagReader = (name: string) => string | undefined;

/** Creates a FlagReader over parsed arguments and an environment. */
export function flagReader(
  argv: Readonly<Record<string, unknown>>,
  environment: Readonly<Record<string, string | undefined>>,
): FlagReader {
  return (name) => serverFlag(name, argv, environment);
}

/** Returns the value of a flag or its environment variable, or undefined if neither is set. */
export function serverFlag(
  name: string,
  argv: Readonly<Record<string, unknown>>,
  environment: Readonly<Record<string, string | undefined>>,
): string | undefined {
  const flag = argv[name];
  const value = typeof flag === 'string' ? flag : environment[environmentName(name)];
  return value === '' ? undefined : value;
}

/**
 * Reads the server flags and the nodes.conf that they name.
 *
 * @param cluster a configuration from another source; if given, nodes.conf is not read
 * @throws CommandError, NodeFault stating what is wrong and what is expected
 */
export function readServerSettings(
  argv: Readonly<Record<string, unknown>>,
  environment: Readonly<Record<string, string | undefined>>,
  cluster?: ClusterConfig,
): ServerSettings {
  const text = flagReader(argv, environment);
  const heartbeatMs = readMs('heartbeat-interval', text('heartbeat-interval'), HEARTBEAT_MS);
  const electionMs = readMs('election-timeout', text('election-timeout'), ELECTION_MS);
  checkTimes(heartbeatMs, electionMs);
  const entriesMax = readCount('log-entries-kept', text('log-entries-kept'), LOG_KEPT_ENTRIES_MAX);
  return {
    cluster: cluster ?? readCluster(text),
    dataDir: readDataDir(text),
    logLevel: readLogLevel(text('log-level') ?? 'info'),
    heartbeatMs,
    electionMs,
    reads: readReadMode(text('reads') ?? 'quorum'),
    logKept: { entriesMax, bytesMax: LOG_KEPT_BYTES_MAX },
    maintenance: readMaintenance(text),
    audit: readAudit(text),
    limits: readLimits(text),
    access: readAccess(text),
    tracing: readTracing(readBooleanFlag(argv, text, 'enable-distributed-tracing'), text),
    connectionsMax: readConnections(text),
    clientPortConnectionsMax: readClientPortConnections(text),
    uiPlace: readUiAddress(text('listen-ui')),
    gatewayThreads: readGatewayThreads(text('gateway-threads')),
    hasUi: !readBooleanFlag(argv, text, 'no-ui'),
    hasV2: !readBooleanFlag(argv, text, 'no-v2'),
    release: readRelease(text('report-version')),
    bcryptCost: readBcryptCost(text('bcrypt-cost')),
    gate: readAuthOptions(text),
    slowRequestMs: readSlowRequest(text('warning-unary-request-duration')),
    tls: readServerTls(text, (name) => readBooleanFlag(argv, text, name)),
    metricsPlaces: readMetricsAddresses(text('listen-metrics-urls')),
    dns: readDns(text),
  };
}

function readMaintenance(text: FlagReader): MaintenanceSettings {
  const mode = text('auto-compaction-mode') ?? 'periodic';
  const name = 'corrupt-check-time';
  const checkTime = text(name);
  return {
    quotaBytes: readQuota('quota-bytes', text('quota-bytes') ?? '0'),
    autoCompaction: readAutoCompaction(mode, text('auto-compaction-retention') ?? '0'),
    corruptCheckMs: checkTime === undefined ? CORRUPT_CHECK_MS : readCheckTime(name, checkTime),
    scrubMs: readCheckTime('scrub-time', text('scrub-time') ?? `${SCRUB_MS}ms`),
  };
}

function readMetricsAddresses(text = ''): ListenAddress[] {
  const urls = text.split(',').filter((url) => url !== '');
  return urls.map((url) => {
    const { host, port } = parseEndpoint(url);
    return { host, port, isSecure: url.startsWith('https:'), isForMetrics: true };
  });
}

/** Parses `--listen-ui`. Returns undefined if it is not set. @throws KvorumError BadEndpoint */
export function readUiAddress(
  text: string | undefined,
): { readonly host: string; readonly port: number } | undefined {
  if (text === undefined || text === '') return undefined;
  const { host, port } = parseEndpoint(text);
  return { host, port };
}

/**
 * Returns the value of a boolean flag, or else of its environment variable. Accepts the same words
 * as etcd.
 *
 * @throws CommandError for any other word, which may be meant to enable a security setting
 */
export function readBooleanFlag(
  argv: Readonly<Record<string, unknown>>,
  flag: FlagReader,
  name: string,
): boolean {
  if (typeof argv[name] === 'boolean') return argv[name];
  const text = flag(name) ?? 'false';
  try {
    return parseBoolean(text);
  } catch {
    const what = `${environmentName(name)} is ${JSON.stringify(text)}`;
    throw new CommandError(ExitCode.Error, `${what}: set it to true or false`);
  }
}

/** Returns the data directory, which holds the WAL and the store. */
export function readDataDir(flag: FlagReader): string {
  return flag('data-dir') ?? 'data';
}

/** Reads a port; undefined when it is not given. @throws CommandError */
export function readPort(name: string, text: string | undefined): number | undefined {
  if (text === undefined) return undefined;
  const port = Number(text);
  if (/^\d{1,5}$/.test(text) && port >= 1 && port <= 65_535) return port;
  throw flagError(`--${name} "${text}": expected a port, a number from 1 to 65535`);
}

/** Reads a node id. @throws CommandError */
export function readNodeId(text: string | undefined): NodeId {
  if (text !== undefined && /^\d{1,10}$/.test(text) && Number(text) <= NODE_ID_MAX) {
    return Number(text);
  }
  const given = text === undefined ? 'is not given' : `"${text}" is not a node id`;
  throw flagError(`--id ${given}: expected the number of a node in nodes.conf`);
}

function readMs(name: string, text: string | undefined, defaultMs: number): number {
  if (text === undefined) return defaultMs;
  if (/^\d{1,9}$/.test(text) && Number(text) >= TICK_MS) return Number(text);
  throw flagError(`--${name} "${text}": expected milliseconds, a whole number from ${TICK_MS}`);
}

function readCount(name: string, text: string | undefined, defaultCount: number): number {
  if (text === undefined) return defaultCount;
  if (/^\d{1,9}$/.test(text)) return Number(text);
  throw flagError(`--${name} "${text}": expected a whole number`);
}

/** Reads how linearizable reads are confirmed. @throws CommandError */
export function readReadMode(text: string): ReadMode {
  const mode = READ_MODES.find((each) => each === text);
  if (mode !== undefined) return mode;
  throw flagError(`--reads "${text}": expected ${READ_MODES.join(' or ')}`);
}

/** Validates the election timeout against the heartbeat and its maximum. @throws CommandError */
export function checkTimes(heartbeatMs: number, electionMs: number): void {
  if (electionMs < HEARTBEATS_PER_ELECTION_MIN * heartbeatMs) {
    const least = HEARTBEATS_PER_ELECTION_MIN * heartbeatMs;
    const reason = `--election-timeout ${electionMs} is below 5 heartbeats of ${heartbeatMs} ms`;
    throw flagError(`${reason}: give at least ${least}`);
  }
  if (electionMs > ELECTION_MS_MAX) {
    throw flagError(`--election-timeout ${electionMs}: give at most ${ELECTION_MS_MAX}`);
  }
}

function readSlowRequest(text: string | undefined): number {
  if (text === undefined) return SLOW_REQUEST_MS;
  try {
    return parseGoDuration(text);
  } catch {
    const name = '--warning-unary-request-duration';
    throw flagError(`${name} "${text}": expected a duration such as 300ms or 1s`);
  }
}

function readLogLevel(text: string): LogLevel {
  const level = LOG_LEVELS.find((each) => each === text);
  if (level !== undefined) return level;
  throw flagError(`--log-level "${text}": expected one of ${LOG_LEVELS.join(', ')}`);
}

function flagError(text: string): CommandError {
  return new CommandError(ExitCode.Error, text);
}
