/**
 * `-w json`: prints responses as etcdctl's Go encoder does, with zero-valued fields omitted,
 * numbers as JSON numbers and bytes as base64. One exception: the node ID is always present,
 * because 0 is a valid node ID in kvorum.
 *
 * Source: etcdctl 3.4, whose field names differ between responses.
 */

import type { Member } from '../../../include/client.ts';
import type { ClientPart, ClientsReport } from '../../../include/clients.ts';
import {
  type DeleteRangeResult,
  type KeyValue,
  OpKind,
  type PrefixUsage,
  type PutResult,
  type QuotaStatus,
  type RangeResult,
  type RateLimit,
  type TxnOpResult,
  type TxnResult,
  type WatchEvent,
} from '../../../include/kvstore.ts';
import { NO_NODE } from '../../../include/node.ts';
import type { ReplyHeader } from '../../../include/rpc.ts';
import { formatGoDuration } from '../../base/go-duration.ts';
import { type Json, omitEmpty, writeJson } from '../../base/go-json.ts';
import { listAlarms } from '../../model/alarms.ts';
import { LOAD_LISTS } from '../../model/client-tables.ts';
import { shownUrls } from '../../model/member-urls.ts';
import { placementOf } from '../../model/placement.ts';
import { quotaStateOf } from '../../model/quotas.ts';
import {
  alarmText,
  type EndpointStatus,
  type Forms,
  type MemberScheme,
  type Output,
  type Printer,
  printerOf,
  timeText,
} from './printer.ts';

type Members = { readonly [name: string]: Json | undefined };

/** Characters that are output together. One string for a large response is copied several times. */
const OUTPUT_LENGTH = 64 * 1024;

/** The fields of a report that belong to each part. */
const REPORT_FIELDS: Readonly<Record<ClientPart, readonly (keyof ClientsReport<Buffer>)[]>> = {
  load: LOAD_LISTS.map(([list]) => list),
  connections: ['connections', 'connectionCount'],
  watches: ['watches', 'watchCount'],
  slowRequests: ['slowRequests'],
  blocks: ['blocks'],
};

const JSON_FORMS: Forms<Json | undefined> = {
  put: (reply) => withHeader(reply, putJson(reply)),
  range: (reply) => withHeader(reply, rangeJson(reply)),
  delete: (reply) => withHeader(reply, deleteJson(reply)),
  txn: (reply) => withHeader(reply, txnJson(reply)),
  watch: ({ revision, events }) => watchJson(revision, events),
  watchCancelled: (compactRevision) => watchJson(0, [], compactRevision),
  observed: (pair) => ({ header: { revision: pair.modRevision }, kvs: [pairJson(pair)] }),
  history: ({ revision, kind, kv, timeMs }) => ({
    revision,
    kind: kind.toUpperCase(),
    create_revision: kv?.createRevision,
    version: kv?.version,
    value: kv?.value,
    lease: kv && omitEmpty(kv.lease),
    time: timeText(timeMs),
  }),
  leaseGrant: (reply) => ({ ...headerJson(reply), ID: reply.id, TTL: reply.ttlSeconds, Error: '' }),
  leaseRevoke: (reply) => withHeader(reply),
  leaseKeepAlive: (reply) => ({ ...headerJson(reply), ID: reply.id, TTL: reply.ttlSeconds }),
  leaseGone: () => undefined,
  leaseTimeToLive: (reply) => ({
    ...headerJson(reply),
    id: reply.id,
    ttl: reply.ttlSeconds,
    'granted-ttl': reply.grantedTtlSeconds,
    keys: omitEmpty(reply.keys) ?? null,
  }),
  leaseList: (reply) => ({ ...headerJson(reply), leases: reply.ids.map((id) => ({ id })) }),
  usage: ({ total, prefixes, omittedCount, largest }) => ({
    total: usageJson(total),
    prefixes: prefixes.map(usageJson),
    omitted: omittedCount,
    largest: largest.map(({ key, sizeBytes }) => ({ key, bytes: sizeBytes })),
  }),
  quotaList: (reply) =>
    withHeader(reply, { quotas: reply.quotas.map((each, at) => quotaJson(each, reply.ids?.[at])) }),
  rateLimitList: (reply) =>
    withHeader(reply, {
      rate_limits: reply.rateLimits.map((each, at) =>
        limitJson(each, reply.ids?.[reply.quotas.length + at]),
      ),
    }),
  limitChanged: (reply) => withHeader(reply),
  alarms: (reply) => {
    const alarms = listAlarms(reply).map(({ nodeId, kind }) =>
      nonZero({ memberID: nodeId, alarm: kind }),
    );
    return withHeader(reply, nonZero({ alarms }));
  },
  sessionList: (reply) => {
    const { count, answers, answerBytes } = reply;
    const sessions = reply.sessions.map((each) => ({
      session: each.session,
      ttl: each.ttlSeconds,
      answers: each.answers,
      bytes: each.answerBytes,
      last_index: each.lastIndex,
    }));
    return withHeader(reply, { count, answers, bytes: answerBytes, sessions });
  },
  sessionEnd: (reply) => withHeader(reply, { session: reply.session }),
  clients: (report, part) =>
    Object.fromEntries(
      [...REPORT_FIELDS[part], 'missing' as const].map((name) => [name, report[name]]),
    ),
  clientControl: ({ disconnected, wasBlocked, missing }) => ({ disconnected, wasBlocked, missing }),
  memberList: (reply, scheme) =>
    withHeader(reply, { members: reply.members.map((each) => memberJson(each, scheme)) }),
  memberChange: (reply, _changes, scheme) => {
    const members = reply.members.map((each) => memberJson(each, scheme));
    const member = members[reply.members.findIndex(({ id }) => reply.added.includes(id))];
    return withHeader(reply, { member, members });
  },
  authChange: (reply) => withHeader(reply),
  authStatus: (reply) =>
    withHeader(reply, { enabled: omitEmpty(reply.isEnabled), authRevision: reply.authRevision }),
  userList: (reply) => withHeader(reply, nonZero({ users: reply.names })),
  roleList: (reply) => withHeader(reply, nonZero({ roles: reply.names })),
  rolesOf: (reply) => withHeader(reply, nonZero({ roles: reply.names })),
  role: ({ permissions, filtersRanges, ...reply }) => {
    const [perm, denied] = [false, true].map((isDenial) =>
      permissions
        .filter((rule) => rule.isDenial === isDenial)
        .map(({ type, key, rangeEnd }) => nonZero({ permType: type, key, range_end: rangeEnd })),
    );
    return withHeader(reply, nonZero({ perm, denied, filters_ranges: filtersRanges }));
  },
  snapshotStatus: ({ hash, revision, keyCount, sizeBytes }) => ({
    hash,
    revision,
    totalKey: keyCount,
    totalSize: sizeBytes,
  }),
  snapshotHash: ({ hash, revision, compactRevision }) => ({
    hash,
    hashRevision: revision,
    compactRevision,
  }),
  moveLeader: (reply) => withHeader(reply),
  endpointStatus: (statuses) =>
    statuses.map((each) => ({ Endpoint: each.endpoint, Status: statusJson(each) })),
  endpointHash: (hashes) =>
    hashes.map(({ endpoint, reply }) => {
      const { hash, compactRevision, hashRevision } = reply;
      const members = nonZero({
        hash,
        compact_revision: compactRevision,
        hash_revision: hashRevision,
      });
      return { Endpoint: endpoint, HashKV: withHeader(reply, members) };
    }),
  endpointHealth: (healths) =>
    healths.map(({ endpoint, isHealthy, tookMs, error }) => ({
      endpoint,
      health: isHealthy,
      took: formatGoDuration(tookMs),
      error: omitEmpty(error),
    })),
};

/** Creates the printer for the JSON format. */
export function createJsonPrinter(output: Output): Printer {
  return printerOf(JSON_FORMS, (json) => {
    if (json === undefined) return;
    let text = '';
    writeJson(json, (piece) => {
      text += piece;
      if (text.length < OUTPUT_LENGTH) return;
      output(text);
      text = '';
    });
    output(`${text}\n`);
  });
}

/** Omits the members that have a zero value. */
function nonZero(members: Members): Members {
  const entries = Object.entries(members).map(([name, value]) => [name, omitEmpty(value ?? null)]);
  return Object.fromEntries(entries);
}

function headerJson({ clusterId, nodeId, revision, term }: ReplyHeader): Members {
  return {
    ...nonZero({ cluster_id: clusterId }),
    member_id: nodeId,
    ...nonZero({ revision, raft_term: term }),
  };
}

function withHeader(reply: ReplyHeader, members: Members = {}): Json {
  return { header: headerJson(reply), ...members };
}

function pairJson(each: KeyValue): Json {
  return {
    key: omitEmpty(each.key),
    create_revision: omitEmpty(each.createRevision),
    mod_revision: omitEmpty(each.modRevision),
    version: omitEmpty(each.version),
    value: omitEmpty(each.value),
    lease: omitEmpty(each.lease),
  };
}

function putJson({ prevKv }: PutResult): Members {
  return { prev_kv: prevKv && pairJson(prevKv) };
}

function rangeJson({ kvs, more, count }: RangeResult): Members {
  return nonZero({ kvs: kvs.map(pairJson), more, count });
}

function deleteJson({ deleted, prevKvs }: DeleteRangeResult): Members {
  return nonZero({ deleted, prev_kvs: prevKvs.map(pairJson) });
}

function txnJson({ succeeded, results }: TxnResult): Members {
  return nonZero({ succeeded, responses: results.map((each) => ({ Response: resultJson(each) })) });
}

function resultJson({ kind, result }: TxnOpResult): Json {
  const header = { revision: result.revision };
  switch (kind) {
    case OpKind.Range:
      return { ResponseRange: { header, ...rangeJson(result) } };
    case OpKind.Put:
      return { ResponsePut: { header, ...putJson(result) } };
    case OpKind.DeleteRange:
      return { ResponseDeleteRange: { header, ...deleteJson(result) } };
    case OpKind.Txn:
      return { ResponseTxn: { header, ...txnJson(result) } };
  }
}

/**
 * A watch can move between nodes, so its header has only the revision.
 * @param compactRevision set for a cancellation; 0 if no compaction caused it
 */
function watchJson(
  revision: number,
  events: readonly WatchEvent[],
  compactRevision?: number,
): Json {
  return {
    Header: nonZero({ revision }),
    Events: events.map(({ kind, kv, prevKv }) => ({
      type: omitEmpty(kind),
      kv: pairJson(kv),
      prev_kv: prevKv && pairJson(prevKv),
    })),
    CompactRevision: compactRevision ?? 0,
    Canceled: compactRevision !== undefined,
    Created: false,
  };
}

function statusJson({ status, etcd }: EndpointStatus): Json {
  return withHeader(status, {
    version: omitEmpty(status.version),
    dbSize: omitEmpty(status.dbSizeBytes),
    leader: status.leader === NO_NODE ? undefined : status.leader,
    raftIndex: omitEmpty(status.lastIndex),
    raftTerm: omitEmpty(status.term),
    raftAppliedIndex: omitEmpty(status.appliedIndex),
    errors: omitEmpty(listAlarms(status).map(alarmText)),
    dbSizeInUse: omitEmpty(status.dbSizeInUseBytes),
    dbSizeQuota: omitEmpty(status.quotaBytes),
    isLearner: omitEmpty(status.isLearner),
    storageVersion: etcd?.storageVersion,
    downgradeInfo: etcd && (etcd.downgradeInfo.enabled ? etcd.downgradeInfo : {}),
  });
}

function memberJson(member: Member, scheme: MemberScheme): Json {
  const { peerUrls, clientUrls } = shownUrls(member, scheme);
  return {
    ID: member.id,
    name: omitEmpty(member.name),
    peerURLs: peerUrls,
    clientURLs: omitEmpty(clientUrls),
    isLearner: omitEmpty(member.isLearner),
    ...placementOf(member),
  };
}

function usageJson({ prefix, keys, liveBytes, historyBytes }: PrefixUsage): Json {
  return { prefix, keys, live_bytes: liveBytes, history_bytes: historyBytes };
}

function quotaJson(quota: QuotaStatus, id: string | undefined): Json {
  return {
    ...(id !== undefined && { id }),
    prefix: quota.prefix,
    state: quotaStateOf(quota),
    keys: { used: quota.usedKeys, soft: quota.softKeys, hard: quota.hardKeys },
    bytes: { used: quota.usedBytes, soft: quota.softBytes, hard: quota.hardBytes },
    exceeded: quota.exceededCount,
    log_only: quota.isLogOnly,
  };
}

function limitJson(limit: RateLimit, id: string | undefined): Json {
  return {
    ...(id !== undefined && { id }),
    [limit.scope]: limit.scope === 'user' ? limit.target.toString() : limit.target,
    requests_per_second: limit.requestsPerSecond,
    bytes_per_second: limit.bytesPerSecond,
    watches: limit.watchesMax,
    log_only: limit.isLogOnly,
  };
}
