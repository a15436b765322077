/** Alarms are replicated to all members of a cluster. */

import { existsSync } from 'node:fs';
import t from 'tap';
import { type Alarm, AlarmAction, AlarmKind } from '../../../../include/kvstore.ts';
import { ErrorCode, FrameType } from '../../../../include/rpc.ts';
import { handleWrite } from '../../../../src/node/admit/handlers.ts';
import { NO_FLOW_CONTROL } from '../../../../src/node/respond/responder.ts';
import { encodeCommand } from '../../../../src/rpc/codecs/command.ts';
import { runCommand } from '../../../support/commands/fake-terminal.ts';
import { gatewayFor } from '../../../support/gateway/test-gateway.ts';
import { GrowingCluster } from '../../../support/node/growing-cluster.ts';
import { until } from '../../../support/wait.ts';

t.setTimeout(240_000);

const NODE_ONE_FULL = [{ nodeId: 1, kind: AlarmKind.NoSpace }];

t.test('a follower over its quota stops growth on the whole cluster', async (t) => {
  const cluster = await GrowingCluster.start(t, { logKept: { entriesMax: 1, bytesMax: 1 } });
  const client = cluster.client();
  await client.put('before', '1');
  await cluster.addVoter(client);
  await cluster.stopNode(1);
  await cluster.startNode(1, { maintenance: { quotaBytes: 1 } });
  await until(async () => (await client.alarms()).alarms.length !== 0);
  t.strictSame((await client.alarms()).alarms, NODE_ONE_FULL);
  const alarmIndex = cluster.nodes.get(0)!.member.store.applied().index;
  await t.rejects(client.put('a', '1'), { code: ErrorCode.NoSpace });
  await t.resolves(client.delete('before'));

  await t.test('a member that joins by snapshot has the alarm too', async (t) => {
    const { raft } = cluster.nodes.get(await cluster.leader())!.member;
    await until(() => raft.log.startIndex >= alarmIndex);
    const id = await cluster.addVoter(client);
    const joined = cluster.nodes.get(id)!.member;
    t.strictSame(joined.store.alarms(), [{ ...NODE_ONE_FULL[0], isAutomatic: true }]);
    const status = await client.status({ endpoint: `127.0.0.1:${cluster.ports.get(id)}` });
    t.strictSame(status.alarms, NODE_ONE_FULL);
  });

  await t.test('the alarm ends when the cluster restarts with a larger quota', async (t) => {
    await Promise.all([...cluster.nodes.keys()].map((id) => cluster.stopNode(id)));
    for (const id of [1, 0]) await cluster.startNode(id);
    await until(async () => (await client.alarms()).alarms.length === 0);
    await t.resolves(client.put('a', '1'));
    t.strictSame((await client.alarms()).alarms, []);
  });
});

t.test('a member that joins by replaying the log has its alarms', async (t) => {
  const cluster = await GrowingCluster.start(t);
  const client = cluster.client();
  const full = { nodeId: 0, kind: AlarmKind.NoSpace };
  await raise(cluster, full);
  const id = await cluster.addVoter(client);
  const [joined, first] = [id, 0].map((each) => cluster.nodes.get(each)!.member.store);
  t.strictSame(joined!.alarms(), [full]);
  await until(() => joined!.applied().index === first!.applied().index);
  t.equal(joined!.hash(), first!.hash());
});

t.test('the alarms of a removed member are disarmed', async (t) => {
  const cluster = await GrowingCluster.start(t);
  const client = cluster.client();
  const id = await cluster.addVoter(client);
  const full = { nodeId: id, kind: AlarmKind.NoSpace };
  await raise(cluster, full);
  await t.rejects(client.put('a', '1'), { code: ErrorCode.NoSpace });
  await client.removeMember(id);
  await until(async () => (await client.alarms()).alarms.length <= 0);
  await t.resolves(client.put('a', '1'));
});

t.test('a corrupt member saves no snapshot, unless it is asked for what it has', async (t) => {
  const cluster = await GrowingCluster.start(t, { secret: 'gateway' });
  const odd = await cluster.addVoter(cluster.client());
  await raise(cluster, { nodeId: odd, kind: AlarmKind.Corrupt });
  const endpoint = `127.0.0.1:${cluster.ports.get(odd)}`;
  const file = `${cluster.directoryOf(odd)}.snapshot`;
  for (const format of ['kvorum', 'etcd']) {
    const save = ['snapshot', 'save', file, `--format=${format}`, `--endpoints=${endpoint}`];
    t.match(await runCommand(save), { exitCode: /^[1-9]/, err: 'has a CORRUPT alarm' });
    t.notOk(existsSync(file));
  }
  const { clusterId } = cluster.nodes.get(odd)!.member.options;
  const { ports } = await gatewayFor(t, endpoint, clusterId, { secret: 'gateway' });
  const url = `http://127.0.0.1:${ports[0]}/v3/maintenance/snapshot`;
  t.match(await (await fetch(url, { method: 'POST', body: '{}' })).text(), 'has a CORRUPT alarm');
  await t.resolves(cluster.client([odd]).snapshot(() => {}, { serializable: true }));
  await t.resolves(cluster.client([0]).snapshot(() => {}));
});

t.test('watches on a corrupt member fail there, or resume on another member', async (t) => {
  const cluster = await GrowingCluster.start(t);
  const client = cluster.client();
  const odd = await cluster.addVoter(client);
  const { store } = cluster.nodes.get(odd)!.member;
  const own = cluster.client([odd]).watch('seen');
  await own.created;
  // A client picks its first endpoint at random.
  let any = cluster.client().watch('seen');
  await any.created;
  while (store.watches.counts().watches < 2) {
    await any.close();
    any = cluster.client().watch('seen');
    await any.created;
  }
  await raise(cluster, { nodeId: odd, kind: AlarmKind.Corrupt });
  await t.rejects(own[Symbol.asyncIterator]().next(), {
    code: ErrorCode.CorruptCluster,
    message: 'etcdserver: corrupt cluster',
  });
  t.equal(store.watches.counts().watches, 0);
  const { revision } = await cluster.client([0]).put('seen', '1');
  for await (const { events } of any) {
    t.strictSame(
      events.map(({ kv }) => kv.modRevision),
      [revision],
    );
    break;
  }
});

/** Raises an alarm, as its member would. */
async function raise(cluster: GrowingCluster, alarm: Alarm): Promise<void> {
  const body = { ...alarm, action: AlarmAction.Raise };
  const command = { type: FrameType.AlarmSet, body } as const;
  const { member } = cluster.nodes.get(await cluster.leader())!;
  await new Promise<void>((resolve, reject) => {
    const answer = (): void => resolve();
    const responder = { ...NO_FLOW_CONTROL, respond: answer, reject, redirect: reject };
    handleWrite(member, responder, 1, encodeCommand(command), command);
  });
}
