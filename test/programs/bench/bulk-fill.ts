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

/** Stops all members, and replaces their data with the keys that a load of `keyCount` keys uses. */
export async function bulkFill(
  cluster: Cluster,
  keyCount: number,
  valueBytes: number,
): Promise<void> {
  await cluster.stopAll();
  const conf = confPath(cluster.layout);
  const { clusterId: bornId, nodes } = parseNodesConf(conf, readFileSync(conf, 'utf8'));
  const configuration = firstConfiguration(nodes);
  const payload = randomBytes(valueBytes);
  const fill: FillStore = async (load, path) => {
    const [arena, key] = [new Arena(), keyOf(0)];
    for (let count = 0; count < keyCount; count += 1) {
      patchKey(key, 0, count);
      const change = { main: count + 2, sub: 0, createRevision: count + 2, version: 1, lease: 0n };
      const record = encodeKeyRecord(arena, undefined, false, change);
      load.put(Table.Keys, key, record);
      const put = encodeRevision(arena, RevisionKind.Put, undefined, false, change, key, payload);
      load.put(Table.Revisions, headKey(record), put);
      if (count % SETTLE_KEYS === 0) await load.settle();
    }
    const map = await load.end();
    const applied = { index: keyCount, term: 1, configuration };
    saveState({ ...loadState(map, path), revision: keyCount + 1, keyCount, applied });
    return map;
  };
  const clusterId = restoredClusterId(bornId, payload, '');
  const restore = { clusterId, bornId, configuration, fill };
  for (const nodeId of cluster.ports.keys()) {
    const dataDir = dataPath(cluster.layout, nodeId);
    rmSync(dataDir, { recursive: true });
    await restoreDirectory({ ...restore, nodeId, dataDir, bumpRevision: 0, marksCompacted: false });
  }
  progress(`${cluster.system.name}: ${keyCount} keys written`);
}
