/**
 * The server flags of etcd 3.4 to 3.7, with their types and how kvorum treats them.
 *
 * - Used flags have the same meaning as in etcd.
 * - Ignored flags configure something that kvorum handles itself or does not have. A non-default
 *   value logs a warning.
 * - Refused flags would make the operator rely on a protection or a cluster that does not exist. A
 *   non-default value stops the start-up.
 */

import { AUDIT_FILE_BYTES, AUDIT_FILES } from '../../../include/node.ts';
import { COLLECTOR_ADDRESS } from '../../../include/tracing.ts';
import { LIMIT_FLAGS } from '../server/limit-flags.ts';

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
};

/** Defines flags of one kind and fate from rows of name, default and help text. */
function flags(
  kind: FlagKind,
  fate: FlagSupport,
  rows: readonly (readonly [name: string, initial: string, text: string])[],
): [string, EtcdFlag][] {
  return rows.map(([name, initial, text]) => [name, { kind, initial, fate, text }]);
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

const USED: [string, EtcdFlag][] = [
  ...flags('string', 'used', [
    ['name', 'default', 'what this member is called'],
    ['data-dir', '', 'where log and store are kept; NAME.etcd if left out'],
    ['listen-peer-urls', 'http://localhost:2380', 'where to listen for peers and native clients'],
    ['listen-client-urls', 'http://localhost:2379', 'where to listen for clients of etcd'],
    ['initial-advertise-peer-urls', 'http://localhost:2380', 'where the others reach this member'],
    ['advertise-client-urls', 'http://localhost:2379', 'where clients reach this member'],
    ['initial-cluster', '', 'the members a cluster is born with: NAME=URL,NAME=URL'],
    ['initial-cluster-state', 'new', 'new, or existing for a member that was added'],
    ['initial-cluster-token', 'etcd-cluster', 'tells clusters with the same members apart'],
    ['log-level', 'info', 'debug, info, warn, error, panic or fatal'],
    ['log-outputs', 'default', 'stderr (default), stdout or a file'],
    ['log-format', 'json', 'json, or console: lines for people, as a terminal has them anyhow'],
    ['log-rotation-config-json', '{"maxsize": 100}', 'MB a file; maxage (days), maxbackups'],
    ['auto-compaction-mode', 'periodic', 'periodic, or revision'],
    ['auto-compaction-retention', '0', 'how old revisions are compacted, or how many are left'],
    ['config-file', '', 'YAML with all flags; others, and the environment, do not count then'],
  ]),
  ...flags('string', 'used', [
    ['auth-token', 'simple', 'or jwt,pub-key=FILE,priv-key=FILE,sign-method=RS256,ttl=10m'],
    ['audit-log', '', 'a file that gets a line for each request; only kvorum has it'],
    ['audit-log-level', 'writes', 'refusals, writes (those too), or reads (all)'],
    ['reads', 'quorum', 'how reads are confirmed; lease: by the clock; only kvorum has it'],
    ['report-version', '', 'the release of etcd that the client ports claim; only kvorum has it'],
    ['listen-dns', 'none', 'host:port for DNS; only kvorum has it'],
    ['dns-zones', '', 'domains whose /skydns/ keys are served; all there are when empty'],
    ['dns-stale', '5m', 'how long names are answered while there is no majority'],
  ]),
  ...flags('string', 'used', [
    ['cors', '*', 'whose pages may ask over HTTP, such as https://example.com'],
    ['host-whitelist', '*', 'by which names the node may be asked over HTTP without TLS'],
  ]),
  ...flags('list', 'used', [
    ['feature-gates', '', 'InitialCorruptCheck=true, CompactHashCheck=true; others are known'],
  ]),
  ...flags('integer', 'used', [
    ['audit-log-size', String(AUDIT_FILE_BYTES), 'bytes from which on that file is put aside'],
    ['audit-log-files', String(AUDIT_FILES), 'how many of those are kept'],
    ['heartbeat-interval', '100', "milliseconds between a leader's heartbeats"],
    ['election-timeout', '1000', 'milliseconds without a leader before an election'],
    ['snapshot-count', '100000', 'log entries kept for members that lag'],
    ['quota-backend-bytes', '0', 'bytes of the store in use above which it is full; 0: 64 GiB'],
    ['bcrypt-cost', '10', 'how much work hashes of new passwords are, 4 to 31'],
    ['auth-token-ttl', '300', 'seconds that a simple token is good for after its last use'],
    ['gateway-threads', '', 'threads that serve clients, 1 to 16; by cores; only kvorum has it'],
  ]),
  ...flags('duration', 'used', [
    ['experimental-watch-progress-notify-interval', '10m', 'how often quiet watches hear progress'],
    ['watch-progress-notify-interval', '10m', 'the same, as 3.6 calls it'],
    ['experimental-warning-unary-request-duration', '300ms', 'from when on a request is logged'],
    ['warning-unary-request-duration', '300ms', 'the same, as 3.6 calls it'],
    ['experimental-corrupt-check-time', '1h', 'how often the members compare their stores; 0: not'],
    ['corrupt-check-time', '1h', 'the same, as 3.6 calls it'],
    ['experimental-compact-hash-check-time', '1m', 'the same, with the gate CompactHashCheck'],
    ['compact-hash-check-time', '1m', 'the same, as 3.6 calls it'],
  ]),
  ...flags('boolean', 'used', [
    ['enable-grpc-gateway', 'true', 'serve the API as JSON, too'],
    ['enable-v2', 'false', "serve etcd's v2 API on the client ports"],
    ['force-new-cluster', 'false', 'go on without the other members, which are lost for good'],
    ['enable-log-rotation', 'false', 'begin a new log file when one is full'],
    ['experimental-initial-corrupt-check', 'false', 'the gate InitialCorruptCheck, before 3.6'],
    ['experimental-compact-hash-check-enabled', 'false', 'the gate CompactHashCheck, before 3.6'],
    ['unsafe-no-fsync', 'false', 'answer before a write is on the disk: a power failure loses it'],
    ['no-ui', 'false', 'serve no pages for people at /ui/; only kvorum has it'],
    ['version', 'false', 'print the version'],
  ]),
];

/** Limits and timeouts. */
const LIMIT_ENTRIES: [string, EtcdFlag][] = [
  ...Object.entries(LIMIT_FLAGS).map(([name, { kind, initial, text }]): [string, EtcdFlag] => {
    return [name, { kind, initial, fate: 'used', text }];
  }),
  ...flags('integer', 'used', [['experimental-max-learners', '', 'the same, as 3.5 calls it']]),
  ...flags('duration', 'used', [
    ['experimental-warning-apply-duration', '', 'the same, as 3.5 calls it'],
  ]),
];

/** Distributed tracing. */
const TRACING: [string, EtcdFlag][] = [
  ...flags('boolean', 'used', [
    ['enable-distributed-tracing', 'false', 'tell a collector of requests, by OpenTelemetry'],
  ]),
  ...flags('string', 'used', [
    ['distributed-tracing-address', COLLECTOR_ADDRESS, 'the collector, OTLP by gRPC'],
    ['distributed-tracing-service-name', 'etcd', 'what all members are called there'],
    ['distributed-tracing-instance-id', '', 'what this one is called'],
  ]),
  ...flags('integer', 'used', [
    ['distributed-tracing-sampling-rate', '0', 'of a million requests, if clients do not decide'],
  ]),
];

/** The tracing flags under their etcd 3.5 names. */
const TRACING_EXPERIMENTAL: [string, EtcdFlag][] = TRACING.map(([name, flag]) => [
  `experimental-${name}`,
  { ...flag, text: `--${name}, as 3.5 calls it` },
]);

/** TLS for clients and peers, and settings common to both. */
const TLS: [string, EtcdFlag][] = [
  ...flags('string', 'used', [
    ['cert-file', '', 'the certificate to show to clients'],
    ['key-file', '', 'its key'],
    ['trusted-ca-file', '', 'whose certificates clients must show; with it they must have one'],
    ['client-crl-file', '', 'revoked certificates of clients'],
    ['client-cert-file', '', "shown to other members' client ports, if not --cert-file"],
    ['client-key-file', '', 'its key'],
    ['client-cert-allowed-cn', '', 'allowed client certificate CNs; etcd has it only in YAML'],
    ['client-cert-allowed-hostname', '', 'host names that clients must have one of'],
    ['peer-cert-file', '', 'the certificate to show to members'],
    ['peer-key-file', '', 'its key'],
    ['peer-trusted-ca-file', '', 'whose certificates members must show'],
    ['peer-crl-file', '', 'revoked certificates of members'],
    ['peer-client-cert-file', '', 'shown to members that are dialled, if not --peer-cert-file'],
    ['peer-client-key-file', '', 'its key'],
    ['peer-cert-allowed-cn', '', 'common names that members must have one of'],
    ['peer-cert-allowed-hostname', '', 'host names that members must have one of'],
    ['cipher-suites', '', 'for TLS 1.2, by the names of Go; a safe choice if left out'],
    ['tls-min-version', 'TLS1.2', 'TLS1.2 or TLS1.3'],
    ['tls-max-version', '', 'TLS1.2 or TLS1.3'],
    ['listen-client-http-urls', '', 'more of --listen-client-urls: all of them serve both'],
    ['listen-metrics-urls', '', 'where metrics and health are served besides'],
    [
      'listen-ui',
      '',
      'host:port where the pages for people are served besides; only kvorum has it',
    ],
  ]),
  ...flags('boolean', 'used', [
    ['client-cert-auth', 'false', 'clients must show a certificate'],
    ['peer-client-cert-auth', 'false', 'members must show a certificate; they always must'],
    ['auto-tls', 'false', 'TLS for clients with a certificate that is made at the start'],
    ['peer-auto-tls', 'false', 'the same for members: nobody is verified'],
    ['experimental-peer-skip-client-san-verification', 'false', 'members may be anywhere'],
    ['peer-skip-client-san-verification', 'false', 'the same, as 3.6 calls it'],
  ]),
  ...flags('integer', 'used', [
    ['self-signed-cert-validity', '1', 'years that certificates made at the start are valid'],
  ]),
];

/** Cluster discovery. */
const DISCOVERY: [string, EtcdFlag][] = [
  ...flags('string', 'used', [
    ['discovery', '', 'URL of v2 keys where the members of a new cluster meet, with its token'],
    ['discovery-token', '', 'the same by v3 keys, as of 3.6: what tells that cluster from others'],
    ['discovery-endpoints', '', 'who keeps those keys: host:port, comma separated'],
    ['discovery-cert', '', 'the certificate to show them'],
    ['discovery-key', '', 'its key'],
    ['discovery-cacert', '', 'whose certificates they must show'],
    ['discovery-user', '', 'the user to ask them as: NAME, or NAME:PASSWORD'],
    ['discovery-password', '', 'his password'],
    ['discovery-srv', '', 'domain whose records _etcd-server._tcp name the members'],
    ['discovery-srv-name', '', 'asks for _etcd-server-NAME._tcp instead'],
    ['discovery-dns', '', 'the DNS server to ask, address:port; only kvorum has it'],
  ]),
  ...flags('duration', 'used', [
    ['discovery-dial-timeout', '2s', 'how long an endpoint has to take a connection'],
    ['discovery-request-timeout', '5s', 'how long it has to answer then'],
  ]),
  ...flags('boolean', 'used', [
    ['discovery-insecure-transport', 'true', 'false: by TLS, without a file of --discovery too'],
    ['discovery-insecure-skip-tls-verify', 'false', 'believe any endpoint (for tests)'],
  ]),
];

const REJECTED: [string, EtcdFlag][] = [
  ...flagGroup('string', 'refused', 'the registry is asked without a proxy', {
    'discovery-proxy': '',
  }),
  ...flagGroup('string', 'refused', 'kvorum is no proxy: who finds the cluster full exits', {
    'discovery-fallback': 'exit',
  }),
  ...flagGroup('string', 'refused', 'kvorum is no proxy', { proxy: 'off' }),
];

/** Flags without effect in kvorum, grouped by the reason that is logged. */
const IGNORED: [string, EtcdFlag][] = [
  ...flagGroup('string', 'ignored', 'kvorum keeps its log in the data directory', {
    'wal-dir': '',
  }),
  ...flagGroup('integer', 'ignored', 'kvorum keeps the files that it needs', {
    'max-snapshots': '5',
    'max-wals': '5',
  }),
  ...flagGroup('string', 'ignored', 'kvorum writes to its store in its own way', {
    'backend-batch-interval': '',
    'experimental-backend-bbolt-freelist-type': 'array',
    'backend-bbolt-freelist-type': 'array',
  }),
  ...flagGroup('integer', 'ignored', 'kvorum writes to its store in its own way', {
    'backend-batch-limit': '0',
    'experimental-compaction-batch-limit': '1000',
    'compaction-batch-limit': '1000',
    'experimental-snapshot-catchup-entries': '5000',
    'snapshot-catchup-entries': '5000',
    'experimental-bootstrap-defrag-threshold-megabytes': '0',
    'bootstrap-defrag-threshold-megabytes': '0',
  }),
  ...flagGroup('duration', 'ignored', 'kvorum writes to its store in its own way', {
    'experimental-compaction-sleep-interval': '10ms',
    'compaction-sleep-interval': '10ms',
  }),
  ...flagGroup('duration', 'ignored', 'connections are kept alive by TCP', {
    'discovery-keepalive-time': '2s',
    'discovery-keepalive-timeout': '6s',
  }),
  ...flagGroup('boolean', 'ignored', 'kvorum always does, or never needs to', {
    'initial-election-tick-advance': 'true',
    'strict-reconfig-check': 'true',
    'pre-vote': 'true',
    'experimental-enable-lease-checkpoint': 'true',
    'experimental-enable-lease-checkpoint-persist': 'true',
    'experimental-txn-mode-write-with-shared-buffer': 'true',
    'experimental-memory-mlock': 'false',
    'memory-mlock': 'false',
    'socket-reuse-port': 'false',
    'socket-reuse-address': 'false',
  }),
  ...flagGroup('boolean', 'ignored', 'kvorum does not have it', {
    'enable-pprof': 'false',
    'experimental-stop-grpc-service-on-defrag': 'false',
  }),
  ...flagGroup('string', 'ignored', 'kvorum does not have it', {
    'experimental-enable-v2v3': '',
    'v2-deprecation': '',
    'downgrade-check-time': '5s',
  }),
  ...flagGroup('duration', 'ignored', 'kvorum does not have it', {
    'experimental-downgrade-check-time': '5s',
  }),
  ...flagGroup('integer', 'ignored', 'kvorum is no proxy', {
    'proxy-failure-wait': '5000',
    'proxy-refresh-interval': '30000',
    'proxy-dial-timeout': '1000',
    'proxy-write-timeout': '5000',
    'proxy-read-timeout': '0',
  }),
  ...flagGroup('string', 'ignored', 'kvorum shows all metrics that it has', { metrics: 'basic' }),
  ...flagGroup('string', 'ignored', 'kvorum writes its log in its own form', {
    logger: 'zap',
    'log-package-levels': '',
  }),
  ...flagGroup('boolean', 'ignored', 'give --log-level=debug', { debug: 'false' }),
];

/** All etcd server flags, by name. */
export const ETCD_FLAGS: ReadonlyMap<string, EtcdFlag> = new Map([
  ...USED,
  ...LIMIT_ENTRIES,
  ...TRACING,
  ...TRACING_EXPERIMENTAL,
  ...TLS,
  ...DISCOVERY,
  ...REJECTED,
  ...IGNORED,
]);
