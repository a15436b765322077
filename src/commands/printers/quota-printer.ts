/** Prints usage reports, quotas and rate limits. */

import type { PrefixUsage, QuotaStatus, RateLimit, UsageReport } from '../../../include/kvstore.ts';
import { formatByteSize } from '../../base/byte-size.ts';
import type { Json } from '../../base/go-json.ts';
import { printable } from '../../base/printable.ts';
import { quotaStateOf } from '../../base/quotas.ts';
import { headerJson } from './json-parts.ts';
import type { Output, QuotaPrinter } from './printer.ts';
import type { drawTable } from './table.ts';

/** Creates the quota printer for the simple format, or with `drawTable` for the table format. */
export function createTextQuotaPrinter(
  output: Output,
  draw: typeof drawTable = drawColumns,
): QuotaPrinter {
  return {
    usage: (report) => output(drawUsage(report, draw)),
    quotaList: ({ quotas }) => {
      const headers = [
        'keys',
        'soft',
        'hard',
        'bytes',
        'soft',
        'hard',
        'exceeded',
        'state',
        'prefix',
      ];
      output(quotas.length === 0 ? 'No quotas\n' : draw(headers, quotas.map(quotaCells)));
    },
    rateLimitList: ({ rateLimits }) => {
      const headers = ['requests/s', 'bytes/s', 'watches', 'mode', 'applies to'];
      output(
        rateLimits.length === 0 ? 'No rate limits\n' : draw(headers, rateLimits.map(limitCells)),
      );
    },
    limitChanged: (_reply, what, target) => {
      const name =
        'user' in target
          ? `user ${printable(target.user)}`
          : `prefix ${showPrefix(Buffer.from(target.prefix))}`;
      output(`${what} for ${name}\n`);
    },
  };
}

/** Creates the quota printer for the JSON format. As elsewhere, keys and prefixes are base64. */
export function createJsonQuotaPrinter(print: (value: Json) => void): QuotaPrinter {
  return {
    usage: ({ total, prefixes, omittedCount, largest }) =>
      print({
        total: usageJson(total),
        prefixes: prefixes.map(usageJson),
        omitted: omittedCount,
        largest: largest.map(({ key, sizeBytes }) => ({ key, bytes: sizeBytes })),
      }),
    quotaList: (reply) => print({ header: headerJson(reply), quotas: reply.quotas.map(quotaJson) }),
    rateLimitList: (reply) =>
      print({ header: headerJson(reply), rate_limits: reply.rateLimits.map(limitJson) }),
    limitChanged: (reply) => print({ header: headerJson(reply) }),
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

function usageJson({ prefix, keys, liveBytes, historyBytes }: PrefixUsage): Json {
  return { prefix, keys, live_bytes: liveBytes, history_bytes: historyBytes };
}

function quotaJson(quota: QuotaStatus): Json {
  return {
    prefix: quota.prefix,
    state: quotaStateOf(quota),
    keys: { used: quota.usedKeys, soft: quota.softKeys, hard: quota.hardKeys },
    bytes: { used: quota.usedBytes, soft: quota.softBytes, hard: quota.hardBytes },
    exceeded: quota.exceededCount,
    log_only: quota.isLogOnly,
  };
}

function limitJson(limit: RateLimit): Json {
  return {
    [limit.scope]: limit.scope === 'user' ? limit.target.toString() : limit.target,
    requests_per_second: limit.requestsPerSecond,
    bytes_per_second: limit.bytesPerSecond,
    watches: limit.watchesMax,
    log_only: limit.isLogOnly,
  };
}
