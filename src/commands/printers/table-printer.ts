/** `-w table`: endpoints, members, sessions and snapshots. Like etcdctl, it rejects the rest. */

import { formatByteSize } from '../../base/byte-size.ts';
import { formatGoDuration } from '../../base/go-duration.ts';
import { createTextClientPrinter } from './client-printer.ts';
import { withDefaultPrinter } from './default-printer.ts';
import { drawMembers } from './member-printer.ts';
import type { EndpointStatus, Output, Printer } from './printer.ts';
import { createTextQuotaPrinter } from './quota-printer.ts';
import { drawSessions } from './session-printer.ts';
import { hashCells, statusCells } from './simple-printer.ts';
import { createTableSnapshotPrinter } from './snapshot-printer.ts';
import { drawTable } from './table.ts';

const STATUS_HEADERS = [
  'endpoint',
  'ID',
  'version',
  'db size',
  'in use',
  'quota',
  'is leader',
  'is learner',
  'raft term',
  'raft index',
  'raft applied index',
  'errors',
];

const HASH_HEADERS = ['endpoint', 'hash'];

const HEALTH_HEADERS = ['endpoint', 'health', 'took', 'error'];

/** Creates the printer for the table format. */
export function createTablePrinter(output: Output): Printer {
  return withDefaultPrinter({
    memberList: (reply, scheme) => output(drawMembers(reply, scheme)),
    sessionList: (reply) => output(drawSessions(reply)),
    ...createTextQuotaPrinter(output, drawTable),
    ...createTableSnapshotPrinter(output),
    ...createTextClientPrinter(output),
    endpointStatus: (statuses) => output(drawTable(STATUS_HEADERS, statuses.map(statusRow))),
    endpointHash: (hashes) => output(drawTable(HASH_HEADERS, hashes.map(hashCells))),
    endpointHealth: (healths) =>
      output(
        drawTable(
          HEALTH_HEADERS,
          healths.map(({ endpoint, isHealthy, tookMs, error }) => [
            endpoint,
            String(isHealthy),
            formatGoDuration(tookMs),
            error,
          ]),
        ),
      ),
  });
}

/** Returns the columns of etcdctl 3.4, plus the quota columns of 3.6. */
function statusRow(each: EndpointStatus): string[] {
  const [endpoint = '', id = '', version = '', dbSize = '', ...rest] = statusCells(each);
  const { dbSizeInUseBytes, quotaBytes } = each.status;
  const sizes = [dbSize, formatByteSize(dbSizeInUseBytes), formatByteSize(quotaBytes)];
  return [endpoint, id, version, ...sizes, ...rest];
}
