/** Browser shim for the parts of `node:os` that simulated nodes use. */

/** Returns enough memory for every limit to have its largest value. */
export function totalmem(): number {
  return 16 * 1024 ** 3;
}
