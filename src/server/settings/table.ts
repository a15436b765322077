/**
 * The definition of every server setting. A setting's name is its flag (`--data-dir`), its key in a
 * config file (`data-dir`) and, in upper case, its variable (`KVORUM_DATA_DIR`). Validation, help
 * and the configuration reference are derived from this table.
 */

import {
  BACKUP_INTERVAL_MS,
  BACKUP_KEEP_COUNT,
  BACKUP_KEEP_MS,
  BACKUP_SNAPSHOT_INTERVAL_MS,
} from '../../../include/backup.ts';
import { DNS_STALE_MS } from '../../../include/dns.ts';
import {
  ETCD_VERSION,
  etcdRelease,
  GATEWAY_CONNECTIONS_MAX,
  GATEWAY_CONNECTIONS_PER_ADDRESS_MAX,
  GATEWAY_THREADS_MAX,
} from '../../../include/gateway.ts';
import { QUOTA_BYTES } from '../../../include/kvstore.ts';
import { LIMITS, REQUEST_BYTES_CEILING, TXN_OPS_CEILING } from '../../../include/limits.ts';
import { LOG_LEVELS } from '../../../include/log.ts';
import {
  AUDIT_FILE_BYTES,
  AUDIT_FILES,
  AUDIT_LEVELS,
  AUTO_DEFRAG_MS,
  CORRUPT_CHECK_MS,
  ELECTION_MS,
  HEARTBEAT_MS,
  LOG_KEPT_ENTRIES_MAX,
  NODE_ID_MAX,
  READ_MODES,
  SCRUB_MS,
  SLOW_REQUEST_MS,
  TICK_MS,
} from '../../../include/node.ts';
import { LEADER_PRIORITY_DEFAULT, LEADER_PRIORITY_MAX } from '../../../include/placement.ts';
import { WHEN_FULL } from '../../../include/room.ts';
import {
  CONNECTIONS_MAX,
  CONNECTIONS_PER_ADDRESS_MAX,
  PING_INTERVAL_MS,
} from '../../../include/rpc.ts';
import { TLS_VERSIONS } from '../../../include/tls.ts';
import { COLLECTOR_ADDRESS, SAMPLES_MAX } from '../../../include/tracing.ts';
import { WATCH_PROGRESS_MS_MIN } from '../../../include/watch.ts';
import { BCRYPT_COST, BCRYPT_COST_MAX, BCRYPT_COST_MIN } from '../../base/passwords/passwords.ts';
import { REPLICAS_MAX } from '../../model/replica-names.ts';
import { TOKEN_TTL_MS } from '../../node/identity/token-expiry.ts';
import { REGISTRY_URL } from './registry-url.ts';
import {
  ADDRESS,
  ADDRESS_OR_NONE,
  BOOLEAN,
  choice,
  duration,
  ETCD_RELEASE,
  endpointListOf,
  FILE,
  integer,
  LISTEN_URL,
  listOf,
  PREFIX_PATTERN,
  QUOTA,
  type SettingType,
  size,
  text,
  timeIn,
  ZONE,
} from './setting-types.ts';
import { HOST_NAME, ORIGIN } from './web-names.ts';

/** The headings under which help and the reference list the settings. */
export const SettingGroup = {
  Member: 'Member',
  Bootstrap: 'Joining and discovery',
  Recovery: 'Disaster recovery',
  Backup: 'Continuous backup',
  Raft: 'Raft',
  Storage: 'Storage',
  Limits: 'Limits',
  ClientPort: 'Client port',
  Tls: 'TLS',
  Auth: 'Authentication and auditing',
  Dns: 'DNS',
  Monitoring: 'Logging, metrics and tracing',
} as const;
/** One of the values of SettingGroup. */
export type SettingGroup = (typeof SettingGroup)[keyof typeof SettingGroup];

/** The definition of one setting. */
export type Setting<T = unknown> = {
  readonly group: SettingGroup;
  readonly type: SettingType<T>;
  readonly default?: T;
  /** For a setting without a default value: describes what the server uses instead. */
  readonly whenUnset?: string;
  /** Set if the setting is about a single process, so that `kvorum dev` does not have it. */
  readonly isServeOnly?: true;
  /** One sentence that makes sense without the neighbouring settings. */
  readonly description: string;
};

/** The largest revision bump. Revisions must stay below 2^53, also after many bumps. */
const BUMP_MAX = 100_000_000_000_000;

/** Minimum peer timeout: two ping intervals, which tolerates one late ping. */
const PEER_TIMEOUT_MS_MIN = 2 * PING_INTERVAL_MS;

/** Rejects a number that was meant as megabytes. */
const MEMORY_LIMIT_BYTES_MIN = 64 * 1024 * 1024;

/** Enough for a few lines. */
const LOG_FILE_BYTES_MIN = 10_000;

/**
 * What Kubernetes' installers give etcd. An API server compacts every five minutes, and its idle
 * watches can resume only if a notification has moved them past that revision.
 */
const WATCH_PROGRESS_DEFAULT_MS = 5_000;

const COMMON_NAMES = listOf(text('a common name'), 'a list of common names');
const CERTIFICATE_HOSTS = listOf(text('a host name'), 'a list of host names');

/** The upper bound is Linux's default ceiling on open files per process. */
const CONNECTION_COUNT = integer(1, 1_048_576, 'a number of connections,');

function inGroup<const T extends Readonly<Record<string, Omit<Setting, 'group'>>>>(
  group: SettingGroup,
  settings: T,
): { readonly [Name in keyof T]: T[Name] & Pick<Setting, 'group'> } {
  const entries = Object.entries(settings).map(([name, setting]) => [name, { ...setting, group }]);
  return Object.fromEntries(entries);
}

const MEMBER_SETTINGS = inGroup(SettingGroup.Member, {
  id: {
    type: integer(0, NODE_ID_MAX, 'a node id, a number'),
    isServeOnly: true,
    description: 'ID of this node in nodes.conf',
  },
  conf: {
    type: FILE,
    whenUnset: 'nodes.conf',
    description: 'File that lists the initial members, one "id address port" per line',
  },
  'data-dir': {
    type: text('a directory path'),
    default: 'data',
    description: 'Directory that holds the write-ahead log and the store',
  },
  'wal-dir': {
    type: text('a directory path'),
    isServeOnly: true,
    description: 'Directory for the write-ahead log, on a disk of its own',
  },
  name: {
    type: text('a name'),
    isServeOnly: true,
    description: 'Name of a member that joins or discovers its cluster',
  },
  zone: {
    type: ZONE,
    whenUnset: 'unchanged, at first none',
    isServeOnly: true,
    description: 'Zone or site of this member, written to the member list at each start',
  },
  'leader-priority': {
    type: integer(0, LEADER_PRIORITY_MAX),
    whenUnset: `unchanged, at first ${LEADER_PRIORITY_DEFAULT}`,
    isServeOnly: true,
    description:
      'Priority of this member, set at each start; the healthy voter with the highest one leads',
  },
  listen: {
    type: ADDRESS,
    whenUnset: '127.0.0.1:7001 for a single node',
    isServeOnly: true,
    description:
      'Address (host:port) for peers and native clients of a node that has no nodes.conf',
  },
  'client-port': {
    type: integer(1, 65_535, 'a port, a number'),
    whenUnset: '2379 for a single node',
    isServeOnly: true,
    description: 'Port for etcd clients and the web UI of a node that has no nodes.conf',
  },
  bind: {
    type: ADDRESS,
    whenUnset: 'the advertised address',
    isServeOnly: true,
    description:
      'Local address (host:port) of the native port, if the member advertises another one (NAT)',
  },
  'bind-client': {
    type: ADDRESS,
    whenUnset: "the native port's host, and the advertised client port",
    isServeOnly: true,
    description:
      'Local address (host:port) of the client port, if the member advertises another one (NAT)',
  },
});

const BOOTSTRAP_SETTINGS = inGroup(SettingGroup.Bootstrap, {
  join: {
    type: endpointListOf(text('host:port'), 'a list of host:port'),
    isServeOnly: true,
    description: 'Addresses of members of a running cluster to join, instead of using a nodes.conf',
  },
  learner: {
    type: BOOLEAN,
    default: false,
    isServeOnly: true,
    description: 'Join the cluster as a learner, which replicates the log but does not vote',
  },
  discovery: {
    type: REGISTRY_URL,
    isServeOnly: true,
    description:
      'URL of a discovery registry in which the members of a new cluster find each other',
  },
  'discovery-srv': {
    type: text('a domain name'),
    isServeOnly: true,
    description: 'Domain whose _kvorum._tcp SRV records list the members of a new cluster',
  },
  'discovery-dns': {
    type: text('address:port'),
    whenUnset: "the system's servers",
    isServeOnly: true,
    description: 'DNS server (address:port) to query for SRV discovery',
  },
  replicas: {
    type: integer(1, REPLICAS_MAX),
    isServeOnly: true,
    description:
      'Number of pods in the StatefulSet of this node, whose listen host is NAME-ORDINAL.DOMAIN',
  },
});

const RECOVERY_SETTINGS = inGroup(SettingGroup.Recovery, {
  'force-new-cluster': {
    type: BOOLEAN,
    default: false,
    isServeOnly: true,
    description:
      'Continue as a single-member cluster after the others are lost; acts once until removed',
  },
  'accept-data-loss': {
    type: BOOLEAN,
    default: false,
    isServeOnly: true,
    description:
      'Force a new cluster from a directory that lost its WAL or is known to lack other writes',
  },
  'force-token': {
    type: text('a token'),
    isServeOnly: true,
    description: 'Token with which a replica forces a new cluster only once, even if it restarts',
  },
  'bump-revision': {
    type: integer(0, BUMP_MAX),
    isServeOnly: true,
    description: 'Least number of revisions that a force skips; 0 keeps the revisions',
  },
  'mark-compacted': {
    type: BOOLEAN,
    default: false,
    isServeOnly: true,
    description: 'Compact the whole history; required with a --bump-revision above 0',
  },
});

const RAFT_SETTINGS = inGroup(SettingGroup.Raft, {
  'heartbeat-interval': {
    type: timeIn('milliseconds', TICK_MS),
    default: HEARTBEAT_MS,
    description: "Milliseconds between a leader's heartbeats",
  },
  'election-timeout': {
    type: timeIn('milliseconds', TICK_MS),
    default: ELECTION_MS,
    description:
      'Milliseconds without a leader before a follower starts an election; at least 5 heartbeats',
  },
  reads: {
    type: choice(READ_MODES),
    default: 'quorum',
    description:
      'How linearizable reads are confirmed: quorum (a round trip) or lease (relies on clocks)',
  },
  'log-entries-kept': {
    type: integer(0),
    default: LOG_KEPT_ENTRIES_MAX,
    description:
      'Log entries kept for lagging followers; a follower that lags further gets a snapshot',
  },
  'raft-read-timeout': {
    type: duration(PEER_TIMEOUT_MS_MIN),
    default: LIMITS.peerReadMs,
    description: 'Close a peer connection on which nothing is received for this long',
  },
  'raft-write-timeout': {
    type: duration(PEER_TIMEOUT_MS_MIN),
    whenUnset: 'no limit',
    description: 'Close a peer connection whose peer reads nothing that it is sent for this long',
  },
  'max-learners': {
    type: integer(1),
    default: LIMITS.learnersMax,
    description: 'Maximum number of permanent learners in the cluster',
  },
  'strict-reconfig-check': {
    type: BOOLEAN,
    default: true,
    description: 'Count a new voter that has not started as a voter that is down',
  },
});

const STORAGE_SETTINGS = inGroup(SettingGroup.Storage, {
  'quota-bytes': {
    type: QUOTA,
    default: QUOTA_BYTES,
    description:
      'Store size in use that raises the NOSPACE alarm (0 is the default, negative is the maximum)',
  },
  'when-full': {
    type: choice(WHEN_FULL),
    default: 'reject',
    description:
      'Whether a store that fills its quota or disk rejects writes, or discards its oldest history',
  },
  'auto-compaction-mode': {
    type: choice(['periodic', 'revision']),
    default: 'periodic',
    description:
      'Whether automatic compaction retains history by age (periodic) or by count (revision)',
  },
  'auto-compaction-retention': {
    type: text('a time, or a number of hours or revisions'),
    default: '0',
    description:
      'History that automatic compaction retains: a time (5m), hours, or revisions (0 disables)',
  },
  'corrupt-check-time': {
    type: duration(),
    default: CORRUPT_CHECK_MS,
    description:
      'Interval at which the members compare their stores to detect corruption (0 disables)',
  },
  'scrub-time': {
    type: duration(),
    default: SCRUB_MS,
    description:
      'Interval at which a node verifies its whole store file (0 disables this, also at a start)',
  },
  'auto-defrag-time': {
    type: duration(),
    default: AUTO_DEFRAG_MS,
    description: 'Defragment the store once most of its file has been free this long (0 disables)',
  },
  'unsafe-no-fsync': {
    type: BOOLEAN,
    default: false,
    isServeOnly: true,
    description: 'Acknowledge writes without fsync; a power failure loses them',
  },
});

const LIMITS_SETTINGS = inGroup(SettingGroup.Limits, {
  'max-request-bytes': {
    type: size(1, REQUEST_BYTES_CEILING),
    default: LIMITS.requestBytesMax,
    description: 'Maximum size of a write request, up to 10MiB; use the same value on all members',
  },
  'max-txn-ops': {
    type: integer(1, TXN_OPS_CEILING),
    default: LIMITS.txnOpsMax,
    description: 'Maximum number of operations in a transaction; use the same value on all members',
  },
  'memory-limit-bytes': {
    type: size(MEMORY_LIMIT_BYTES_MIN),
    whenUnset: 'the cgroup limit, or the RAM',
    description: 'Memory from which buffer limits are derived, and near which writes slow down',
  },
  'protected-prefixes': {
    type: listOf(PREFIX_PATTERN, 'a list of key prefixes, in which a / follows each *'),
    default: LIMITS.protectedPrefixes,
    description:
      'Key prefixes whose requests do not wait behind a flood on the same connection; a * before ' +
      'a slash matches any name, as in /*/leases/',
  },
  'connections-max': {
    type: CONNECTION_COUNT,
    default: CONNECTIONS_MAX,
    description: 'Maximum number of open connections from native clients',
  },
  'connections-per-address-max': {
    type: CONNECTION_COUNT,
    default: CONNECTIONS_PER_ADDRESS_MAX,
    description: 'Maximum number of open connections from native clients at one IP address',
  },
  'client-port-connections-max': {
    type: CONNECTION_COUNT,
    default: GATEWAY_CONNECTIONS_MAX,
    description: 'Maximum number of open connections to the client port',
  },
  'client-port-connections-per-address-max': {
    type: CONNECTION_COUNT,
    default: GATEWAY_CONNECTIONS_PER_ADDRESS_MAX,
    description: 'Maximum number of open connections to the client port from one IP address',
  },
});

const CLIENT_PORT_SETTINGS = inGroup(SettingGroup.ClientPort, {
  'listen-ui': {
    type: ADDRESS,
    description: 'Additional address (host:port) that serves the web UI and the API that it calls',
  },
  'no-ui': {
    type: BOOLEAN,
    default: false,
    description: 'Do not serve the web UI at /ui/ on the client port',
  },
  'no-v2': {
    type: BOOLEAN,
    default: false,
    description: "Do not serve etcd's v2 API on the client port",
  },
  'enable-grpc-gateway': {
    type: BOOLEAN,
    default: true,
    description: 'Also serve the v3 API as JSON over HTTP',
  },
  'watch-progress-notify-interval': {
    type: duration(WATCH_PROGRESS_MS_MIN),
    default: WATCH_PROGRESS_DEFAULT_MS,
    description: 'Interval of progress notifications to the idle watches that request them',
  },
  'public-member-list': {
    type: BOOLEAN,
    default: false,
    description: "List the members to etcd's clients without a login, as older etcd releases do",
  },
  'report-version': {
    type: ETCD_RELEASE,
    default: etcdRelease(ETCD_VERSION)!,
    description: 'Version of etcd that the client port reports to clients',
  },
  'gateway-threads': {
    type: integer(1, GATEWAY_THREADS_MAX),
    whenUnset: '1 to 3, by core count',
    description: 'Number of threads that serve the client port; at most one per 512 MiB of memory',
  },
  cors: {
    type: listOf(ORIGIN, 'a list of origins such as https://example.com, without a path, or *'),
    description:
      'Other origins whose web pages may send requests (CORS), such as https://example.com, or *',
  },
  'host-whitelist': {
    type: listOf(HOST_NAME, 'a list of host names such as example.com, or *'),
    description:
      'Host names for browsers, besides IP addresses, localhost and the advertised names, or *',
  },
  'max-concurrent-streams': {
    type: integer(1, 2 ** 32 - 1),
    default: LIMITS.streamsMax,
    description: 'Maximum number of concurrent requests per gRPC connection',
  },
  'grpc-keepalive-min-time': {
    type: duration(),
    default: LIMITS.pingMinMs,
    description:
      "Minimum interval between a gRPC client's pings; a client that pings faster is disconnected",
  },
  'grpc-keepalive-interval': {
    type: duration(),
    default: LIMITS.pingAfterMs,
    description:
      'Send a keepalive ping on a gRPC connection that has been idle for this long (0 disables)',
  },
  'grpc-keepalive-timeout': {
    type: duration(),
    default: LIMITS.pingTimeoutMs,
    description:
      'Close a gRPC connection if a keepalive ping is not acknowledged in this time (0 disables)',
  },
});

const TLS_SETTINGS = inGroup(SettingGroup.Tls, {
  'cert-file': {
    type: FILE,
    description: 'Server certificate (PEM); enables TLS for clients and peers',
  },
  'key-file': {
    type: FILE,
    description: 'Private key (PEM) of the server certificate',
  },
  'trusted-ca-file': {
    type: FILE,
    description: 'CA bundle used to verify client and peer certificates',
  },
  'crl-file': {
    type: FILE,
    description: 'Certificate revocation list (CRL); the certificates in it are rejected',
  },
  'client-cert-auth': {
    type: BOOLEAN,
    default: false,
    description: 'Require clients to present a certificate signed by a trusted CA (mTLS)',
  },
  'client-cert-allowed-cn': {
    type: COMMON_NAMES,
    description: 'Allowed common names (CN) of client certificates',
  },
  'client-cert-allowed-hostname': {
    type: CERTIFICATE_HOSTS,
    description: 'Allowed host names of client certificates',
  },
  'peer-cert-file': {
    type: FILE,
    whenUnset: 'the server certificate',
    description: 'Certificate (PEM) presented to peers',
  },
  'peer-key-file': {
    type: FILE,
    description: 'Private key (PEM) of the peer certificate',
  },
  'peer-trusted-ca-file': {
    type: FILE,
    whenUnset: 'the CA bundle for clients',
    description: 'CA bundle used to verify peer certificates',
  },
  'peer-crl-file': {
    type: FILE,
    whenUnset: 'the CRL for clients',
    description: 'Certificate revocation list (CRL) for peer certificates',
  },
  'peer-client-cert-file': {
    type: FILE,
    whenUnset: 'the peer certificate',
    description: 'Certificate (PEM) presented when dialling a peer',
  },
  'peer-client-key-file': {
    type: FILE,
    description: 'Private key (PEM) of the certificate presented when dialling a peer',
  },
  'peer-cert-allowed-cn': {
    type: COMMON_NAMES,
    description: 'Allowed common names (CN) of peer certificates',
  },
  'peer-cert-allowed-hostname': {
    type: CERTIFICATE_HOSTS,
    description: 'Allowed host names of peer certificates',
  },
  'peer-skip-client-san-verification': {
    type: BOOLEAN,
    default: false,
    description: "Do not match a peer's certificate to its address",
  },
  'cipher-suites': {
    type: listOf(text('a cipher suite'), 'a list of cipher suites'),
    whenUnset: 'ECDHE with AES-GCM or ChaCha20',
    description: 'TLS 1.2 cipher suites, by their IANA names',
  },
  'tls-min-version': {
    type: choice(TLS_VERSIONS),
    whenUnset: 'TLS1.2',
    description: 'Oldest TLS version to accept: TLS1.2 or TLS1.3',
  },
  'tls-max-version': {
    type: choice(TLS_VERSIONS),
    whenUnset: 'TLS1.3',
    description: 'Newest TLS version to accept: TLS1.2 or TLS1.3',
  },
  'auto-tls': {
    type: BOOLEAN,
    default: false,
    isServeOnly: true,
    description: 'Use TLS for clients, with a generated self-signed certificate',
  },
  'peer-auto-tls': {
    type: BOOLEAN,
    default: false,
    isServeOnly: true,
    description: 'Use TLS for peers, with self-signed, unverified certificates',
  },
  'self-signed-cert-validity': {
    type: integer(1, 100),
    default: 1,
    isServeOnly: true,
    description: 'Years for which a generated certificate is valid',
  },
  'tls-allow-plain': {
    type: BOOLEAN,
    default: false,
    description: 'Also accept plaintext connections, while a running cluster migrates to TLS',
  },
});

const AUTH_SETTINGS = inGroup(SettingGroup.Auth, {
  'root-password-file': {
    type: FILE,
    isServeOnly: true,
    description: "Enable authentication if it is disabled, with root's password from this file",
  },
  'auth-token': {
    type: text('simple, or jwt with its options'),
    default: 'simple',
    description:
      'Type of auth tokens: simple, or jwt,pub-key=FILE,priv-key=FILE,sign-method=RS256,ttl=10m',
  },
  'auth-token-ttl': {
    type: timeIn('seconds', 1),
    default: TOKEN_TTL_MS / 1_000,
    description: 'Seconds for which a simple auth token stays valid after its last use',
  },
  'bcrypt-cost': {
    type: integer(BCRYPT_COST_MIN, BCRYPT_COST_MAX),
    default: BCRYPT_COST,
    description: 'bcrypt cost of new password hashes; each step doubles the CPU time',
  },
  'audit-log': {
    type: FILE,
    description: 'File to which the audit log is written, one JSON line per request',
  },
  'audit-log-level': {
    type: choice(AUDIT_LEVELS),
    default: 'writes',
    description:
      'Requests to audit: refusals (rejected ones), writes (also changes) or reads (all)',
  },
  'audit-log-size': {
    type: size(LOG_FILE_BYTES_MIN),
    default: AUDIT_FILE_BYTES,
    description: 'Size at which the audit log file is rotated',
  },
  'audit-log-files': {
    type: integer(1),
    default: AUDIT_FILES,
    description: 'Number of rotated audit log files to keep',
  },
});

const BACKUP_SETTINGS = inGroup(SettingGroup.Backup, {
  'backup-target': {
    type: text('a directory or an s3:// URL'),
    description: 'Existing directory or s3://BUCKET/PREFIX to which the leader backs up',
  },
  'backup-interval': {
    type: duration(100),
    default: BACKUP_INTERVAL_MS,
    description: 'Longest time for which changes are collected before they are backed up',
  },
  'backup-snapshot-interval': {
    type: duration(1_000),
    default: BACKUP_SNAPSHOT_INTERVAL_MS,
    description: 'Time between full snapshots in the backup target',
  },
  'backup-keep-age': {
    type: duration(0, Number.MAX_SAFE_INTEGER),
    default: BACKUP_KEEP_MS,
    description: 'How far back restore points are kept in the backup target',
  },
  'backup-keep-count': {
    type: integer(1),
    default: BACKUP_KEEP_COUNT,
    description: 'Maximum number of snapshots in the backup target, whatever their age',
  },
  'backup-credentials-file': {
    type: FILE,
    whenUnset: 'the AWS_* variables',
    description: 'S3 credentials for the backup target, in the format of ~/.aws/credentials',
  },
  'backup-recipients': {
    type: listOf(text('an age public key'), 'a list of age public keys'),
    whenUnset: 'no encryption',
    description: 'Public keys (age1...) to which backups are encrypted',
  },
  'backup-identity-file': {
    type: FILE,
    description: 'File with the age private key that decrypts backups for a restore',
  },
  'backup-auto-restore': {
    type: BOOLEAN,
    default: false,
    isServeOnly: true,
    description: 'Restore the latest backup when a new cluster starts for the first time',
  },
  'backup-allow-new-cluster': {
    type: BOOLEAN,
    default: false,
    description: "Bootstrap an empty cluster although the backup target holds this cluster's data",
  },
});

const DNS_SETTINGS = inGroup(SettingGroup.Dns, {
  'listen-dns': {
    type: ADDRESS_OR_NONE,
    default: 'none',
    description:
      'Address (host:port, or none) of a DNS server for services, members and /skydns/ keys',
  },
  'dns-zones': {
    type: listOf(text('a domain name'), 'a list of domain names'),
    whenUnset: 'all',
    description: 'Domains whose /skydns/ keys the DNS server serves',
  },
  'dns-stale': {
    type: duration(),
    default: DNS_STALE_MS,
    description:
      'How long the DNS server keeps serving its last records without a quorum (at least 3s)',
  },
});

const MONITORING_SETTINGS = inGroup(SettingGroup.Monitoring, {
  'log-level': {
    type: choice(LOG_LEVELS),
    default: 'info',
    description: 'Lowest level of events to log: debug, info, warn or error',
  },
  'log-file': {
    type: FILE,
    whenUnset: 'stdout',
    isServeOnly: true,
    description: 'File to which the server log is written; SIGHUP reopens it',
  },
  'log-file-size': {
    type: size(LOG_FILE_BYTES_MIN),
    whenUnset: 'no rotation',
    isServeOnly: true,
    description: 'Size at which the server rotates its log file',
  },
  'log-file-count': {
    type: integer(1),
    whenUnset: 'all',
    isServeOnly: true,
    description: 'Number of rotated server log files to keep',
  },
  'log-file-days': {
    type: integer(1),
    whenUnset: 'no limit',
    isServeOnly: true,
    description: 'Days for which a rotated server log file is kept',
  },
  'log-format': {
    type: choice(['json', 'console']),
    whenUnset: 'console on a terminal, else json',
    description: 'Format of the server log: json or console',
  },
  'warning-unary-request-duration': {
    type: duration(),
    default: SLOW_REQUEST_MS,
    description: 'Log a request that takes at least this long, with a breakdown of its latency',
  },
  'warning-apply-duration': {
    type: duration(),
    default: LIMITS.slowApplyMs,
    description: 'Count a log entry as slow if applying it takes at least this long',
  },
  'listen-metrics-urls': {
    type: endpointListOf(LISTEN_URL, 'a list of http://host:port or https://host:port'),
    description: 'Additional URLs (http://host:port) that serve only metrics and health checks',
  },
  'metrics-limit-labels': {
    type: choice(['auto', 'name', 'position']),
    default: LIMITS.limitLabels,
    description:
      'Label quotas and rate limits in metrics by name, or with position by an anonymous id; ' +
      'auto names only prefixes, and only without authentication',
  },
  'enable-distributed-tracing': {
    type: BOOLEAN,
    default: false,
    description: 'Export OpenTelemetry traces of requests to a collector',
  },
  'distributed-tracing-address': {
    type: ADDRESS,
    default: ADDRESS.parse(COLLECTOR_ADDRESS)!,
    description:
      'Address (host:port) of the OpenTelemetry collector, which must accept OTLP over gRPC',
  },
  'distributed-tracing-service-name': {
    type: text('a name'),
    default: 'etcd',
    description: 'Service name in exported traces; use the same name on all members',
  },
  'distributed-tracing-instance-id': {
    type: text('a name'),
    description: 'Service instance ID that identifies this member in exported traces',
  },
  'distributed-tracing-sampling-rate': {
    type: integer(0, SAMPLES_MAX, 'a number'),
    default: 0,
    description: 'Spans sampled per million requests that have no parent trace',
  },
});

/** All settings by name, in the order of the help text. */
export const SETTINGS = {
  ...MEMBER_SETTINGS,
  ...BOOTSTRAP_SETTINGS,
  ...RECOVERY_SETTINGS,
  ...RAFT_SETTINGS,
  ...STORAGE_SETTINGS,
  ...LIMITS_SETTINGS,
  ...CLIENT_PORT_SETTINGS,
  ...TLS_SETTINGS,
  ...AUTH_SETTINGS,
  ...BACKUP_SETTINGS,
  ...DNS_SETTINGS,
  ...MONITORING_SETTINGS,
};

/** The name of a setting. */
export type SettingName = keyof typeof SETTINGS;

/** The names of all settings, in the order of the help text. */
export const SETTING_NAMES = Object.keys(SETTINGS) as readonly SettingName[];

/** Returns true if a setting has this name. */
export function isSettingName(name: string): name is SettingName {
  return Object.hasOwn(SETTINGS, name);
}

/** Returns a setting's definition, for code that treats all settings alike. */
export function settingOf(name: SettingName): Setting {
  return SETTINGS[name];
}

/** Returns a setting's default as users would write it, or what the server uses without one. */
export function describeDefault(name: SettingName): string | undefined {
  const { type, default: value, whenUnset } = settingOf(name);
  return value === undefined ? whenUnset : type.format(value);
}
