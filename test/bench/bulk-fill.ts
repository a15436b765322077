/**
 * Writes a member's data directory with many keys, much faster than a server could take them as
 * puts. The store is as if each key had been put once, in order, and then been defragmented.
 */

import { randomBytes } from 'node:crypto';
import { readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { Table } from '../../include/kvstore.ts';
import { Arena } from '../../src/kvstore/map/arena.ts';
import { encodeKeyRecord, headKey } from '../../src/kvstore/records/key.ts';
import { encodeRevision, RevisionKind } from '../../src/kvstore/records/revision.ts';
import type { FillStore } from '../../src/kvstore/snapshots/restore.ts';
import { loadState, saveState } from '../../src/kvstore/state/store-state.ts';
import { parseNodesConf } from '../../src/node/peers/nodes-conf.ts';
import { firstConfiguration } from '../../src/node/peers/roster.ts';
import { restoreDirectory } from '../../src/node/start/restore.ts';
import { progress } from './bench.ts';
import type { Cluster } from './cluster.ts';
import { confPath } from './kvorum.ts';
import { keyOf, patchKey } from './wire.ts';

/** Keys between two waits for the disk. */
const SETTLE_KEYS = 10_000;

/** Stops a single node, and replaces its data with the keys that a load of `keyCount` keys uses. */
export async function bulkFill(
  cluster: Cluster,
  keyCount: number,
  valueBytes: number,
): Promise<void> {
  const [conf, dataDir] = [confPath(cluster.layout), join(cluster.layout.directory, 'n0')];
  await cluster.stopAll();
  rmSync(dataDir, { recursive: true });
  const { clusterId, nodes } = parseNodesConf(conf, readFileSync(conf, 'utf8'));
  const configuration = firstConfiguration(nodes);
  const fill: FillStore = async (load, path) => {
    const [arena, key, value] = [new Arena(), keyOf(0), randomBytes(valueBytes)];
    for (let count = 0; count < keyCount; count += 1) {
      patchKey(key, 0, count);
      const change = { main: count + 2, sub: 0, createRevision: count + 2, version: 1, lease: 0n };
      const record = encodeKeyRecord(arena, undefined, false, change);
      load.put(Table.Keys, key, record);
      const put = encodeRevision(arena, RevisionKind.Put, undefined, false, change, key, value);
      load.put(Table.Revisions, headKey(record), put);
      if (count % SETTLE_KEYS === 0) await load.settle();
    }
    const map = await load.end();
    const applied = { index: keyCount, term: 1, configuration };
    saveState({ ...loadState(map, path), revision: keyCount + 1, keyCount, applied });
    return map;
  };
  const identity = { nodeId: 0, clusterId, bornId: clusterId, configuration };
  await restoreDirectory({ ...identity, dataDir, fill, bumpRevision: 0, marksCompacted: false });
  progress(`${cluster.system.name}: ${keyCount} keys written`);
}
