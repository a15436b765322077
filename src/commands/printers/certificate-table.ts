/** Prints certificates, one per row, with the days left until each expires. */

import type { CertificateInfo } from '../../../include/certificates.ts';
import { printJson } from '../../base/go-json.ts';
import { goQuote } from './go-quote.ts';
import type { Output } from './printer.ts';
import { drawTable } from './table.ts';

/** The displayed fields of one certificate. */
export type CertificateRow = CertificateInfo & {
  /** The file that it was read from. */
  readonly file: string;
  readonly daysLeft: number;
};

const HEADERS = ['file', 'name', 'hosts', 'usages', 'issuer', 'expires', 'days left'];

/** Prints certificates: a table for `simple` and `table`, otherwise one object or block each. */
export function printCertificates(
  output: Output,
  format: 'simple' | 'table' | 'json' | 'fields',
  rows: readonly CertificateRow[],
): void {
  if (format === 'json') output(`${printJson(rows.map(membersOf))}\n`);
  else if (format === 'fields') for (const row of rows) printFields(output, row);
  else output(drawTable(HEADERS, rows.map(cells)));
}

function membersOf({ startsAtMs, endsAtMs, commonName, ...row }: CertificateRow) {
  return { ...row, name: commonName, starts: dateTime(startsAtMs), expires: dateTime(endsAtMs) };
}

function cells(row: CertificateRow): string[] {
  const { file, commonName, hosts, usages, issuer, endsAtMs, daysLeft } = row;
  const left = daysLeft < 0 ? 'expired' : String(daysLeft);
  const expires = dateTime(endsAtMs).slice(0, 10);
  return [file, commonName, hosts.join(', '), usages.join(', '), issuer, expires, left];
}

function printFields(output: Output, row: CertificateRow): void {
  const field = (name: string, value: string | number): void => {
    const text = typeof value === 'string' ? goQuote(Buffer.from(value)) : value;
    output(`"${name}" : ${text}\n`);
  };
  field('File', row.file);
  field('Name', row.commonName);
  for (const host of row.hosts) field('Host', host);
  for (const usage of row.usages) field('Usage', usage);
  field('Issuer', row.issuer);
  field('SerialNumber', row.serialNumber);
  field('Starts', dateTime(row.startsAtMs));
  field('Expires', dateTime(row.endsAtMs));
  field('DaysLeft', row.daysLeft);
  output('\n');
}

function dateTime(timeMs: number): string {
  return `${new Date(timeMs).toISOString().slice(0, 19)}Z`;
}
