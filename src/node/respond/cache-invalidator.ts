/**
 * Signals the gateway threads that their cached responses may be stale. A response depends on the
 * applied index, on the term in its header, and on whether the member is corrupt.
 */

import type { LogIndex, Term } from '../../../include/node.ts';
import type { StateVersion } from '../../rpc/connections/state-version.ts';

/** Increments a member's state version whenever its responses may change. */
export class CacheInvalidator {
  readonly #version: StateVersion;
  #index: LogIndex = 0;
  #term: Term = 0;
  #isCorrupt = false;

  constructor(version: StateVersion) {
    this.#version = version;
  }

  /** Increments the version if the member's state differs from that of the previous call. */
  update(appliedIndex: LogIndex, term: Term, isCorrupt: boolean): void {
    if (appliedIndex === this.#index && term === this.#term && isCorrupt === this.#isCorrupt)
      return;
    this.#index = appliedIndex;
    this.#term = term;
    this.#isCorrupt = isCorrupt;
    this.#version.increment();
  }
}
