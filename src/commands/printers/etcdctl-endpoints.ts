/** The columns of `endpoint status` and `endpoint hashkv` in the etcdctl that kvorum reports. */

import { listAlarms } from '../../base/alarms.ts';
import { formatByteSize } from '../../base/byte-size.ts';
import { alarmText } from './alarm-printer.ts';
import {
  type ClusterPrinter,
  type EndpointHash,
  type EndpointStatus,
  hexId,
  type Output,
} from './printer.ts';
import { drawTable } from './table.ts';

/** A column's header, and how to fill its cell. */
type Column<Row> = readonly [header: string, cell: (row: Row) => string | number | boolean];

const STATUS_COLUMNS: readonly Column<EndpointStatus>[] = [
  ['endpoint', ({ endpoint }) => endpoint],
  ['ID', ({ status }) => hexId(status.nodeId)],
  ['version', ({ status }) => status.version],
  ['storage version', ({ etcd }) => etcd?.storageVersion ?? ''],
  ['db size', ({ status }) => formatByteSize(status.dbSizeBytes)],
  ['in use', ({ status }) => formatByteSize(status.dbSizeInUseBytes)],
  ['percentage not in use', ({ status }) => `${unusedPercent(status)}%`],
  ['quota', ({ status }) => formatByteSize(status.quotaBytes)],
  ['is leader', ({ status }) => status.leader === status.nodeId],
  ['is learner', ({ status }) => status.isLearner],
  ['raft term', ({ status }) => status.term],
  ['raft index', ({ status }) => status.lastIndex],
  ['raft applied index', ({ status }) => status.appliedIndex],
  ['errors', ({ status }) => listAlarms(status).map(alarmText).join(', ')],
  ['downgrade target version', ({ etcd }) => etcd?.downgradeInfo.targetVersion ?? ''],
  ['downgrade enabled', ({ etcd }) => etcd?.downgradeInfo.enabled ?? false],
];

const HASH_COLUMNS: readonly Column<EndpointHash>[] = [
  ['endpoint', ({ endpoint }) => endpoint],
  ['hash', ({ reply }) => reply.hash],
  ['hash revision', ({ reply }) => reply.hashRevision],
];

/** Creates the printer for the formats that have columns. */
export function createEndpointPrinter(
  output: Output,
  format: 'simple' | 'table',
): Pick<ClusterPrinter, 'endpointStatus' | 'endpointHash'> {
  const print = <Row>(columns: readonly Column<Row>[], rows: readonly Row[]): void => {
    const headers = columns.map(([header]) => header);
    const cells = rows.map((row) => columns.map(([, cell]) => String(cell(row))));
    if (format === 'table') output(drawTable(headers, cells));
    else for (const line of cells) output(`${line.join(', ')}\n`);
  };
  return {
    endpointStatus: (statuses) => print(STATUS_COLUMNS, statuses),
    endpointHash: (hashes) => print(HASH_COLUMNS, hashes),
  };
}

function unusedPercent({ dbSizeBytes, dbSizeInUseBytes }: EndpointStatus['status']): number {
  return dbSizeInUseBytes >= dbSizeBytes
    ? 0
    : 100 - Math.floor((100 * dbSizeInUseBytes) / dbSizeBytes);
}
