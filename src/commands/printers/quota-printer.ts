/** Shows usage reports, quotas and rate limits as text. */

import type { QuotaStatus, RateLimit, UsageReport } from '../../../include/kvstore.ts';
import { formatByteSize } from '../../base/byte-size.ts';
import { printable } from '../../base/printable.ts';
import { quotaStateOf } from '../../model/quotas.ts';
import type { Forms, Text } from './printer.ts';
import type { drawTable } from './table.ts';

const LEVELS = ['soft', 'hard'];
const QUOTA_HEADERS = ['keys', ...LEVELS, 'bytes', ...LEVELS, 'exceeded', 'state', 'prefix'];
const LIMIT_HEADERS = ['requests/s', 'bytes/s', 'watches', 'mode', 'applies to'];

/** Returns the forms for the simple format, or with `drawTable` for the table format. */
export function quotaForms(
  draw: typeof drawTable = drawColumns,
): Pick<Forms<Text>, 'usage' | 'quotaList' | 'rateLimitList' | 'limitChanged'> {
  const drawWithIds = (headers: string[], rows: string[][], ids?: readonly string[]): string =>
    ids === undefined
      ? draw(headers, rows)
      : draw(
          ['id', ...headers],
          rows.map((cells, at) => [ids[at] ?? '', ...cells]),
        );
  return {
    usage: (report) => drawUsage(report, draw),
    quotaList: ({ quotas, ids }) =>
      quotas.length === 0 ? 'No quotas\n' : drawWithIds(QUOTA_HEADERS, quotas.map(quotaCells), ids),
    rateLimitList: ({ quotas, rateLimits: limits, ids }) =>
      limits.length === 0
        ? 'No rate limits\n'
        : drawWithIds(LIMIT_HEADERS, limits.map(limitCells), ids?.slice(quotas.length)),
    limitChanged: (_reply, done, target) =>
      'user' in target
        ? `${done} for user ${printable(target.user)}\n`
        : `${done} for prefix ${showPrefix(Buffer.from(target.prefix))}\n`,
  };
}

/** Aligns all columns to the right, except for the last, which holds a name of any length. */
function drawColumns(headers: readonly string[], rows: readonly (readonly string[])[]): string {
  const lines = [headers.map((header) => header.toUpperCase()), ...rows];
  const widths = headers
    .slice(0, -1)
    .map((_, column) => Math.max(...lines.map((cells) => cells[column]!.length)));
  const pad = (cell: string, column: number): string => cell.padStart(widths[column] ?? 0);
  return lines.map((cells) => `${cells.map(pad).join('  ')}\n`).join('');
}

function drawUsage(
  { total, prefixes, omittedCount, largest }: UsageReport,
  draw: typeof drawTable,
): string {
  const rows = [total, ...prefixes].map(({ prefix, keys, liveBytes, historyBytes }) => [
    String(keys),
    formatByteSize(liveBytes),
    formatByteSize(historyBytes),
    showPrefix(prefix),
  ]);
  const sizes = largest.map(({ key, sizeBytes }) => [formatByteSize(sizeBytes), printable(key)]);
  return [
    draw(['keys', 'live', 'history', 'prefix'], rows),
    omittedCount === 0 ? '' : `${omittedCount} more not shown: raise --limit, or give a prefix\n`,
    sizes.length === 0 ? '' : `\n${draw(['size', 'largest keys'], sizes)}`,
  ].join('');
}

function showPrefix(prefix: Buffer): string {
  return prefix.length === 0 ? '(all keys)' : printable(prefix);
}

function showLevel(level: number, format: (level: number) => string = String): string {
  return level === 0 ? '-' : format(level);
}

function quotaCells(quota: QuotaStatus): string[] {
  return [
    String(quota.usedKeys),
    showLevel(quota.softKeys),
    showLevel(quota.hardKeys),
    formatByteSize(quota.usedBytes),
    showLevel(quota.softBytes, formatByteSize),
    showLevel(quota.hardBytes, formatByteSize),
    String(quota.exceededCount),
    `${quotaStateOf(quota)}${quota.isLogOnly ? ', log-only' : ''}`,
    showPrefix(quota.prefix),
  ];
}

function limitCells(limit: RateLimit): string[] {
  return [
    showLevel(limit.requestsPerSecond),
    showLevel(limit.bytesPerSecond, formatByteSize),
    showLevel(limit.watchesMax),
    limit.isLogOnly ? 'log-only' : 'enforce',
    `${limit.scope} ${showPrefix(limit.target)}`,
  ];
}
