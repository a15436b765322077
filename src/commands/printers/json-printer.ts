/**
 * `-w json`: prints responses as etcdctl's Go encoder does, with zero-valued fields omitted,
 * numbers as JSON numbers and bytes as base64.
 */

import { NO_NODE } from '../../../include/node.ts';
import { listAlarms } from '../../base/alarms.ts';
import { formatGoDuration } from '../../base/go-duration.ts';
import { type Json, omitEmpty, printJson } from '../../base/go-json.ts';
import { alarmText, createJsonAlarmPrinter } from './alarm-printer.ts';
import { createJsonAuthPrinter } from './auth-printer.ts';
import { createJsonClientPrinter } from './client-printer.ts';
import { createJsonHistoryPrinter } from './history-printer.ts';
import { headerJson, pairJson } from './json-parts.ts';
import { createJsonLeasePrinter } from './lease-printer.ts';
import { createJsonMemberPrinter } from './member-printer.ts';
import type { ClusterPrinter, KeyPrinter, Output, Printer } from './printer.ts';
import { createJsonQuotaPrinter } from './quota-printer.ts';
import { createJsonSessionPrinter } from './session-printer.ts';
import { createJsonSnapshotPrinter } from './snapshot-printer.ts';
import { createJsonTxnPrinter } from './txn-printer.ts';
import { createJsonWatchPrinter } from './watch-printer.ts';

/** Creates the printer for the JSON format. */
export function createJsonPrinter(output: Output): Printer {
  const print = (value: Json): void => output(`${printJson(value)}\n`);
  return {
    unsupported: [],
    ...createKeyPrinter(print),
    ...createJsonTxnPrinter(output),
    ...createJsonClientPrinter(print),
    ...createJsonWatchPrinter(output),
    ...createJsonHistoryPrinter(output),
    ...createJsonLeasePrinter(output),
    ...createJsonQuotaPrinter(print),
    ...createJsonAlarmPrinter(print),
    ...createJsonSessionPrinter(print),
    ...createJsonMemberPrinter(print),
    ...createJsonAuthPrinter(print),
    ...createJsonSnapshotPrinter(print),
    ...createClusterPrinter(print),
  };
}

function createKeyPrinter(print: (value: Json) => void): KeyPrinter {
  return {
    put: (reply) => {
      const prevKv = reply.prevKv;
      const previous = prevKv === undefined ? undefined : pairJson(prevKv);
      print({ header: headerJson(reply), prev_kv: previous });
    },
    range: (reply) =>
      print({
        header: headerJson(reply),
        kvs: omitEmpty(reply.kvs.map(pairJson)),
        more: omitEmpty(reply.more),
        count: omitEmpty(reply.count),
      }),
    delete: (reply) =>
      print({
        header: headerJson(reply),
        deleted: omitEmpty(reply.deleted),
        prev_kvs: omitEmpty(reply.prevKvs.map(pairJson)),
      }),
  };
}

function createClusterPrinter(print: (value: Json) => void): ClusterPrinter {
  return {
    moveLeader: (reply) => print({ header: headerJson(reply) }),
    endpointStatus: (statuses) =>
      print(
        statuses.map(({ endpoint, status, etcd }) => ({
          Endpoint: endpoint,
          Status: {
            header: headerJson(status),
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
          },
        })),
      ),
    endpointHash: (hashes) =>
      print(
        hashes.map(({ endpoint, reply }) => ({
          Endpoint: endpoint,
          HashKV: {
            header: headerJson(reply),
            hash: omitEmpty(reply.hash),
            compact_revision: omitEmpty(reply.compactRevision),
            hash_revision: omitEmpty(reply.hashRevision),
          },
        })),
      ),
    endpointHealth: (healths) =>
      print(
        healths.map(({ endpoint, isHealthy, tookMs, error }) => ({
          endpoint,
          health: isHealthy,
          took: formatGoDuration(tookMs),
          error: omitEmpty(error),
        })),
      ),
  };
}
