/**
 * Delivers applied revisions to a member's watches, and reauthorizes the watches after users, roles
 * or the auth setting change. Both run in bounded steps, one per pass of the member loop.
 */

import type { AuthStatus, Defer } from '../../../include/kvstore.ts';
import { ErrorCode } from '../../../include/rpc.ts';
import { unlessCorrupt } from '../../kvstore/halt-on-corruption.ts';
import type { Store } from '../../kvstore/store.ts';

/** Starts reauthorizing the watches of one client. Each step checks one watch. */
export type Reauthorizer = () => Iterator<void>;

/** Watches reauthorized per event-loop iteration after a permission change. */
const REAUTHORIZATIONS_MAX = 1_000;

/** Notifies the watches of one member. */
export class WatchNotifier {
  /** Whether apply must wait, or it would outrun the synced watches. etcd notifies within apply. */
  isOverloaded = false;
  readonly #store: Pick<Store, 'watches' | 'auth'>;
  readonly #health: { readonly isCorrupt: boolean };
  readonly #defer: Defer;
  readonly #reauthorizers: Set<Reauthorizer> = new Set();
  /** The auth state for which the last reauthorization began. */
  #authStatus: AuthStatus | undefined;
  /** The remaining steps of the reauthorization in progress. */
  #reauthorization: Iterator<void> | undefined;

  constructor(
    store: Pick<Store, 'watches' | 'auth'>,
    health: { readonly isCorrupt: boolean },
    defer: Defer,
  ) {
    this.#defer = defer;
    this.#store = store;
    this.#health = health;
  }

  /** Includes a client's watches in every reauthorization. */
  addClient(reauthorizer: Reauthorizer): void {
    this.#reauthorizers.add(reauthorizer);
  }

  /** Undoes `addClient`. */
  removeClient(reauthorizer: Reauthorizer): void {
    this.#reauthorizers.delete(reauthorizer);
  }

  /** Notifies the watches, or cancels them on corruption. Returns whether work remains. */
  notify(): boolean {
    const { watches } = this.#store;
    this.isOverloaded = false;
    if (this.#health.isCorrupt) return watches.endAll(ErrorCode.CorruptCluster);
    const deliver = (): boolean => {
      watches.notify();
      const hasMore = watches.catchUp(this.#defer);
      this.isOverloaded = watches.isOverloaded();
      return hasMore;
    };
    return unlessCorrupt(deliver, true);
  }

  /**
   * Reauthorizes a batch of watches after a permission change, and returns whether more remain. A
   * change during a pass waits for the next pass. Otherwise frequent changes would keep the last
   * watches from ever being checked.
   */
  reauthorize(): boolean {
    const status = this.#store.auth.status();
    if (this.#reauthorization === undefined && status !== this.#authStatus) {
      this.#authStatus = status;
      this.#reauthorization = reauthorizeAll(this.#reauthorizers);
    }
    for (
      let left = REAUTHORIZATIONS_MAX;
      left > 0 && this.#reauthorization !== undefined;
      left -= 1
    ) {
      if (this.#reauthorization.next().done === true) this.#reauthorization = undefined;
    }
    return this.#reauthorization !== undefined || status !== this.#authStatus;
  }
}

function* reauthorizeAll(all: Iterable<Reauthorizer>): Generator<void> {
  for (const reauthorize of all) {
    const steps = reauthorize();
    while (steps.next().done !== true) yield;
  }
}
