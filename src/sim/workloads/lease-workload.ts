/**
 * The lease workload and its checks. A key attached to a lease must live for at least the lease's
 * TTL, measured on the fastest member clock, and must be deleted within a bounded time after that.
 */

import { KvorumError } from '../../../include/rpc.ts';
import type { Random } from '../../base/random.ts';
import type { GroundTruth } from '../checks/ground-truth.ts';
import { must } from '../world/violation.ts';
import type { WatchOwner } from './watch-workload.ts';

/** A client that holds leases. */
export type LeaseOwner = WatchOwner & { readonly pause: (delayMs: number) => Promise<void> };

type HeldLease = {
  readonly owner: LeaseOwner;
  readonly key: string;
  readonly ttlMs: number;
  /** Each member's clock reading when the last successful grant or renewal was requested. */
  renewedMs: readonly number[];
  /** The simulated time at which the owner stopped renewing; Infinity until then. */
  stoppedMs: number;
  /** True once the owner has requested revocation. */
  isRevoked: boolean;
};

/** All leases of all clients. */
export class LeaseWorkload {
  readonly #truth: GroundTruth;
  readonly #random: Random;
  readonly #clocksMs: () => readonly number[];
  readonly #nowMs: () => number;
  readonly #held: HeldLease[] = [];
  #keyCount = 0;

  constructor(
    truth: GroundTruth,
    random: Random,
    clocksMs: () => readonly number[],
    nowMs: () => number,
  ) {
    this.#truth = truth;
    this.#random = random;
    this.#clocksMs = clocksMs;
    this.#nowMs = nowMs;
  }

  /** The number of leases that had a key attached. */
  get count(): number {
    return this.#held.length;
  }

  /** Repeatedly acquires a lease, renews it for a while, then revokes it or lets it expire. */
  async hold(owner: LeaseOwner): Promise<void> {
    while (!owner.isDone()) {
      this.#keyCount += 1;
      try {
        // Some keys are too long for a page of the store.
        const padding = '.'.repeat(this.#keyCount % 4 === 0 ? 2_000 : 0);
        await this.#holdOne(owner, `l/${padding}${owner.name}.${this.#keyCount}`);
      } catch (error) {
        if (!(error instanceof KvorumError)) throw error;
      }
      await owner.pause(this.#random.below(500));
    }
  }

  /** Checks that no key was deleted before its lease's TTL had passed, unless it was revoked. */
  check(): void {
    for (const held of this.#held) {
      const ended = this.#truth.findDeletion(held.key);
      if (ended === undefined || held.isRevoked) continue;
      const livedMs = Math.max(...ended.clocksMs.map((atMs, node) => atMs - held.renewedMs[node]!));
      must(livedMs >= held.ttlMs, 'no lease ends early', () => {
        return `${held.key} of ${held.ttlMs} ms ended after ${livedMs} ms`;
      });
    }
  }

  /** Describes a key that has outlived its lease by `lateMs`, or returns undefined. */
  findOverdue(lateMs: number): string | undefined {
    for (const held of this.#held) {
      const stoppedMs = Math.min(held.stoppedMs, held.owner.diedMs());
      const isOver = this.#nowMs() >= stoppedMs + held.ttlMs + lateMs;
      const exists = this.#truth.pairAt(held.key, this.#truth.last) !== undefined;
      if (isOver && exists) return `${held.key} of ${held.ttlMs} ms is still there`;
    }
    return undefined;
  }

  async #holdOne(owner: LeaseOwner, key: string): Promise<void> {
    const { below } = this.#random;
    const { client } = owner;
    let requestedMs = this.#clocksMs();
    const { id, ttlSeconds } = await client.grantLease(1 + below(3));
    const held: HeldLease = {
      owner,
      key,
      ttlMs: ttlSeconds * 1_000,
      renewedMs: requestedMs,
      stoppedMs: Number.POSITIVE_INFINITY,
      isRevoked: false,
    };
    try {
      await client.put(key, key, { lease: id });
      this.#held.push(held);
      for (let renewals = below(6); renewals > 0 && !owner.isDone(); renewals -= 1) {
        await owner.pause(below(held.ttlMs));
        requestedMs = this.#clocksMs();
        const renewal = await client.keepAliveLease(id);
        if (renewal.ttlSeconds === 0) return;
        const isFullTtl = renewal.ttlSeconds === ttlSeconds;
        must(isFullTtl, 'a renewal restores the full TTL', () => `${key}: ${renewal.ttlSeconds}`);
        held.renewedMs = requestedMs;
      }
      if (below(4) > 0) return;
      held.isRevoked = true;
      await client.revokeLease(id);
    } finally {
      held.stoppedMs = this.#nowMs();
    }
  }
}
