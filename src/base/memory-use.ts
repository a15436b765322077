/** Measures the memory that this process and this thread use. */

import type { MetricSample } from '../../include/metrics.ts';
import { ballastBytes } from './ballast.ts';
import { statusBytes } from './proc-self.ts';

/**
 * Returns the process's resident memory without mapped files, which the kernel can drop. Outside
 * Linux, it includes them.
 */
export function anonymousBytes(): number {
  return statusBytes('RssAnon') ?? process.memoryUsage.rss();
}

/**
 * Returns the sizes of this thread's heap and buffers, labelled by kind. The ballast has its own
 * kind, but a block that was dropped counts as a buffer until the next full collection.
 */
export function threadMemorySamples(): MetricSample[] {
  const { heapTotal, heapUsed, external, arrayBuffers } = process.memoryUsage();
  const ballast = ballastBytes();
  return Object.entries({
    heapTotal,
    heapUsed,
    external: external - ballast,
    arrayBuffers: arrayBuffers - ballast,
    ballast,
  }).map(([kind, value]) => ({ labels: [['kind', kind]], value }));
}

/** Returns the kind of a `gc` performance entry, from a field that Node's type definitions omit. */
export function collectionKindOf(entry: object): number | undefined {
  if (!('detail' in entry)) return undefined;
  const { detail } = entry;
  if (typeof detail !== 'object' || detail === null || !('kind' in detail)) return undefined;
  return typeof detail.kind === 'number' ? detail.kind : undefined;
}
