/** Reading entries again from a WAL that is open. */

import t from 'tap';
import { WAL_BLOCK_BYTES } from '../../../../include/node.ts';
import { createRandom } from '../../../../src/base/random.ts';
import {
  createDisk,
  entries,
  hardState,
  INITIAL,
  openLog,
  show,
} from '../../../support/node/wal/log-fixture.ts';

/** A span has four blocks. */
const OPTIONS = { segmentBytes: 256 * WAL_BLOCK_BYTES };

function read(disk, wal, from) {
  const results = [];
  wal.read(from, (result) => results.push(result));
  disk.finishAll();
  return results[0];
}

function readAll(disk, wal) {
  const all = [];
  while (wal.baseIndex + all.length < wal.lastIndex) {
    all.push(...read(disk, wal, wal.baseIndex + all.length + 1));
  }
  return all;
}

t.test('reads return the last version of each entry, whatever came before', async (t) => {
  for (let seed = 1; seed <= 6; seed += 1) {
    const { below } = createRandom(seed);
    const disk = createDisk();
    let { wal } = openLog(disk, OPTIONS);
    let model = [];
    let term = 1;
    for (let step = 1; step <= 600; step += 1) {
      const choice = below(100);
      if (choice < 1) {
        wal.saveSnapshot({ ...INITIAL, index: wal.lastIndex + below(5), term });
        model = [];
      } else if (choice < 3 && model.length > 0) {
        const { index, term } = model.splice(0, 1 + below(model.length)).at(-1);
        wal.markCompacted({ ...INITIAL, index, term });
      } else if (choice < 4) {
        disk.finishAll();
        disk.crashProcess();
        ({ wal } = openLog(disk, OPTIONS));
      } else {
        const overwritten = choice < 15 ? below(Math.min(model.length, 30) + 1) : 0;
        if (overwritten > 0) term += 1;
        model.length -= overwritten;
        const first = wal.lastIndex + 1 - overwritten;
        const added = entries(first, 1 + below(4), term, below(3_000));
        model.push(...added);
        wal.append(hardState(term), added, true);
      }
      if (below(2) === 0) disk.finishAll();
      if (step % 100 !== 0) continue;
      disk.finishAll();
      t.strictSame(show(readAll(disk, wal)), show(model), `seed ${seed}, step ${step}`);
    }
  }
});

/** Entries 1 to 1,000, one per block, in four segments. */
function grown() {
  const disk = createDisk();
  const { wal } = openLog(disk, OPTIONS);
  for (const entry of entries(1, 1_000, 1, 100)) {
    wal.append(hardState(1), [entry], true);
    disk.finishAll();
  }
  return { disk, wal };
}

t.test('a corrupt, short or missing segment fails the read', async (t) => {
  const { disk, wal } = grown();
  const [path] = disk.paths();
  const intact = disk.contentOf(path);
  const flipped = (offset) => Buffer.from(intact.with(offset, intact[offset] ^ 1));
  disk.replace(path, flipped(2 * WAL_BLOCK_BYTES + 100));
  t.match(read(disk, wal, 1).message, /the checksum of group 2 does not match/);
  t.equal(read(disk, wal, 5)[0].index, 5, 'the next span is intact');
  disk.replace(path, flipped(2 * WAL_BLOCK_BYTES + 10));
  t.match(read(disk, wal, 1).message, /a group header is invalid/);
  disk.replace(path, intact.subarray(0, 3 * WAL_BLOCK_BYTES));
  t.type(read(disk, wal, 1), Error);
  disk.lose(path);
  t.type(read(disk, wal, 1), Error);
});

t.test('a read that a compaction overtakes is no error', async (t) => {
  const { disk, wal } = grown();
  wal.read(1, (result) => t.strictSame(result, []));
  wal.markCompacted({ ...INITIAL, index: 900, term: 1 });
  disk.finishAll();
  t.equal(t.count, 1);
});

t.test('the size on disk counts the padding of each group', async (t) => {
  const { wal } = grown();
  t.equal(wal.startWithin(0), 1_000);
  t.ok(Math.abs(wal.startWithin(100 * WAL_BLOCK_BYTES) - 900) <= 4);
  t.equal(wal.startWithin(1_000 * WAL_BLOCK_BYTES), 0);
});
