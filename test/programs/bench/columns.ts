/** Formats table columns: kvorum, then each other system with kvorum's ratio to it. */

import { median, ratioOf } from './rounds.ts';
import type { SystemName } from './wires.ts';

/** Shown in place of a figure that was not measured. */
export const NONE = '-';

/** A single measurement, or one per round. A table shows the median of the rounds. */
export type Figure = number | readonly number[];

/** One result per system. */
export type Results<T> = ReadonlyMap<SystemName, T>;

/** Returns all systems other than kvorum, including a baseline. */
export function etcdsOf(results: Results<unknown>): SystemName[] {
  return [...results.keys()].filter((name) => name !== 'kvorum');
}

/** Returns the header for the rows that `pair` builds from these results. */
export function headsOf(results: Results<unknown> = new Map()): string[] {
  return ['', 'kvorum', ...etcdsOf(results).flatMap((name) => [name, 'ratio'])];
}

/** Builds a row: kvorum's figure, then each other system's figure and the ratio. */
export function pair<T>(
  label: string,
  results: Results<T>,
  value: (result: T) => Figure,
  text: (value: number) => string,
): string[] {
  const own = results.get('kvorum');
  const ours = own === undefined ? Number.NaN : value(own);
  const theirs = etcdsOf(results).map((name) => value(results.get(name)!));
  const shown = (figure: Figure): string => text(median([figure].flat()));
  return [label, shown(ours), ...theirs.flatMap((each) => [shown(each), ratio(ours, each)])];
}

/** Pads each column to its widest cell. The first is left-aligned, the others right-aligned. */
export function align(rows: readonly (readonly string[])[]): string {
  const widths = rows[rows.length - 1]!.map((_, column) =>
    Math.max(...rows.map((row) => row[column]!.length)),
  );
  const lines = rows.map((row) =>
    row
      .map((text, column) =>
        column === 0 ? text.padEnd(widths[0]!) : text.padStart(widths[column]!),
      )
      .join('  ')
      .trimEnd(),
  );
  return `${lines.join('\n')}\n`;
}

/** Formats a number without decimals. */
export function whole(value: number): string {
  return Number.isNaN(value) ? NONE : Math.round(value).toLocaleString('en');
}

/** Formats a number with about three significant digits. */
export function short(value: number): string {
  if (Number.isNaN(value)) return NONE;
  return value >= 100 ? whole(value) : value.toPrecision(value < 1 ? 2 : 3);
}

/** Formats `ours / theirs`, with its 95 % confidence interval if there are enough rounds. */
export function ratio(ours: Figure, theirs: Figure): string {
  const { median: middle, interval } = ratioOf([ours].flat(), [theirs].flat());
  if (!Number.isFinite(middle)) return NONE;
  const range = interval?.map((bound) => bound.toFixed(2)).join('-');
  return `${middle.toFixed(2)}${range === undefined ? '' : ` (${range})`}`;
}
