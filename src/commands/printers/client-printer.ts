/** Prints reports on clients, as tables or as JSON. */

import type { ClientPart, ClientsReport } from '../../../include/clients.ts';
import { formatByteSize } from '../../base/byte-size.ts';
import { type Columns, clientTables, LOAD_LISTS } from '../../base/client-tables.ts';
import type { Json } from '../../base/go-json.ts';
import { printable } from '../../base/printable.ts';
import { type ClientPrinter, hexId, type Output, printLine } from './printer.ts';
import { drawFoldedTable } from './table.ts';

type Report = ClientsReport<Buffer>;

const TABLES = clientTables<Buffer>({
  key: printable,
  name: printable,
  member: hexId,
  bytes: formatByteSize,
});

/** The fields of a report that belong to each part. */
const FIELDS: Readonly<Record<ClientPart, readonly (keyof Report)[]>> = {
  load: LOAD_LISTS.map(([list]) => list),
  connections: ['connections', 'connectionCount'],
  watches: ['watches', 'watchCount'],
  slowRequests: ['slowRequests'],
  blocks: ['blocks'],
};

/** Creates the printer for the simple and table formats. */
export function createTextClientPrinter(output: Output): ClientPrinter {
  return {
    clients: (report, part) => output(drawPart(report, part)),
    clientControl: (_result, done) => printLine(output, printable(done)),
  };
}

/** Creates the printer for the JSON format. Keys are base64. */
export function createJsonClientPrinter(print: (value: Json) => void): ClientPrinter {
  return {
    clients: (report, part) => {
      const fields = Object.fromEntries(FIELDS[part].map((field) => [field, report[field]]));
      print({ ...fields, missing: report.missing });
    },
    clientControl: ({ disconnected, wasBlocked, missing }) =>
      print({ disconnected, wasBlocked, missing }),
  };
}

/** Draws the lists of load. @param columnsMax a wider table is split into several */
export function drawLoad(report: Report, columnsMax?: number): string {
  if (report.callers.length === 0) return 'No client load in the last few seconds\n';
  return LOAD_LISTS.map(
    ([list, title]) => `${title}\n${draw(TABLES[list], report[list], columnsMax)}`,
  ).join('');
}

function drawPart(report: Report, part: ClientPart): string {
  const { connections, watches, slowRequests, blocks } = report;
  switch (part) {
    case 'load':
      return drawLoad(report);
    case 'connections':
      return drawList('connections', TABLES.connections, connections, report.connectionCount);
    case 'watches':
      return drawList('watches', TABLES.watches, watches, report.watchCount);
    case 'slowRequests':
      return drawList('slow requests', TABLES.slowRequests, slowRequests);
    case 'blocks':
      return drawList('blocks', TABLES.blocks, blocks);
  }
}

function drawList<Row>(
  noun: string,
  columns: Columns<Row>,
  rows: readonly Row[],
  count = 0,
): string {
  if (rows.length === 0) return `No ${noun}\n`;
  const more = `${rows.length} of ${count} ${noun}; raise --limit or add a filter to see others\n`;
  return draw(columns, rows) + (count > rows.length ? more : '');
}

function draw<Row>(
  columns: Columns<Row>,
  rows: readonly Row[],
  columnsMax = Number.POSITIVE_INFINITY,
): string {
  const cells = rows.map((row) => Object.values(columns).map((cell) => cell(row)));
  return drawFoldedTable(Object.keys(columns), cells, columnsMax);
}
