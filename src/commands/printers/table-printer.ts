/** `-w table`: the responses that have rows. Like etcdctl, it rejects the rest. */

import { formatGoDuration } from '../../base/go-duration.ts';
import { CLIENT_FORMS } from './client-printer.ts';
import {
  type Columns,
  drawRows,
  ENDPOINT_HASH,
  memberColumns,
  SESSION,
  SNAPSHOT_HASH,
  SNAPSHOT_STATUS,
  TABLE_STATUS,
} from './columns.ts';
import {
  type EndpointHealth,
  type Forms,
  type Output,
  type Printer,
  printerOf,
  printText,
  type Text,
} from './printer.ts';
import { quotaForms } from './quota-printer.ts';
import { drawTable } from './table.ts';

const HEALTH: Columns<EndpointHealth> = {
  endpoint: ({ endpoint }) => endpoint,
  health: ({ isHealthy }) => isHealthy,
  took: ({ tookMs }) => formatGoDuration(tookMs),
  error: ({ error }) => error,
};

const TABLE: Partial<Forms<Text>> = {
  ...quotaForms(drawTable),
  ...CLIENT_FORMS,
  sessionList: ({ sessions }) => drawRows(SESSION, sessions),
  memberList: ({ members }, scheme) => drawRows(memberColumns(members, scheme), members),
  snapshotStatus: (status) => drawRows(SNAPSHOT_STATUS, [status]),
  snapshotHash: (hash) => drawRows(SNAPSHOT_HASH, [hash]),
  endpointStatus: (statuses) => drawRows(TABLE_STATUS, statuses),
  endpointHash: (hashes) => drawRows(ENDPOINT_HASH, hashes),
  endpointHealth: (healths) => drawRows(HEALTH, healths),
};

/** Creates the printer for the table format. */
export function createTablePrinter(output: Output): Printer {
  return printerOf(TABLE, (text) => printText(output, text));
}
