/**
 * Mirrors the source's leases to the destination under the same ids.
 *
 * A lease that expired at the destination would delete keys in a revision that the source never
 * had. Each lease is therefore renewed while the source has it, and until the deletion of its keys
 * has been replayed. Only then is it revoked, which no longer changes any key.
 */

import { setTimeout as wait } from 'node:timers/promises';
import { isUnavailable } from '../transfer/retry.ts';
import type { Side } from './side.ts';

/** Interval between checks for leases that are due for renewal, in milliseconds. */
const RENEW_POLL_MS = 250;

/** Interval between comparisons of the two clusters' leases, in milliseconds. */
const COMPARE_MS = 5_000;

/** Maximum number of lease requests in flight. */
const REQUESTS_IN_FLIGHT_MAX = 32;

/** TTL for a lease that is gone at the source but whose keys have yet to be replayed. */
const ENDED_TTL_SECONDS = 60;

/** A lease at the destination. */
type HeldLease = {
  /** Time of the next renewal, on the `performance.now()` clock. */
  dueMs: number;
  /** The latest revision that attaches keys to the lease. */
  neededRevision: number;
};

/** Grants, renews and revokes the destination's leases to match the source's. */
export class LeaseMirror {
  readonly #source: Side;
  readonly #destination: Side;
  readonly #held: Map<bigint, HeldLease> = new Map();
  readonly #adopting: Map<bigint, Promise<void>> = new Map();
  #revoking: Promise<unknown> = Promise.resolve();

  constructor(source: Side, destination: Side) {
    this.#source = source;
    this.#destination = destination;
  }

  /** Ensures that the leases exist at the destination before `revision` attaches keys to them. */
  async ensure(ids: readonly bigint[], revision: number): Promise<void> {
    for (const id of ids) {
      if (!this.#held.has(id)) await this.#adopt(id);
      const held = this.#held.get(id);
      if (held !== undefined) held.neededRevision = revision;
    }
  }

  /** Renews and reconciles leases until aborted. `written` returns the destination's revision. */
  async maintain(signal: AbortSignal, written: () => number): Promise<void> {
    // Separate loops, so that an unavailable source does not delay renewals.
    await Promise.all([
      repeat(signal, RENEW_POLL_MS, () => this.#renewDue()),
      repeat(signal, COMPARE_MS, () => this.compare(written())),
    ]);
  }

  /** Reconciles the destination's leases with the source's, keeping any that still have keys. */
  async compare(writtenRevision: number): Promise<void> {
    // Start with the destination: all leases of a restored snapshot need renewing soon.
    const atDestination = await this.#destination.leases();
    await inBatches(atDestination, async (id) => this.#held.has(id) || this.#adopt(id));
    const atSource = new Set(await this.#source.leases());
    const missing = [...atSource].filter((id) => !this.#held.has(id));
    await inBatches(missing, (id) => this.#adopt(id));
    for (const [id, held] of this.#held) {
      if (!atSource.has(id)) await this.#drop(id, held, writtenRevision);
    }
  }

  async #renewDue(): Promise<void> {
    const nowMs = performance.now();
    const due = [...this.#held].filter(([, { dueMs }]) => dueMs <= nowMs);
    await inBatches(due, async ([id, held]) => {
      const ttlSeconds = await this.#destination.renewLease(id);
      if (ttlSeconds > 0) held.dueMs = dueAfter(ttlSeconds);
      else this.#held.delete(id);
    });
  }

  /** Renews or grants a lease at the destination. Concurrent calls share one attempt. */
  #adopt(id: bigint): Promise<void> {
    const adopting = this.#adopting.get(id) ?? this.#adoptAlone(id);
    this.#adopting.set(id, adopting);
    return adopting.finally(() => this.#adopting.delete(id));
  }

  async #adoptAlone(id: bigint): Promise<void> {
    await this.#revoking;
    let ttlSeconds = await this.#destination.renewLease(id);
    if (ttlSeconds === 0) {
      ttlSeconds = (await this.#source.findLease(id))?.ttlSeconds ?? ENDED_TTL_SECONDS;
      await this.#destination.grantLease(id, ttlSeconds);
    }
    this.#held.set(id, { dueMs: dueAfter(ttlSeconds), neededRevision: 0 });
  }

  /** Revokes a lease that the source no longer lists, unless it has keys or is about to. */
  async #drop(id: bigint, held: HeldLease, writtenRevision: number): Promise<void> {
    const { neededRevision } = held;
    if (neededRevision > writtenRevision) return;
    const atDestination = await this.#destination.findLease(id);
    if (atDestination?.hasKeys === true || (await this.#source.findLease(id)) !== undefined) return;
    if (held.neededRevision !== neededRevision || this.#held.get(id) !== held) return; // outdated
    this.#held.delete(id);
    if (atDestination === undefined) return;
    const revoking = this.#destination.revokeLease(id);
    this.#revoking = revoking.catch(() => {}); // only the caller sees a failure
    await revoking;
  }
}

/** Returns the next renewal time: after a third of the TTL, which allows for two failures. */
function dueAfter(ttlSeconds: number): number {
  return performance.now() + (ttlSeconds * 1_000) / 3;
}

/** Repeats an action until `signal` aborts, ignoring transient errors. */
async function repeat(
  signal: AbortSignal,
  pauseMs: number,
  act: () => Promise<void>,
): Promise<void> {
  while (!signal.aborted) {
    try {
      await act();
    } catch (error) {
      if (!isUnavailable(error)) throw error; // the write path reports transient errors
    }
    await wait(pauseMs, undefined, { signal }).catch(() => {}); // the loop handles abort
  }
}

/** Calls `act` for every item, in concurrent batches of REQUESTS_IN_FLIGHT_MAX. */
async function inBatches<T>(
  items: readonly T[],
  act: (item: T) => Promise<unknown>,
): Promise<void> {
  for (let start = 0; start < items.length; start += REQUESTS_IN_FLIGHT_MAX) {
    await Promise.all(items.slice(start, start + REQUESTS_IN_FLIGHT_MAX).map(act));
  }
}
