/** Finding, disconnecting and blocking clients of every protocol. */

import { connect as connectHttp2 } from 'node:http2';
import t from 'tap';
import type { Client } from '../../../../include/client.ts';
import { EventKind } from '../../../../include/kvstore.ts';
import { ErrorCode } from '../../../../include/rpc.ts';
import { runCommand } from '../../../support/commands/fake-terminal.ts';
import { create } from '../../../support/gateway/watch-client.ts';
import {
  addUser,
  clientOf,
  enableAuth,
  PASSWORD,
} from '../../../support/node/admit/auth-fixture.ts';
import { http, startStage, untilReport } from '../../../support/node/clients/stage.ts';
import { GrowingCluster } from '../../../support/node/growing-cluster.ts';

const BLOCKED = { code: ErrorCode.ClientBlocked };

t.test('load and slow requests name the user, address and keys, but no value', async (t) => {
  const { endpoint, gateways } = await startStage(t, { slowRequestMs: 0 });
  const root = await enableAuth(t, [endpoint]);
  for (const user of ['ann', 'bob', 'eve']) await addUser(root, user, '/', '0');
  const ann = clientOf(t, [endpoint], { user: 'ann', password: PASSWORD });
  const { token } = await root.logIn('bob', PASSWORD);
  const basic = { authorization: `Basic ${btoa(`eve:${PASSWORD}`)}` };
  const range = { key: btoa('/json/b/'), range_end: btoa('/json/b0') };
  const cause = async () => {
    await ann.put('/native/a/deep/key', 'classified');
    await http(`${gateways[0]}/v3/kv/range`, range, { authorization: token });
    await http(`${gateways[1]}/v2/keys/old/key`, undefined, basic);
  };
  const report = await untilReport(root, ({ callers }) => callers.length === 3, {}, cause);
  t.strictSame(
    report.callers
      .map((row) => `${row.prefix} ${row.user} ${row.address} ${row.writes > 0}`)
      .sort(),
    ['/json/b/ bob 127.0.0.1 false', '/native/a/ ann 127.0.0.1 true', '/old/ eve 127.0.0.1 false'],
  );
  t.equal(report.addresses.length, 1);
  const only = { user: 'bob' };
  const slow = await untilReport(root, (each) => each.slowRequests.length > 0, only, cause);
  const keys = { key: Buffer.from('/json/b/'), rangeEnd: Buffer.from('/json/b0') };
  t.hasStrict(slow.slowRequests[0], { type: 'range', user: 'bob', address: '127.0.0.1', ...keys });
  const log = (await root.logTail()).events.map(({ fields }) => fields).join();
  t.match(log, '"user":"bob","address":"127.0.0.1","key":"/json/b/","rangeEnd":"/json/b0"');
  t.notMatch(log, 'classified');
});

t.test('a gRPC watch that is not read is listed with its lag until disconnected', async (t) => {
  const { client, gateways } = await startStage(t);
  const session = connectHttp2(`http://${gateways[1]}`).on('error', () => {});
  const closed = new Promise((resolve) => session.once('close', resolve));
  const head = { ':method': 'POST', ':path': '/etcdserverpb.Watch/Watch' };
  const stream = session.request({ ...head, 'content-type': 'application/grpc' });
  stream.on('error', () => {}).write(create({ key: Buffer.from('big/key') }));
  await client.watch('quiet').created;
  const write = () => client.put('big/key', Buffer.alloc(1_000_000));
  const { watches, connections } = await untilReport(
    client,
    (each) => each.watches[0]!.lag > 5 && each.callers[0] !== undefined,
    {},
    write,
  );
  t.strictSame(
    watches.map(({ key, lag }) => `${key} ${lag > 0}`),
    ['big/key true', 'quiet false'],
  );
  const { connection } = watches[0]!;
  t.hasStrict(
    connections.find((each) => each.connection === connection),
    { protocol: 'http/2', watches: 1, port: session.socket.localPort },
  );
  stream.resume();
  await untilReport(client, (each) => each.watchCount === 2 && each.watches[0]!.lag === 0);
  await untilReport(client, (each) => each.prefixes.some(({ events }) => events > 0), {}, write);
  t.equal((await client.disconnectClients({ connection })).disconnected, 1);
  await closed;
  await untilReport(client, (each) => each.watchCount === 1 && each.connectionCount === 1);
});

t.test('a block stops every protocol, but not health checks or administration', async (t) => {
  const { client, gateways, member } = await startStage(t);
  await client.v2.put('/a', '1');
  const cached = `http://${gateways[0]}/v2/keys/a`;
  const read = async () => (await fetch(cached)).text();
  await untilReport(
    client,
    ({ connections }) => connections[0]!.requests > 60,
    {},
    () => read().then(read).then(read),
  );
  const { id } = await client.grantLease(600);
  t.ok((await client.blockClients({ address: '::ffff:127.0.0.1' }, 600)).disconnected > 0);
  await t.rejects(client.put('a', '1'), BLOCKED);
  await t.rejects(client.keepAliveLease(id), BLOCKED);
  await t.rejects(client.watch('a').created, BLOCKED);
  t.match(await http(`${gateways[0]}/v2/keys/a`), /^403 .*has blocked the address/);
  t.match(await http(`${gateways[1]}/v3/kv/put`, { key: 'YQ==' }), /^403 .*clients unblock/);
  t.match(await http(`${gateways[1]}/health`), /^200/);
  await client.revokeLease(id);
  await clientOf(t, client.endpoints).addRole('without a session');
  member.clients.blocks.expire(member.options.clock.nowMs() + 600_000);
  await client.put('a', '1');
});

t.test("a blocked client's attempts add no log entries", async (t) => {
  const { endpoint, gateways } = await startStage(t);
  const root = await enableAuth(t, [endpoint]);
  await addUser(root, 'ann', 'a');
  const connect = () => clientOf(t, [endpoint], { user: 'ann', password: PASSWORD });
  const ann = connect();
  const { id } = await ann.grantLease(600);
  const headers = { authorization: (await root.logIn('ann', PASSWORD)).token };
  // This opens the gateway's own session.
  await http(`${gateways[0]}/v3/lease/grant`, { TTL: '600' }, headers);
  await root.blockClients({ user: 'ann' }, 600);
  const { commitIndex } = await root.status();
  for (const each of [ann, connect()]) {
    await t.rejects(each.put('a', ''), BLOCKED);
    await t.rejects(each.revokeLease(id + 1n), BLOCKED);
    await t.rejects(each.compact(1), BLOCKED);
    await t.rejects(each.addRole('r'), BLOCKED);
    await each.close();
  }
  t.match(await http(`${gateways[0]}/v3/lease/revoke`, { ID: '7' }, headers), /^403/);
  t.equal((await root.status()).commitIndex, commitIndex);
  await t.resolves(connect().revokeLease(id));
});

t.test('a blocked client leaves the queue of a lock', async (t) => {
  const { client, gateways } = await startStage(t);
  await client.put('lock/1', '');
  const lease = String((await client.grantLease(600)).id);
  const waiting = t.rejects(http(`${gateways[0]}/v3/lock/lock`, { name: btoa('lock'), lease }));
  await untilReport(client, ({ watchCount }) => watchCount === 1);
  const deletions = client.watch('lock/', { prefix: true });
  await deletions.created;
  await client.blockClients({ address: '127.0.0.1' }, 600);
  await waiting;
  const { value } = await deletions[Symbol.asyncIterator]().next();
  t.equal(value?.events[0]?.kind, EventKind.Delete);
});

t.test('one member lists and blocks the clients of all, and root stays in', async (t) => {
  const cluster = await GrowingCluster.start(t, { electionMs: 5_000 });
  const first = cluster.client([0]);
  await cluster.addVoter(first);
  await cluster.addVoter(first);
  const root = await enableAuth(t, first.endpoints);
  await addUser(root, 'ann', 'a');
  const ann = clientOf(t, cluster.client([1]).endpoints, { user: 'ann', password: PASSWORD });
  const isComplete = ({ connections, missing }: Awaited<ReturnType<Client['clients']>>) =>
    missing.length === 0 && connections.some(({ nodeId }) => nodeId === 1);
  await untilReport(root, isComplete, { user: 'ann' }, () => ann.get('a'));
  await t.rejects(root.blockClients({ user: 'root' }, 60), /has the root role/);
  for (const selector of [{ user: 'ann' }, { address: '127.0.0.1' }]) {
    await untilReport(
      root,
      ({ blocks }) => blocks[0]?.nodeIds.length === 3,
      {},
      () => root.blockClients(selector, 600),
    );
    await t.rejects(ann.get('a'), BLOCKED);
    await root.put('a', '1');
    t.ok((await root.unblockClients(selector)).wasBlocked);
    await untilReport(root, ({ blocks, missing }) => blocks.length + missing.length === 0);
    await ann.get('a');
  }
  await Promise.all([1, 2].map((id) => cluster.stopNode(id)));
  t.strictSame(
    (await root.clients()).missing.map(({ nodeId }) => nodeId),
    [1, 2],
  );
});

t.test('the commands escape names, and reject what they cannot do', async (t) => {
  const { client, endpoint } = await startStage(t);
  const environment = { KVORUM_ENDPOINTS: endpoint };
  const run = (line: string) => runCommand(['clients', ...line.split(' ')], { environment });
  await client.watch(Buffer.from('\x1b[2J\xff\n/', 'latin1')).created;
  t.match((await run('watches')).out, '| \\x1b[2J\\xff\\n/ |');
  t.equal(JSON.parse((await run('watches -w json')).out).watchCount, 1);
  t.equal((await run('watches --of-user ann')).out, 'No watches\n');
  t.match((await run('list --limit 1')).out, /1 of \d+ connections/);
  t.match((await run('block user a\x1bb --for 5h')).out, 'Blocked user a\\x1bb for 5h');
  t.match((await run('blocks')).out, /a\\x1bb \| +- \| +5h/);
  for (const [line, error] of [
    ['block connection 0-1', /name its user or address/],
    ['block address 10.0.0.7:80', /not an IP address/],
    ['block user ann --for 25h', /from 1 to 86400/],
    ['disconnect ann', /needs two arguments/],
    ['unblock user ann', /is not blocked/],
    ['load --depth 0', /depth must be/],
  ] as const) {
    const { exitCode, err } = await run(line);
    t.not(exitCode, 0);
    t.match(err, error);
  }
});
