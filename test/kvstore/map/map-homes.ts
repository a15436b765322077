/** The two StoreLocation implementations that the contract suites run against. */

import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { StoreLocation } from '../../../include/kvstore.ts';
import { createLmdbLocation } from '../../../src/kvstore/lmdb/store-directory.ts';
import { createMemoryLocation } from '../../../src/sim/disk/memory-base.ts';

/** The part of a test that registers cleanup. */
type Test = { readonly teardown: (run: () => Promise<void>) => void };

/** Creates a directory that is removed when the test ends. */
export async function temporaryDirectory(test: Test): Promise<string> {
  const path = await mkdtemp(join(tmpdir(), 'kvorum-store-'));
  test.teardown(() => rm(path, { recursive: true, force: true }));
  return path;
}

/** Each kind of store location, with its name and a function that creates an empty one. */
export const HOMES: readonly {
  readonly name: string;
  readonly create: (test: Test) => Promise<StoreLocation>;
}[] = [
  { name: 'lmdb', create: async (test) => createLmdbLocation(await temporaryDirectory(test)) },
  { name: 'memory', create: async () => createMemoryLocation() },
];
