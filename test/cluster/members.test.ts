/** Membership changes under load: processes join, and are replaced, removed and killed. */

import { setTimeout as sleep } from 'node:timers/promises';
import t from 'tap';
import type { Client, MembersReply } from '../../include/client.ts';
import { TRIM_INTERVAL_MS } from '../../include/node.ts';
import { findLost, startLoad } from '../support/cluster/load.ts';
import { runCommand, startCluster } from '../support/cluster/processes.ts';
import { freePorts } from '../support/free-ports.ts';
import { nextPoll, until } from '../support/wait.ts';

/** Polls the member list until it satisfies a condition. */
function untilMembers(
  client: Client,
  isWanted: (reply: MembersReply) => boolean,
): Promise<MembersReply> {
  const find = async () => {
    const reply = await client.members().catch(() => undefined);
    return reply && isWanted(reply) && reply;
  };
  return until(find, { what: `the members ${isWanted}`, pause: nextPoll });
}

const voters = ({ members }: MembersReply): number[] =>
  members.filter(({ isLearner }) => !isLearner).map(({ id }) => id);

t.test('no write fails while a cluster goes from 1 to 5 to 3 members', async (t) => {
  const cluster = await startCluster(t, { size: 1 });
  const operator = cluster.client();
  const client = cluster.client();
  const load = startLoad([client, cluster.client()], 4);
  await load.nextAcknowledgement();
  for (let id = 1; id <= 4; id += 1) {
    await cluster.join();
    await untilMembers(operator, (reply) => voters(reply).length === id + 1);
    for (let count = 0; count < 50; count += 1) await load.nextAcknowledgement();
  }
  const all = cluster.client();
  t.strictSame(voters(await all.members()), [0, 1, 2, 3, 4]);

  const { nodeId: leader } = await cluster.leader();
  const leaving = [leader, (leader + 1) % 5];
  for (const id of leaving) {
    await all.removeMember(id);
    t.match(await cluster.node(id).ended, { code: 7 }, `node ${id} ends by itself`);
    t.ok(cluster.node(id).lines.some(({ event }) => event === 'node stopped for good'));
    for (let count = 0; count < 50; count += 1) await load.nextAcknowledgement();
  }
  const left = [0, 1, 2, 3, 4].filter((id) => !leaving.includes(id));
  t.strictSame(voters(await cluster.client(left).members()), left);
  await load.stop();
  t.strictSame(load.failures, [], 'no write fails');
  for (const id of left) t.strictSame(await findLost(cluster.client([id]), load), []);

  await t.test('a removed node that restarts exits and reports its removal', async (t) => {
    const [id = -1] = leaving;
    const again = cluster.start(id);
    await again.catch(() => {});
    t.match(await cluster.node(id).ended, { code: 7 });
    const { errorOutput, lines } = cluster.node(id);
    t.match(errorOutput + JSON.stringify(lines), `node ${id} was removed from the cluster`);
  });
});

t.test('a dead node is replaced in one step, under load', async (t) => {
  const cluster = await startCluster(t);
  const { nodeId: leader } = await cluster.leader();
  const dead = (leader + 1) % 3;
  const running = [0, 1, 2].filter((id) => id !== dead);
  const load = startLoad([cluster.client(running)], 4);
  await load.nextAcknowledgement();
  await cluster.kill(dead);
  const { id, port } = await cluster.choosePlace();
  const [endpoint = ''] = running.map((one) => cluster.endpoints[one]);
  const url = `http://127.0.0.1:${port}`;
  const change = ['member', 'change', '--add', url, '--remove', String(dead), '--wait'];
  const changed = runCommand(['--endpoints', endpoint, ...change]);
  await untilMembers(cluster.client(running), (reply) => reply.members.length === 4);
  await cluster.start(id);
  const { code, output, errorOutput } = await changed;
  t.equal(code, 0, errorOutput);
  t.match(output, `Member ${id} added to cluster `);
  t.match(output, `KVORUM_LISTEN="127.0.0.1:${port}"`);
  t.match(errorOutput, `member ${id} is in the cluster`);
  const members = await untilMembers(
    cluster.client(running),
    (reply) => reply.members.length === 3,
  );
  t.strictSame(voters(members), [...running, id]);
  await load.stop();
  t.strictSame(await findLost(cluster.client([id]), load), []);
});

t.test('a membership change completes after its leader is killed', async (t) => {
  const cluster = await startCluster(t);
  const { nodeId: leader } = await cluster.leader();
  const others = [0, 1, 2].filter((id) => id !== leader);
  const client = cluster.client(others);
  const load = startLoad([client], 2);
  const { id, port } = await cluster.choosePlace();
  await client.addMember({ address: '127.0.0.1', port });
  const started = cluster.start(id);
  await cluster.kill(leader);
  await started;
  await untilMembers(client, (reply) => voters(reply).includes(id));
  await load.stop();
  t.strictSame(await findLost(cluster.client([id]), load), []);
  await cluster.start(leader);
  t.strictSame(await findLost(cluster.client([leader]), load), [], 'the old leader has all writes');
});

t.test('a node killed while it joins resumes joining after a restart', async (t) => {
  const cluster = await startCluster(t, { size: 1, flags: ['--log-entries-kept', '20'] });
  const client = cluster.client();
  const value = 'v'.repeat(10_000);
  for (let from = 0; from < 2_000; from += 50) {
    await Promise.all(Array.from({ length: 50 }, (_, i) => client.put(`k${from + i}`, value)));
  }
  // The node needs a snapshot only once the leader has flushed, and has then trimmed its log.
  await until(async () => (await client.status()).dbSizeInUseBytes >= 1_000 * value.length, {
    pause: nextPoll,
  });
  await sleep(TRIM_INTERVAL_MS);
  await client.put('k0', value);
  const node = await cluster.join();
  await node.logged('receiving a snapshot');
  await cluster.kill(1);
  await cluster.start(1);
  await untilMembers(client, (reply) => voters(reply).length === 2);
  const { count } = await cluster.client([1]).range('k', { prefix: true, countOnly: true });
  t.equal(count, 2_000);

  await t.test('the new member still votes after both nodes restart', async (t) => {
    await Promise.all([cluster.kill(0), cluster.kill(1)]);
    await Promise.all([cluster.start(0), cluster.start(1)]);
    await cluster.leader([0, 1]);
    t.equal((await cluster.client([1]).range('k', { prefix: true, countOnly: true })).count, 2_000);
  });
});

t.test('the member commands print output in the format of etcdctl', async (t) => {
  const [clientPort] = await freePorts(1);
  const cluster = await startCluster(t, { size: 1, attributes: { 0: `client=${clientPort}` } });
  const [endpoint = ''] = cluster.endpoints;
  const run = async (...args: string[]): Promise<string> => {
    const { output, errorOutput } = await runCommand(['--endpoints', endpoint, 'member', ...args]);
    return (output + errorOutput).replaceAll(endpoint, 'HOST').replace(/[0-9a-f ]{16}\n/, 'CID\n');
  };
  t.equal(
    await run('list'),
    `0, started, node-0, http://HOST, http://127.0.0.1:${clientPort}, false\n`,
  );
  const urls = '--peer-urls=http://127.0.0.1:2';
  t.equal(
    await run('add', 'b', urls, '--learner'),
    [
      'Member 1 added to cluster CID',
      '',
      'KVORUM_NAME="b"',
      'KVORUM_JOIN="HOST"',
      'KVORUM_LISTEN="127.0.0.1:2"',
      '',
    ].join('\n'),
  );
  t.match(await run('list'), '1, unstarted, , http://127.0.0.1:2, , true\n');
  t.match(await run('add', 'c', urls), 'Error: etcdserver: Peer URLs already exists\n');
  t.match(await run('promote', '1'), 'which is in sync with leader\n');
  t.equal(
    await run('update', '1', '--peer-urls=http://127.0.0.1:3'),
    'Member 1 updated in cluster CID\n',
  );
  t.equal(await run('remove', '1'), 'Member 1 removed from cluster CID\n');
  t.match(await run('remove', '1'), 'Error: etcdserver: member not found\n');
  t.match(await run('remove', '0'), 'not enough started members');
});

t.test('--force cannot add an unstarted voter to a single-node cluster', async (t) => {
  const cluster = await startCluster(t, { size: 1 });
  const [endpoint = ''] = cluster.endpoints;
  const { port } = await cluster.choosePlace();
  const add = (...flags: string[]) => {
    const urls = `--peer-urls=http://127.0.0.1:${port}`;
    return runCommand(['--endpoints', endpoint, 'member', 'add', 'b', urls, ...flags]);
  };
  const { code, errorOutput } = await add('--force');
  t.equal(code, 1);
  t.match(errorOutput, 'not enough started members: 1 of 2 voters would be down: 1');
  const client = cluster.client([0]);
  t.equal((await client.put('served', 'still')).revision, 2);

  t.equal((await add()).code, 0, 'a new member starts as a learner');
  await cluster.start(1);
  t.strictSame(voters(await untilMembers(client, (reply) => voters(reply).length === 2)), [0, 1]);
});

t.test('a node that cannot join reports the reason', async (t) => {
  const cluster = await startCluster(t, { size: 1 });
  const [endpoint = ''] = cluster.endpoints;
  const serve = (...flags: string[]) => {
    const where = ['--data-dir', 'elsewhere', '--join', endpoint];
    return runCommand(['serve', ...where, ...flags], { cwd: cluster.directory });
  };
  const placeless = await serve();
  t.equal(placeless.code, 1);
  t.match(placeless.errorOutput, 'Error: --join needs --listen: the host:port');
  const odd = await serve('--listen', 'nowhere');
  t.match(odd.errorOutput, 'Error: --listen: bad endpoint "nowhere"');
  const twin = await serve('--listen', endpoint);
  t.equal(twin.code, 1);
  t.match(twin.errorOutput, `cannot listen on ${endpoint}`);
});
