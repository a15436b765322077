/** Builds the part of a ServerConfig that all front ends share, and checks related settings. */

import type { Limits } from '../../../include/limits.ts';
import type { AuditSettings, AutoCompaction, MaintenanceSettings } from '../../../include/node.ts';
import type { WhenFull } from '../../../include/room.ts';
import {
  type ConnectionLimits,
  type DnsConfig,
  type GatewayConfig,
  ServerError,
  type ServerTuning,
  type ServerUrl,
} from '../../../include/server.ts';
import type { Tracing } from '../../../include/tracing.ts';
import { parseCount, parseDuration } from '../../base/quantities.ts';
import { readAuthToken } from './auth-token.ts';
import { readBackup } from './backup.ts';
import { ADDRESS } from './setting-types.ts';
import type { ServerSettings } from './settings.ts';

/** Longest election timeout, in milliseconds (etcd's). */
const ELECTION_MS_MAX = 50_000;

/** An election timeout must outlast this many lost heartbeats (etcd's rule). */
const HEARTBEATS_PER_ELECTION_MIN = 5;

const HOUR_MS = 3_600_000;

/** Reads the settings that do not depend on the member. @throws ServerError, KvorumError */
export function readTuning(settings: ServerSettings): ServerTuning {
  const { get, label } = settings;
  const heartbeatMs = get('heartbeat-interval');
  const electionMs = get('election-timeout');
  const dnsAddress = get('listen-dns');
  checkElectionTimeout(label('election-timeout'), electionMs, heartbeatMs);
  return {
    heartbeatMs,
    electionMs,
    reads: get('reads'),
    logEntriesKept: get('log-entries-kept'),
    watchProgressMs: get('watch-progress-notify-interval'),
    slowRequestMs: get('warning-unary-request-duration'),
    maintenance: {
      quotaBytes: get('quota-bytes'),
      whenFull: get('when-full'),
      autoCompaction: readAutoCompaction(settings),
      corruptCheckMs: get('corrupt-check-time'),
      scrubMs: get('scrub-time'),
      autoDefragMs: get('auto-defrag-time'),
    },
    limits: readLimits(settings),
    connectionsMax: readConnectionLimits(settings, 'connections'),
    auth: {
      bcryptCost: get('bcrypt-cost'),
      tokenTtlMs: get('auth-token-ttl') * 1_000,
      jwt: readAuthToken(label('auth-token'), get('auth-token')),
    },
    audit: readAudit(settings),
    backup: readBackup(settings),
    gateway: readGateway(settings),
    dns: dnsAddress === 'none' ? undefined : readDnsAt(settings, dnsAddress),
  };
}

/** Returns the maintenance settings of a node, whose line in nodes.conf ranks below a setting. */
export function maintenanceOf(
  settings: ServerSettings,
  { maintenance }: ServerTuning,
  whenFull: WhenFull | undefined,
): MaintenanceSettings {
  const isListed = whenFull !== undefined && !settings.isGiven('when-full');
  return isListed ? { ...maintenance, whenFull } : maintenance;
}

/** Checks the election timeout against the heartbeat and its maximum. @throws ServerError */
export function checkElectionTimeout(label: string, electionMs: number, heartbeatMs: number): void {
  const minMs = HEARTBEATS_PER_ELECTION_MIN * heartbeatMs;
  if (electionMs < minMs) {
    const heartbeats = `${HEARTBEATS_PER_ELECTION_MIN} heartbeats of ${heartbeatMs} ms`;
    throw new ServerError(`${label} ${electionMs} is below ${heartbeats}: give at least ${minMs}`);
  }
  if (electionMs > ELECTION_MS_MAX) {
    throw new ServerError(`${label} ${electionMs}: give at most ${ELECTION_MS_MAX}`);
  }
}

/** As in etcd, a retention without a unit is hours in periodic mode. */
function readAutoCompaction({ get, label }: ServerSettings): AutoCompaction | undefined {
  const mode = get('auto-compaction-mode');
  const text = get('auto-compaction-retention');
  const count = /^\d/.test(text) ? parseCount(text) : undefined;
  const invalid = (expected: string): ServerError =>
    new ServerError(`${label('auto-compaction-retention')} "${text}": expected ${expected}`);
  if (mode === 'revision') {
    if (count === undefined) throw invalid('the number of revisions to retain');
    return count === 0 ? undefined : { mode, retention: count };
  }
  const retentionMs = /^\d{1,15}$/.test(text) ? Number(text) * HOUR_MS : parseDuration(text);
  if (retentionMs === undefined || retentionMs < 0) throw invalid('a time such as 5m');
  return retentionMs === 0 ? undefined : { mode, retentionMs };
}

function readLimits({ get }: ServerSettings): Limits {
  const memoryBytes = get('memory-limit-bytes');
  return {
    requestBytesMax: get('max-request-bytes'),
    txnOpsMax: get('max-txn-ops'),
    learnersMax: get('max-learners'),
    peerReadMs: get('raft-read-timeout'),
    peerWriteMs: get('raft-write-timeout') ?? Number.POSITIVE_INFINITY,
    streamsMax: get('max-concurrent-streams'),
    pingMinMs: get('grpc-keepalive-min-time'),
    pingAfterMs: get('grpc-keepalive-interval'),
    pingTimeoutMs: get('grpc-keepalive-timeout'),
    slowApplyMs: get('warning-apply-duration'),
    protectedPrefixes: get('protected-prefixes'),
    limitLabels: get('metrics-limit-labels'),
    ...(memoryBytes === undefined ? {} : { memoryBytes }),
  };
}

/** Reads one port's limits. The default per-address limit is capped at the total limit. */
function readConnectionLimits(
  { get, isGiven, label }: ServerSettings,
  port: 'connections' | 'client-port-connections',
): ConnectionLimits {
  const totalName = `${port}-max` as const;
  const perAddressName = `${port}-per-address-max` as const;
  const inAll = get(totalName);
  const perAddress = get(perAddressName);
  if (perAddress > inAll && isGiven(perAddressName)) {
    const what = `${label(perAddressName)} ${perAddress} is above ${label(totalName)} ${inAll}`;
    throw new ServerError(`${what}: give at most that`);
  }
  return { inAll, perAddress: Math.min(perAddress, inAll) };
}

function readAudit({ get }: ServerSettings): AuditSettings | undefined {
  const path = get('audit-log');
  const level = get('audit-log-level');
  const fileBytesMax = get('audit-log-size');
  const filesMax = get('audit-log-files');
  return path === undefined ? undefined : { path, level, fileBytesMax, filesMax };
}

function readGateway(settings: ServerSettings): GatewayConfig {
  const { get } = settings;
  return {
    threadCount: get('gateway-threads'),
    connectionsMax: readConnectionLimits(settings, 'client-port-connections'),
    access: {
      origins: get('cors') ?? [],
      hosts: get('host-whitelist') ?? [],
      hasJson: get('enable-grpc-gateway'),
    },
    tracing: readTracing(settings),
    hasUi: !get('no-ui'),
    hasV2: !get('no-v2'),
    hasPublicMemberList: get('public-member-list'),
    checksReconfiguration: get('strict-reconfig-check'),
    release: get('report-version'),
    isOptional: false,
  };
}

function readTracing({ get }: ServerSettings): Tracing | undefined {
  if (!get('enable-distributed-tracing')) return undefined;
  return {
    address: ADDRESS.format(get('distributed-tracing-address')),
    serviceName: get('distributed-tracing-service-name'),
    instanceId: get('distributed-tracing-instance-id') ?? '',
    samplesPerMillion: get('distributed-tracing-sampling-rate'),
  };
}

/** Reads the settings of a DNS server that listens at an address. @throws ServerError */
export function readDnsAt({ get }: ServerSettings, listen: ServerUrl): DnsConfig {
  return { listen, zones: get('dns-zones') ?? [], staleMs: get('dns-stale'), isOptional: false };
}
