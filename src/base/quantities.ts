/**
 * Parses counts, sizes, durations, times and lists as people type them, and as kvorum prints them.
 * Flags, variables, settings and the web UI all use these parsers. Each returns undefined for text
 * that it cannot parse.
 */

import { SIZE_PREFIXES } from './byte-size.ts';
import { DURATION_MS_MAX, parseSignedGoDuration } from './go-duration.ts';

/** What each parser accepts, as a phrase that follows "expected". */
export const COUNT_FORM = 'a whole number such as 500, 1,000 or 10k';
/** See COUNT_FORM. */
export const SIZE_FORM = 'a size such as 4096, 100MB or 2GiB';
/** See COUNT_FORM. */
export const DURATION_FORM = 'a duration such as 500ms, 5m or 1d, up to 24d';
/** See COUNT_FORM. */
export const TIME_FORM =
  'a time with its zone, such as 2030-01-31T14:05:00Z, a date in UTC, or an age such as 15m or 2d';

/** A number whose thousands are separated. A decimal comma, as in 1,5 or 0,100, is not. */
const GROUPED = /(?<![\d.,])[1-9]\d{0,2}(?:,\d{3})+(?![\d,])/g;

/** A small `m` is missing, because it would read as minutes. */
const EXPONENTS: Readonly<Record<string, string>> = { k: 'e3', K: 'e3', M: 'e6', G: 'e9' };

/** RFC 3339, or only its date. A time needs its zone, because servers may be in different ones. */
const TIME = /^(\d{4}-\d\d-\d\d)([T ]\d\d:\d\d(:\d\d(\.\d+)?)?(Z|[+-]\d\d:\d\d))?$/;

/** Parses a whole number such as `1000`, `1,000`, `1.5k` or `1e6`. It may have a sign. */
export function parseCount(text: string): number | undefined {
  const match = /^([+-]?\d+)(?:(\.\d+)?(?: ?([kKMG])|(e\d+)))?$/.exec(ungroup(text));
  if (match === null) return undefined;
  const [, whole, fraction = '', suffix = '', exponent = EXPONENTS[suffix] ?? ''] = match;
  const count = Number(`${whole}${fraction}${exponent}`);
  return Number.isSafeInteger(count) ? count : undefined;
}

/**
 * Parses a size such as `1048576`, `100MB`, `1.5 GiB` or `8Gi`, in any case, into whole bytes. As
 * in Kubernetes, a unit with an `i` is a power of 1024, and any other is a power of 1000.
 */
export function parseByteSize(text: string): number | undefined {
  const pattern = /^(?:(\d+)(?: ?B)?|(\d+(?:\.\d+)?) ?([KMGT])(I?)B?)$/;
  const match = pattern.exec(ungroup(text).toUpperCase());
  if (match === null) return undefined;
  const [, bare, count = bare, prefix = '', binary] = match;
  const bytes = Math.round(Number(count) * (binary ? 1024 : 1000) ** SIZE_PREFIXES.indexOf(prefix));
  return Number.isSafeInteger(bytes) ? bytes : undefined;
}

/**
 * Parses a duration such as `1m30s`, `1.5 s`, `3 min` or `2d` into fractional milliseconds.
 *
 * @param maxMs only a duration that is never the delay of a timer may exceed the default
 */
export function parseDuration(text: string, maxMs: number = DURATION_MS_MAX): number | undefined {
  if (/^0+$/.test(text)) return 0;
  const inGoUnits = ungroup(text)
    .replace(/(?<=\d) (?=[^\d.])|(?<=[a-z]) (?=\d)/g, '')
    .replace(/min/, 'm')
    .replace(/(\d*\.?\d+)d(?:ays?)?/, (_, days: string) => `${Number(days) * 24}h`);
  try {
    const ms = parseSignedGoDuration(inGoUnits);
    return ms >= 0 && ms <= maxMs ? ms : undefined;
  } catch {
    return undefined;
  }
}

/** Parses a whole number of a unit of time: a bare number, or a duration. */
export function parseTimeIn(unitMs: number, text: string): number | undefined {
  if (/^[+-]?[\d,]+$/.test(text)) return parseCount(text);
  const count = Math.round(parseDuration(text, Infinity) ?? Number.NaN) / unitMs;
  return Number.isSafeInteger(count) && count > 0 ? count : undefined;
}

/** Parses a time, a date (its start in UTC) or an age such as `2 days ago` into Unix ms. */
export function parseTime(text: string, nowMs: number): number | undefined {
  const day = TIME.exec(text)?.[1];
  if (day === undefined) {
    const ageMs = parseDuration(text.replace(/ ago$/, ''), nowMs);
    return ageMs === undefined ? undefined : nowMs - ageMs;
  }
  const timeMs = Date.parse(text);
  // Date.parse turns 30 February into a day in March.
  return !Number.isNaN(timeMs) && new Date(day).toISOString().startsWith(day) ? timeMs : undefined;
}

function ungroup(text: string): string {
  return text.replace(GROUPED, (number) => number.replaceAll(',', ''));
}

/** Splits a comma-separated list. Spaces around an item are dropped, and so are empty items. */
export function splitList(text: string): string[] {
  return text.split(',').flatMap((item) => item.trim() || []);
}
