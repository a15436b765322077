/** The watch of a mirror, across a compaction that happens while it is disconnected. */

import t, { type Test } from 'tap';
import type { Client } from '../../../../include/client.ts';
import { ErrorCode } from '../../../../include/errors.ts';
import { followPrefix } from '../../../../src/commands/backups/transfer/follow-prefix.ts';
import { connectPartitionable } from '../../../client/library-cluster.ts';
import { clusterFor } from '../../../test-cluster.ts';

const cluster = await clusterFor(t, 1);

type Missed = (client: Client) => Promise<unknown>;

/** Follows the keys a and c. Returns the first key that changes after each of two outages. */
async function afterOutages(t: Test, missed: Missed): Promise<string[]> {
  const prefix = `${t.name}/`;
  const writer = cluster.client.namespace(prefix);
  const { client, partition, heal } = connectPartitionable(t, cluster);
  await writer.put('a', '1');
  const { revision } = await writer.put('b', '1');
  const retrying = {
    serverName: 'the source',
    signal: new AbortController().signal,
    onWarning: () => {},
  };
  const batches = followPrefix(client, Buffer.from(prefix), revision + 1, retrying);
  const nextKey = async (): Promise<string> =>
    String((await batches.next()).value[0].kv.key).slice(prefix.length);
  await writer.txn({ then: [{ put: 'a', value: '2' }, { delete: 'b' }, { put: 'c', value: '1' }] });
  await nextKey();
  const keys: string[] = [];
  for (const key of ['d', 'e']) {
    partition();
    await missed(writer);
    await cluster.client.put('other', '1');
    await cluster.client.compact((await cluster.client.put('other', '2')).revision);
    await writer.put(key, '1');
    heal();
    keys.push(await nextKey());
  }
  await batches.return(undefined);
  return keys;
}

t.test('it continues if only other keys changed', async (t) => {
  t.strictSame(await afterOutages(t, async () => {}), ['d', 'e']);
});

const MISSED: Record<string, Missed> = {
  put: (client) => client.put('a', '3'),
  deletion: (client) => client.delete('a'),
  replacement: (client) => client.txn({ then: [{ delete: 'a' }, { put: 'z', value: '1' }] }),
};

for (const [name, missed] of Object.entries(MISSED)) {
  t.test(`it fails if it missed a ${name}`, async (t) => {
    await t.rejects(afterOutages(t, missed), { code: ErrorCode.Compacted });
  });
}
