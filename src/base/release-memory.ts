/**
 * Makes the threads of a server drop their spare memory and shrink their heaps, when the main
 * thread requests it (src/server/threads/quiet-release.ts). An embedded server never does.
 *
 * Threads take turns, so that they compete neither for cores nor for V8's flags. Two threads whose
 * ids share a turn may miss a collection. The number of the turn is in shared memory, because a
 * BroadcastChannel loads Node's HTTP client into each thread.
 */

import { setFlagsFromString } from 'node:v8';
import { getEnvironmentData, setEnvironmentData, threadId } from 'node:worker_threads';
import { dropSpareMemory } from './spare-memory.ts';

/** Turns in which every thread releases once. */
export const TURN_COUNT = 16;

/** The length from which V8 stores a string as a large object. */
const LARGE_STRING_LENGTH = 256 * 1024;

const TURN_KEY = 'kvorum: turn to release memory';
const turn = (getEnvironmentData(TURN_KEY) ??
  new Int32Array(new SharedArrayBuffer(4))) as Int32Array;
// The threads that this one starts inherit it.
setEnvironmentData(TURN_KEY, turn);

/** Begins the next turn. */
export function requestRelease(): void {
  Atomics.add(turn, 0, 1);
  Atomics.notify(turn, 0);
}

/**
 * Makes this thread release in its turns. Does not keep the thread alive.
 *
 * @param free frees what the thread keeps outside its heap
 */
export async function releaseOnRequest(free?: () => void): Promise<never> {
  for (let seen = Atomics.load(turn, 0); ; seen += 1) {
    // A wake-up may belong to the previous turn. Counting it would put this thread ahead of the
    // counter, and then no wait would ever block again.
    while (Atomics.load(turn, 0) === seen) await Atomics.waitAsync(turn, 0, seen).value;
    if (seen % TURN_COUNT !== threadId % TURN_COUNT) continue;
    free?.();
    dropSpareMemory();
    startShrinkingCollection(seen);
  }
}

/**
 * Starts a full collection that also shrinks the young generation and unmaps free pages. It marks
 * in the background, whereas `gc()` would block the thread throughout. V8 has no call for this, but
 * starts one if its old generation grows while these flags are set. Compacting would save another
 * 10 MiB, but pause the thread for 20 ms or more.
 */
function startShrinkingCollection(turnNumber: number): void {
  setFlagsFromString('--stress-incremental-marking --optimize-for-size --no-compact');
  // V8 copies a property name that it has not seen before into the old generation.
  void { [String(turnNumber).padEnd(LARGE_STRING_LENGTH)]: true };
  setFlagsFromString('--no-stress-incremental-marking --no-optimize-for-size --compact');
}
