/**
 * Keeps the order of a key's writes before they reach the router, which keeps it from there on. A
 * write may first have to encode its value or to get a lease, and a later one must not pass it.
 * Writes of other keys do not wait, so a slow codec delays nothing else, and may itself write.
 */

import type { Bytes, KeySpan } from '../../../include/client.ts';
import { unlessAborted } from '../../base/abort.ts';
import { toBuffer } from '../requests/key-requests.ts';

/** Stands for a range, which takes turns with the writes of all keys. No Latin-1 key equals it. */
const ANY_KEY = '\u0100';

/** The writes of a client and its namespaces that are being prepared. */
export class KeyTurns {
  /** Resolves when all writes of a key so far have started or failed. */
  readonly #last: Map<string, Promise<unknown>> = new Map();
  /**
   * Set while a write starts. If it comes here again, as an encoded value does for its lease, it
   * keeps its turn, and later writes also wait for the steps in this list.
   */
  #furtherSteps: Promise<unknown>[] | undefined = undefined;

  /** True if no write is being prepared. */
  get isEmpty(): boolean {
    return this.#last.size === 0;
  }

  /** Returns true if a write of these keys that needs no preparation may start at once. */
  isFree(names: readonly string[]): boolean {
    return this.#earlier(names).length === 0;
  }

  /**
   * Starts a write once it is prepared, and the earlier writes of its keys have started.
   * @param names its keys, from `turnKey`
   */
  take<Prepared, Result>(
    names: readonly string[],
    signal: AbortSignal | undefined,
    prepare: () => Prepared | Promise<Prepared>,
    start: (prepared: Prepared) => Promise<Result>,
  ): Promise<Result> {
    const earlier = Promise.all(this.#earlier(names));
    const ready = unlessAborted(signal, Promise.all([prepare(), earlier]));
    const furtherSteps: Promise<unknown>[] = [];
    // The array keeps `started` from waiting for the response.
    const started = ready.then(([prepared]) => {
      this.#furtherSteps = furtherSteps;
      try {
        return [start(prepared)] as const;
      } finally {
        this.#furtherSteps = undefined;
      }
    });
    const passed = Promise.allSettled([started, earlier]).then(async () => {
      if (furtherSteps.length > 0) await Promise.all(furtherSteps);
      for (const name of names) if (this.#last.get(name) === passed) this.#last.delete(name);
    });
    if (this.#furtherSteps !== undefined) this.#furtherSteps.push(passed);
    else for (const name of names) this.#last.set(name, passed);
    return started.then(([result]) => result);
  }

  #earlier(names: readonly string[]): Promise<unknown>[] {
    if (this.#furtherSteps !== undefined) return [];
    if (names.includes(ANY_KEY)) return [...this.#last.values()];
    return [...names, ANY_KEY].flatMap((name) => this.#last.get(name) ?? []);
  }
}

/** Returns the name under which a write takes its turn. @param prefix the namespace, as Latin-1 */
export function turnKey(prefix: string, key: Bytes, span: KeySpan = {}): string {
  const isRange = span.prefix || span.fromKey || span.rangeEnd;
  return isRange ? ANY_KEY : prefix + toBuffer(key, 'key').toString('latin1');
}
