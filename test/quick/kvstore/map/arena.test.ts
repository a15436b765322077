/** The scratch buffer for encoding records: how long a piece is valid, and what is reused. */

import t from 'tap';
import { Arena, SHORT_SLOTS } from '../../../../src/kvstore/map/arena.ts';

const ROOM = { capacityBytes: 1_000 };

/** A piece that is filled with a byte. */
function take(arena: Arena, sizeBytes: number, fill: number): Buffer {
  arena.reserve(sizeBytes);
  return arena.piece().fill(fill);
}

t.test('a piece stays intact until the buffer wraps around', async (t) => {
  const arena = new Arena(ROOM);
  const pieces = [1, 2, 3, 4].map((fill) => take(arena, 250, fill));
  t.strictSame(
    pieces.map((piece) => piece.every((byte) => byte === piece[0]) && piece[0]),
    [1, 2, 3, 4],
  );
});

t.test('a large piece gets its own allocation', async (t) => {
  const arena = new Arena(ROOM);
  const first = take(arena, 5_000, 1);
  take(arena, 5_000, 2);
  t.equal(first[4_999], 1);
});

t.test('with keepsLarge, large pieces reuse one allocation', async (t) => {
  const arena = new Arena({ ...ROOM, keepsLarge: true });
  const memories = new Set<unknown>();
  for (const sizeBytes of [9_000, 400, 8_000, 9_000, 251]) {
    const piece = take(arena, sizeBytes, 1);
    t.equal(piece.length, sizeBytes);
    memories.add(piece.buffer);
  }
  t.equal(memories.size, 1);
});

t.test('with reusesShort, recent pieces of any size stay intact', async (t) => {
  const arena = new Arena({ capacityBytes: 2_000, reusesShort: true });
  const taken = [];
  for (let count = 0; count < 3_000; count += 1) {
    const expected = Buffer.alloc((count * 7) % 200, count);
    expected.copy(arena.bytes, arena.reserve(expected.length));
    taken.push([arena.piece(), expected]);
    if (!taken.slice(-SHORT_SLOTS).every(([a, b]) => a.equals(b))) t.fail(`piece ${count}`);
  }
  const reused = new Set(Array.from({ length: 100 }, () => take(arena, 8, 0)));
  t.equal(reused.size, SHORT_SLOTS);
});
