/**
 * Compares every member with the model, at every entry. The first member to apply an entry also
 * applies it to the model. Later members, and replays after a crash, get the recorded expectation.
 */

import { OpKind, type Store } from '../../../../include/kvstore.ts';
import { ErrorCode } from '../../../../include/rpc.ts';
import type { Counters } from '../../../../src/sim/world/counters.ts';
import { must } from '../../../../src/sim/world/violation.ts';
import { QuotaModel } from './model.ts';

/** The properties that a quota run checks. */
export const Property = {
  Decision: 'a write is accepted or rejected as in the model',
  Counters: 'the counters of active quotas match the model',
  NoAlarm: 'quotas raise no alarm',
  Progress: 'a calm cluster activates its quotas and converges',
} as const;

export class QuotaChecker {
  readonly #model = new QuotaModel();
  readonly #counters: Counters;
  /** By log index: the error or 0, and the active quotas afterwards. */
  readonly #outcomes = new Map<number, number>();
  readonly #usages = new Map<number, string>();

  constructor(counters: Counters) {
    this.#counters = counters;
  }

  /** Returns a store that checks each of its writes. */
  wrap(store: Store): Store {
    const model = this.#model;
    const checked =
      <Request, Result>(
        name: string,
        apply: (request: Request) => Result,
        predict: (request: Request, index: number) => number,
      ) =>
      (request: Request): Result => {
        const index = store.applied().index + 1;
        const expected = this.#outcomes.get(index) ?? predict(request, index);
        this.#outcomes.set(index, expected);
        const deletionsBefore = store.deletions.count();
        const result = apply(request);
        const actual = typeof result === 'number' ? result : 0;
        must(
          actual === expected,
          Property.Decision,
          () => `${name} ${index}: ${actual}, not ${expected}`,
        );
        if (actual === ErrorCode.QuotaExceeded) this.#counters.count(`${name} rejected`);
        if (store.deletions.count() > deletionsBefore) this.#counters.count(`stepped ${name}`);
        return result;
      };
    return {
      ...store,
      put: checked('put', store.put, (request) => model.write({ kind: OpKind.Put, request })),
      txn: checked('txn', store.txn, (request) => model.write({ kind: OpKind.Txn, request })),
      deleteRange: checked('delete', store.deleteRange, (request) =>
        model.write({ kind: OpKind.DeleteRange, request }),
      ),
      leaseGrant: checked('grant', store.leaseGrant, ({ id }, index) => model.grant(id, index)),
      leaseRevoke: checked('revoke', store.leaseRevoke, ({ id }) => model.revoke(id)),
      expire: checked('expiry', store.expire, ({ leases }) => {
        for (const { id, grantIndex } of leases)
          if (model.leases.get(id) === grantIndex) model.revoke(id);
        return 0;
      }),
      quotas: {
        ...store.quotas,
        change: checked('change', store.quotas.change, (change, index) =>
          model.change(change, index),
        ),
        activate: checked('activation', store.quotas.activate, ({ id }) => model.activate(id)),
      },
      beginHash: (...args) => {
        if (store.deletions.count() > 0) this.#counters.count('hash check during a deletion');
        return store.beginHash(...args);
      },
      setApplied: (position) => {
        this.checkCounters(store, position.index);
        store.setApplied(position);
      },
    };
  }

  /** Checks a store that has applied the entry `index`. */
  checkCounters(store: Store, index: number): void {
    const expected = this.#usages.get(index) ?? this.#describeModel();
    this.#usages.set(index, expected);
    must(store.alarms().length === 0, Property.NoAlarm, () => `entry ${index}`);
    if (store.deletions.count() > 0) return;
    const active = store.quotas.list().filter(({ isCounting }) => !isCounting);
    const actual = active
      .map(({ prefix, usedKeys, usedBytes }) => [prefix.toString('latin1'), usedKeys, usedBytes])
      .join(' ');
    must(
      actual === expected,
      Property.Counters,
      () => `entry ${index}: ${actual}, not ${expected}`,
    );
  }

  #describeModel(): string {
    const { quotas } = this.#model;
    const active = [...quotas.keys()].filter((prefix) => quotas.get(prefix)!.isActive).sort();
    return active.map((prefix) => [prefix, ...Object.values(this.#model.usage(prefix))]).join(' ');
  }
}
