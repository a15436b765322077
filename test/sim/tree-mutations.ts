/** Mutations of the v2 store. Only seeds that run the v2 workload can catch them. */

import { Table, type V2Time, type V2Tree } from '../../include/kvstore.ts';
import type { Store } from '../../src/kvstore/store.ts';
import { withoutTable } from './mutations.ts';
import type { NodeSabotage } from './sim-node.ts';

/** The mutations, keyed by a description of the bug. */
export const TREE_MUTATIONS: ReadonlyMap<string, NodeSabotage> = new Map<string, NodeSabotage>([
  [
    'each member ends what runs out of v2 by a clock of its own',
    {
      store: (store, random) => {
        const offMs = random.below(3_000);
        const own = ({ clockMs, wallMs }: V2Time) => ({ clockMs: clockMs + offMs, wallMs });
        return withTree(store, { expire: ({ time }) => store.v2.expire({ time: own(time) }) });
      },
    },
  ],
  [
    'a leader counts the time of v2 by its own wall clock',
    {
      started: ({ member }) => {
        const { clock } = member.options;
        member.serving.v2Clock.now = () => {
          const wallMs = Math.floor(clock.wallMs());
          return { clockMs: wallMs, wallMs };
        };
      },
    },
  ],
  [
    'what is written to v2 has half its time to live',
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
    'a write to v2 is applied twice now and then',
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
    'a snapshot leaves the tree of v2 out',
    { home: (home) => ({ ...home, createIncoming: () => withoutTable(home, Table.V2) }) },
  ],
  [
    'a wait for v2 misses what happened while it moved to another node',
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
