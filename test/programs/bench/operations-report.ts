/** Formats the results of the part `operations`: all rows as text, then a summary in Markdown. */

import { align, headsOf, pair, type Results, short } from './columns.ts';
import { median, ratioOf } from './rounds.ts';
import type { SystemName } from './wires.ts';

/** The figures of one window, per operation. */
export type Window = {
  readonly wallMs: number;
  /** CPU time of the members and of a command, without the Go client's. */
  readonly cpuMs: number;
};

/** One operation at one size. */
export type OperationRow = {
  readonly name: string;
  readonly title: string;
  readonly isCommand: boolean;
  /** Lacks the systems that the row leaves out. */
  readonly windows: Results<readonly Window[]>;
};

/** The summary counts the rows where kvorum takes more than this multiple of the other's time. */
const FAR_BEHIND = 1.5;

/** Returns the table of all rows, the notes, and a summary for each system beside kvorum. */
export function operationsReport(
  systems: readonly SystemName[],
  rows: readonly OperationRow[],
  notes: readonly string[],
): string {
  const others = systems.includes('kvorum') ? systems.filter((name) => name !== 'kvorum') : [];
  const summaries = others.map((other) => summary(rows, other));
  return [`${fullTable(systems, rows)}${notes.join('\n')}\n`, ...summaries].join('\n');
}

function fullTable(systems: readonly SystemName[], rows: readonly OperationRow[]): string {
  const heads = headsOf(new Map(systems.map((name) => [name, 0]))).slice(1);
  const over = (title: string): string[] => heads.map((_, column) => (column === 0 ? title : ''));
  const lines = rows.map((row) => {
    const cells = (figure: keyof Window): string[] => {
      const results = new Map(systems.map((name) => [name, figuresOf(row, name, figure)]));
      return pair('', results, (figures) => figures, short).slice(1);
    };
    return [`${row.name}: ${row.title}`, ...cells('wallMs'), ...cells('cpuMs')];
  });
  return align([['', ...over('ms'), ...over('CPU ms')], ['', ...heads, ...heads], ...lines]);
}

function summary(all: readonly OperationRow[], other: SystemName): string {
  const ratioIn = (row: OperationRow, figure: keyof Window = 'wallMs'): number =>
    ratioOf(figuresOf(row, 'kvorum', figure), figuresOf(row, other, figure)).median;
  const rows = all.filter(({ windows }) => windows.has(other));
  const kinds = Map.groupBy(rows, ({ isCommand }) =>
    isCommand ? 'Commands' : 'Server operations',
  );
  const means = [...kinds].map(([kind, own]) => {
    const ratios = own.map((row) => ratioIn(row));
    const mean = Math.exp(ratios.reduce((sum, each) => sum + Math.log(each), 0) / ratios.length);
    const countAbove = (bound: number): number => ratios.filter((each) => each > bound).length;
    return [kind, ratios.length, mean.toFixed(2), countAbove(1), countAbove(FAR_BEHIND)];
  });
  const losses = rows
    .filter((row) => ratioIn(row) > 1)
    .sort((a, b) => ratioIn(b) - ratioIn(a))
    .map((row) => [
      row.title,
      ...(['kvorum', other] as const).map((name) => short(median(figuresOf(row, name, 'wallMs')))),
      ...[ratioIn(row), ratioIn(row, 'cpuMs')].map((ratio) => ratio.toFixed(2)),
    ]);
  const meanHeads = ['Rows', 'Geometric mean', 'Rows above 1', `Rows above ${FAR_BEHIND}`];
  const lossHeads = ['kvorum, ms', `${other}, ms`, 'Ratio', 'Ratio of CPU time'];
  return [
    markdown([`Ratio of kvorum's time to that of ${other}`, ...meanHeads], means),
    markdown([`Where ${other} is faster`, ...lossHeads], losses),
  ].join('\n');
}

function figuresOf({ windows }: OperationRow, name: SystemName, figure: keyof Window): number[] {
  return (windows.get(name) ?? []).map((window) => window[figure]);
}

function markdown(heads: readonly string[], rows: readonly (string | number)[][]): string {
  const line = (cells: readonly (string | number)[]): string => `| ${cells.join(' | ')} |\n`;
  return `${line(heads)}|${'---|'.repeat(heads.length)}\n${rows.map(line).join('')}`;
}
