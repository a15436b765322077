/** A random history of a source cluster, and the requests that copy it. */

import { CopyAction, type CopyOperation, type KeyValue } from '../../../../include/kvstore.ts';
import type { Random } from '../../../../src/base/random.ts';
import { delOp, txnOf } from '../../kvstore/store-requests.ts';
import { pick } from '../quotas/commands.ts';

/** The leases that keys may have. */
export const LEASES: readonly bigint[] = [1n, 2n];

type Keys = ReadonlyMap<string, KeyValue>;

/** The source's keys at every revision, generated on demand. */
export class Source {
  readonly #random: Random;
  readonly #states: Keys[] = [new Map(), new Map()];

  constructor(random: Random) {
    this.#random = random;
  }

  /** Returns the pairs at a revision, in key order. */
  pairsAt(revision: number): KeyValue[] {
    return [...this.#at(revision).values()].sort((a, b) => a.key.compare(b.key));
  }

  /** Returns an operation that takes a copy from the revision `after` to a later one. */
  next(after: number): { operation: CopyOperation; revision: number } {
    const before = this.#at(after);
    if (this.#at(after + 1).size === 0) {
      const txn = txnOf([], [delOp('a/', 'a0')], []);
      return { operation: { action: CopyAction.ReplayTxn, after, txn }, revision: after + 1 };
    }
    const canSkip = this.pairsAt(after + 2).every(({ modRevision }) => modRevision !== after + 1);
    const isCompacted = canSkip && this.#random.below(2) === 0;
    const revision = after + (isCompacted ? 2 : 1);
    const deleted = [...before].filter(([name]) => !this.#at(revision).has(name));
    const changes = [
      ...this.pairsAt(revision).filter(({ modRevision }) => modRevision === revision),
      ...deleted.map(([, pair]) => ({ ...pair, version: 0, lease: 0n })),
    ];
    const operation = { action: CopyAction.Replay, after, revision, isCompacted, changes };
    return { operation, revision };
  }

  #at(revision: number): Keys {
    while (this.#states.length <= revision) this.#states.push(this.#generate());
    return this.#states[revision]!;
  }

  #generate(): Keys {
    const [random, modRevision] = [this.#random, this.#states.length];
    const keys = new Map(this.#states.at(-1));
    if (keys.size > 3 && random.below(10) === 0) return new Map();
    for (const name of new Set([`a/${random.below(6)}`, `a/${random.below(6)}`])) {
      if (random.below(4) === 0 && keys.delete(name)) continue;
      const { createRevision = modRevision, version = 0 } = keys.get(name) ?? {};
      const [key, value] = [Buffer.from(name), Buffer.from(`${modRevision}`)];
      const lease = pick(random, [0n, ...LEASES]);
      keys.set(name, { key, value, createRevision, modRevision, version: version + 1, lease });
    }
    return keys;
  }
}
