/**
 * The server flags of etcd 3.4 to 3.7, with their types and how kvorum treats them.
 *
 * - Used flags have the same meaning as in etcd.
 * - Ignored flags configure something that kvorum handles itself or does not have. A non-default
 *   value logs a warning.
 * - Refused flags would make the operator rely on a protection or a cluster that does not exist. A
 *   non-default value stops the start-up.
 */

import { type SettingName, settingOf } from '../../server/settings/table.ts';
import { CHECK_CONFIG_FLAG } from '../server/flags.ts';

/** The type of a flag's value. A list flag may be repeated. */
export type FlagKind = 'string' | 'list' | 'boolean' | 'integer' | 'duration';

/** How kvorum treats an etcd flag. */
export type FlagSupport = 'used' | 'ignored' | 'refused';

/** A flag of etcd. */
export type EtcdFlag = {
  readonly kind: FlagKind;
  /** Default value, as text. */
  readonly initial: string;
  readonly fate: FlagSupport;
  /** Help text: the flag's purpose or, if it is not used, the reason. */
  readonly text: string;
  /** Whether it is a security flag that only tunes a protection, or loosens it. */
  readonly turnsNothingOn: boolean;
};

/** The security flags that turn no protection on. An unlisted one is taken to do so. */
const TUNING_FLAGS: ReadonlySet<string> = new Set([
  'cors',
  'host-whitelist',
  'auth-token',
  'auth-token-ttl',
  'bcrypt-cost',
  'audit-log-level',
  'audit-log-size',
  'audit-log-files',
  'self-signed-cert-validity',
  'discovery-insecure-transport',
  'discovery-insecure-skip-tls-verify',
]);

/** Defines flags of one kind and fate from rows of name, default and help text. */
function flags(
  kind: FlagKind,
  fate: FlagSupport,
  rows: readonly (readonly [name: string, initial: string, text: string])[],
): [string, EtcdFlag][] {
  return rows.map(([name, initial, text]) => [
    name,
    { kind, initial, fate, text, turnsNothingOn: TUNING_FLAGS.has(name) },
  ]);
}

/** Defines flags that share a kind, fate and reason, from a map of names to defaults. */
function flagGroup(
  kind: FlagKind,
  fate: FlagSupport,
  text: string,
  defaults: Readonly<Record<string, string>>,
): [string, EtcdFlag][] {
  return flags(
    kind,
    fate,
    Object.entries(defaults).map(([name, initial]) => [name, initial, text] as const),
  );
}

/** Flags that are read exactly like the server settings of the same name. */
export const SHARED_SETTINGS: readonly SettingName[] = [
  'auto-compaction-mode',
  'auto-compaction-retention',
  'when-full',
  'scrub-time',
  'reads',
  'zone',
  'leader-priority',
  'raft-read-timeout',
  'raft-write-timeout',
  'max-learners',
  'strict-reconfig-check',
  'unsafe-no-fsync',
  'max-request-bytes',
  'max-txn-ops',
  'memory-limit-bytes',
  'protected-prefixes',
  'metrics-limit-labels',
  'listen-ui',
  'no-ui',
  'enable-grpc-gateway',
  'public-member-list',
  'report-version',
  'gateway-threads',
  'cors',
  'host-whitelist',
  'max-concurrent-streams',
  'grpc-keepalive-min-time',
  'grpc-keepalive-interval',
  'grpc-keepalive-timeout',
  'auth-token',
  'auth-token-ttl',
  'bcrypt-cost',
  'audit-log',
  'audit-log-level',
  'audit-log-size',
  'audit-log-files',
  'backup-target',
  'backup-interval',
  'backup-snapshot-interval',
  'backup-keep-age',
  'backup-keep-count',
  'backup-credentials-file',
  'backup-recipients',
  'backup-identity-file',
  'backup-auto-restore',
  'backup-allow-new-cluster',
  'accept-data-loss',
  'bump-revision',
  'mark-compacted',
  'listen-dns',
  'dns-zones',
  'dns-stale',
  'warning-unary-request-duration',
  'warning-apply-duration',
  'enable-distributed-tracing',
  'distributed-tracing-address',
  'distributed-tracing-service-name',
  'distributed-tracing-instance-id',
  'distributed-tracing-sampling-rate',
];

/** Flags with the type, default and description of a server setting, but etcd's own rules. */
const DESCRIBED_SETTINGS: readonly SettingName[] = [
  'heartbeat-interval',
  'election-timeout',
  'corrupt-check-time',
  'force-new-cluster',
  'listen-metrics-urls',
  'discovery-dns',
  'key-file',
  'peer-key-file',
  'peer-trusted-ca-file',
  'client-cert-auth',
  'client-cert-allowed-cn',
  'client-cert-allowed-hostname',
  'peer-crl-file',
  'peer-client-cert-file',
  'peer-client-key-file',
  'peer-cert-allowed-cn',
  'peer-cert-allowed-hostname',
  'peer-skip-client-san-verification',
  'cipher-suites',
  'tls-max-version',
  'auto-tls',
  'peer-auto-tls',
  'self-signed-cert-validity',
];

/** Defines a flag from a server setting. As in etcd, a size is an integer and a list is text. */
function fromSetting(name: SettingName): [string, EtcdFlag] {
  const { type, default: value, whenUnset, description } = settingOf(name);
  const kind = type.kind === 'size' ? 'integer' : type.kind === 'list' ? 'string' : type.kind;
  const format = kind === 'integer' ? String : type.format;
  const initial = value === undefined ? '' : format(value);
  // `kvorum etcd` never falls back from one TLS file to another.
  const hasNote = whenUnset !== undefined && !name.endsWith('-file');
  const text = hasNote ? `${description} (default: ${whenUnset})` : description;
  return [name, { kind, initial, fate: 'used', text, turnsNothingOn: TUNING_FLAGS.has(name) }];
}

/** The member, its storage and its log. */
const GENERAL: [string, EtcdFlag][] = [
  ...flags('string', 'used', [
    ['name', 'default', 'Name of this member'],
    ['data-dir', '', 'Directory that holds the write-ahead log and the store (default: NAME.etcd)'],
    ['wal-dir', '', 'Directory for the write-ahead log, on a disk of its own'],
    ['listen-peer-urls', 'http://localhost:2380', 'URLs to listen on for peers'],
    ['listen-client-urls', 'http://localhost:2379', 'URLs to listen on for etcd clients'],
    ['listen-client-http-urls', '', 'More URLs to listen on for clients; all serve gRPC and HTTP'],
    ['initial-advertise-peer-urls', 'http://localhost:2380', 'URLs at which peers reach a member'],
    ['advertise-client-urls', 'http://localhost:2379', 'URLs at which clients reach this member'],
    ['initial-cluster', '', 'Members of a new cluster: NAME=URL,NAME=URL'],
    ['initial-cluster-state', 'new', 'new, or existing for a member added to a running cluster'],
    ['initial-cluster-token', 'etcd-cluster', 'Distinguishes clusters that have the same members'],
    ['log-level', 'info', 'Lowest level to log: debug, info, warn, error, panic or fatal'],
    ['log-outputs', 'default', 'Where the log is written: a list of stderr, stdout and files'],
    ['log-output', '', 'The name of --log-outputs before etcd 3.4'],
    ['log-format', 'json', 'Log format: json or console'],
    [
      'log-rotation-config-json',
      '{"maxsize": 100}',
      'Log rotation: maxsize (MB), maxage (days) and maxbackups',
    ],
    ['config-file', '', 'YAML file with all settings; other flags and variables are then ignored'],
  ]),
  ...flags('list', 'used', [
    ['feature-gates', '', 'Feature gates; only InitialCorruptCheck and CompactHashCheck apply'],
  ]),
  ...flags('integer', 'used', [
    ['snapshot-count', '100000', settingOf('log-entries-kept').description],
    ['quota-backend-bytes', '0', settingOf('quota-bytes').description],
  ]),
  ...flags('duration', 'used', [
    [
      'watch-progress-notify-interval',
      '10m',
      settingOf('watch-progress-notify-interval').description,
    ],
    ['compact-hash-check-time', '1m', 'Interval of corruption checks with gate CompactHashCheck'],
  ]),
  ...flags('boolean', 'used', [
    ['enable-v2', 'false', "Serve etcd's v2 API on the client ports"],
    ['enable-log-rotation', 'false', 'Rotate the log file when it reaches its maximum size'],
    ['experimental-initial-corrupt-check', 'false', 'Enable the feature gate InitialCorruptCheck'],
    [
      'experimental-compact-hash-check-enabled',
      'false',
      'Enable the feature gate CompactHashCheck',
    ],
    [
      'regular-files-only',
      'false',
      'Keep no socket or link in the data directory; its lock then covers one network namespace',
    ],
    ['check-config', 'false', CHECK_CONFIG_FLAG.describe],
    ['version', 'false', 'Print the version and exit'],
  ]),
];

/** TLS for clients and peers, and settings common to both. */
const TLS: [string, EtcdFlag][] = [
  ...flags('string', 'used', [
    ['cert-file', '', 'Certificate (PEM) presented to clients on https URLs'],
    ['trusted-ca-file', '', 'CA bundle used to verify client certificates; makes them mandatory'],
    ['client-crl-file', '', 'Certificate revocation list (CRL) for client certificates'],
    ['client-cert-file', '', "Certificate presented to other members' client ports"],
    ['client-key-file', '', 'Private key of --client-cert-file'],
    ['peer-cert-file', '', 'Certificate (PEM) presented to peers on https URLs'],
    ['tls-min-version', 'TLS1.2', settingOf('tls-min-version').description],
  ]),
  ...flags('boolean', 'used', [
    ['peer-client-cert-auth', 'false', 'Require a certificate from peers, as a peer CA also does'],
  ]),
];

/** Cluster discovery. */
const DISCOVERY: [string, EtcdFlag][] = [
  ...flags('string', 'used', [
    ['discovery', '', 'URL of a v2 discovery registry, including the token'],
    ['discovery-token', '', "The new cluster's token in a v3 discovery registry"],
    ['discovery-endpoints', '', 'Endpoints (host:port) of the v3 discovery registry'],
    ['discovery-cert', '', 'Client certificate presented to the discovery registry'],
    ['discovery-key', '', 'Private key of --discovery-cert'],
    ['discovery-cacert', '', "CA bundle used to verify the discovery registry's certificate"],
    ['discovery-user', '', 'User for the discovery registry: NAME or NAME:PASSWORD'],
    ['discovery-password', '', 'Password of --discovery-user'],
    ['discovery-srv', '', 'Domain whose _etcd-server._tcp SRV records list the initial members'],
    ['discovery-srv-name', '', 'Suffix of the SRV service name: _etcd-server-NAME._tcp'],
  ]),
  ...flags('duration', 'used', [
    ['discovery-dial-timeout', '2s', 'Timeout for connecting to the discovery registry'],
    ['discovery-request-timeout', '5s', 'Timeout for a request to the discovery registry'],
  ]),
  ...flags('boolean', 'used', [
    ['discovery-insecure-transport', 'true', 'If false, always use TLS for the discovery registry'],
    ['discovery-insecure-skip-tls-verify', 'false', "Do not verify the registry's certificate"],
  ]),
];

const USED: ReadonlyMap<string, EtcdFlag> = new Map([
  ...GENERAL,
  ...SHARED_SETTINGS.map(fromSetting),
  ...DESCRIBED_SETTINGS.map(fromSetting),
  ...TLS,
  ...DISCOVERY,
]);

/** Used flags that had the prefix `experimental-` before etcd 3.6. */
const EXPERIMENTAL: [string, EtcdFlag][] = [
  'watch-progress-notify-interval',
  'warning-unary-request-duration',
  'warning-apply-duration',
  'corrupt-check-time',
  'compact-hash-check-time',
  'max-learners',
  'peer-skip-client-san-verification',
  ...SHARED_SETTINGS.filter((name) => name.includes('distributed-tracing')),
].map((name) => [
  `experimental-${name}`,
  { ...USED.get(name)!, text: `The name of --${name} before etcd 3.6` },
]);

const REJECTED: [string, EtcdFlag][] = [
  ...flagGroup('string', 'refused', 'kvorum does not use a proxy for discovery', {
    'discovery-proxy': '',
  }),
  ...flagGroup('string', 'refused', 'kvorum has no proxy mode', { proxy: 'off' }),
];

/** Flags without effect in kvorum, grouped by the reason that is logged. */
const IGNORED: [string, EtcdFlag][] = [
  ...flagGroup('string', 'ignored', 'kvorum has no proxy mode; it exits if the cluster is full', {
    'discovery-fallback': 'exit',
  }),
  ...flagGroup('integer', 'ignored', 'kvorum deletes obsolete files automatically', {
    'max-snapshots': '5',
    'max-wals': '5',
  }),
  ...flagGroup('string', 'ignored', 'this tunes etcd internals that kvorum does not use', {
    'backend-batch-interval': '',
    'experimental-backend-bbolt-freelist-type': 'array',
    'backend-bbolt-freelist-type': 'array',
  }),
  ...flagGroup('integer', 'ignored', 'this tunes etcd internals that kvorum does not use', {
    'backend-batch-limit': '0',
    'experimental-compaction-batch-limit': '1000',
    'compaction-batch-limit': '1000',
    'experimental-snapshot-catchup-entries': '5000',
    'snapshot-catchup-entries': '5000',
    'experimental-bootstrap-defrag-threshold-megabytes': '0',
    'bootstrap-defrag-threshold-megabytes': '0',
  }),
  ...flagGroup('duration', 'ignored', 'this tunes etcd internals that kvorum does not use', {
    'experimental-compaction-sleep-interval': '10ms',
    'compaction-sleep-interval': '10ms',
  }),
  ...flagGroup('duration', 'ignored', 'discovery connections use TCP keepalive', {
    'discovery-keepalive-time': '2s',
    'discovery-keepalive-timeout': '6s',
  }),
  ...flagGroup('boolean', 'ignored', 'in kvorum this is either always on or not needed', {
    'initial-election-tick-advance': 'true',
    'pre-vote': 'true',
    'experimental-enable-lease-checkpoint': 'true',
    'experimental-enable-lease-checkpoint-persist': 'true',
    'experimental-txn-mode-write-with-shared-buffer': 'true',
    'experimental-memory-mlock': 'false',
    'memory-mlock': 'false',
    'next-cluster-version-compatible': 'false',
    'socket-reuse-port': 'false',
    'socket-reuse-address': 'false',
  }),
  ...flagGroup('boolean', 'ignored', 'kvorum does not implement this feature', {
    'enable-pprof': 'false',
    'experimental-stop-grpc-service-on-defrag': 'false',
  }),
  ...flagGroup('string', 'ignored', 'kvorum does not implement this feature', {
    'experimental-enable-v2v3': '',
    'v2-deprecation': '',
    'downgrade-check-time': '5s',
  }),
  ...flagGroup('duration', 'ignored', 'kvorum does not implement this feature', {
    'experimental-downgrade-check-time': '5s',
  }),
  ...flagGroup('integer', 'ignored', 'kvorum has no proxy mode', {
    'proxy-failure-wait': '5000',
    'proxy-refresh-interval': '30000',
    'proxy-dial-timeout': '1000',
    'proxy-write-timeout': '5000',
    'proxy-read-timeout': '0',
  }),
  ...flagGroup('string', 'ignored', 'kvorum always exports all metrics', { metrics: 'basic' }),
  ...flagGroup('string', 'ignored', 'kvorum uses its own logger', {
    logger: 'zap',
    'log-package-levels': '',
  }),
  ...flagGroup('boolean', 'ignored', 'use --log-level=debug instead', { debug: 'false' }),
];

/** Flags of etcd 0.4, which etcd still accepts and ignores. Its help does not list them. */
export const OBSOLETE_FLAGS: readonly string[] = [
  'cluster-active-size',
  'cluster-remove-delay',
  'cluster-sync-interval',
  'config',
  'force',
  'max-result-buffer',
  'max-retry-attempts',
  'peer-heartbeat-interval',
  'peer-election-timeout',
  'retry-interval',
  'snapshot',
  'v',
  'vv',
];

/** All etcd server flags, by name. */
export const ETCD_FLAGS: ReadonlyMap<string, EtcdFlag> = new Map([
  ...USED,
  ...EXPERIMENTAL,
  ...REJECTED,
  ...IGNORED,
]);
