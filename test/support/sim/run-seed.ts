/** Runs a seed of the simulator to its end, and reports its failure. */

import { messageOf } from '../../../src/base/errors.ts';
import { type Outcome, Run, type RunOptions } from '../../../src/sim/run.ts';
import { Counters, type Counts } from '../../../src/sim/world/counters.ts';
import { Violation } from '../../../src/sim/world/violation.ts';
import type { World } from '../../../src/sim/world/world.ts';

/** The failure of a run, with the trace that led to it. */
export class SimFailure extends Error {
  override readonly name = 'SimFailure';
  readonly seed: number;
  /** The number of events executed up to the failure. */
  readonly eventCount: number;
  /** The violated property. The text is the same for all runs that violate it. */
  readonly property: string;
  readonly #trace: string;

  constructor(seed: number, { trace, eventCount }: World, cause: unknown) {
    super(`seed ${seed}: ${messageOf(cause)}`, { cause });
    this.seed = seed;
    this.eventCount = eventCount;
    this.property = cause instanceof Violation ? cause.property : 'nothing breaks';
    this.#trace = trace.format();
  }

  /** The full report: trace, stack and message. */
  get report(): string {
    const where = this.cause instanceof Error ? this.cause.stack : '';
    return `${this.#trace}\n${where}\n${this.message}`;
  }
}

/**
 * Runs a seed.
 *
 * @throws SimFailure
 */
export async function runSeed(seed: number, options: RunOptions = {}): Promise<Outcome> {
  const run = new Run(seed, options);
  try {
    return await run.run();
  } catch (cause) {
    throw new SimFailure(seed, run.world, cause);
  } finally {
    run.cleanUp();
  }
}

/** Adds up the counts of several runs. */
export function sumOf(all: readonly Counts[]): Counts {
  const sum = new Counters();
  for (const counts of all) {
    for (const [name, count] of Object.entries(counts)) sum.add(name, count);
  }
  return sum.counts;
}
