/** The users and addresses that an operator has blocked on this member. */

import { BLOCKS_MAX, type ClientBlock } from '../../../include/clients.ts';
import type { Caller } from './caller.ts';

/** What a block applies to. */
export type BlockedBy = 'user' | 'address';

/** One member's blocks, with the time at which each ends. */
export class Blocks {
  readonly #untilMs: Record<BlockedBy, Map<string, number>> = {
    user: new Map(),
    address: new Map(),
  };

  get count(): number {
    return this.#untilMs.user.size + this.#untilMs.address.size;
  }

  /** Adds a block. Returns false if there are BLOCKS_MAX already. */
  add(by: BlockedBy, name: string, untilMs: number): boolean {
    if (this.count >= BLOCKS_MAX) return false;
    this.#untilMs[by].set(name, untilMs);
    return true;
  }

  /** Removes a block. Returns whether it existed. */
  delete(by: BlockedBy, name: string): boolean {
    return this.#untilMs[by].delete(name);
  }

  /** Returns the error message for a blocked caller, or undefined for any other. */
  check({ user, connection }: Caller, clock: { readonly nowMs: () => number }): string | undefined {
    const by = this.#untilMs.user.has(user) ? 'user' : 'address';
    const name = by === 'user' ? user : connection.address;
    const untilMs = this.#untilMs[by].get(name);
    if (untilMs === undefined) return undefined;
    return (
      `kvorum: an operator has blocked the ${by} ${JSON.stringify(name)} for another ` +
      `${secondsUntil(untilMs, clock.nowMs())} s; wait, or have it lifted: kvorum clients unblock`
    );
  }

  /** Removes the blocks that have ended. */
  expire(nowMs: number): void {
    if (this.count === 0) return;
    for (const blocks of Object.values(this.#untilMs)) {
      for (const [name, untilMs] of blocks) if (untilMs <= nowMs) blocks.delete(name);
    }
  }

  list(nodeId: number, nowMs: number): ClientBlock[] {
    return Object.entries(this.#untilMs).flatMap(([by, blocks]) =>
      Array.from(blocks, ([name, untilMs]) => ({
        user: '',
        address: '',
        [by]: name,
        leftSeconds: secondsUntil(untilMs, nowMs),
        nodeIds: [nodeId],
      })),
    );
  }
}

function secondsUntil(untilMs: number, nowMs: number): number {
  return Math.max(1, Math.ceil((untilMs - nowMs) / 1_000));
}
