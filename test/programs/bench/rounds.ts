/**
 * Interleaved rounds, and the ratios between systems that they give.
 *
 * A round has one window per system. The machine's speed drifts, so a ratio is taken within each
 * round. The system that comes last in a round gains about a tenth, so the order rotates.
 */

/** The probability that an interval misses the true median is at most this. */
const MISS_MAX = 0.05;

/** The median of the rounds' ratios, and its confidence interval if there are enough rounds. */
export type Ratio = { readonly median: number; readonly interval?: readonly [number, number] };

/** Returns the items in the order of a round. Each round starts one item later. */
export function inTurn<T>(items: Iterable<T>, round: number): T[] {
  const all = [...items];
  return all.map((_, place) => all.at((place + round) % all.length));
}

/** Returns the median, or NaN for no values. */
export function median(values: readonly number[]): number {
  const sorted = values.toSorted((a, b) => a - b);
  return (sorted[(sorted.length - 1) >> 1] + sorted[sorted.length >> 1]) / 2;
}

/**
 * Compares two systems' figures, round by round. The interval is that of the sign test, which
 * assumes no distribution. It needs six rounds, and then spans all six ratios.
 */
export function ratioOf(ours: readonly number[], theirs: readonly number[]): Ratio {
  const ratios = ours.map((figure, round) => figure / theirs[round]).sort((a, b) => a - b);
  const count = ratios.length;
  let interval: Ratio['interval'];
  // Each ratio is below the true median with probability 1/2, so their number is binomial.
  let exactly = 0.5 ** count;
  let atMost = exactly;
  for (let outside = 0; 2 * atMost <= MISS_MAX; outside += 1) {
    interval = [ratios[outside], ratios[count - 1 - outside]];
    exactly *= (count - outside) / (outside + 1);
    atMost += exactly;
  }
  return { median: median(ratios), interval };
}
