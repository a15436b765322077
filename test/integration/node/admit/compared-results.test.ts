/** A follower compares its result of a forwarded write with the leader's. */

import { closeSync, openSync, readFileSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { DELETE_AT_ONCE_KEYS_MAX, Table } from '../../../../include/kvstore.ts';
import { type LogFields, NO_LOG } from '../../../../include/log.ts';
import { ErrorCode } from '../../../../include/rpc.ts';
import { lastIndex } from '../../../../src/node/raft/raft.ts';
import { leafOf, pageOf } from '../../../support/kvstore/lmdb/page-damage.ts';
import { dropAcknowledgements, relayedTo } from '../../../support/node/admit/relayed-client.ts';
import { garble, PRECIOUS } from '../../../support/node/garble.ts';
import { GrowingCluster } from '../../../support/node/growing-cluster.ts';
import { until } from '../../../support/wait.ts';

t.setTimeout(280_000);

const MISMATCH = 'result differs from the leader';
const HEALED = 'corrupt member healed';

/** The offset of twice the number of records in a page of LMDB. */
const PAGE_LOWER = 20;

/** Starts three voters, of which node 0 leads. They compare no hashes by themselves. */
async function start(t: Test) {
  const events: string[] = [];
  const blamed = new Set<unknown>();
  const note = (event: string, fields?: LogFields): void => {
    events.push(event);
    if (event === 'alarm raised') blamed.add(fields!.member);
  };
  const cluster = await GrowingCluster.start(t, {
    electionMs: 5_000,
    maintenance: { corruptCheckMs: 0 },
    log: { ...NO_LOG, info: note, warn: note, error: note },
  });
  const client = await cluster.growToThree();
  for (const key of ['a', 'b']) await client.put(key, '');
  await cluster.flushAt((await client.put('lock', PRECIOUS)).revision);
  return { cluster, client, events, blamed };
}

/** Restarts a node, so that it has no caches. */
async function restart(cluster: GrowingCluster, id: number, change = async () => {}) {
  await cluster.stopNode(id);
  await change();
  await cluster.startNode(id);
  await settle(cluster);
}

/** Writes, and waits until all followers have acknowledged that, so that they can commit. */
async function settle(cluster: GrowingCluster): Promise<void> {
  await cluster.client().put('a', '');
  const { raft } = cluster.nodes.get(await cluster.leader())!.member;
  await until(() => raft.others.every(({ match }) => match === lastIndex(raft)));
}

/** Hides the key `lock` in the file of a running node. */
async function hideLock(cluster: GrowingCluster, id: number): Promise<void> {
  await cluster.nodes.get(id)!.member.store.flush();
  const path = join(cluster.directoryOf(id), 'store', 'store.lmdb');
  const page = pageOf(readFileSync(path), leafOf(path, Table.Keys, 'lock'));
  const file = openSync(path, 'r+');
  writeSync(file, Buffer.of(page[PAGE_LOWER]! - 2), 0, 1, page.byteOffset + PAGE_LOWER);
  closeSync(file);
}

const CREATE_LOCK = {
  when: [{ key: 'lock', createRevision: 0 }],
  then: [{ put: 'lock', value: 'stolen' }],
};

for (const [role, damaged] of [
  ['follower', 1],
  ['leader', 2],
] as const) {
  t.test(`a ${role} whose page hides a key gets the alarm, and is repaired`, async (t) => {
    const { cluster, client, events, blamed } = await start(t);
    await restart(cluster, damaged);
    if (role === 'leader') await client.moveLeader(damaged);
    const writer = relayedTo(t, cluster, 1);
    await settle(cluster);
    await hideLock(cluster, damaged);
    await writer.txn(CREATE_LOCK);
    await until(() => events.includes(HEALED));
    t.strictSame([...blamed], [damaged]);
    await until(() => !cluster.nodes.get(damaged)!.member.isCorrupt);
    t.equal(String((await cluster.client([damaged]).get('lock'))?.value), PRECIOUS);
  });
}

t.test('a follower finds its damaged page while the third member is down', async (t) => {
  const { cluster, blamed } = await start(t);
  await restart(cluster, 1);
  await cluster.stopNode(2);
  await hideLock(cluster, 1);
  await relayedTo(t, cluster, 1).txn(CREATE_LOCK);
  await until(() => blamed.size > 0);
  t.strictSame([...blamed], [1]);
});

t.test('the hashes decide if no scrub finds a fault', async (t) => {
  const { cluster, events, blamed } = await start(t);
  await restart(cluster, 1, () => garble(cluster.directoryOf(1)));
  const writer = relayedTo(t, cluster, 1);
  await writer.txn({ when: [{ key: 'lock', value: PRECIOUS }], then: [{ delete: 'b' }] });
  await until(() => events.includes(HEALED));
  t.strictSame([...blamed], [1]);
});

t.test("after a mismatch, a follower passes on the leader's responses", async (t) => {
  const { cluster, client, events } = await start(t);
  await restart(cluster, 1, () => garble(cluster.directoryOf(1)));
  const { member: leader } = cluster.nodes.get(0)!;
  leader.handleReport = () => {};
  const writer = relayedTo(t, cluster, 1);
  await writer.txn({ when: [{ key: 'lock', value: PRECIOUS }], then: [{ delete: 'b' }] });
  await until(() => events.includes(MISMATCH));

  const restore = dropAcknowledgements(leader);
  const { store } = cluster.nodes.get(1)!.member;
  const before = store.revision();
  const put = writer.put('a', 'new');
  await until(() => store.revision() > before);
  restore();
  t.equal((await put).revision, (await client.get('a'))?.modRevision);
});

t.test('the results of healthy members never differ', async (t) => {
  const { cluster, client, events } = await start(t);
  const writer = relayedTo(t, cluster, 1);
  const keys = Array.from({ length: 2 * DELETE_AT_ONCE_KEYS_MAX }, (_, slot) => `many/${slot}`);
  await Promise.all(keys.map((key) => writer.put(key, key, { prevKv: true })));
  const { id } = await writer.grantLease(600);
  await t.rejects(writer.grantLease(600, { id }), { code: ErrorCode.LeaseExists });
  await writer.put('a', 'leased', { lease: id, prevKv: true });
  await writer.txn(CREATE_LOCK);
  await writer.txn({
    then: [
      { put: 'b', value: '' },
      { get: 'many/', prefix: true },
      { delete: 'lock', prevKv: true },
    ],
  });
  await writer.revokeLease(id);
  await t.rejects(writer.put('a', '', { lease: id }), { code: ErrorCode.LeaseNotFound });
  const puts = keys.slice(0, 300).map((key) => writer.put(key, '', { prevKv: true }));
  await client.moveLeader(2);
  await Promise.all(puts);
  t.equal((await writer.delete('many/', { prefix: true, prevKv: true })).deleted, keys.length);
  // Its response follows those of all earlier writes.
  await writer.addRole('last');
  t.notOk(events.includes(MISMATCH));
});
