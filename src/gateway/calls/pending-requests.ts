/** Tracks the node requests made for a call and cancels them when the call ends. */

import { assert } from '../../base/assert.ts';

/** The pending node requests of one call, held as their cancel functions. */
export class PendingRequests {
  /** Avoids a Set for most calls, which have one request pending at a time. */
  #first: (() => void) | undefined;
  #more: Set<() => void> | undefined;
  #isEnded = false;

  /** Whether the call has ended. No request may be added after that. */
  get isEnded(): boolean {
    return this.#isEnded;
  }

  /** Adds a request. @param abort cancels it when the call ends, unless it was deleted */
  add(abort: () => void): void {
    assert(!this.#isEnded, 'no request is added after its call has ended');
    if (this.#first === undefined) this.#first = abort;
    else {
      this.#more ??= new Set();
      this.#more.add(abort);
    }
  }

  /** Removes a request that has completed. */
  delete(abort: () => void): void {
    if (this.#first === abort) this.#first = undefined;
    else this.#more?.delete(abort);
  }

  /** Marks the call as ended and cancels all pending requests. */
  end(): void {
    this.#isEnded = true;
    const first = this.#first;
    this.#first = undefined;
    first?.();
    if (this.#more === undefined) return;
    const more = [...this.#more];
    this.#more.clear();
    for (const abort of more) abort();
  }
}
