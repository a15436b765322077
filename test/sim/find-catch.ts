/** Looks for a seed that catches a deliberate fault. */

import { DIRECTORY_MUTATIONS } from './directory-mutations.ts';
import { FITNESS_MUTATIONS } from './fitness-trials.ts';
import { MEMBERS_CHANGE, MEMBERSHIP_MUTATIONS } from './membership-mutations.ts';
import { MUTATIONS } from './mutations.ts';
import { LEASE_MUTATIONS } from './read-leases.ts';
import { runSeed, SimFailure } from './run.ts';
import { TREE_MUTATIONS } from './tree-mutations.ts';

/** Within so many seeds each deliberate fault must be caught. */
export const CATCH_SEEDS_MAX = 200;

/** A seed that caught a fault, and what it said. */
export type Catch = { readonly seed: number; readonly failure: SimFailure };

/**
 * Runs a deliberate fault until a seed catches it.
 *
 * @param seeds in this order
 * @returns undefined when none does
 */
export async function findCatch(name: string, seeds: Iterable<number>): Promise<Catch | undefined> {
  const staged =
    LEASE_MUTATIONS.get(name) ?? DIRECTORY_MUTATIONS.get(name) ?? FITNESS_MUTATIONS.get(name);
  const sabotage =
    MUTATIONS.get(name) ??
    TREE_MUTATIONS.get(name) ??
    MEMBERSHIP_MUTATIONS.get(name) ??
    staged?.sabotage;
  if (sabotage === undefined) throw new Error(`no deliberate fault is called ${name}`);
  const scenario = MEMBERSHIP_MUTATIONS.has(name) ? MEMBERS_CHANGE : staged?.scenario;
  const how = scenario === undefined ? {} : { scenario };
  for (const seed of seeds) {
    try {
      await runSeed(seed, { ...how, sabotage });
    } catch (error) {
      if (error instanceof SimFailure) return { seed, failure: error };
      throw error;
    }
  }
  return undefined;
}

/** What all deliberate faults are called. */
export const MUTATION_NAMES: readonly string[] = [
  ...MUTATIONS.keys(),
  ...TREE_MUTATIONS.keys(),
  ...MEMBERSHIP_MUTATIONS.keys(),
  ...LEASE_MUTATIONS.keys(),
  ...DIRECTORY_MUTATIONS.keys(),
  ...FITNESS_MUTATIONS.keys(),
];

/** All seeds that may be tried, ascending. */
export function allSeeds(): readonly number[] {
  return Array.from({ length: CATCH_SEEDS_MAX }, (_, at) => at + 1);
}
