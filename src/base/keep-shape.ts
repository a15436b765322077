/**
 * Keeps the compiled code of the hot path across full collections. Optimised code embeds the shapes
 * of the objects that it handles, but a class's shape lives only as long as one of its instances.
 * Without one, V8 frees the shape, discards that code, and compiles it again.
 *
 * A server's thread therefore keeps the latest instance of each short-lived class on its hot path.
 * `make bench BENCH=--only=deopts` names the functions that are still discarded.
 */

import { Droppable } from './droppable-memory.ts';

let latest: Droppable<Map<unknown, object>> | undefined;

/** Makes keepShape work in this thread. Elsewhere, an instance could keep a closed store alive. */
export function startKeepingShapes(): void {
  latest = new Droppable(() => new Map());
}

/** Keeps an instance until the next of its class. Whatever it refers to stays alive too. */
export function keepShape<T extends object>(instance: T): T {
  latest?.value.set(instance.constructor, instance);
  return instance;
}
