/** When the mirror of a prefix stops vouching for its names. */

import { setImmediate } from 'node:timers/promises';
import t from 'tap';
import { FrameType } from '../../../include/rpc.ts';
import { NameTable } from '../../../src/dns/name-table.ts';
import { PrefixMirror } from '../../../src/dns/prefix-mirror.ts';

/** Returns whether the names stay in use after the watch has ended on a node without a quorum. */
async function staysLoaded(...[name, ...others]: string[]): Promise<boolean> {
  const requestLocal = async ({ type }) =>
    type === FrameType.Status ? { state: { name, others } } : new Promise(() => {});
  const table = new NameTable(() => {});
  const mirror = new PrefixMirror({ node: { requestLocal }, table, prefix: 'services/' });
  mirror.isLoaded = true;
  mirror.onFailed();
  await setImmediate();
  return mirror.isLoaded;
}

t.test(
  'a watch that ends on a corrupt node unloads the names, even without a quorum',
  async (t) => {
    t.equal(
      await staysLoaded('leaderless'),
      true,
      'otherwise they stay in use until the next read',
    );
    t.equal(await staysLoaded('corrupt', 'leaderless'), false);
    t.equal(await staysLoaded('conflict', 'contradicted', 'corrupt', 'leaderless'), false);
  },
);
