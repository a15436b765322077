/** `-w fields`: one `"Name" : value` per line, with byte strings quoted as in Go. */

import { NO_NODE } from '../../../include/node.ts';
import { listAlarms } from '../../base/alarms.ts';
import { formatGoDuration } from '../../base/go-duration.ts';
import { alarmText, createFieldsAlarmPrinter } from './alarm-printer.ts';
import { createFieldsAuthPrinter } from './auth-printer.ts';
import { withDefaultPrinter } from './default-printer.ts';
import { printField, printHeaderFields, printPairFields } from './field-lines.ts';
import { goQuote } from './go-quote.ts';
import { createFieldsHistoryPrinter } from './history-printer.ts';
import { createFieldsLeasePrinter } from './lease-printer.ts';
import { createFieldsMemberPrinter } from './member-printer.ts';
import type { ClusterPrinter, KeyPrinter, Output, Printer } from './printer.ts';
import { createFieldsSessionPrinter } from './session-printer.ts';
import { createFieldsSnapshotPrinter } from './snapshot-printer.ts';
import { createFieldsTxnPrinter } from './txn-printer.ts';
import { createFieldsWatchPrinter } from './watch-printer.ts';

/** Creates the printer for the fields format. */
export function createFieldsPrinter(output: Output): Printer {
  const keys = createKeyPrinter(output);
  return withDefaultPrinter({
    ...keys,
    ...createFieldsTxnPrinter(output, keys),
    ...createFieldsWatchPrinter(output),
    ...createFieldsHistoryPrinter(output),
    ...createFieldsLeasePrinter(output),
    ...createFieldsAlarmPrinter(output),
    ...createFieldsSessionPrinter(output),
    ...createFieldsMemberPrinter(output),
    ...createFieldsAuthPrinter(output),
    ...createFieldsSnapshotPrinter(output),
    ...createClusterPrinter(output),
  });
}

function createKeyPrinter(output: Output): KeyPrinter {
  return {
    put: (reply) => {
      printHeaderFields(output, reply);
      if (reply.prevKv !== undefined) printPairFields(output, 'Prev', reply.prevKv);
    },
    range: (reply) => {
      printHeaderFields(output, reply);
      for (const each of reply.kvs) printPairFields(output, '', each);
      printField(output, 'More', reply.more);
      printField(output, 'Count', reply.count);
    },
    delete: (reply) => {
      printHeaderFields(output, reply);
      printField(output, 'Deleted', reply.deleted);
      for (const each of reply.prevKvs) printPairFields(output, 'Prev', each);
    },
  };
}

function createClusterPrinter(output: Output): Partial<ClusterPrinter> {
  const field = (name: string, value: string | number | boolean): void =>
    printField(output, name, value);
  return {
    endpointStatus: (statuses) => {
      for (const { endpoint, status, etcd } of statuses) {
        printHeaderFields(output, status);
        field('Version', goQuote(Buffer.from(status.version)));
        if (etcd) field('StorageVersion', goQuote(Buffer.from(etcd.storageVersion)));
        field('DBSize', status.dbSizeBytes);
        field('DBSizeInUse', status.dbSizeInUseBytes);
        field('DBSizeQuota', status.quotaBytes);
        field('Leader', status.leader === NO_NODE ? '' : status.leader);
        field('IsLearner', status.isLearner);
        field('RaftIndex', status.lastIndex);
        field('RaftTerm', status.term);
        field('RaftAppliedIndex', status.appliedIndex);
        field('Errors', `[${listAlarms(status).map(alarmText).join(' ')}]`);
        field('Endpoint', goQuote(Buffer.from(endpoint)));
        if (etcd) {
          field('DowngradeTargetVersion', goQuote(Buffer.from(etcd.downgradeInfo.targetVersion)));
          field('DowngradeEnabled', etcd.downgradeInfo.enabled);
        }
        output('\n');
      }
    },
    endpointHash: (hashes) => {
      for (const { endpoint, reply } of hashes) {
        printHeaderFields(output, reply);
        field('Endpoint', goQuote(Buffer.from(endpoint)));
        field('Hash', reply.hash);
        output('\n');
      }
    },
    endpointHealth: (healths) => {
      for (const { endpoint, isHealthy, tookMs, error } of healths) {
        field('Endpoint', goQuote(Buffer.from(endpoint)));
        field('Health', isHealthy);
        field('Took', formatGoDuration(tookMs));
        field('Error', error);
        output('\n');
      }
    },
  };
}
