/** Membership changes in a running cluster of real in-process nodes. */

import t from 'tap';
import { type Log, NO_LOG } from '../../../../include/log.ts';
import { MemberGoal } from '../../../../include/node.ts';
import { ErrorCode } from '../../../../include/rpc.ts';
import { GrowingCluster } from '../../../support/node/growing-cluster.ts';
import { nextPoll, until } from '../../../support/wait.ts';

t.test('a new cluster has the members that nodes.conf lists', async (t) => {
  const cluster = await GrowingCluster.start(t);
  const client = cluster.client();
  const { members } = await client.members();
  const port = cluster.ports.get(0);
  const born = { id: 0, name: 'node-0', address: '127.0.0.1', port, isLearner: false };
  t.strictSame(members, [{ ...born, clientPort: undefined, goal: MemberGoal.Voter }]);
});

t.test('one node becomes three, each voting once it has caught up', async (t) => {
  const cluster = await GrowingCluster.start(t);
  const client = cluster.client();
  for (let i = 0; i < 50; i += 1) await client.put(`k${i}`, 'v');
  t.equal(await cluster.addVoter(client), 1);
  t.equal(await cluster.addVoter(client), 2);
  const { members } = await client.members();
  t.strictSame(
    members.map(({ id, isLearner }) => [id, isLearner]),
    [
      [0, false],
      [1, false],
      [2, false],
    ],
  );

  await t.test('two of them are a majority without the first', async (t) => {
    await cluster.stopNode(0);
    const others = cluster.client([1, 2]);
    await others.put('after', '1');
    t.equal((await others.range('k', { prefix: true, countOnly: true })).count, 50);
  });
});

t.test('a node joins by snapshot when the log is compacted', async (t) => {
  const cluster = await GrowingCluster.start(t, { logKept: { entriesMax: 5, bytesMax: 1_000 } });
  const client = cluster.client();
  for (let i = 0; i < 200; i += 1) await client.put(`k${i}`, 'v'.repeat(100));
  const raft = cluster.nodes.get(0)!.member.raft;
  await until(() => raft.log.startIndex !== 0, { pause: nextPoll });
  const id = await cluster.addVoter(client);
  const own = cluster.client([id]);
  const { count } = await own.range('k', { prefix: true, countOnly: true, serializable: true });
  t.equal(count, 200);
  t.ok(cluster.nodes.get(id)!.member.raft.log.startIndex > 0, 'it did not replay the log');
});

t.test('a joining node without a configuration returns no empty member list', async (t) => {
  const cluster = await GrowingCluster.start(t);
  cluster.ports.set(7, await cluster.choosePort());
  await cluster.startNode(7);
  const client = cluster.client([7], { requestTimeoutMs: 1_000 });
  await t.rejects(client.members({ serializable: true }), /no leader/);
});

t.test('a node that joined is a member again when it is started again', async (t) => {
  const cluster = await GrowingCluster.start(t);
  const client = cluster.client();
  const id = await cluster.addVoter(client);
  await cluster.stopNode(id);
  await cluster.startNode(id);
  const { revision } = await client.put('a', '1');
  t.equal((await cluster.client([id]).range('a')).revision, revision);
});

t.test('a removed node stops with a member-removed fault', async (t) => {
  const cluster = await GrowingCluster.start(t);
  const client = cluster.client([0]);
  await cluster.addVoter(client);
  await cluster.addVoter(client);
  const leader = await cluster.leader();
  const id = leader === 2 ? 1 : 2;
  const { members } = await client.removeMember(id);
  t.notOk(members.some((member) => member.id === id));
  const fault = await cluster.fault(id);
  t.equal(fault.kind, 'member-removed');
  t.match(fault.message, `node ${id} was removed from the cluster`);

  await t.test('it is refused when it restarts', async (t) => {
    cluster.faults.delete(id);
    await cluster.startNode(id).catch(() => {});
    t.equal((await cluster.fault(id).catch(() => fault)).kind, 'member-removed');
  });

  await t.test('its id is not reused', async (t) => {
    const { added } = await client.addMember({ address: '127.0.0.1', port: 1, isLearner: true });
    t.strictSame(added, [3]);
  });
});

t.test('a leader that is removed transfers leadership first', async (t) => {
  const cluster = await GrowingCluster.start(t);
  await cluster.growToThree();
  const leader = await cluster.leader();
  const all = cluster.client();
  const { members } = await all.removeMember(leader);
  t.notOk(members.some(({ id }) => id === leader));
  t.equal((await cluster.fault(leader)).kind, 'member-removed');
  await all.put('after', '1');
  t.not(await cluster.leader(), leader);
});

t.test('a node is replaced in one step', async (t) => {
  const cluster = await GrowingCluster.start(t);
  const client = await cluster.growToThree();
  await client.put('a', '1');
  const all = cluster.client();
  const port = await cluster.choosePort();
  cluster.ports.set(3, port);
  const { added, members } = await all.changeMembers([
    { add: { address: '127.0.0.1', port } },
    { remove: 1 },
  ]);
  t.strictSame(added, [3]);
  t.equal(
    members.find(({ id }) => id === 1)?.goal,
    MemberGoal.Removed,
    'it stays until 3 is ready',
  );
  await cluster.startNode(3);
  const after = await cluster.until(all, (reply) => reply.members.every(({ id }) => id !== 1));
  t.strictSame(
    after.members.map(({ id, isLearner }) => [id, isLearner]),
    [
      [0, false],
      [2, false],
      [3, false],
    ],
  );
  t.equal((await cluster.fault(1)).kind, 'member-removed');
});

t.test('the only voter is replaced by another', async (t) => {
  const cluster = await GrowingCluster.start(t);
  const client = cluster.client();
  await client.put('a', '1');
  const port = await cluster.choosePort();
  cluster.ports.set(1, port);
  await client.changeMembers([{ add: { address: '127.0.0.1', port } }, { remove: 0 }]);
  await cluster.startNode(1);
  t.equal((await cluster.fault(0)).kind, 'member-removed');
  const next = cluster.client([1]);
  t.equal((await next.get('a'))?.value.toString(), '1');
  t.strictSame(
    (await next.members()).members.map(({ id }) => id),
    [1],
  );
});

t.test('a member moves to another port', async (t) => {
  const cluster = await GrowingCluster.start(t);
  const client = cluster.client([0]);
  const id = await cluster.addVoter(client);
  const port = await cluster.choosePort();
  await client.updateMember(id, { port, name: 'b' });
  // The member learns of the change, although it is not yet reachable at its new address.
  const own = cluster.client([id]);
  const isKnown = (): Promise<boolean> =>
    own.members({ serializable: true }).then(({ members }) => members.some((m) => m.port === port));
  await until(isKnown);
  await cluster.stopNode(id);
  cluster.ports.set(id, port);
  await cluster.startNode(id);
  await client.put('a', '1');
  const { members } = await client.members();
  t.match(
    members.find((member) => member.id === id),
    { port, name: 'b' },
  );
});

t.test('unsafe and invalid membership changes are rejected', async (t) => {
  const cluster = await GrowingCluster.start(t);
  const client = cluster.client([0]);
  const second = await cluster.addVoter(client);
  const third = await cluster.addVoter(client);
  const leader = await cluster.leader();
  const down = [0, second, third].find((id) => id !== leader && id !== 0)!;
  await cluster.stopNode(down);
  const healthy = [0, second, third].find((id) => id !== down && id !== leader)!;
  const place = { address: '127.0.0.1', port: 1 };
  await cluster.until(client, () =>
    cluster.nodes
      .get(leader)!
      .member.options.transport.peers()
      .some((peer) => !peer.isOnline),
  );
  const refused = [
    ['a removal that costs the majority', client.removeMember(healthy), ErrorCode.NotEnoughStarted],
    ['of nobody', client.removeMember(99), ErrorCode.MemberNotFound],
    ['a voter that is promoted', client.promoteMember(0), ErrorCode.MemberNotLearner],
    [
      'a place that is taken',
      client.addMember({ address: '127.0.0.1', port: cluster.ports.get(0)! }),
      ErrorCode.PeerUrlExists,
    ],
    ['no place', client.addMember({ address: 'no place', port: 1 }), ErrorCode.InvalidPeerUrl],
    ['no port', client.addMember({ address: '10.0.0.1', port: 0 }), ErrorCode.InvalidPeerUrl],
  ] as const;
  for (const [name, attempt, code] of refused) await t.rejects(attempt, { code }, name);
  await client.addMember({ ...place, isLearner: true });
  await t.rejects(client.promoteMember(3), { code: ErrorCode.LearnerNotReady }, 'not started');
  await client.removeMember(down);
  t.equal((await client.members()).members.length, 3);
});

t.test('a restarted node follows a leader that joined while it was down', async (t) => {
  const cluster = await GrowingCluster.start(t);
  await cluster.growToThree();
  await cluster.stopNode(2);
  const running = cluster.client([0, 1]);
  const id = await cluster.addVoter(running);
  await running.moveLeader(id);
  await cluster.client([id]).put('a', '1');
  await cluster.startNode(2);
  const own = cluster.client([2]);
  t.equal((await own.get('a'))?.value.toString(), '1');
  t.equal((await own.status()).leader, id);
});

t.test('concurrent membership changes are applied one after the other', async (t) => {
  const cluster = await GrowingCluster.start(t);
  const client = cluster.client();
  const ports = [1, 2, 3, 4];
  const replies = await Promise.all(
    ports.map((port) => client.addMember({ address: '127.0.0.1', port, isLearner: true })),
  );
  t.strictSame(replies.flatMap(({ added }) => added).sort(), [1, 2, 3, 4]);
  t.equal((await client.members()).members.length, 5);
});

t.test('a learner stays a learner until it is promoted', async (t) => {
  const cluster = await GrowingCluster.start(t);
  const client = cluster.client();
  const id = await cluster.add(client, true);
  await client.put('a', '1');
  const own = cluster.client([id]);
  await until(() => own.get('a', { serializable: true }));
  t.equal((await own.status()).isLearner, true);
  // Retry until the leader has connected to the member too.
  const isReady = (): Promise<boolean> => client.promoteMember(id).then(Boolean, () => false);
  await until(isReady);
  const { members } = await client.members();
  t.equal(members.find((member) => member.id === id)?.isLearner, false);
});

t.test('a follower redirects a membership change to the leader', async (t) => {
  const cluster = await GrowingCluster.start(t);
  const client = cluster.client();
  const id = await cluster.addVoter(client);
  const leader = await cluster.leader();
  const follower = leader === id ? 0 : id;
  const { nodeId } = await cluster.client([follower]).updateMember(id, { name: 'b' });
  t.equal(nodeId, leader);
});

t.test('only the leader reports the match index of its peers', async (t) => {
  const cluster = await GrowingCluster.start(t);
  const client = cluster.client([0]);
  const id = await cluster.addVoter(client);
  const leader = await cluster.leader();
  const ofLeader = cluster.client([leader]);
  let status = await ofLeader.status();
  while (status.peers[0]?.matchIndex !== status.lastIndex) status = await ofLeader.status();
  t.match(status.peers, [{ snapshotSentBytes: 0, snapshotSizeBytes: 0 }]);
  const follower = await cluster.client([leader === id ? 0 : id]).status();
  t.match(follower.peers, [{ matchIndex: 0 }]);
});

t.test('a client that knows only the leader survives its removal or shutdown', async (t) => {
  const cluster = await GrowingCluster.start(t);
  const client = cluster.client([0]);
  await client.put('before', '1');
  const operator = cluster.client();
  for (let count = 0; count < 3; count += 1) await cluster.addVoter(operator);
  const all = cluster.client();

  await all.removeMember(0);
  await cluster.fault(0);
  t.equal((await client.get('before'))?.value.toString(), '1');
  await client.put('after the removal', '1');

  await cluster.nodes.get(await cluster.leader())?.stop();
  await client.put('after the stop', '1');
});

t.test('a member that never started does not block a later promotion', async (t) => {
  const blockers = Promise.withResolvers<unknown>();
  const awaited: unknown[] = [];
  const warn: Log['warn'] = (event, fields) => {
    if (event === 'promotion waits for offline members') awaited.push(fields?.offline);
    if (event === 'promotion skips offline members') blockers.resolve(fields?.offline);
  };
  const cluster = await GrowingCluster.start(t, { log: { ...NO_LOG, warn } });
  const client = cluster.client();
  const { added } = await client.addMember({
    address: '127.0.0.1',
    port: await cluster.choosePort(),
  });
  const [absent = 0] = added;
  await cluster.add(client);
  t.strictSame(await blockers.promise, [absent]);
  t.strictSame(awaited.at(-1), [absent], 'the wait is logged before it ends');
  await cluster.until(client, ({ members }) =>
    members.every(({ id, isLearner }) => isLearner === (id === absent)),
  );
});
