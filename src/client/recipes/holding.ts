/**
 * A key on a lease, which stands for a lock, a leadership, a registration, a barrier party or a
 * job's claim. The lease is the caller's, or a dedicated one.
 *
 *   held --release--> ended
 *     |--cancelled or failed--> ended, clean-up in the background
 *     '--lease or key gone, or key cannot be watched--> ended, `lost` aborts, the same clean-up
 *
 * Invariant: a holding that has ended renews nothing, and has no watch, timer or listener.
 */

import type { Bytes, Client, Condition, HeldLease } from '../../../include/client.ts';
import { type HoldOptions, RECIPE_TTL_SECONDS } from '../../../include/recipes.ts';
import { ErrorCode, KvorumError, Retry } from '../../../include/rpc.ts';
import { onAbort, unlessAborted } from '../../base/abort.ts';
import type { Timer } from '../../base/clock.ts';
import { hasCode } from '../../base/errors.ts';
import { cleanUp } from '../operations/clean-up.ts';
import { outwaitRateLimit } from '../operations/retry.ts';
import { runtimeOf } from '../operations/runtime.ts';
import { SharedKey } from './shared-lease.ts';
import { awaitDeletion } from './watch-events.ts';

/** Maximum milliseconds between checks of a shared lease. A TTL can exceed a timer's range. */
const LEASE_CHECK_MS_MAX = 3_600_000;

/** Milliseconds by which that check is delayed, so that the lease can report a cause first. */
const LEASE_GRACE_MS = 50;

/** Milliseconds for which a key on a shared lease stays after a write with unknown outcome. */
const RETRY_WINDOW_MS = RECIPE_TTL_SECONDS * 1_000;

/** The reason of `ended` after a release. It is shared, because an error is costly to create. */
const RELEASED = notHeld('it was released');

/** The key to hold, and how to report its loss. */
export type HoldingOptions = {
  readonly hold: HoldOptions;
  readonly keyOf: (lease: bigint) => Buffer;
  /** Cancels the acquisition. */
  readonly signal?: AbortSignal | undefined;
  /** Report a lost lease in `lost` as NotHeld. By default, `lost` has the lease's own reason. */
  readonly wrapsLeaseError?: boolean;
};

/**
 * Gets a lease, and calls `enter` to create the key and wait. `enter` must pass the holding's
 * `ended` to each request. If it fails, the holding is abandoned.
 */
export async function acquire<T>(
  client: Client,
  { hold, keyOf, signal, wrapsLeaseError = false }: HoldingOptions,
  enter: (holding: Holding) => Promise<T>,
): Promise<T> {
  signal?.throwIfAborted();
  keyOf(0n); // rejects an invalid name before a lease is granted
  const ttlSeconds = hold.ttlSeconds ?? RECIPE_TTL_SECONDS;
  const lease = hold.lease ?? (await client.holdLease(ttlSeconds, { signal }));
  const isShared = lease === hold.lease;
  const holding = new Holding(client, lease, keyOf(lease.id), { isShared, wrapsLeaseError });
  const stopListening = signal && onAbort(signal, () => holding.abandon(signal.reason));
  try {
    if (signal?.aborted === true) holding.abandon(signal.reason);
    const result = await enter(holding);
    if (holding.ended.reason !== RELEASED) holding.ended.throwIfAborted();
    return result;
  } catch (error) {
    if (holding.ended.aborted)
      throw holding.ended.reason === RELEASED ? error : holding.ended.reason;
    const isUnsure = error instanceof KvorumError && error.retry === Retry.Unknown;
    // A retry with the same lease keeps its place in the queue.
    if (isShared) holding.abandon(error, isUnsure ? RETRY_WINDOW_MS : 0);
    else await unlessAborted(signal, holding.release()).catch(() => {});
    throw error;
  } finally {
    stopListening?.();
  }
}

/** A key that this client holds or is acquiring. */
export class Holding {
  readonly client: Client;
  readonly lease: HeldLease;
  readonly key: Buffer;
  readonly #shared: SharedKey | undefined;
  readonly #history: AbortSignal;
  readonly #lost = new AbortController();
  readonly #ended = new AbortController();
  readonly #stops: (() => void)[] = [];
  #leaseTimer: Timer | undefined = undefined;
  #createRevision: number | undefined = undefined;

  constructor(
    client: Client,
    lease: HeldLease,
    key: Buffer,
    { isShared = false, wrapsLeaseError = false } = {},
  ) {
    this.client = client;
    this.lease = lease;
    this.key = key;
    this.#shared = isShared ? new SharedKey(client, lease, key) : undefined;
    this.#history = runtimeOf(client).restoredSignal();
    const onLeaseLost = ({ reason }: AbortSignal): void => {
      const error = notHeld('its lease was lost', reason);
      this.lose(error, wrapsLeaseError ? error : reason);
    };
    // The lease may belong to another client, which can notice a restore later than this one.
    for (const signal of [lease.lost, this.#history]) {
      this.#stops.push(onAbort(signal, () => onLeaseLost(signal)));
    }
    if (lease.lost.aborted) onLeaseLost(lease.lost);
    else if (this.#shared) this.#checkRenewal(this.#shared);
  }

  /** Aborts when the key is or may be gone, unless the holder has given it up. */
  get lost(): AbortSignal {
    return this.#lost.signal;
  }

  /** Aborts when the holding ends for any reason. */
  get ended(): AbortSignal {
    return this.#ended.signal;
  }

  /**
   * Call it before a write that may create the key. On a shared lease the key may exist already,
   * and a waiter that gives up must not delete the key of another process.
   */
  async prepare(): Promise<void> {
    if (this.#shared === undefined) return;
    const { kvs } = await this.client.range(this.key, { keysOnly: true, signal: this.ended });
    if (kvs.length === 0) this.own();
  }

  /** Awaits the write that creates the key. If it is denied, so would be every removal. */
  async create<T>(write: Promise<T>): Promise<T> {
    try {
      return await write;
    } catch (error) {
      if (hasCode(error, ErrorCode.PermissionDenied)) this.#shared?.disown();
      throw error;
    }
  }

  /** Records that the key is this holder's to delete. */
  own(): void {
    this.#shared?.own();
  }

  /** Loses the holding when its key is deleted. @param revision one at which the key existed */
  watchKey(createRevision: number, revision: number): void {
    this.#createRevision = createRevision;
    const created = { key: this.key, createRevision };
    this.loseAfter(awaitDeletion(this.client, created, revision, this.ended));
  }

  /** Loses the holding when `gone` settles: the key is gone, or can no longer be watched. */
  loseAfter(gone: Promise<unknown>, reason = 'its key was deleted'): void {
    gone.then(
      () => this.ended.aborted || this.lose(notHeld(reason)),
      (error) => this.ended.aborted || this.lose(notHeld('its key cannot be watched', error)),
    );
  }

  /** Abandons the holding, and aborts `lost`. */
  lose(error: KvorumError, reported: unknown = error): void {
    if (this.ended.aborted) return;
    this.abandon(error);
    this.#lost.abort(reported);
  }

  /** Ends the holding, and removes its key in the background. */
  abandon(reason: unknown = RELEASED, delayMs = 0): void {
    if (this.#end(reason)) this.#drop(false, delayMs);
  }

  /** Ends the holding and removes its key. If that fails, it continues in the background. */
  async release(): Promise<void> {
    const wasHeld = this.#end(RELEASED);
    // A newer handle may have taken the key over.
    if (!wasHeld && (this.#history.aborted || this.#shared?.isUsed === true)) return;
    if (wasHeld) this.own();
    let isGone = false;
    try {
      await this.#remove();
      isGone = true;
    } catch (error) {
      if (!hasCode(error, ErrorCode.ClusterRestored)) throw error;
    } finally {
      if (wasHeld) this.#drop(isGone);
    }
  }

  /** Replaces the key's value. @throws KvorumError NotHeld */
  async replace(value: Bytes): Promise<void> {
    if (this.ended.reason === RELEASED) throw notHeld('it was released');
    const put = { put: this.key, value, lease: this.lease.id };
    const transaction = { when: [this.#condition], then: [put] };
    if ((await this.client.txn(transaction, { signal: this.ended })).succeeded) return;
    const error = notHeld('its key was deleted or replaced');
    this.lose(error);
    throw error;
  }

  /** Holds while the key is this holder's. */
  get #condition(): Condition {
    const { key, lease } = this;
    const createRevision = this.#createRevision;
    return createRevision === undefined ? { key, lease: lease.id } : { key, createRevision };
  }

  #remove(): Promise<unknown> {
    if (this.#shared === undefined) return this.lease.release();
    const removal = { when: [this.#condition], then: [{ delete: this.key }] };
    return outwaitRateLimit(this.client, undefined, () => this.client.txn(removal));
  }

  /** Returns false if the holding had ended before. */
  #end(reason: unknown): boolean {
    if (this.ended.aborted) return false;
    for (const stop of this.#stops) stop();
    this.#leaseTimer?.cancel();
    this.#ended.abort(reason);
    return true;
  }

  #drop(isGone: boolean, delayMs = 0): void {
    if (this.#shared !== undefined) this.#shared.drop(this.#history, isGone, delayMs);
    else if (!isGone) revokeSoon(this.client, this.lease, this.#history);
  }

  /** The owner of a shared lease may stop renewing it, which does not abort the lease's `lost`. */
  #checkRenewal(shared: SharedKey): void {
    const delayMs = Math.min(Math.max(shared.leftMs, 0) + LEASE_GRACE_MS, LEASE_CHECK_MS_MAX);
    this.#leaseTimer = runtimeOf(this.client).clock.after(delayMs, () => {
      if (shared.leftMs > 0) this.#checkRenewal(shared);
      else this.lose(notHeld('its lease is no longer renewed'));
    });
  }
}

/** Stops renewing a lease and revokes it in the background. If that is denied, it expires. */
export function revokeSoon(client: Client, lease: HeldLease, history: AbortSignal): void {
  lease.stop();
  void cleanUp(client, [history], (call) => client.revokeLease(lease.id, call));
}

/** Returns the NotHeld error for a lost lock, leadership or registration. */
export function notHeld(reason: string, cause?: unknown): KvorumError {
  const detail = cause instanceof Error ? `${reason}: ${cause.message}` : reason;
  return new KvorumError(
    ErrorCode.NotHeld,
    `kvorum: the lock, leadership or registration is no longer held: ${detail}`,
    cause === undefined ? {} : { cause },
  );
}
