/**
 * Converts etcd's flags into the settings that a node starts with.
 *
 * As in etcd, an existing data directory determines the member's identity, and the initial-cluster
 * flags are then ignored.
 */

import type { AccessRules, EtcdRelease } from '../../../include/gateway.ts';
import type { Limits } from '../../../include/limits.ts';
import {
  type AuditSettings,
  type ClusterConfig,
  CORRUPT_CHECK_MS,
  LOG_KEPT_BYTES_MAX,
  type MaintenanceSettings,
  type NodeConfig,
  type ReadMode,
  SCRUB_MS,
} from '../../../include/node.ts';
import type { Tracing } from '../../../include/tracing.ts';
import { parseGoDuration } from '../../base/go-duration.ts';
import type { AuthenticatorOptions } from '../../node/admit/authenticator.ts';
import type { MemberAddress } from '../../node/node.ts';
import { newClusterOf } from '../../server/discovery/new-cluster.ts';
import { parseBoolean } from '../line/flag-values.ts';
import { readAccess } from '../server/access-flags.ts';
import { readAudit } from '../server/audit-flags.ts';
import { readAuthOptions, readBcryptCost } from '../server/auth-flags.ts';
import { type DnsSettings, readDns } from '../server/dns-flags.ts';
import { checkTimes, readReadMode, readUiAddress } from '../server/flags.ts';
import { readLimits } from '../server/limit-flags.ts';
import { readAutoCompaction, readQuota } from '../server/maintenance-flags.ts';
import { readRelease } from '../server/report-version.ts';
import { readGatewayThreads } from '../server/thread-flags.ts';
import { readTracing } from '../server/tracing-flags.ts';
import { type EtcdDiscovery, readDiscovery } from './discovery-flags.ts';
import { readFeatureGates } from './feature-gates.ts';
import type { GivenFlags } from './go-flags.ts';
import { type EtcdLogPlan, readEtcdLog } from './log-flags.ts';
import { optionOf } from './options.ts';
import { type EtcdTls, readEtcdTls } from './tls.ts';
import {
  formatUrl,
  type InitialMember,
  invalidFlagsError,
  readInitialCluster,
  readListenUrls,
  readUrls,
  type UrlAddress,
} from './urls.ts';

/** Minimum interval between watch progress notifications, in milliseconds, as in etcd. */
const PROGRESS_MS_MIN = 100;

/** Node settings derived from etcd's flags. */
export type EtcdPlan = EtcdLogPlan & {
  readonly name: string;
  readonly dataDir: string;
  readonly listenPeers: UrlAddress;
  readonly listenClients: readonly UrlAddress[];
  /** Additional listen address for the web UI. */
  readonly uiPlace: UrlAddress | undefined;
  /** Number of threads that serve clients; undefined derives it from the core count. */
  readonly gatewayThreads: number | undefined;
  /** Additional listen addresses for metrics and health checks. */
  readonly listenMetrics: readonly UrlAddress[];
  readonly tls: EtcdTls;
  /** Advertised peer URL: the first of `peers`. `client` is the advertised client URL. */
  readonly peer: UrlAddress;
  readonly peers: readonly UrlAddress[];
  readonly client: UrlAddress;
  /** Members of the initial cluster. */
  readonly members: readonly InitialMember[];
  readonly token: string;
  /** How to discover the initial members if the flags do not list them. */
  readonly discovery: EtcdDiscovery | undefined;
  /** True for `--initial-cluster-state existing`: this member was added to a running cluster. */
  readonly isExisting: boolean;
  readonly forcesNewCluster: boolean;
  readonly heartbeatMs: number;
  readonly electionMs: number;
  readonly reads: ReadMode;
  readonly bcryptCost: number;
  /** Whether the client ports also serve etcd's v2 API. */
  readonly hasV2: boolean;
  /** The etcd version that the client ports report. */
  readonly release: EtcdRelease;
  /** Client authentication settings. */
  readonly gate: AuthenticatorOptions;
  readonly logKept: { readonly entriesMax: number; readonly bytesMax: number };
  readonly watchProgressMs: number;
  readonly slowRequestMs: number;
  readonly maintenance: MaintenanceSettings;
  readonly audit: AuditSettings | undefined;
  readonly limits: Limits;
  readonly tracing: Tracing | undefined;
  readonly access: AccessRules;
  /** Whether the web UI is served. */
  readonly hasUi: boolean;
  readonly dns: DnsSettings | undefined;
  /** Whether writes are acknowledged without fsync. */
  readonly isUnsafe: boolean;
  readonly warnings: readonly string[];
};

/** The settings that define the members of a new cluster. */
export type InitialPlan = Pick<EtcdPlan, 'name' | 'peer' | 'members' | 'token'>;

/** Reads the initial-cluster flags. `option` returns a flag's value or its default. */
export function readInitialPlan(option: (name: string) => string): InitialPlan {
  const name = option('name');
  const peers = readUrls('initial-advertise-peer-urls', option('initial-advertise-peer-urls'));
  const named = option('initial-cluster') || peers.map((url) => `${name}=${formatUrl(url)}`).join();
  return {
    name,
    peer: peers[0]!,
    members: readInitialCluster(named),
    token: option('initial-cluster-token'),
  };
}

/** Builds the node settings from etcd's flags. @throws CommandError with etcd's wording */
export function readPlan(given: GivenFlags): EtcdPlan {
  const option = (name: string): string => optionOf(given, name);
  const name = option('name');
  const listenPeers = readListenUrls('listen-peer-urls', option('listen-peer-urls'));
  const listenClients = [
    ...readListenUrls('listen-client-urls', option('listen-client-urls')),
    ...readExtraListenUrls('listen-client-http-urls', option),
  ];
  if (given.has('listen-client-urls') && !given.has('advertise-client-urls')) {
    const what = '--advertise-client-urls is required when --listen-client-urls is set explicitly';
    throw invalidFlagsError(what);
  }
  const peers = readUrls('initial-advertise-peer-urls', option('initial-advertise-peer-urls'));
  const clients = readUrls('advertise-client-urls', option('advertise-client-urls'));
  const { heartbeatMs, electionMs } = readTimes(option);
  const listenMetrics = readExtraListenUrls('listen-metrics-urls', option);
  const tls = readEtcdTls(option, [...listenClients, ...listenMetrics], listenPeers);
  return {
    ...readInitialPlan(option),
    listenPeers: listenPeers[0]!,
    peers,
    discovery: readDiscovery(option),
    client: clients[0]!,
    listenClients,
    listenMetrics,
    uiPlace: readUiAddress(option('listen-ui')),
    gatewayThreads: readGatewayThreads(option('gateway-threads') || undefined),
    tls,
    dataDir: option('data-dir') || `${name}.etcd`,
    isExisting: readState(option('initial-cluster-state')) === 'existing',
    forcesNewCluster: parseBoolean(option('force-new-cluster')),
    heartbeatMs,
    electionMs,
    reads: readReadMode(option('reads')),
    bcryptCost: readBcryptCost(option('bcrypt-cost')),
    hasV2: parseBoolean(option('enable-v2')),
    release: readRelease(option('report-version') || undefined),
    gate: readAuthOptions(option),
    logKept: { entriesMax: readEntries(option('snapshot-count')), bytesMax: LOG_KEPT_BYTES_MAX },
    watchProgressMs: readProgress(given),
    slowRequestMs: readRenamedDuration(given, 'warning-unary-request-duration').ms,
    maintenance: readMaintenance(given, option),
    limits: readLimits(givenOrOlder(given)),
    access: readAccess(option, parseBoolean(option('enable-grpc-gateway'))),
    tracing: readTracing(
      parseBoolean(givenOrOlder(given)('enable-distributed-tracing') ?? 'false'),
      givenOrOlder(given),
    ),
    audit: readAudit((flag) => option(flag) || undefined),
    hasUi: !parseBoolean(option('no-ui')),
    dns: readDns((flag) => option(flag) || undefined),
    isUnsafe: parseBoolean(option('unsafe-no-fsync')),
    ...readEtcdLog(given),
    warnings: [...urlWarnings(listenPeers, peers, clients), ...tls.warnings],
  };
}

/** Returns the initial cluster configuration and this member's entry. @throws CommandError */
export function initialCluster(plan: InitialPlan): { cluster: ClusterConfig; self: NodeConfig } {
  const { name, token, peer } = plan;
  const own = plan.members.find((member) => member.name === name);
  if (own === undefined) {
    throw invalidFlagsError(
      `couldn't find local name "${name}" in the initial cluster configuration`,
    );
  }
  if (!own.places.some((place) => formatUrl(place) === formatUrl(peer))) {
    const has = `--initial-cluster has ${name}=${formatUrl(own.places[0]!)}`;
    const misses = `missing from --initial-advertise-peer-urls=${formatUrl(peer)}`;
    throw invalidFlagsError(`${has} but ${misses}`);
  }
  const members = plan.members.map((member) => {
    return { name: member.name, ...memberPlace(member.places[0]!) };
  });
  const cluster = newClusterOf(members, token, '--initial-cluster');
  return { cluster, self: cluster.nodes.find((node) => node.name === name)! };
}

/** Returns the peer URLs of the other initial members, which a joining member contacts. */
export function otherPeerUrls({ members, name }: EtcdPlan): string[] {
  const others = members.filter((member) => member.name !== name);
  return others.flatMap(({ places }) => places.map((place) => formatUrl(place)));
}

/** Converts a parsed URL to the node's address type. */
export function memberPlace({ host, port }: UrlAddress): MemberAddress {
  return { address: host, port };
}

/** Reads an optional flag with additional listen URLs. */
function readExtraListenUrls(name: string, option: (name: string) => string): UrlAddress[] {
  const text = option(name);
  return text === '' ? [] : readListenUrls(name, text);
}

function readTimes(option: (name: string) => string): { heartbeatMs: number; electionMs: number } {
  const heartbeatMs = Number(option('heartbeat-interval'));
  const electionMs = Number(option('election-timeout'));
  if (heartbeatMs <= 0)
    throw invalidFlagsError(`--heartbeat-interval must be >0 (set to ${heartbeatMs}ms)`);
  if (electionMs <= 0)
    throw invalidFlagsError(`--election-timeout must be >0 (set to ${electionMs}ms)`);
  checkTimes(heartbeatMs, electionMs);
  return { heartbeatMs, electionMs };
}

function readState(state: string): string {
  if (state === 'new' || state === 'existing') return state;
  throw invalidFlagsError(`--initial-cluster-state is "${state}": expected new or existing`);
}

function readMaintenance(given: GivenFlags, option: (name: string) => string): MaintenanceSettings {
  return {
    quotaBytes: readQuota('quota-backend-bytes', option('quota-backend-bytes')),
    autoCompaction: readAutoCompaction(
      option('auto-compaction-mode'),
      option('auto-compaction-retention'),
    ),
    corruptCheckMs: readCorruptCheck(given),
    scrubMs: SCRUB_MS,
  };
}

/** Returns the corruption check interval: the shortest of etcd's three checks that is enabled. */
function readCorruptCheck(given: GivenFlags): number {
  const gates = readFeatureGates(given);
  const times = [Math.max(0, readRenamedDuration(given, 'corrupt-check-time').ms)];
  if (gates.has('CompactHashCheck'))
    times.push(readRenamedDuration(given, 'compact-hash-check-time').ms);
  if (gates.has('InitialCorruptCheck')) times.push(CORRUPT_CHECK_MS);
  const wanted = times.filter((ms) => ms > 0);
  return wanted.length === 0 ? 0 : Math.min(...wanted);
}

function readProgress(given: GivenFlags): number {
  const { name, text, ms } = readRenamedDuration(given, 'watch-progress-notify-interval');
  if (ms >= PROGRESS_MS_MIN) return ms;
  throw invalidFlagsError(`--${name} must be at least ${PROGRESS_MS_MIN}ms (set to ${text})`);
}

/** Reads a duration that etcd has under two names: the newer one wins. */
function readRenamedDuration(
  given: GivenFlags,
  newer: string,
): { name: string; text: string; ms: number } {
  const name = given.has(newer) ? newer : `experimental-${newer}`;
  const text = optionOf(given, name);
  return { name, text, ms: parseGoDuration(text) };
}

/** Returns a lookup that tries a flag's 3.6 name, then its older `experimental-` name. */
function givenOrOlder(given: GivenFlags): (name: string) => string | undefined {
  return (name) => given.get(name) ?? given.get(`experimental-${name}`);
}

function readEntries(text: string): number {
  const count = Number(text);
  if (count > 0) return count;
  throw invalidFlagsError(`--snapshot-count must be >0 (set to ${text})`);
}

/** Warns about URLs that go unused, because a kvorum member has a single address. */
function urlWarnings(
  listenPeers: readonly UrlAddress[],
  peers: readonly UrlAddress[],
  clients: readonly UrlAddress[],
): string[] {
  const warnings: string[] = [];
  for (const [flag, places] of [
    ['listen-peer-urls', listenPeers],
    ['initial-advertise-peer-urls', peers],
    ['advertise-client-urls', clients],
  ] as const) {
    if (places.length > 1) {
      warnings.push(`--${flag}: only the first URL is used, ${formatUrl(places[0]!)}`);
    }
  }
  const [peer, client] = [peers[0]!, clients[0]!];
  if (peer.host !== client.host) {
    const advertised = formatUrl({ ...client, host: peer.host });
    warnings.push(
      `--advertise-client-urls: members are told ${advertised}, with the host of the peers`,
    );
  }
  return warnings;
}
