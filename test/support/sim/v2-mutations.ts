/** Mutations of the v2 store. Only seeds that run the v2 workload can catch them. */

import { Table, type V2Time, type V2Tree } from '../../../include/kvstore.ts';
import type { Store } from '../../../src/kvstore/store.ts';
import type { MutationHooks } from '../../../src/sim/cluster/sim-node.ts';
import { withoutTable } from './mutations.ts';

/** The mutations, keyed by a description of the bug. */
export const V2_MUTATIONS: ReadonlyMap<string, MutationHooks> = new Map<string, MutationHooks>([
  [
    'each member expires v2 keys by its own clock',
    {
      store: (store, random) => {
        const offMs = random.below(3_000);
        const own = ({ clockMs, wallMs }: V2Time) => ({ clockMs: clockMs + offMs, wallMs });
        return withTree(store, { expire: ({ time }) => store.v2.expire({ time: own(time) }) });
      },
    },
  ],
  [
    'a leader measures v2 TTLs by its own wall clock',
    {
      started: ({ member }) => {
        const { clock } = member.options;
        member.writes.v2Clock.now = () => {
          const wallMs = Math.floor(clock.wallMs());
          return { clockMs: wallMs, wallMs };
        };
      },
    },
  ],
  [
    'a v2 key expires after half its TTL',
    {
      store: (store) =>
        withTree(store, {
          write: ({ ttlSeconds, ...request }) => {
            const half = ttlSeconds === undefined ? undefined : Math.floor(ttlSeconds / 2);
            return store.v2.write({ ...request, ttlSeconds: half });
          },
        }),
    },
  ],
  [
    'a v2 write is occasionally applied twice',
    {
      store: (store, random) =>
        withTree(store, {
          write: (request) => {
            if (random.below(20) === 0) store.v2.write(request);
            return store.v2.write(request);
          },
        }),
    },
  ],
  [
    'a snapshot omits the v2 tree',
    { home: (home) => ({ ...home, createIncoming: () => withoutTable(home, Table.V2) }) },
  ],
  [
    'a v2 watch misses events while it reconnects to another node',
    {
      store: (store) =>
        withTree(store, {
          wait: (request, waiter) => store.v2.wait({ ...request, fromIndex: 0 }, waiter),
        }),
    },
  ],
]);

function withTree(store: Store, more: Partial<V2Tree>): Store {
  return { ...store, v2: { ...store.v2, ...more } };
}
