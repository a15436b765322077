/** A change to what is stored comes with a new format version, and there is one release number. */

import { createHash } from 'node:crypto';
import t from 'tap';
import { AuthAction, Table } from '../../../include/kvstore.ts';
import { MINOR_RELEASES, RELEASE } from '../../../include/release.ts';
import manifest from '../../../package.json' with { type: 'json' };
import { SNAPSHOT_FILE_VERSION } from '../../../src/client/operations/snapshot-file.ts';
import { checksumOf } from '../../../src/kvstore/lmdb/checksum.ts';
import { TREE_NAMES } from '../../../src/kvstore/lmdb/trees.ts';
import { openStore } from '../../../src/kvstore/store.ts';
import { createMemoryLocation } from '../../../src/sim/disk/memory-base.ts';
import { deleteOf, putOf } from '../../support/kvstore/store-requests.ts';
import { treePut } from '../../support/kvstore/v2/tree-requests.ts';
import { RELEASES } from '../../support/released/releases.ts';

/**
 * The hash of the sample store's tables and records, by backup format version. Never change an
 * entry. If the hash changes, raise SNAPSHOT_FILE_VERSION, add an entry, and migrate older data.
 */
const RECORDS_BY_FORMAT: Readonly<Record<number, string>> = {
  2: '93cc38c6035e1208bbb7896500a9e625',
};

t.test('stored records have the bytes that their format version stands for', async (t) => {
  const store = await openStore(createMemoryLocation());
  const configuration = { voters: [0], outgoing: [], learners: [] };
  const writes = [
    () => store.raiseClusterVersion(RELEASES['0.2'].protocolVersion),
    () => store.leaseGrant({ id: 7n, ttlSeconds: 60 }),
    () => store.put(putOf('a', '1')),
    () => store.put(putOf('a', '2', { lease: 7n })),
    () => store.put(putOf('deleted', '1')),
    () => store.deleteRange(deleteOf('deleted')),
    () => store.put(putOf('k'.repeat(3_000), 'long key')),
    () => store.auth.apply({ action: AuthAction.RoleAdd, role: 'r' }),
    () => store.v2.write(treePut('/a', '1')),
  ];
  for (const [slot, write] of writes.entries()) {
    t.not(typeof write(), 'number', `write ${slot} is not rejected`);
    store.setApplied({ index: slot + 1, term: 1, configuration });
  }
  const checksum = checksumOf(Table.Keys, Buffer.from('key'), Buffer.from('value'));
  const hash = createHash('sha256').update(`${[...TREE_NAMES]} ${checksum}`);
  const snapshot = await store.exportSnapshot();
  for (let chunk = snapshot.next(); chunk; chunk = snapshot.next()) hash.update(chunk);
  snapshot.close();
  t.equal(hash.digest('hex').slice(0, 32), RECORDS_BY_FORMAT[SNAPSHOT_FILE_VERSION]);
});

t.test('the program has the version of package.json, and knows each earlier release', async (t) => {
  t.equal(RELEASE, manifest.version);
  t.strictSame(
    MINOR_RELEASES.slice(0, -1),
    Object.entries(RELEASES).map(([name, { protocolVersion }]) => ({ name, protocolVersion })),
  );
});
