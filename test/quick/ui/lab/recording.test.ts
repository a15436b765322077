/** The laboratory's recording of a run. */

import t from 'tap';
import type { LabSnapshot } from '../../../../include/laboratory.ts';
import { MOMENTS_MAX, Recording } from '../../../../src/ui/lab/recording.ts';

function momentAt(atMs: number, step = atMs): LabSnapshot {
  const nothing = { members: [], messages: [], frozen: [], cut: [], notes: [] };
  return { step, atMs, hash: '', ...nothing };
}

t.test('a recording is bounded and keeps its first and last moments', async (t) => {
  const film = new Recording();
  const length = 5 * MOMENTS_MAX;
  for (let atMs = 0; atMs < length; atMs += 1) film.add([momentAt(atMs)]);
  t.ok(film.moments.length <= MOMENTS_MAX);
  t.ok(film.moments.length > MOMENTS_MAX / 3);
  t.equal(film.moments[0]?.atMs, 0);
  t.equal(film.last?.atMs, length - 1);
  const times = film.moments.map(({ atMs }) => atMs);
  t.strictSame(
    times,
    times.toSorted((one, other) => one - other),
  );
});

t.test('slotAt finds the last moment at or before a time', async (t) => {
  const film = new Recording();
  film.add([momentAt(10), momentAt(20), momentAt(20, 21), momentAt(30)]);
  for (const [atMs, slot] of [
    [0, 0],
    [10, 0],
    [19, 0],
    [20, 2],
    [29, 2],
    [99, 3],
  ] as const) {
    t.equal(film.slotAt(atMs), slot, `${atMs}`);
  }
});

t.test("a step's later moment replaces the earlier one, and keeps its notes", async (t) => {
  const film = new Recording();
  film.add([{ ...momentAt(10), notes: ['before'] }]);
  film.add([{ ...momentAt(10), frozen: [1], notes: ['after'] }]);
  t.strictSame(film.moments, [{ ...momentAt(10), frozen: [1], notes: ['before', 'after'] }]);
});
