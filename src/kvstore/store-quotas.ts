/** Implements Quotas (include/quotas.ts). */

import type { Quotas } from '../../include/kvstore.ts';
import { hasLimits } from './records/quotas.ts';
import type { StoreAccess } from './state/store-state.ts';
import { activateQuota, changeQuotas } from './writes/change-quotas.ts';
import { awaitsDeletion } from './writes/check-quotas.ts';
import { countStep } from './writes/quota-counters.ts';

/** Creates a store's quota methods. */
export function createQuotas({ state, change, entry }: StoreAccess): Quotas {
  return {
    rateLimits: () => state().quotaTable.rateLimits,
    list: () =>
      state().quotaTable.quotas.map(({ levels, keys, bytes, isActive, exceededCount }) => ({
        ...levels,
        usedKeys: keys,
        usedBytes: bytes,
        isCounting: !isActive,
        exceededCount,
      })),
    isEmpty: () => !hasLimits(state().quotaTable),
    change: entry(changeQuotas),
    inactiveIds: () => {
      const { quotas } = state().quotaTable;
      return quotas.filter(({ isActive }) => !isActive).map(({ id }) => id);
    },
    countStep: (id) => change(() => countStep(state(), id)),
    activate: entry(activateQuota),
    awaitsDeletion: (puts) => awaitsDeletion(state(), puts),
    rejection: () => {
      const { rejection } = state().quotaTable;
      return rejection?.index === state().applied.index + 1 ? rejection.message : undefined;
    },
  };
}
