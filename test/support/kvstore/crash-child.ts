/**
 * The process that crash.test.ts kills. It applies seeded entries to an LMDB store as fast as it
 * can, and prints each applied index that becomes durable on its own line. Arguments: directory,
 * seed.
 */

import { writeSync } from 'node:fs';
import { createLmdbLocation } from '../../../src/kvstore/lmdb/store-directory.ts';
import { openStore } from '../../../src/kvstore/store.ts';
import { applyEntry, CRASH_LIMITS, FLUSH_ENTRIES } from './crash-entries.ts';

const [directory = '', seed = '0'] = process.argv.slice(2);
const store = await openStore(createLmdbLocation(directory), CRASH_LIMITS);
writeSync(1, `${store.durableApplied()}\n`);
for (;;) {
  for (let count = 0; count < FLUSH_ENTRIES; count += 1) applyEntry(store, Number(seed));
  store.compactStep();
  await store.flush();
  writeSync(1, `${store.durableApplied()}\n`);
}
