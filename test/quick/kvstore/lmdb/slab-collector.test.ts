/** The writer thread frees the slabs that its node has dropped, and otherwise does not collect. */

import t from 'tap';
import { dropMemory } from '../../../../src/base/droppable-memory.ts';
import {
  COLLECTION_BYTES_MIN,
  COLLECTION_MS,
  createSlabCollector,
} from '../../../../src/kvstore/lmdb/slab-collector.ts';
import { SlabPool } from '../../../../src/kvstore/map/slab-pool.ts';
import { Records } from '../../../../src/kvstore/map/slabs.ts';
import { ManualClock } from '../../../support/rpc/manual-clock.ts';

/** Returns a function that makes one flush per second, and returns the collections meanwhile. */
function create() {
  const clock = new ManualClock();
  const pool = new SlabPool();
  let count = 0;
  const onFlush = createSlabCollector(clock, () => {
    count += 1;
  });
  return (sizeBytes: number, seconds: number): number => {
    count = 0;
    for (let left = seconds; left > 0; left -= 1) {
      const records = new Records(pool);
      records.add(0, Buffer.from('key'), Buffer.alloc(sizeBytes));
      onFlush(records.share());
      records.clear();
      clock.advance(1_000);
    }
    return count;
  };
}

const PERIOD_SECONDS = COLLECTION_MS / 1_000;

t.test('a steady load causes no collection, and its end causes one', async (t) => {
  const flush = create();
  flush(COLLECTION_BYTES_MIN, PERIOD_SECONDS);
  t.equal(flush(COLLECTION_BYTES_MIN, 140), 0);
  t.equal(flush(100, 4 * PERIOD_SECONDS), 1);
});

t.test('a collection follows when the pool is dropped under load', async (t) => {
  const flush = create();
  flush(COLLECTION_BYTES_MIN, 2 * PERIOD_SECONDS);
  dropMemory();
  t.equal(flush(COLLECTION_BYTES_MIN, 3 * PERIOD_SECONDS), 1);
});

t.test('a collection follows when the pool shrinks to a lower load', async (t) => {
  const flush = create();
  flush(2 * COLLECTION_BYTES_MIN, 2 * PERIOD_SECONDS);
  t.equal(flush(COLLECTION_BYTES_MIN, 140), 1);
});
