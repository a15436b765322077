/** What the simulated nodes use of `node:os`. */

/** Returns enough memory for every limit to have its largest value. */
export function totalmem(): number {
  return 16 * 1024 ** 3;
}
