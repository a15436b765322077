/**
 * Tracks the recipe keys on a lease that the caller supplied. Such a lease outlives its handles, so
 * the last handle of a key must delete it. Several handles use one key if they share a name.
 */

import type { Client, HeldLease } from '../../../include/client.ts';
import { cleanUp } from '../operations/clean-up.ts';
import { pause } from '../operations/retry.ts';
import { runtimeOf } from '../operations/runtime.ts';

/** Milliseconds between attempts to delete a key that the user may no longer write. */
const REMOVAL_RETRY_MS = 1_000;

type KeyState = {
  userCount: number;
  /** This process has or may have created the key, and has not deleted it. */
  isOurs: boolean;
  /** Cancels the background removal, if one is in progress. */
  removal: AbortController | undefined;
};

type LeaseState = { renewedMs: number; readonly keys: Map<string, KeyState> };

const leases: WeakMap<HeldLease, LeaseState> = new WeakMap();

/** One handle's use of a key on a shared lease. */
export class SharedKey {
  readonly #client: Client;
  readonly #lease: HeldLease;
  readonly #key: Buffer;
  readonly #name: string;
  readonly #leaseState: LeaseState;
  readonly #state: KeyState;
  readonly #wasOurs: boolean;

  /** Takes over a key that is being removed, so that the removal cannot delete it later. */
  constructor(client: Client, lease: HeldLease, key: Buffer) {
    this.#client = client;
    this.#lease = lease;
    this.#key = key;
    this.#name = runtimeOf(client).prefix + key.toString('latin1');
    this.#leaseState = leases.get(lease) ?? track(client, lease);
    const { keys } = this.#leaseState;
    this.#state = keys.get(this.#name) ?? { userCount: 0, isOurs: false, removal: undefined };
    keys.set(this.#name, this.#state);
    this.#wasOurs = this.#state.isOurs || this.#state.userCount > 0;
    this.#state.userCount += 1;
    this.#state.removal?.abort();
  }

  /** Milliseconds until the lease expires. They run out if its owner has stopped renewing it. */
  get leftMs(): number {
    const endMs = this.#leaseState.renewedMs + this.#lease.ttlSeconds * 1_000;
    return endMs - runtimeOf(this.#client).clock.nowMs();
  }

  /** True if any handle uses the key. */
  get isUsed(): boolean {
    return (this.#leaseState.keys.get(this.#name)?.userCount ?? 0) > 0;
  }

  /** Makes this process responsible for deleting the key. */
  own(): void {
    this.#state.isOurs = true;
  }

  /** Takes `own` back, unless another handle may have created the key. */
  disown(): void {
    if (this.#state.userCount === 1) this.#state.isOurs = this.#wasOurs;
  }

  /** Ends this use. The last one deletes the key in the background, unless it is gone. */
  drop(history: AbortSignal, isGone: boolean, delayMs: number): void {
    const state = this.#state;
    state.userCount -= 1;
    if (state.userCount > 0) return;
    const forget = (): void => void this.#leaseState.keys.delete(this.#name);
    if (isGone || !state.isOurs) return forget();
    state.removal = new AbortController();
    const { signal: takenOver } = state.removal;
    const key = this.#key;
    const removal = { when: [{ key, lease: this.#lease.id }], then: [{ delete: key }] };
    void cleanUp(this.#client, [history, takenOver], async (call) => {
      if (delayMs > 0) await pause(this.#client, delayMs, call.signal);
      do {
        try {
          return await this.#client.txn(removal, call);
        } catch {
          await pause(this.#client, REMOVAL_RETRY_MS, call.signal);
        }
      } while (this.leftMs > 0);
      return undefined;
    }).then(() => takenOver.aborted || forget());
  }
}

function track(client: Client, lease: HeldLease): LeaseState {
  const { clock } = runtimeOf(client);
  const state: LeaseState = { renewedMs: clock.nowMs(), keys: new Map() };
  lease.onRenewed(() => {
    state.renewedMs = clock.nowMs();
  });
  leases.set(lease, state);
  return state;
}
