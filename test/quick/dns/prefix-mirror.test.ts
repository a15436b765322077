/** When the mirror of a prefix stops vouching for its names. */

import t from 'tap';
import { ErrorCode, KvorumError } from '../../../include/rpc.ts';
import { NameTable } from '../../../src/dns/name-table.ts';
import { PrefixMirror } from '../../../src/dns/prefix-mirror.ts';

t.test('a watch that ends for corruption unloads the names, even without a quorum', async (t) => {
  const node = { requestLocal: () => new Promise(() => {}) };
  const mirror = new PrefixMirror({ node, table: new NameTable(() => {}), prefix: 'services/' });
  mirror.isLoaded = true;
  mirror.onFailed(new KvorumError(ErrorCode.Compacted));
  t.equal(mirror.isLoaded, true, 'after a compaction, they stay in use until the next read');
  mirror.onFailed(new KvorumError(ErrorCode.CorruptCluster));
  t.equal(mirror.isLoaded, false);
});
