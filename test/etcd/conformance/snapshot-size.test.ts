/** etcd's quota counts the whole database, so a snapshot in its format must have no padding. */

import { statSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { connectEtcd, put } from '../../support/conformance/etcd-writes.ts';
import { etcdctl, PATIENT } from '../../support/conformance/etcdctl.ts';
import { startEtcd, startGateways } from '../../support/conformance/servers.ts';
import { skipFileWithout } from '../../support/requirements.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

skipFileWithout('etcd', 'etcdctl');
t.setTimeout(300_000);

for (const [count, valueBytes] of [
  [20_000, 1],
  [2_000, 1_400],
  [20, 300_000],
]) {
  t.test(`${count} values of ${valueBytes} bytes take no more space than in etcd`, async (t) => {
    const { clientEndpoints } = await startGateways(t);
    const sizes: number[] = [];
    for (const endpoint of [await startEtcd(t), clientEndpoints[0]!]) {
      const side = connectEtcd(t, endpoint);
      const length = valueBytes > 10_000 ? 1 : 100;
      for (let start = 0; start < count; start += length)
        await side.write(
          Array.from({ length }, (_, slot) => put(`k${start + slot}`, 'x'.repeat(valueBytes))),
        );
      const file = join(temporaryDirectory(t), 'snapshot.db');
      for (const words of [['defrag'], ['snapshot', 'save', file]])
        await etcdctl(endpoint, [...PATIENT, ...words]);
      sizes.push(statSync(file).size);
    }
    const [defragmented, own] = sizes;
    t.ok(own <= 1.1 * defragmented, `${own} bytes, and etcd's has ${defragmented}`);
  });
}
