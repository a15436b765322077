/**
 * Generates the tables of the protocol pages. Their prose is written by hand, and a line such as
 * `<!-- generated: LEASE_GRANT reply -->` names the table that follows it.
 */

import { resolve } from 'node:path';
import * as kvstore from '../../include/kvstore.ts';
import * as rpc from '../../include/rpc.ts';
import { INTERNAL_COMMANDS } from '../../src/rpc/codecs/command.ts';
import { REDIRECT } from '../../src/rpc/codecs/connection.ts';
import type { Codec } from '../../src/rpc/codecs/fields.ts';
import { CLUSTER_IDS, EVIDENCE, INTRODUCTION, TENURE } from '../../src/rpc/codecs/introduction.ts';
import { REPORTS } from '../../src/rpc/codecs/report.ts';
import { REQUEST_TYPES, REQUESTS } from '../../src/rpc/codecs/request-table.ts';
import { SNAPSHOT_BEGIN, SNAPSHOT_TOTALS } from '../../src/rpc/codecs/snapshot.ts';
import { table } from './markdown.ts';

/** The paths of the pages. */
export const PROTOCOL_PAGES: readonly string[] = ['protocol.md', 'peer-protocol.md'].map((name) =>
  resolve(import.meta.dirname, '../../docs/internals', name),
);

const CONFIGURATION_LINK = '[configuration](peer-protocol.md#configuration)';

/** Returns a frame type's name as the pages spell it, such as LEASE_GRANT. */
function nameOf(type: number): string {
  const [name] = Object.entries(rpc.FrameType).find(([, value]) => value === type)!;
  return name.replace(/\B[A-Z]/g, '_$&').toUpperCase();
}

function fieldTables(): Map<string, string> {
  const tables = new Map<string, string>();
  const add = (name: string, { rows = [] }: Pick<Codec<never>, 'rows'> = {}): void => {
    const linked = rows.map((row) =>
      row[1] === 'configuration' ? row.with(1, CONFIGURATION_LINK) : row,
    );
    if (rows.length > 0) tables.set(name, table(['Type', 'Field', 'Description'], linked));
  };
  for (const type of REQUEST_TYPES) {
    const { request, reply } = REQUESTS[type];
    if (request !== undefined && 'rows' in request) add(nameOf(type), request);
    add(`${nameOf(type)} reply`, reply);
  }
  for (const [type, codec] of Object.entries({ ...INTERNAL_COMMANDS, ...REPORTS })) {
    add(nameOf(Number(type)), codec);
  }
  add('REDIRECT', REDIRECT);
  add('INTRODUCE', INTRODUCTION);
  add('INTRODUCE evidence', EVIDENCE);
  add('INTRODUCE cluster ids', CLUSTER_IDS);
  add('INTRODUCE tenure', TENURE);
  add('SNAPSHOT_BEGIN', SNAPSHOT_BEGIN);
  add('SNAPSHOT_END', SNAPSHOT_TOTALS);
  return tables;
}

function requestTable(): string {
  const rows = REQUEST_TYPES.map((type) => {
    const { admission, servedBy, retry, permission } = REQUESTS[type];
    const link = `[${nameOf(type)}](#${nameOf(type).toLowerCase()})`;
    return [
      `0x${type.toString(16)}`,
      link,
      admission === 'write' ? 'yes' : 'no',
      servedBy === 'leader' ? 'leader' : 'any node',
      retry,
      permission,
    ];
  });
  return table(['Type', 'Request', 'Write', 'Served by', 'Retry', 'Permission'], rows);
}

/** The tables that the pages must contain, by name. */
export const PROTOCOL_TABLES: ReadonlyMap<string, string> = new Map([
  ...fieldTables(),
  ['requests', requestTable()],
]);

/** Fills in the value of each limit. The page chooses the limits and describes their effect. */
function withLimitValues(rows: string): string {
  const constants: Readonly<Record<string, unknown>> = { ...rpc, ...kvstore };
  return rows.replace(/^\| ([A-Z\d_]+) \|[^|]*/gm, (_row, name: string) => {
    if (typeof constants[name] !== 'number') throw new Error(`include/ has no limit ${name}`);
    return `| ${name} | ${constants[name]} `;
  });
}

/** Returns a page with its generated tables brought up to date. */
export function withProtocolTables(page: string): string {
  return page.replace(
    /^(<!-- generated: (.+) -->)\n(?:\n((?:\|.*\n)+))?/gm,
    (_block, marker: string, name: string, rows: string = '') => {
      const text =
        name === 'limit values' ? withLimitValues(rows.trimEnd()) : PROTOCOL_TABLES.get(name);
      if (text === undefined) throw new Error(`no protocol table is named "${name}"`);
      return `${marker}\n\n${text}\n`;
    },
  );
}
