/** Compares paged usage scans with a list of all changes. */

import t from 'tap';
import type { Store, UsagePage, UsageRequest } from '../../../../include/kvstore.ts';
import { createRandom } from '../../../../src/base/random.ts';
import { scanUsage } from '../../../../src/client/operations/usage.ts';
import { STORE_LIMITS } from '../../../../src/kvstore/state/store-state.ts';
import { openStore } from '../../../../src/kvstore/store.ts';
import { createMemoryLocation } from '../../../../src/sim/disk/memory-base.ts';
import { deleteOf, putOf } from '../../../support/kvstore/store-requests.ts';

/** A put or deletion. `replacedAt` is the revision from which it is history. */
type Change = { readonly key: string; readonly sizeBytes: number; replacedAt: number };

async function fill(seed: number): Promise<{ store: Store; changes: Change[] }> {
  const { below } = createRandom(seed);
  const limits = { ...STORE_LIMITS, readVisitsMax: 1 + below(3), deleteAtOnceKeysMax: 1 };
  const store = await openStore(createMemoryLocation(), limits);
  const changes: Change[] = [];
  for (let index = 1; index <= 200; index += 1) {
    const key = Array.from({ length: 1 + below(5) }, () => '.a//'[below(4)]).join('');
    const live = changes.find((each) => each.key === key && each.replacedAt === Infinity);
    const isDeletion = live !== undefined && below(2) === 0;
    const value = 'v'.repeat(isDeletion ? 0 : below(50));
    if (isDeletion) store.deleteRange(deleteOf(key));
    else store.put(putOf(key, value));
    const revision = store.revision();
    if (live !== undefined) live.replacedAt = revision;
    changes.push({
      key,
      sizeBytes: key.length + value.length,
      replacedAt: isDeletion ? revision : Infinity,
    });
    if (below(150) === 0) store.compact({ revision, physical: false });
    store.setApplied({ ...store.applied(), index });
    if (below(80) === 0) store.compactStep();
    if (below(50) === 0) await store.flush();
  }
  return {
    store,
    changes: changes.filter(({ replacedAt }) => replacedAt > store.compactRevision()),
  };
}

function pagesOf(store: Store): (request: UsageRequest) => Promise<UsagePage> {
  return async (request) => {
    const begun = store.beginUsage(request) as UsagePage | { step: () => UsagePage | undefined };
    for (;;) {
      const page = 'step' in begun ? begun.step() : begun;
      if (page !== undefined) return page;
    }
  };
}

function usageOf(changes: readonly Change[], prefix: string) {
  const usage = { prefix: Buffer.from(prefix), keys: 0, liveBytes: 0, historyBytes: 0 };
  for (const { key, sizeBytes, replacedAt } of changes) {
    if (!key.startsWith(prefix)) continue;
    usage.keys += Number(replacedAt === Infinity);
    usage[replacedAt === Infinity ? 'liveBytes' : 'historyBytes'] += sizeBytes;
  }
  return usage;
}

t.test('a scan reports the totals, the top prefixes and the largest keys', async (t) => {
  for (let seed = 0; seed < 12; seed += 1) {
    const { store, changes } = await fill(seed);
    const prefix = ['', '/', 'a'][seed % 3]!;
    const depth = seed % 4;
    const within = changes.filter(({ key }) => key.startsWith(prefix));
    const names = within.flatMap(({ key }) => {
      const ends = [...key.matchAll(/\//g)].filter(({ index }) => index > prefix.length);
      return ends.slice(0, depth).map(({ index }) => key.slice(0, index + 1));
    });
    const all = [...new Set(names)].sort().map((name) => usageOf(within, name));
    const top = all.sort((a, b) => b.historyBytes - a.historyBytes).slice(0, 8);
    const sizes = within.flatMap((each) => (each.replacedAt === Infinity ? each.sizeBytes : []));

    const { largest, ...report } = await scanUsage(pagesOf(store), prefix, {
      depth,
      limit: 8,
      sortBy: 'history',
    });
    t.strictSame(report, {
      total: usageOf(within, prefix),
      prefixes: top,
      omittedCount: all.length - top.length,
    });
    t.strictSame(
      largest.map(({ sizeBytes }) => sizeBytes),
      sizes.sort((a, b) => b - a).slice(0, 5),
    );
  }
});

t.test('the keys of a deletion in progress are history', async (t) => {
  const { store, changes } = await fill(1);
  store.deleteRange(deleteOf('\0', '\0'));
  const { liveBytes, historyBytes } = usageOf(changes, '');
  const { total } = await scanUsage(pagesOf(store), '', {});
  t.match(total, { keys: 0, liveBytes: 0, historyBytes: liveBytes + historyBytes });
});
