/**
 * Runs v2 reads in steps. The tree has no history, so it must not change during a read: a v2 entry
 * first finishes the listing in progress, also in steps.
 *
 * There is one such listing at a time, so an entry waits for no more than that. Whatever waits for
 * the listing also advances it, so a slow or absent client delays nothing.
 */

import type { LongRead, V2ReadRequest, V2Response } from '../../include/kvstore.ts';
import { ErrorCode } from '../../include/rpc.ts';
import { beginLongRead } from './halt-on-corruption.ts';
import { beginSteps } from './reads/steps.ts';
import type { StoreState } from './state/store-state.ts';
import { readTree } from './v2/tree.ts';

type Result = V2Response | ErrorCode;

type Listing = { readonly read: LongRead<V2Response>; result: Result | undefined };

/** The v2 reads of one store. */
export class V2Reads {
  readonly #state: () => StoreState;
  #listing: Listing | undefined;

  /** @param state returns the store's current state */
  constructor(state: () => StoreState) {
    this.#state = state;
  }

  /** As V2Tree.beginRead. */
  begin(request: V2ReadRequest, clockMs: number): Result | LongRead<V2Response> {
    let own: Listing | undefined;
    const start = (): Result | undefined => {
      const { v2, map } = this.#state();
      if (v2.removal !== undefined) return map.corruption() && ErrorCode.DataLoss;
      const begun = beginLongRead<V2Response>(() =>
        beginSteps(this.#state, (budget) => readTree(budget, request, clockMs)),
      );
      if (typeof begun === 'number' || !('step' in begun)) return begun;
      // If another listing is in progress, this first step is discarded and repeated after it.
      if (this.#listing === undefined) this.#listing = own = { read: begun, result: undefined };
      return undefined;
    };
    const step = (): Result | undefined => {
      if (own?.result !== undefined) return own.result;
      if (this.#listing === undefined) return start();
      this.advance();
      return own?.result;
    };
    return start() ?? { step, heldBytes: () => own?.read.heldBytes() ?? 0 };
  }

  /** Does one step of the listing in progress. Returns whether none is left. */
  advance(): boolean {
    if (this.#listing === undefined) return true;
    this.#listing.result = this.#listing.read.step();
    if (this.#listing.result !== undefined) this.#listing = undefined;
    return this.#listing === undefined;
  }

  /** Call this after a snapshot install. The listing in progress starts again. */
  replaced(): void {
    this.#listing = undefined;
  }
}
