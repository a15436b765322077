/**
 * A latency histogram with 64 buckets per power of two. A percentile of any size is accurate to
 * 1.6%, and recording takes a few nanoseconds.
 *
 * Limits: 1 µs to 2^31 µs (36 minutes); other values are counted in the first or last bucket.
 * Source: the idea of HdrHistogram (Tene).
 */

/** Base-2 logarithm of the number of buckets per power of two. */
const PRECISION_BITS = 6;
const PRECISION = 1 << PRECISION_BITS;
const VALUE_MICROS_MAX = 0x7fff_ffff;
const BUCKET_COUNT = bucketOf(VALUE_MICROS_MAX) + 1;

/** Counts of latencies. */
export type Histogram = {
  readonly buckets: Uint32Array;
  count: number;
};

/** Creates an empty histogram. */
export function createHistogram(): Histogram {
  return { buckets: new Uint32Array(BUCKET_COUNT), count: 0 };
}

/** Records one latency. */
export function record(histogram: Histogram, micros: number): void {
  const bounded = Math.min(Math.max(micros, 1), VALUE_MICROS_MAX) | 0;
  const bucket = bucketOf(bounded);
  histogram.buckets[bucket] = histogram.buckets[bucket]! + 1;
  histogram.count += 1;
}

/**
 * Returns the latency that `fraction` of the recorded values do not exceed, in microseconds.
 *
 * @returns 0 if nothing was recorded
 */
export function percentileMicros(histogram: Histogram, fraction: number): number {
  const wanted = Math.ceil(histogram.count * fraction);
  let seen = 0;
  for (let bucket = 0; bucket < BUCKET_COUNT; bucket += 1) {
    seen += histogram.buckets[bucket]!;
    if (seen >= wanted && seen > 0) return microsOf(bucket);
  }
  return 0;
}

/** Values below 64 have a bucket each. Larger ones use the six bits after the leading one. */
function bucketOf(micros: number): number {
  if (micros < PRECISION) return micros;
  const shift = 31 - Math.clz32(micros) - PRECISION_BITS;
  return (shift << PRECISION_BITS) + (micros >>> shift);
}

/** Returns the midpoint of a bucket. */
function microsOf(bucket: number): number {
  if (bucket < 2 * PRECISION) return bucket;
  const shift = (bucket >>> PRECISION_BITS) - 1;
  const mantissa = bucket - (shift << PRECISION_BITS);
  return (mantissa + 0.5) * 2 ** shift;
}
