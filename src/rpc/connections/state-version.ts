/**
 * A state version counter that a node shares with its gateway threads. It changes whenever the
 * node's state does, so a thread can check that a cached response is still valid without a request.
 *
 * Invariant: the counter is incremented after a state change, in the same event-loop iteration, and
 * no client learns of the change before that iteration ends. A response is therefore current if the
 * counter has not changed since its request was sent. The counter wraps modulo 2^32.
 */

/** The shared memory that holds a StateVersion. */
export type StateVersionMemory = SharedArrayBuffer;

const COUNTER_BYTES = Int32Array.BYTES_PER_ELEMENT;

/** A handle to the state version counter, usable from any thread. */
export class StateVersion {
  readonly #word: Int32Array;

  /** @param memory the shared counter; if omitted, the counter is private */
  constructor(memory: StateVersionMemory | ArrayBuffer = new ArrayBuffer(COUNTER_BYTES)) {
    this.#word = new Int32Array(memory);
  }

  /** The current value. */
  get current(): number {
    return Atomics.load(this.#word, 0);
  }

  /** Increments the counter. Call it after the state has changed. */
  increment(): void {
    Atomics.add(this.#word, 0, 1);
  }
}

/** Creates the shared memory for a StateVersion. */
export function createStateVersionMemory(): StateVersionMemory {
  return new SharedArrayBuffer(COUNTER_BYTES);
}
