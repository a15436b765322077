/** `-w simple`: plain output for people and shell scripts. */

import { listAlarms } from '../../base/alarms.ts';
import { formatByteSize } from '../../base/byte-size.ts';
import { formatGoDuration } from '../../base/go-duration.ts';
import { alarmText, createSimpleAlarmPrinter } from './alarm-printer.ts';
import { createSimpleAuthPrinter } from './auth-printer.ts';
import { createTextClientPrinter } from './client-printer.ts';
import { createSimpleHistoryPrinter } from './history-printer.ts';
import { createSimpleLeasePrinter } from './lease-printer.ts';
import { createSimpleMemberPrinter } from './member-printer.ts';
import { printPair } from './pair-lines.ts';
import {
  type ClusterPrinter,
  type EndpointHash,
  type EndpointStatus,
  hexId,
  type KeyPrinter,
  type Output,
  type Printer,
} from './printer.ts';
import { createTextQuotaPrinter } from './quota-printer.ts';
import { createSimpleSessionPrinter } from './session-printer.ts';
import { createSimpleSnapshotPrinter } from './snapshot-printer.ts';
import { createSimpleTxnPrinter } from './txn-printer.ts';
import { createSimpleWatchPrinter } from './watch-printer.ts';

/** Creates the printer for the simple format. */
export function createSimplePrinter(output: Output, stderr: Output): Printer {
  const keys = createKeyPrinter(output);
  return {
    unsupported: [],
    ...keys,
    ...createSimpleTxnPrinter(output, keys),
    ...createSimpleWatchPrinter(output),
    ...createSimpleHistoryPrinter(output),
    ...createSimpleLeasePrinter(output),
    ...createTextQuotaPrinter(output),
    ...createSimpleAlarmPrinter(output),
    ...createSimpleSessionPrinter(output),
    ...createTextClientPrinter(output),
    ...createSimpleMemberPrinter(output),
    ...createSimpleAuthPrinter(output),
    ...createSimpleSnapshotPrinter(output),
    ...createClusterPrinter(output, stderr),
  };
}

function createKeyPrinter(output: Output): KeyPrinter {
  return {
    put: (reply, style) => {
      output('OK\n');
      if (reply.prevKv !== undefined) printPair(output, reply.prevKv, style);
    },
    range: (reply, style) => {
      for (const pair of reply.kvs) printPair(output, pair, style);
    },
    delete: (reply, style) => {
      output(`${reply.deleted}\n`);
      for (const pair of reply.prevKvs) printPair(output, pair, style);
    },
  };
}

function createClusterPrinter(output: Output, stderr: Output): ClusterPrinter {
  return {
    moveLeader: (reply, target) => {
      output(`Leadership transferred from ${hexId(reply.nodeId)} to ${hexId(target)}\n`);
    },
    endpointStatus: (statuses) => {
      for (const each of statuses) output(`${statusCells(each).join(', ')}\n`);
    },
    endpointHash: (hashes) => {
      for (const each of hashes) output(`${hashCells(each).join(', ')}\n`);
    },
    endpointHealth: (healths) => {
      for (const { endpoint, isHealthy, tookMs, error } of healths) {
        if (isHealthy) {
          const took = formatGoDuration(tookMs);
          output(`${endpoint} is healthy: successfully committed proposal: took = ${took}\n`);
        } else {
          stderr(`${endpoint} is unhealthy: failed to commit proposal: ${error}\n`);
        }
      }
    },
  };
}

/** Returns the columns of an endpoint's hash. The table format uses them too. */
export function hashCells({ endpoint, reply }: EndpointHash): string[] {
  return [endpoint, String(reply.hash)];
}

/** Returns the columns of an endpoint's status. The table format uses them too. */
export function statusCells({ endpoint, status }: EndpointStatus): string[] {
  return [
    endpoint,
    hexId(status.nodeId),
    status.version,
    formatByteSize(status.dbSizeBytes),
    String(status.leader === status.nodeId),
    String(status.isLearner),
    String(status.term),
    String(status.lastIndex),
    String(status.appliedIndex),
    listAlarms(status).map(alarmText).join(', '),
  ];
}
