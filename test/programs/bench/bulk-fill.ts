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
import { keyOf } from '../../support/wire/wire.ts';
import { progress } from './bench.ts';
import type { Cluster } from './cluster.ts';
import { confPath } from './kvorum.ts';
import { dataPath } from './system.ts';

/** Keys between two waits for the disk. */
const SETTLE_KEYS = 10_000;

/** The pairs of a store, by number. The keys must ascend. */
export type Pairs = {
  readonly keyCount: number;
  readonly keyAt: (number: number) => Buffer;
  readonly valueAt: (number: number) => Buffer;
};

/** Stops all members, and replaces their data with the keys that a load of `keyCount` keys uses. */
export async function bulkFill(
  cluster: Cluster,
  keyCount: number,
  valueBytes: number,
): Promise<void> {
  await cluster.stopAll();
  const dataDirs = cluster.ports.map((_, slot) => dataPath(cluster.layout, slot));
  for (const dataDir of dataDirs) rmSync(dataDir, { recursive: true });
  const value = randomBytes(valueBytes);
  const pairs = { keyCount, keyAt: keyOf, valueAt: () => value };
  await writeDirectories(confPath(cluster.layout), dataDirs, pairs);
  progress(`${cluster.system.name}: ${keyCount} keys written`);
}

/**
 * Creates the data directories of a new cluster.
 *
 * @param conf the path of its nodes.conf
 * @param dataDirs by node id
 */
export async function writeDirectories(
  conf: string,
  dataDirs: readonly string[],
  { keyCount, keyAt, valueAt }: Pairs,
): Promise<void> {
  const { clusterId: bornId, nodes } = parseNodesConf(conf, readFileSync(conf, 'utf8'));
  const configuration = firstConfiguration(nodes);
  const fill: FillStore = async (load, path) => {
    const arena = new Arena();
    for (let count = 0; count < keyCount; count += 1) {
      const [key, value] = [keyAt(count), valueAt(count)];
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
  const clusterId = restoredClusterId(bornId, randomBytes(32), '');
  const restore = { clusterId, bornId, configuration, fill };
  for (const [nodeId, dataDir] of dataDirs.entries()) {
    await restoreDirectory({ ...restore, nodeId, dataDir, bumpRevision: 0, marksCompacted: false });
  }
}
