/** `kvorum etcd` bootstraps a cluster with etcd's discovery flags. */

import t, { type Test } from 'tap';
import { startDns } from '../../support/cluster/dns-server.ts';
import { NodeProcess } from '../../support/cluster/processes.ts';
import { startEtcd, urlFlags, urlOf } from '../../support/conformance/servers.ts';
import { freePorts } from '../../support/free-ports.ts';
import { needs } from '../../support/requirements.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

t.setTimeout(240_000);

const directory = temporaryDirectory(t);

/** Starts a member with ports of its own. */
async function startMember(t: Test, name: string, flags: readonly string[]) {
  const [peer = 0, client = 0] = await freePorts(2);
  const args = [
    ...['etcd', '--log-outputs=stdout', `--name=${name}`, `--data-dir=${name}-${peer}`],
    ...urlFlags(urlOf(client), urlOf(peer)),
  ];
  const open = (more: readonly string[]): NodeProcess => {
    return new NodeProcess([...args, ...more], directory).endWith(t);
  };
  return { peer, client, node: open(flags), again: open };
}

/** Sends a request to the JSON gateway. */
async function ask(port: number, path: string, body: object): Promise<unknown> {
  const response = await fetch(`${urlOf(port)}/v3/${path}`, {
    method: 'POST',
    body: JSON.stringify(body),
  });
  return response.json();
}

const isServing = ({ event }: { readonly event: string }): boolean => event === 'gateway started';

t.test(
  'three members bootstrap from a v2 discovery URL, and a fourth is rejected',
  needs('etcd'),
  async (t) => {
    const etcd = await startEtcd(t, ['--enable-v2=true']);
    const url = `http://${etcd}/v2/keys/_etcd/registry/abc`;
    const size = new URLSearchParams({ value: '3' });
    await fetch(`${url}/_config/size`, { method: 'PUT', body: size });
    const flags = ['--discovery', url, '--discovery-fallback=exit'];
    // Only a member that has to wait reports progress, so the first one starts alone.
    const { client, node, again } = await startMember(t, 'm0', flags);
    await node.untilTold(/registered\n/);
    t.match(node.errorOutput, /^discovery: 1 of 3 members have registered$/m);
    const second = await startMember(t, 'm1', flags);
    const third = await startMember(t, 'm2', flags);
    await Promise.all([node, second.node, third.node].map((each) => each.waitFor(isServing)));
    await ask(client, 'kv/put', { key: 'YQ==', value: 'MQ==' });
    t.match(await ask(second.client, 'kv/range', { key: 'YQ==' }), { count: '1' });

    const fourth = await startMember(t, 'm3', flags);
    t.match(await fourth.node.ended, { code: 1 });
    t.match(fourth.node.errorOutput, /^Error: discovery: cluster is full: it has m\d=http/);

    // A restarted member does not contact the discovery service.
    await node.stop('SIGKILL');
    await again(['--discovery=http://127.0.0.1:1/gone']).waitFor(isServing);
    t.match(await ask(client, 'kv/range', { key: 'YQ==' }), { count: '1' });
  },
);

t.test('v3 discovery works only with a valid password', needs('etcd'), async (t) => {
  const etcd = await startEtcd(t);
  const port = Number(etcd.split(':')[1]);
  const key = Buffer.from('/_etcd/registry/abc/_config/size').toString('base64');
  await ask(port, 'kv/put', { key, value: 'MQ==' });
  await ask(port, 'auth/user/add', { name: 'root', password: 'p' });
  await ask(port, 'auth/user/grant', { user: 'root', role: 'root' });
  await ask(port, 'auth/enable', {});
  const flags = ['--discovery-token=abc', `--discovery-endpoints=127.0.0.1:1,${etcd}`];
  const rejected = await startMember(t, 'm', [...flags, '--discovery-user=root:q']);
  t.match(await rejected.node.ended, { code: 1 });
  t.match(rejected.node.errorOutput, /authentication failed, invalid user ID or password/);
  const member = await startMember(t, 'm', [...flags, '--discovery-user=root:p']);
  await member.node.waitFor(isServing);
});

t.test('SRV discovery uses the service name for the scheme and suffix', async (t) => {
  const [port = 0] = await freePorts(1);
  const dns = await startDns(t, '_etcd-server-x._tcp.example.test', [{ host: 'localhost', port }]);
  const flags = ['--discovery-srv=example.test', '--discovery-srv-name=x'];
  const peer = [
    `--listen-peer-urls=${urlOf(port)}`,
    `--initial-advertise-peer-urls=${urlOf(port)}`,
  ];
  const member = await startMember(t, 'm', [...flags, `--discovery-dns=${dns}`, ...peer]);
  await member.node.waitFor(isServing);
});
