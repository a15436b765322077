/** An unknown option throws, wherever it is passed, and the call has no effect. */

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { resolveOptions } from '../../../../src/client/extensions/connect-options.ts';
import { METHOD_OPTIONS, V2_OPTIONS } from '../../../../src/client/extensions/method-options.ts';
import * as kvorum from '../../../../src/kvorum.ts';
import { createRaft } from '../../../../src/raft.ts';
import { startCluster } from '../../../../src/testing.ts';
import { untyped } from '../../../support/client/library-cluster.ts';
import { clusterFor } from '../../../support/test-cluster.ts';

const cluster = await clusterFor(t, 1);
const { client, endpoints } = cluster;
const odd: never = untyped({ odd: 1 });
const withOdd = (known: object): never => untyped({ ...known, odd: 1 });
const REJECTED = { code: kvorum.ErrorCode.FrameMalformed, message: /unknown field "odd"/ };

t.test('every method of the client rejects an unknown option', async (t) => {
  for (const [target, table] of [
    [client, METHOD_OPTIONS],
    [client.v2, V2_OPTIONS],
  ] as const) {
    for (const [name, { position }] of Object.entries(table)) {
      await t.rejects(target[name](...Array(position).fill('a'), odd), REJECTED, name);
    }
  }
  await t.rejects(client.put('a', '1', untyped({ ttl: 1 })), /"ttl"; did you mean "ttlSeconds"/);
  await client.get('a', untyped({ odd: undefined }));
});

t.test('so do collections, transactions, recipes and the arguments with fields', async (t) => {
  const texts = client.text();
  const member = { address: '127.0.0.1', port: 1 };
  const calls: (() => unknown)[] = [
    () => connectOnce(withOdd({})),
    () => connectOnce({ tls: odd }),
    () => client.watch('a', odd),
    () => client.pages('a', odd)[Symbol.asyncIterator]().next(),
    () => client.text('', ...([odd] as unknown as [])),
    () => client.json('', odd),
    () => texts.get('a', odd),
    () => texts.put('a', '1', odd),
    () => texts.delete('a', odd),
    () => texts.update('a', () => '1', odd),
    () => texts.view(odd),
    () => client.txn({ then: [withOdd({ get: 'a' })] }),
    () => client.transaction().delete('a', odd).commit(),
    () => client.compareAndSwap('a', withOdd({ absent: true }), '1'),
    () => client.compareAndDelete('a', withOdd({ version: 1 })),
    () => client.addMember(withOdd(member)),
    () => client.updateMember(0, odd),
    () => client.changeMembers([{ add: withOdd(member) }]),
    () => client.changeMembers([withOdd({ remove: 9 })]),
    () => client.lock('a', odd),
    () => client.workQueue('a', odd),
    () => kvorum.createBarrier(client, 'a').wait(odd),
    () => kvorum.createDoubleBarrier(client, 'a', 1).enter(odd),
    () => Reflect.apply(kvorum.createLock(client, 'a').tryAcquire, undefined, [odd]),
    () => kvorum.transact(client, (stm) => Reflect.apply(stm.delete, stm, ['a', odd])),
    () => kvorum.createElection(client, 'a').observe(odd),
    () => kvorum.createQueue(client, 'a').take(odd),
    () => kvorum.createQueue(client, 'a', odd),
    () => kvorum.registerService(client, 'a', withOdd({ address: 'a:1' })),
    () => kvorum.watchService(client, 'a', odd).next(),
    () => startCluster(odd),
  ];
  const connectOnce = (options: kvorum.ConnectOptions) =>
    kvorum.connect(endpoints, options).close();
  const { revision } = await client.range('a');
  for (const call of calls) await t.rejects(async () => await call(), REJECTED, String(call));
  t.equal((await client.range('a')).revision, revision, 'nothing was written');
});

t.test("a transaction's step rejects the options of other calls", async (t) => {
  for (const step of [
    { put: 'a', prefix: true },
    { delete: 'a', limit: 1 },
    { put: 'a', timeoutMs: 1 },
  ]) {
    await t.rejects(client.txn({ then: [untyped(step)] }), /then\[0\]: unknown field/);
  }
});

t.test('connect rejects a misspelled variable that would leave its setting unset', async (t) => {
  const misspelled = { KVORUM_ENDPOINT: 'a:1' };
  t.throws(() => resolveOptions({}, misspelled), /KVORUM_ENDPOINT; did you mean KVORUM_ENDPOINTS/);
  t.match(resolveOptions({ endpoints: 'b:2' }, misspelled), { endpoints: ['b:2'] });
  const others = { KVORUM_ENDPOINTS: 'b:2', KVORUM_PORT: 'tcp://a:1', KVORUM_SERVICE_HOST: 'a' };
  t.match(resolveOptions({}, { ...misspelled, ...others }), { endpoints: ['b:2'] });
});

t.test('an embedded node does not start with an unknown option', async (t) => {
  const dataDir = join(t.testdir(), 'data');
  const files = { certFile: 'a', keyFile: 'b' };
  for (const options of [
    odd,
    { tls: odd },
    { tls: { client: withOdd(files) } },
    { tls: { peer: withOdd(files) } },
    { id: 0, cluster: [withOdd({ id: 0, address: '127.0.0.1', port: 1 })] },
  ]) {
    await t.rejects(kvorum.createNode(untyped({ ...options, dataDir })), REJECTED);
  }
  t.notOk(existsSync(dataDir));
  t.throws(() => createRaft(odd), /field of RaftOptions.*odd/);
});
