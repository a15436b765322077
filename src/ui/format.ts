/** Formats numbers, times and lists for display. */

const UNITS = ['B', 'KiB', 'MiB', 'GiB', 'TiB'];

/** Formats a size: `1.5 GiB`. */
export function showBytes(bytes: number): string {
  const power = Math.min(UNITS.length - 1, Math.floor(Math.log2(Math.max(bytes, 1)) / 10));
  const value = bytes / 1024 ** power;
  return `${value < 10 && power > 0 ? value.toFixed(1) : Math.round(value)} ${UNITS[power]}`;
}

/** Formats a duration: `0.42 ms`, `12 ms` or `1.5 s`. */
export function showSeconds(seconds: number): string {
  const ms = seconds * 1_000;
  if (ms >= 1_000) return `${seconds.toFixed(1)} s`;
  return ms >= 10 || ms === 0 ? `${Math.round(ms)} ms` : `${ms.toFixed(2)} ms`;
}

/** Formats a number: `12,345` or `0.3`. */
export function showNumber(value: number): string {
  return value > 0 && value < 10 && !Number.isInteger(value)
    ? value.toFixed(1)
    : Math.round(value).toLocaleString('en');
}

/** Formats seconds since 1970 as a local time: `14:03:10`. */
export function showTime(seconds: number): string {
  return new Date(seconds * 1_000).toLocaleTimeString('en-GB');
}

/** Formats Unix milliseconds as a local date and time: `31 Jan 2030, 14:03:10`. */
export function showDateTime(timeMs: number): string {
  return new Date(timeMs).toLocaleString('en-GB', { dateStyle: 'medium', timeStyle: 'medium' });
}

/** Joins names: `a`, `a and b` or `a, b and c`. */
export function list(names: readonly string[]): string {
  return names.length < 2 ? names.join() : `${names.slice(0, -1).join(', ')} and ${names.at(-1)}`;
}

/** Formats an age: `3 min ago`. Both times must be from the same clock. */
export function showAge(atMs: number, nowMs: number): string {
  const seconds = Math.max(0, nowMs - atMs) / 1_000;
  const [size, unit] = AGES.find(([size]) => seconds >= 2 * size) ?? AGES.at(-1)!;
  return `${Math.round(seconds / size)} ${unit} ago`;
}

const AGES: readonly (readonly [seconds: number, unit: string])[] = [
  [86_400, 'days'],
  [3_600, 'h'],
  [60, 'min'],
  [1, 's'],
];

/** Formats milliseconds since 1970 as a local date and time: `23 Dec, 14:03:10`. */
export function showMoment(atMs: number): string {
  const day = new Date(atMs).toLocaleDateString('en-GB', { day: 'numeric', month: 'short' });
  return `${day}, ${showTime(atMs / 1_000)}`;
}

/** Shortens a text to a maximum length, and marks the cut. */
export function truncate(text: string, lengthMax: number): string {
  return text.length > lengthMax ? `${text.slice(0, lengthMax)}…` : text;
}

/** Formats a count with its noun: `1 key` or `12,345 keys`. */
export function showCount(count: number, noun: string): string {
  return `${showNumber(count)} ${noun}${count === 1 ? '' : 's'}`;
}
