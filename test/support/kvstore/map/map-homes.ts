/** The two StoreLocation implementations that the contract suites run against. */

import type { StoreLocation } from '../../../../include/kvstore.ts';
import { createLmdbLocation } from '../../../../src/kvstore/lmdb/store-directory.ts';
import { createMemoryLocation } from '../../../../src/sim/disk/memory-base.ts';
import { temporaryDirectory } from '../../temporary-directory.ts';

/** The part of a test that registers cleanup. */
type Test = { readonly teardown: (run: () => Promise<void>) => void };

/** Each kind of store location, with its name and a function that creates an empty one. */
export const HOMES: readonly {
  readonly name: string;
  readonly create: (test: Test) => Promise<StoreLocation>;
}[] = [
  { name: 'lmdb', create: async (test) => createLmdbLocation(temporaryDirectory(test)) },
  { name: 'memory', create: async () => createMemoryLocation() },
];
