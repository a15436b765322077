/**
 * Human-readable sizes as etcdctl prints them: decimal SI units, with one decimal place below ten
 * (`20 kB`, `2.5 MB`).
 */

const UNITS = ['B', 'kB', 'MB', 'GB', 'TB', 'PB', 'EB'];

/**
 * Formats a size in human-readable units.
 *
 * @param sizeBytes 0 or more
 */
export function formatByteSize(sizeBytes: number): string {
  if (sizeBytes < 10) return `${sizeBytes} B`;

  let exponent = 0;
  let unitBytes = 1;
  while (exponent + 1 < UNITS.length && sizeBytes >= unitBytes * 1_000) {
    exponent += 1;
    unitBytes *= 1_000;
  }
  const tenths = Math.floor((sizeBytes / unitBytes) * 10 + 0.5);
  const figures = tenths < 100 ? (tenths / 10).toFixed(1) : String(roundHalfToEven(tenths));
  return `${figures} ${UNITS[exponent]}`;
}

/** Rounds tenths to an integer as Go's %.0f does: 20.5 to 20, 21.5 to 22. */
function roundHalfToEven(tenths: number): number {
  const whole = Math.floor(tenths / 10);
  const rest = tenths - whole * 10;
  if (rest === 5) return whole + (whole % 2);
  return rest < 5 ? whole : whole + 1;
}

/** The prefixes of the units in settings, in ascending powers of 1000 or 1024. */
export const SIZE_PREFIXES: readonly string[] = ['', 'K', 'M', 'G', 'T'];

/** Formats a size without rounding, in the largest unit that divides it: `64GiB`, `100MB`. */
export function formatExactByteSize(sizeBytes: number): string {
  for (let power = SIZE_PREFIXES.length - 1; power > 0 && sizeBytes > 0; power -= 1) {
    if (sizeBytes % 1024 ** power === 0)
      return `${sizeBytes / 1024 ** power}${SIZE_PREFIXES[power]}iB`;
    if (sizeBytes % 1000 ** power === 0)
      return `${sizeBytes / 1000 ** power}${SIZE_PREFIXES[power]}B`;
  }
  return String(sizeBytes);
}
