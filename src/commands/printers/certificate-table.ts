/** Prints certificates, one per row, with the days left until each expires. */

import type { CertificateInfo } from '../../../include/certificates.ts';
import { printJson } from '../../base/go-json.ts';
import { type Columns, drawRows } from './columns.ts';
import { quotedBlock } from './fields-printer.ts';
import type { Output } from './printer.ts';

/** The displayed fields of one certificate. */
export type CertificateRow = CertificateInfo & {
  /** The file that it was read from. */
  readonly file: string;
  readonly daysLeft: number;
};

const COLUMNS: Columns<CertificateRow> = {
  file: ({ file }) => file,
  name: ({ commonName }) => commonName,
  hosts: ({ hosts }) => hosts.join(', '),
  usages: ({ usages }) => usages.join(', '),
  issuer: ({ issuer }) => issuer,
  expires: ({ endsAtMs }) => dateTime(endsAtMs).slice(0, 10),
  'days left': ({ daysLeft }) => (daysLeft < 0 ? 'expired' : daysLeft),
};

/** Prints certificates: a table for `simple` and `table`, otherwise one object or block each. */
export function printCertificates(
  output: Output,
  format: 'simple' | 'table' | 'json' | 'fields',
  rows: readonly CertificateRow[],
): void {
  if (format === 'json') output(`${printJson(rows.map(membersOf))}\n`);
  else if (format === 'fields') output(rows.map(fieldsOf).join(''));
  else output(drawRows(COLUMNS, rows));
}

function membersOf({ startsAtMs, endsAtMs, commonName, ...row }: CertificateRow) {
  return { ...row, name: commonName, starts: dateTime(startsAtMs), expires: dateTime(endsAtMs) };
}

function fieldsOf(row: CertificateRow): string {
  return quotedBlock({
    File: row.file,
    Name: row.commonName,
    Host: row.hosts,
    Usage: row.usages,
    Issuer: row.issuer,
    SerialNumber: row.serialNumber,
    Starts: dateTime(row.startsAtMs),
    Expires: dateTime(row.endsAtMs),
    DaysLeft: row.daysLeft,
  });
}

function dateTime(timeMs: number): string {
  return `${new Date(timeMs).toISOString().slice(0, 19)}Z`;
}
