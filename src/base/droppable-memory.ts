/**
 * Memory that a thread keeps only for speed, such as pools and caches. A server's thread drops all
 * of it when it is idle (server/threads/release-when-idle.ts) or very near its memory limit
 * (release-near-limit.ts), and demand builds it up again.
 * Nothing else drops it, so the simulator and the client library are not affected.
 */

let values: WeakMap<object, unknown> = new WeakMap();

/** Holds a value that may be replaced by a new one between two event-loop callbacks. */
export class Droppable<T extends object> {
  readonly #create: () => T;

  constructor(create: () => T) {
    this.#create = create;
  }

  /** The value, which is created on first use and after each drop. Do not retain it. */
  get value(): T {
    const known = values.get(this) as T | undefined;
    if (known !== undefined) return known;
    const value = this.#create();
    values.set(this, value);
    return value;
  }
}

/** Drops the values of all Droppables of this thread. */
export function dropMemory(): void {
  values = new WeakMap();
}
