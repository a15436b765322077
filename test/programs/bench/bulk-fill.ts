/**
 * Writes the members' data directories with many keys, much faster than a server could take them as
 * puts. Each store is as if every key had been put once, in order, and then been defragmented.
 */

import { randomBytes } from 'node:crypto';
import { readFileSync, rmSync } from 'node:fs';
import { Table } from '../../../include/kvstore.ts';
import { Arena } from '../../../src/kvstore/map/arena.ts';
import { encodeKeyRecord, headKey } from '../../../src/kvstore/records/key.ts';
import { encodeRevision, RevisionKind } from '../../../src/kvstore/records/revision.ts';
import type { FillStore } from '../../../src/kvstore/snapshots/restore.ts';
import { attachKey, putLease } from '../../../src/kvstore/state/lease-table.ts';
import { loadState, saveState } from '../../../src/kvstore/state/store-state.ts';
import { parseNodesConf } from '../../../src/node/peers/nodes-conf.ts';
import { firstConfiguration } from '../../../src/node/peers/roster.ts';
import { restoreDirectory, restoredClusterId } from '../../../src/node/start/restore.ts';
import { keyOf, patchKey } from '../../support/wire/wire.ts';
import { progress } from './bench.ts';
import type { Cluster } from './cluster.ts';
import { confPath, dataPath } from './kvorum.ts';

/** Keys between two waits for the disk. */
const SETTLE_KEYS = 10_000;

/** Keys with empty values that a fill adds after its ordinary keys. Each has its own lease. */
export type LeasedKeys = { readonly count: number; readonly ttlSeconds: number };

/** Stops all members, and replaces their data with the keys that a load of `keyCount` keys uses. */
export async function bulkFill(
  cluster: Cluster,
  keyCount: number,
  valueBytes: number,
  leased: LeasedKeys = { count: 0, ttlSeconds: 0 },
): Promise<void> {
  await cluster.stopAll();
  const conf = confPath(cluster.layout);
  const { clusterId: bornId, nodes } = parseNodesConf(conf, readFileSync(conf, 'utf8'));
  const configuration = firstConfiguration(nodes);
  const total = keyCount + leased.count;
  const payload = randomBytes(valueBytes);
  const fill: FillStore = async (load, path) => {
    const [arena, key] = [new Arena(), keyOf(0)];
    const target = { map: load, arena };
    for (let count = 0; count < total; count += 1) {
      patchKey(key, 0, count);
      const [lease, value] = count < keyCount ? [0n, payload] : [BigInt(count), Buffer.alloc(0)];
      const change = { main: count + 2, sub: 0, createRevision: count + 2, version: 1, lease };
      const record = encodeKeyRecord(arena, undefined, false, change);
      load.put(Table.Keys, key, record);
      const put = encodeRevision(arena, RevisionKind.Put, undefined, false, change, key, value);
      load.put(Table.Revisions, headKey(record), put);
      if (lease !== 0n) {
        const { ttlSeconds } = leased;
        putLease(target, { id: lease, ttlSeconds, remainingSeconds: 0, grantIndex: count });
        attachKey(target, lease, key);
      }
      if (count % SETTLE_KEYS === 0) await load.settle();
    }
    const map = await load.end();
    const applied = { index: total, term: 1, configuration };
    saveState({ ...loadState(map, path), revision: total + 1, keyCount: total, applied });
    return map;
  };
  const clusterId = restoredClusterId(bornId, payload, '');
  const restore = { clusterId, bornId, configuration, fill };
  for (const nodeId of cluster.ports.keys()) {
    const dataDir = dataPath(cluster.layout, nodeId);
    rmSync(dataDir, { recursive: true });
    await restoreDirectory({ ...restore, nodeId, dataDir, bumpRevision: 0, marksCompacted: false });
  }
  progress(`${cluster.system.name}: ${total} keys written`);
}
