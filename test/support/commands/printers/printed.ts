/** Captures printer output, and defines shared response parts as etcdctl 3.4.23 prints them. */

import { createFieldsPrinter } from '../../../../src/commands/printers/fields-printer.ts';
import { createJsonPrinter } from '../../../../src/commands/printers/json-printer.ts';
import type { PairStyle, Printer } from '../../../../src/commands/printers/printer.ts';
import { createSimplePrinter } from '../../../../src/commands/printers/simple-printer.ts';
import { createTablePrinter } from '../../../../src/commands/printers/table-printer.ts';
import { headerOf } from '../../client/fake-node.ts';

/** The header of every answer, and how it is printed. */
export const header = { ...headerOf(0x2bc2, 10), term: 2 };
export const HEADER_JSON =
  '{"cluster_id":9151734699010623715,"member_id":11202,"revision":10,"raft_term":2}';
export const HEADER_FIELDS =
  '"ClusterID" : 9151734699010623715\n"MemberID" : 11202\n"Revision" : 10\n"RaftTerm" : 2\n';

/** How pairs are printed without flags. */
export const STYLE: PairStyle = { hex: false, keysOnly: false, valuesOnly: false };

/** What a printer prints. */
export function printed(
  print: (printer: Printer) => void,
  format: 'simple' | 'fields' | 'json' | 'table',
) {
  let text = '';
  const output = (chunk: string | Buffer): void => {
    text += chunk.toString();
  };
  const printers = {
    simple: () => createSimplePrinter(output, (chunk) => output(`stderr ${chunk}`)),
    fields: () => createFieldsPrinter(output),
    json: () => createJsonPrinter(output),
    table: () => createTablePrinter(output),
  };
  print(printers[format]());
  return text;
}
