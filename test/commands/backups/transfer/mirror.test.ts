/** A mirror continues across a compaction only if it has missed nothing. */

import { isDeepStrictEqual } from 'node:util';
import t, { type Test } from 'tap';
import { PAGE_BYTES } from '../../../../include/client.ts';
import { connect } from '../../../../src/client/connect.ts';
import { Mirror } from '../../../../src/commands/backups/transfer/mirror.ts';
import { connectPartitionable } from '../../../client/library-cluster.ts';
import { clusterFor } from '../../../test-cluster.ts';
import { until } from '../../../wait.ts';

const cluster = await clusterFor(t, 1);
const destination = connect({ endpoints: cluster.endpoints });
t.teardown(() => destination.close());

async function compact(): Promise<number> {
  await cluster.client.put('other', '1');
  const { revision } = await cluster.client.put('other', '2');
  await cluster.client.compact(revision);
  return revision;
}

/** Mirrors the keys a to e, which take a page each. */
async function startMirror(t: Test, beforeFirstWrite = async (_from) => {}) {
  const [from, to] = ['from', 'to'].map((side) => cluster.client.text(`${t.name}/${side}/`));
  for (const key of 'abcde') await from.put(key, key.repeat(PAGE_BYTES));
  const { client, partition, heal } = connectPartitionable(t, cluster);
  let confirmed = 0;
  const watch = (key, options) => {
    const watcher = client.watch(key, options);
    const progress = async () => (confirmed = await watcher.progress());
    const { created } = watcher;
    return {
      created,
      progress,
      close: () => watcher.close(),
      [Symbol.asyncIterator]: () => watcher[Symbol.asyncIterator](),
    };
  };
  let before: Promise<void> | undefined;
  const txn = async (request) => {
    before ??= beforeFirstWrite(from);
    await before;
    return destination.txn(request);
  };
  const stop = new AbortController();
  t.teardown(() => stop.abort());
  const ended = new Mirror({
    source: { ...client, watch },
    destination: { ...destination, txn },
    prefix: Buffer.from(from.at('').key),
    destinationPrefix: Buffer.from(to.at('').key),
    startRevision: 0,
    operationsMax: 1,
    onWarning: () => {},
  }).run(stop.signal);
  const pairs = async (side) => (await side.list()).entries.map(({ key, value }) => [key, value]);
  const isEqual = async () => isDeepStrictEqual(await pairs(from), await pairs(to));
  const equalled = () => Promise.race([ended, until(isEqual)]);
  await Promise.race([ended, until(() => to.get('c'))]);
  await equalled();
  return { from, partition, heal, ended, equalled, confirmed: () => confirmed };
}

t.test('a quiet mirror resumes from the revision that the source has confirmed', async (t) => {
  const { from, partition, heal, equalled, confirmed } = await startMirror(t);
  const revision = await compact();
  await until(() => confirmed() >= revision);
  partition();
  await from.put('f', '1');
  heal();
  await t.resolves(equalled());
});

const MISSED = {
  put: (from) => from.put('a', '3'),
  deletion: (from) => from.delete('a'),
  'key that came and went': (from) => from.put('z', '1').then(() => from.delete('z')),
};

for (const [name, missed] of Object.entries(MISSED)) {
  t.test(`it stops with the remedy if it missed a ${name}`, async (t) => {
    const { from, partition, heal, ended } = await startMirror(t);
    partition();
    await missed(from);
    await compact();
    heal();
    await t.rejects(ended, /has been compacted.*\n.*delete the mirrored keys/);
  });
}

t.test('the first copy outlasts a compaction, and misses no change', async (t) => {
  const change = async (from) => {
    for (const key of 'ae') await from.delete(key);
    for (const key of 'bdf') await from.put(key, 'new');
    await compact();
  };
  await t.resolves(startMirror(t, change));
});
