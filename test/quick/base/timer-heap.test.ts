import t from 'tap';
import { createRandom, generateSeed } from '../../../src/base/random.ts';
import { type HeapTimer, NO_SLOT, TimerHeap } from '../../../src/base/timer-heap.ts';

function timer(ringMs: number): HeapTimer {
  return { firesAt: ringMs, slot: NO_SLOT };
}

t.test('the earliest timer is first after any additions and removals', async (t) => {
  const seed = generateSeed();
  t.comment(`seed ${seed}`);
  const random = createRandom(seed);
  const heap = new TimerHeap<HeapTimer>();
  const twin = new Set<HeapTimer>();
  const earliest = (): number => Math.min(...[...twin].map(({ firesAt }) => firesAt));
  for (let step = 0; step < 5_000; step += 1) {
    if (twin.size === 0 || random.below(5) < 3) {
      const added = timer(random.below(200));
      heap.add(added);
      twin.add(added);
    } else {
      const taken = [...twin][random.below(twin.size)] ?? timer(0);
      heap.remove(taken);
      twin.delete(taken);
    }
    if (heap.count !== twin.size) t.fail(`${heap.count} timers, expected ${twin.size}`);
    if (twin.size > 0 && heap.peek()?.firesAt !== earliest())
      t.fail('the earliest timer is not first');
    if (twin.size > 100)
      for (const each of [...twin].slice(0, 80)) {
        heap.remove(each);
        twin.delete(each);
      }
  }
  t.pass();
});

t.test('removing an unset timer has no effect, and a cleared one can be added', async (t) => {
  const heap = new TimerHeap<HeapTimer>();
  const one = timer(1);
  heap.remove(one);
  heap.add(one);
  heap.clear();
  t.equal(heap.peek(), undefined);
  heap.add(one);
  t.equal(heap.peek(), one);
  t.throws(() => heap.add(one), /a timer is not scheduled twice/);
});
