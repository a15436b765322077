/** `kvorum top`: one row per node, with its activity since the previous poll. */

import type { MemberActivity } from '../../../include/dashboard.ts';
import type { StatusReply } from '../../../include/rpc.ts';
import { formatByteSize } from '../../base/byte-size.ts';
import type { MonitoredNode } from '../../client/operations/cluster-monitor.ts';
import { statusRows } from '../../client/operations/status-rows.ts';
import { hexId } from './printer.ts';
import { drawFoldedTable } from './table.ts';

const HEADERS: readonly string[] = [
  ...['id', 'address', 'role', 'applied/s', 'lag', 'reads/s', 'waiting'],
  ...['put p50', 'put p99', 'read p99', 'sync p99', 'loop p99', 'refused/s', 'db in use', 'keys'],
];

/**
 * Draws the `kvorum top` table.
 *
 * @param columnsMax maximum width; a wider table is split into several
 */
export function drawTop(nodes: readonly MonitoredNode[], columnsMax: number): string {
  const rows = statusRows(nodes);
  return drawFoldedTable(
    HEADERS,
    nodes.map((node, slot) => {
      const { id, address, role, lag } = rows[slot]!;
      const name = id === undefined ? '?' : hexId(id);
      const { status, work } = node;
      if (status === undefined || work === undefined) return [name, address, role];
      return [name, address, role, ...cells(work, status, lag)];
    }),
    columnsMax,
  );
}

function cells(work: MemberActivity, status: StatusReply, lag: number | undefined): string[] {
  return [
    wholeText(work.appliedRate),
    wholeText(lag),
    wholeText(work.readRate),
    wholeText(work.waiting),
    secondsText(work.putP50),
    secondsText(work.putP99),
    secondsText(work.readP99),
    secondsText(work.syncP99),
    secondsText(work.loopP99),
    wholeText(work.refusedRate),
    formatByteSize(status.dbSizeInUseBytes),
    wholeText(work.keyCount),
  ];
}

function wholeText(value: number | undefined): string {
  return value === undefined ? '' : String(Math.round(value));
}

/** Formats a latency as `0.42ms`, `12ms` or `1.5s`; empty if there is no measurement. */
function secondsText(seconds: number | undefined): string {
  if (seconds === undefined) return '';
  const ms = seconds * 1_000;
  if (ms >= 1_000) return `${seconds.toFixed(1)}s`;
  return ms >= 10 ? `${Math.round(ms)}ms` : `${ms.toFixed(2)}ms`;
}
