/** A follower forwards requests to the leader, and serves the writes that it has acknowledged. */

import { Duplex } from 'node:stream';
import t, { type Test } from 'tap';
import { PIPELINE_WORK_MAX } from '../../../../include/fairness.ts';
import { NO_LOG } from '../../../../include/log.ts';
import { MessageType } from '../../../../include/node.ts';
import { ErrorCode, FrameType } from '../../../../include/rpc.ts';
import { createSystemClock } from '../../../../src/base/clock.ts';
import { createRandom } from '../../../../src/base/random.ts';
import { MemberClient } from '../../../../src/internal-client/member-client.ts';
import { LeaderConnection } from '../../../../src/node/admit/leader-connection.ts';
import { openTcp } from '../../../../src/rpc/connections/dial.ts';
import {
  addUser,
  enableAuth,
  GATEWAY_SECRET,
  PASSWORD,
} from '../../../support/node/admit/auth-fixture.ts';
import {
  clientWith,
  dropAcknowledgements,
  relayedTo,
} from '../../../support/node/admit/relayed-client.ts';
import { GrowingCluster } from '../../../support/node/growing-cluster.ts';
import { until } from '../../../support/wait.ts';

/** Starts three voters. Elections are slow, so that node 0 leads until a test changes that. */
async function start(t: Test): Promise<GrowingCluster> {
  const cluster = await GrowingCluster.start(t, { electionMs: 5_000, secret: GATEWAY_SECRET });
  const client = cluster.client([0]);
  await cluster.addVoter(client);
  await cluster.addVoter(client);
  return cluster;
}

function unreachable(): Duplex {
  const stream = new Duplex({ read: () => undefined, write: (_chunk, _encoding, done) => done() });
  setImmediate(() => stream.destroy(new Error('no route')));
  return stream;
}

t.setTimeout(300_000);

t.test('a follower serves every write that it has acknowledged', async (t) => {
  const cluster = await start(t);
  const client = relayedTo(t, cluster, 1);
  const missed: number[] = [];
  for (let round = 0; round < 50; round += 1) {
    const { revision } = await client.put('a', `${round}`);
    const read = await client.get('a', { serializable: true });
    const { id } = await client.grantLease(60);
    const isListed = (await client.leases()).ids.includes(id);
    if (read?.modRevision !== revision || !isListed) missed.push(round);
  }
  t.strictSame(missed, []);
  const { id } = await client.grantLease(60);
  t.equal((await client.keepAliveLease(id)).ttlSeconds, 60);
  await t.rejects(client.put('a', '', { lease: 7n }), { code: ErrorCode.LeaseNotFound });

  const puts = Array.from({ length: 300 }, (_, slot) => client.put(`many/${slot}`, ''));
  await client.moveLeader(2);
  await Promise.all(puts);
  const { kvs } = await client.range('many/', { prefix: true, serializable: true });
  t.equal(kvs.filter(({ version }) => version === 1).length, 300, 'once each, across a transfer');

  const { members } = await relayedTo(t, cluster, 2).removeMember(2);
  t.equal(members.length, 2, 'a leader confirms its own removal');
});

t.test('a follower forwards the bytes of pipelined writes unchanged', async (t) => {
  const cluster = await start(t);
  const endpoints = [`127.0.0.1:${cluster.ports.get(1)}`];
  const client = clientWith(t, { endpoints }, (address, port) =>
    port === cluster.ports.get(1) ? openTcp(address, port) : unreachable(),
  );
  const { below } = createRandom(1);
  const written = Array.from({ length: 400 }, (_, slot) => ({
    key: `k/${String(slot).padStart(3, '0')}`,
    value: Buffer.from(Array.from({ length: below(40_000) }, () => below(256))),
  }));
  const replies = await Promise.all(written.map(({ key, value }) => client.put(key, value)));
  t.strictSame([...new Set(replies.map(({ nodeId }) => nodeId))], [0], 'the leader served them');

  const { kvs } = await cluster.client([0]).range('k/', { prefix: true });
  const changed = written.filter(({ value }, slot) => !kvs[slot]?.value.equals(value));
  t.strictSame(
    changed.map(({ key }) => key),
    [],
  );
  t.ok(
    kvs.every(({ version }) => version === 1),
    'each was applied once',
  );
});

t.test('a forwarded write has the permissions of its client', async (t) => {
  const cluster = await start(t);
  const anonymous = relayedTo(t, cluster, 1);
  await anonymous.put('a', 'before');
  const root = await enableAuth(t, [`127.0.0.1:${cluster.ports.get(0)}`]);
  await addUser(root, 'ann', 'a');
  const login = { user: 'ann', password: PASSWORD };
  await cluster.client([1], login).get('a');

  await t.rejects(anonymous.put('a', ''), { code: ErrorCode.UserEmpty });
  const { token } = await relayedTo(t, cluster, 1).logIn('ann', PASSWORD);
  const clients = [
    relayedTo(t, cluster, 1, login),
    relayedTo(t, cluster, 1, { token }),
    relayedTo(t, cluster, 1, {}, 'ann'),
  ];
  for (const client of clients) {
    await client.put('a', 'after');
    await t.rejects(client.put('b', ''), { code: ErrorCode.PermissionDenied });
  }
});

t.test('a session keeps its owner whether or not its writes are forwarded', async (t) => {
  const cluster = await start(t);
  const endpoint = `127.0.0.1:${cluster.ports.get(0)}`;
  const root = await enableAuth(t, [endpoint]);
  await addUser(root, 'ann', 'a');
  const login = { user: 'ann', password: PASSWORD };
  const [first, second] = [relayedTo(t, cluster, 0, login), relayedTo(t, cluster, 1, login)];
  await first.put('a', 'at the leader');
  await second.put('a', 'forwarded');

  const gateway = new MemberClient({
    endpoint,
    secret: GATEWAY_SECRET,
    clock: createSystemClock(),
    random: createRandom(1),
    log: NO_LOG,
  });
  t.teardown(() => gateway.close());
  const open = { type: FrameType.SessionOpen, body: { ttlSeconds: 600 } } as const;
  const { session } = await gateway.requestLocal(open, 30_000);
  await t.rejects(second.endSession(session), { code: ErrorCode.PermissionDenied });

  await root.moveLeader(1);
  await t.resolves(first.put('a', 'forwarded'), 'a session that was opened at the leader');
  await t.resolves(second.put('a', 'at the leader'), 'one that was opened through a follower');
});

t.test('a client that cannot reach the leader writes through a follower', async (t) => {
  const cluster = await start(t);
  let isBlocked = true;
  let toLeader: Duplex | undefined;
  const endpoints = [`127.0.0.1:${cluster.ports.get(1)}`];
  const client = clientWith(t, { endpoints }, (address, port) => {
    if (port !== cluster.ports.get(0)) return openTcp(address, port);
    toLeader = isBlocked ? undefined : openTcp(address, port);
    return toLeader ?? unreachable();
  });
  t.match(await client.put('a', '1'), { nodeId: 0 });

  isBlocked = false;
  // The leader's connection receives this many bytes only once it carries the writes.
  const value = 'x'.repeat(1_000);
  while (((toLeader as { bytesRead?: number } | undefined)?.bytesRead ?? 0) < value.length) {
    await client.put('a', value, { prevKv: true });
  }
  t.pass('it returns to the leader once it can');
});

t.test('a follower answers writes of keys and leases before the leader commits', async (t) => {
  const cluster = await start(t);
  const { member: leader } = cluster.nodes.get(0)!;
  const client = relayedTo(t, cluster, 1);
  const { revision } = await client.put('a', 'old');
  await cluster.client([0]).get('a');
  const restore = dropAcknowledgements(leader);

  const put = await client.put('a', 'new', { prevKv: true });
  t.match(put, { nodeId: 0, revision: revision + 1, prevKv: { value: Buffer.from('old') } });
  t.match(await client.txn({ then: [{ put: 'b', value: '' }] }), { succeeded: true });
  t.match(await client.delete('b'), { deleted: 1 });
  const { id } = await client.grantLease(60);
  await client.revokeLease(id);
  t.equal(leader.store.revision(), revision, 'the leader has applied none of them');

  const ended: string[] = [];
  const waiting = Object.entries({
    rejection: client.put('a', '', { lease: id }).catch(({ code }) => code),
    role: client.addRole('ann').then(() => 'added'),
    read: cluster
      .client([0])
      .get('a')
      .then((pair) => String(pair?.value)),
    keepAlive: client.leaseTimeToLive(id).then(({ ttlSeconds }) => ttlSeconds),
  }).map(([name, call]) => call.finally(() => ended.push(name)));
  await client.put('c', '');
  t.strictSame(ended, [], 'these wait for the leader');
  restore();
  t.strictSame(await Promise.all(waiting), [ErrorCode.LeaseNotFound, 'added', 'new', -1]);
});

t.test("a follower's term confirms the leader for a keep-alive and a TTL request", async (t) => {
  const cluster = await start(t);
  const { member: leader } = cluster.nodes.get(0)!;
  const client = relayedTo(t, cluster, 1);
  const { id } = await client.grantLease(60);
  const { add } = leader.reads;
  const inRounds: number[] = [];
  leader.reads.add = (read) => {
    if (read.request.body?.id === id) inRounds.push(read.request.type);
    add.call(leader.reads, read);
  };
  t.equal((await client.keepAliveLease(id)).ttlSeconds, 60);
  t.equal((await client.leaseTimeToLive(id)).grantedTtlSeconds, 60);
  t.strictSame(inRounds, []);

  // The follower claims another term for the time in which it forwards one request.
  const follower = cluster.nodes.get(1)!.member;
  const { send } = LeaderConnection.prototype;
  t.capture(LeaderConnection.prototype, 'send', function (forwarded) {
    follower.raft.term += 1;
    send.call(this, forwarded);
    follower.raft.term -= 1;
  });
  await client.keepAliveLease(id);
  t.strictSame(inRounds, [FrameType.LeaseKeepAlive], 'another term confirms nothing');
});

t.test('a follower forwards a keep-alive past the writes that fill its connection', async (t) => {
  const cluster = await start(t);
  const { queue } = cluster.nodes.get(0)!.member.writes;
  const holder = relayedTo(t, cluster, 1);
  const { id } = await holder.grantLease(60);
  const { add } = queue;
  const held: Parameters<typeof add>[] = [];
  queue.add = (...write) => void held.push(write);
  const value = Buffer.alloc(PIPELINE_WORK_MAX / 8);
  const puts = Array.from({ length: 18 }, () =>
    relayedTo(t, cluster, 1, { sessions: false }).put('big', value),
  );
  await until(() => held.length === 16);
  t.equal((await holder.keepAliveLease(id)).ttlSeconds, 60);
  t.equal(held.length, 16, 'the other writes still wait at the follower');
  queue.add = add;
  for (const write of held) queue.add(...write);
  await Promise.all(puts);
});

t.test("a follower forwards the keep-alives of a client's second connection", async (t) => {
  const cluster = await start(t);
  const endpoints = [`127.0.0.1:${cluster.ports.get(1)}`];
  const client = clientWith(t, { endpoints }, (address, port) =>
    port === cluster.ports.get(1) ? openTcp(address, port) : unreachable(),
  );
  const { id } = await client.grantLease(60);
  const { queue } = cluster.nodes.get(0)!.member.writes;
  const { add } = queue;
  const held: Parameters<typeof add>[] = [];
  queue.add = (...write) => void held.push(write);
  const put = client.put('big', Buffer.alloc(100_000));
  await until(() => held.length > 0);
  t.equal((await client.keepAliveLease(id)).ttlSeconds, 60);
  queue.add = add;
  for (const write of held) queue.add(...write);
  await put;
});

t.test('a query of users and roles at a lagging follower sees every change', async (t) => {
  const cluster = await start(t);
  const { member: follower } = cluster.nodes.get(1)!;
  const reader = relayedTo(t, cluster, 1);
  await reader.get('a');
  const receive = follower.receive.bind(follower);
  // It gets no entries until it has asked how far it must catch up.
  follower.receive = (message) => {
    if (message.type === MessageType.ReadIndexReply) follower.receive = receive;
    if (message.type !== MessageType.Append) receive(message);
  };
  await cluster.client([0]).addRole('new');
  t.strictSame((await reader.roles()).names, ['new']);
});
