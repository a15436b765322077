/**
 * Generates the random requests of one client worker, based on what the worker has seen. A swap
 * expects the last value that the worker knows, so many swaps succeed and many fail.
 */

import type { Random } from '../../base/random.ts';
import type { Action, History, Operation } from '../checks/history.ts';

/** Options of a request generator. */
export type RequestGeneratorOptions = {
  readonly random: Random;
  readonly history: History;
  /** The keys are k0, k1, and so on. */
  readonly keyCount: number;
  /** Padding bytes in every odd-numbered key. The padded keys share them as a prefix. */
  readonly keyPaddingBytes: number;
  /** Returns a value that has never been written. */
  readonly generateValue: () => string;
};

/** Picks one of the most recent revisions that any client has seen. */
export function pickRecentRevision(random: Random, history: History): number {
  return Math.max(1, history.floor - random.below(30));
}

/** The request generator of one worker. */
export class RequestGenerator {
  readonly #options: RequestGeneratorOptions;
  /** The last value that the worker saw for each key. */
  readonly #known: Map<string, string | undefined> = new Map();

  constructor(options: RequestGeneratorOptions) {
    this.#options = options;
  }

  /** Generates the next request. */
  next(): Action {
    const { random, history, generateValue } = this.#options;
    const key = this.#pickKey();
    const other = this.#pickKey();
    const keys = key === other ? [key] : [key, other];
    const value = generateValue();
    const expected = this.#known.get(key);
    const choice = random.below(100);
    if (choice < 25) return { kind: 'put', key, value };
    if (choice < 32) return { kind: 'delete', key };
    if (choice < 50) return { kind: 'swap', key, expected, value };
    if (choice < 62) return { kind: 'txn', keys, expected, value };
    if (choice < 66)
      return { kind: 'look back', key, revision: pickRecentRevision(random, history) };
    if (choice < 74) return { kind: 'read', keys, isSerializable: true };
    return { kind: 'read', keys, isSerializable: false };
  }

  #pickKey(): string {
    const { random, keyCount, keyPaddingBytes } = this.#options;
    const number = random.below(keyCount);
    return `k${'.'.repeat(number % 2 === 0 ? 0 : keyPaddingBytes)}${number}`;
  }

  /** Updates the known values from an operation's response, if it has one. */
  learn({ action, answer }: Operation): void {
    for (const [key, pair] of answer?.seen ?? []) this.#known.set(key, pair?.value);
    if (answer?.hasWritten !== true) return;
    if (action.kind === 'put' || action.kind === 'swap') this.#known.set(action.key, action.value);
    if (action.kind === 'txn') for (const key of action.keys) this.#known.set(key, action.value);
    if (action.kind === 'delete') this.#known.set(action.key, undefined);
  }
}
