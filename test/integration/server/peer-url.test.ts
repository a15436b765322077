/** The peer URLs of `kvorum etcd` serve members, and show others only a member's state. */

import { request } from 'node:http';
import { join } from 'node:path';
import t from 'tap';
import type { ClientOptions } from '../../../include/client.ts';
import { NO_LOG } from '../../../include/log.ts';
import { Role } from '../../../include/node.ts';
import { ErrorCode } from '../../../include/rpc.ts';
import { createClient } from '../../../src/client/create-client.ts';
import { startServer } from '../../../src/server/server.ts';
import { runCommand } from '../../support/cluster/processes.ts';
import { configOf } from '../../support/commands/etcd/config-of.ts';
import { urlFlags, urlOf } from '../../support/conformance/servers.ts';
import { freePorts } from '../../support/free-ports.ts';
import { answerTo } from '../../support/http-client.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { until } from '../../support/wait.ts';

t.setTimeout(300_000);

const directory = temporaryDirectory(t);
const ports = await freePorts(6);
const [peers, clients] = [ports.slice(0, 3), ports.slice(3)];
const initial = peers.map((port, id) => `m${id}=${urlOf(port)}`).join();

async function start(id: number) {
  const config = await configOf([
    ...[`--name=m${id}`, `--data-dir=${join(directory, `m${id}`)}`, `--initial-cluster=${initial}`],
    ...urlFlags(urlOf(clients[id]!), urlOf(peers[id]!)),
    `--advertise-client-urls=${urlOf(clients[id]!)},http://m${id}.example:2379`,
  ]);
  const onFatal = (cause: unknown) => t.threw(cause as Error);
  return startServer({ ...config, log: undefined }, { onFatal, log: NO_LOG });
}

function clientAt(port: number, more: Partial<ClientOptions> = {}) {
  const client = createClient({ endpoints: [urlOf(port)], requestTimeoutMs: 30_000, ...more });
  t.teardown(() => client.close());
  return client;
}

const servers = await Promise.all([0, 1, 2].map(start));
t.teardown(() => Promise.all(servers.map((server) => server.stop())));
const first = clientAt(clients[0]!);
await first.put('k', 'old');
await until(async () => (await first.members()).members.every((each) => each.clientUrls));

t.test('a peer URL serves no keys, snapshots or changes, and names the remedy', async (t) => {
  const endpoint = urlOf(peers[0]!);
  const client = clientAt(peers[0]!);
  const { members } = await client.members();
  t.equal(members.length, 3);
  t.equal((await client.status()).nodeId, servers[0]!.id);
  const options = { timeoutMs: 3_000 };
  const attempts = {
    get: client.get('k', options),
    put: client.put('k', 'new', options),
    add: client.addMember({ address: '127.0.0.1', port: 1, isLearner: true }, options),
    snapshot: client.snapshot(async () => {}, { endpoint }),
    defragment: client.defragment({ endpoint }),
  };
  await Promise.all(
    Object.entries(attempts).map(([name, attempt]) => t.rejects(attempt, /client URL/, name)),
  );
  t.equal(String((await first.get('k'))?.value), 'old');
  t.equal((await first.members()).members.length, 3);
});

t.test('a client whose only endpoint is a peer URL fails at once, also with a watch', async (t) => {
  const client = clientAt(peers[0]!);
  const refusal = { code: ErrorCode.LearnerRefused, message: /client URL/ };
  await t.rejects(client.get('k'), refusal);
  await t.rejects(client.put('k', 'new'), refusal);
  await t.rejects(client.watch('k').created, { message: /client URL/ });
});

t.test('commands and the web UI reach every member through one client URL', async (t) => {
  const target = ['--endpoints', urlOf(clients[0]!)];
  for (const line of ['status', 'diagnose', 'defrag --cluster', 'endpoint health --cluster'])
    t.match(await runCommand([...line.split(' '), ...target]), { code: 0 }, line);
  const response = await fetch(`${urlOf(clients[0]!)}/ui/log?level=info`, { method: 'PUT' });
  t.equal(response.status, 200, await response.text());
});

t.test("a browser is served under a member's own advertised name", async (t) => {
  const statusAs = async (host: string) => {
    const headers = { host, 'user-agent': 'Mozilla/5.0' };
    return (await answerTo(request(`${urlOf(clients[0]!)}/metrics`, { headers }))).status;
  };
  t.strictSame([await statusAs('m0.example:8080'), await statusAs('example')], [200, 421]);
});

t.test('a stopping leader sends its clients to client URLs', async (t) => {
  const slot = servers.findIndex((server) => server.node().member.raft.role === Role.Leader);
  const used = new Set<string>();
  const client = clientAt(clients[slot]!, {
    onEvent: (event) => event.kind === 'connected' && used.add(event.endpoint),
  });
  await client.put('k', 'before');
  await servers[slot]!.stop();
  await client.put('k', 'after');
  t.equal(String((await client.get('k'))?.value), 'after');
  t.notOk(peers.some((port) => used.has(`127.0.0.1:${port}`)));
});
