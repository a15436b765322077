/** `kvorum etcd`: node processes started with etcd's flags. */

import { request } from 'node:http';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { type LogLine, NodeProcess, runCommand } from '../support/cluster/processes.ts';
import { urlFlags, urlOf } from '../support/conformance/servers.ts';
import { freePorts } from '../support/free-ports.ts';
import { answerTo } from '../support/http-client.ts';
import { temporaryDirectory } from '../support/temporary-directory.ts';
import { until } from '../support/wait.ts';

t.setTimeout(240_000);

/** A member's name and ports. */
type Places = { readonly name: string; readonly peer: number; readonly client: number };

async function choosePlaces(names: readonly string[]): Promise<Places[]> {
  const ports = await freePorts(names.length * 2);
  return names.map((name, slot) => ({
    name,
    peer: ports[slot * 2]!,
    client: ports[slot * 2 + 1]!,
  }));
}

function initialCluster(places: readonly Places[]): string {
  return places.map(({ name, peer }) => `${name}=${urlOf(peer)}`).join();
}

/** Starts a member; resolves when its gateway serves. */
async function start(
  t: Test,
  directory: string,
  { name, peer, client }: Places,
  flags: readonly string[] = [],
  environment: Readonly<Record<string, string>> = {},
): Promise<NodeProcess> {
  const urls = urlFlags(urlOf(client), urlOf(peer));
  const args = ['etcd', '--log-outputs=stdout', `--name=${name}`, ...urls, ...flags];
  const node = new NodeProcess(args, directory, environment).endWith(t);
  await node.logged('gateway started');
  return node;
}

/** Sends a request to the JSON gateway. */
async function ask(port: number, path: string, body: object): Promise<Record<string, unknown>> {
  const response = await fetch(`${urlOf(port)}/v3/${path}`, {
    method: 'POST',
    body: JSON.stringify(body),
  });
  const answer: unknown = await response.json();
  if (!response.ok) throw new Error(JSON.stringify(answer));
  return answer as Record<string, unknown>;
}

/** Polls the member list until `isDone` accepts it, and returns it. */
function members(port: number, isDone: (names: string) => boolean): Promise<string[]> {
  return until(async () => {
    const { members } = await ask(port, 'cluster/member/list', {});
    const lines = (members as { name?: string; clientURLs?: string[] }[]).map(
      ({ name = '', clientURLs = [] }) => `${name} ${clientURLs}`,
    );
    return isDone(lines.sort().join()) && lines;
  });
}

t.test('a single node needs no --initial-cluster, and ignores it on restart', async (t) => {
  const directory = temporaryDirectory(t);
  const [place] = await choosePlaces(['one']);
  const node = await start(t, directory, place!, [], { ETCD_INITIAL_CLUSTER_TOKEN: 'mine' });
  await ask(place!.client, 'kv/put', { key: 'YQ==', value: 'MQ==' });
  const named = await members(place!.client, (names) => names.includes('http'));
  t.strictSame(named, [`one ${urlOf(place!.client)}`]);
  t.match(await node.stop('SIGTERM'), { code: 0 });

  // A restarted member ignores --initial-cluster.
  await start(t, directory, place!, ['--initial-cluster=odd=http://127.0.0.1:1']);
  t.match(await ask(place!.client, 'kv/range', { key: 'YQ==' }), { kvs: [{ value: 'MQ==' }] });
});

t.test('a member lists its name and client URL before they are committed', async (t) => {
  const directory = temporaryDirectory(t);
  const places = await choosePlaces(['a', 'b']);
  const [first, second] = places as [Places, Places];
  const flags = [`--initial-cluster=${initialCluster(places)}`, '--enable-v2'];
  const node = await start(t, directory, first, flags);
  const own = `a ${urlOf(first.client)}`;
  t.ok((await members(first.client, () => true)).includes(own), 'without a quorum');
  t.equal(await (await fetch(`${urlOf(first.client)}/v2/machines`)).text(), urlOf(first.client));

  const other = await start(t, directory, second, flags);
  const isReady = ({ event }: LogLine): boolean => event === 'ready to serve client requests';
  await Promise.all([node.waitFor(isReady), other.waitFor(isReady)]);
  const { members: listed } = await ask(first.client, 'cluster/member/list', {
    linearizable: true,
  });
  t.strictSame(
    (listed as { clientURLs: string[] }[]).flatMap(({ clientURLs }) => clientURLs).sort(),
    places.map(({ client }) => urlOf(client)).sort(),
    'a member is ready once the others can list it',
  );
});

t.test(
  'a removal that costs the majority tells a stopped voter from an unstarted one',
  async (t) => {
    const directory = temporaryDirectory(t);
    const places = await choosePlaces(['a', 'b', 'c']);
    const [first, second, third] = places as [Places, Places, Places];
    const flags = [`--initial-cluster=${initialCluster(places)}`];
    const nodes = await Promise.all(
      [first, second].map((each) => start(t, directory, each, flags)),
    );
    await Promise.all(nodes.map((node) => node.logged('member published')));
    const { header } = await ask(second.client, 'kv/range', { key: 'YQ==' });
    const { member_id: ID } = header as { member_id: string };
    const remove = () => ask(first.client, 'cluster/member/remove', { ID });
    await t.rejects(remove(), /not enough started members/);

    const last = await start(t, directory, third, flags);
    await last.logged('member published');
    await ask(first.client, 'kv/range', { key: 'YQ==' });
    last.kill('SIGKILL');
    const isOffline = ({ event, peer }: LogLine): boolean => event === 'peer offline' && peer === 2;
    await Promise.all(nodes.map((node) => node.waitFor(isOffline)));
    await t.rejects(remove(), /etcdserver: unhealthy cluster/);
  },
);

t.test("etcd's API shows a new voter as a voter while it awaits promotion", async (t) => {
  const directory = temporaryDirectory(t);
  const places = await choosePlaces(['a', 'b', 'c']);
  const [first, second, third] = places as [Places, Places, Places];
  // As etcd does, a strict member would reject further additions until the second has started.
  await start(t, directory, first, ['--strict-reconfig-check=false']);
  const add = async ({ peer }: Places, isLearner: boolean) => {
    const body = { peerURLs: [urlOf(peer)], isLearner };
    const { member } = await ask(first.client, 'cluster/member/add', body);
    return member as { ID: string; isLearner?: boolean };
  };
  const [voter, learner] = [await add(second, false), await add(third, true)];
  t.strictSame([voter.isLearner, learner.isLearner], [undefined, true]);
  const { members: listed } = await ask(first.client, 'cluster/member/list', {});
  const shown = (listed as (typeof voter)[]).flatMap(({ ID, isLearner }) => (isLearner ? ID : []));
  t.strictSame(shown, [learner.ID]);
  const own = await (await fetch(`${urlOf(first.client)}/ui/member`)).json();
  const phases = { learners: [voter.ID, learner.ID], joining: [voter.ID], leaving: [] };
  t.strictSame(own, phases, 'the web UI shows the learner phase');

  // A future voter that is offline delays the promotion of the other.
  const [absent] = await choosePlaces(['d']);
  const words = ['etcdctl', 'member', 'add', 'd', `--peer-urls=${urlOf(absent!.peer)}`];
  const added = await runCommand([...words, `--endpoints=${urlOf(first.client)}`]);
  t.match(added, { code: 0 }, "kvorum etcdctl obeys the member's flag too");
  const cluster = `--initial-cluster=${initialCluster([...places, absent!])}`;
  for (const [place, isLearner] of [
    [second, undefined],
    [third, true],
  ] as const) {
    await start(t, directory, place, [cluster, '--initial-cluster-state=existing']);
    t.equal((await ask(place.client, 'maintenance/status', {})).isLearner, isLearner);
  }
});

t.test('three members bootstrap, and a fourth joins only after member add', async (t) => {
  const directory = temporaryDirectory(t);
  const places = await choosePlaces(['b', 'a', 'c', 'd']);
  const born = places.slice(0, 3);
  const nodes = await Promise.all(
    born.map((place, slot) => {
      const order = [...born.slice(slot), ...born.slice(0, slot)];
      return start(t, directory, place, [`--initial-cluster=${initialCluster(order)}`]);
    }),
  );
  await ask(places[0]!.client, 'kv/put', { key: 'YQ==', value: 'MQ==' });
  t.match(await ask(places[2]!.client, 'kv/range', { key: 'YQ==' }), { count: '1' });
  const all = (names: string): boolean => names.split('http').length === 4;
  await members(places[1]!.client, all);

  const joiner = places[3]!;
  const existing = [
    '--initial-cluster-state=existing',
    `--initial-cluster=${initialCluster(places)}`,
  ];
  const early = await start(t, directory, joiner, existing).then(
    () => t.fail('a member that was not added has started'),
    (error: Error) => error.message,
  );
  t.match(early, /the cluster has no member at http:\/\/127\.0\.0\.1:\d+: add it first/);
  await ask(places[0]!.client, 'cluster/member/add', { peerURLs: [urlOf(joiner.peer)] });
  const fourth = await start(t, directory, joiner, existing);
  await members(joiner.client, (names) => names.includes(`d ${urlOf(joiner.client)}`));
  t.match(await ask(joiner.client, 'kv/range', { key: 'YQ==' }), { count: '1' });

  // The new member must vote, because two of four are not a quorum.
  await fourth.waitFor((line) => String(line.voters) === '0,1,2,3');
  nodes[0]!.kill('SIGKILL');
  await nodes[0]!.ended;
  await ask(places[2]!.client, 'kv/put', { key: 'YQ==', value: 'Mg==' });
  t.match(await ask(joiner.client, 'kv/range', { key: 'YQ==' }), { kvs: [{ value: 'Mg==' }] });
});

t.test('snapshot restore accepts the cluster flags of etcd', async (t) => {
  const directory = temporaryDirectory(t);
  const [old, ...places] = await choosePlaces(['old', 'y', 'x']);
  const node = await start(t, directory, old!);
  await ask(old!.client, 'kv/put', { key: 'YQ==', value: 'MQ==' });
  const file = join(directory, 'snapshot');
  const saved = await runCommand([
    'snapshot',
    'save',
    file,
    '--endpoints',
    `127.0.0.1:${old!.client}`,
  ]);
  t.equal(saved.code, 0, saved.errorOutput);
  await node.stop('SIGKILL');

  for (const { name, peer } of places) {
    const flags = ['--name', name, '--initial-cluster', initialCluster(places)];
    const urls = ['--initial-advertise-peer-urls', urlOf(peer), '--initial-cluster-token', 'new'];
    const dataDir = ['--data-dir', join(directory, `${name}.etcd`)];
    const restored = await runCommand(['snapshot', 'restore', file, ...flags, ...urls, ...dataDir]);
    t.equal(restored.code, 0, restored.errorOutput);
  }
  await Promise.all(places.map((place) => start(t, directory, place)));
  for (const { client } of places) {
    t.match(await ask(client, 'kv/range', { key: 'YQ==' }), { kvs: [{ value: 'MQ==' }] });
  }
  await ask(places[0]!.client, 'kv/put', { key: 'YQ==', value: 'Mg==' });
  t.match(await ask(places[1]!.client, 'kv/range', { key: 'YQ==' }), { kvs: [{ value: 'Mg==' }] });
});

/** Sends `GET /health` over a Unix socket. */
async function healthAt(socketPath: string): Promise<string> {
  return (await answerTo(request({ socketPath, path: '/health' }))).text;
}

t.test('a node listens on Unix sockets and on ephemeral ports', async (t) => {
  const directory = temporaryDirectory(t);
  const [clients, peers] = [join(directory, 'clients'), join(directory, 'peers')];
  const advertised = '--advertise-client-urls=http://127.0.0.1:2379';
  const open = async (listenPeers: string): Promise<NodeProcess> => {
    const urls = `unix://${clients},http://127.0.0.1:0`;
    const flags = [`--listen-client-urls=${urls}`, `--listen-peer-urls=${listenPeers}`, advertised];
    const node = new NodeProcess(['etcd', '--log-outputs=stdout', ...flags], directory, {}).endWith(
      t,
    );
    await node.waitFor((line) => line.event === 'gateway started' && line.path === clients);
    return node;
  };
  const first = await open(`unix://${peers}`);
  t.match(await healthAt(clients), '"health":"true"');
  const { port } = await first.waitFor(({ event, port }) => {
    return event === 'gateway started' && port !== undefined;
  });
  await ask(Number(port), 'kv/put', { key: 'YQ==', value: 'MQ==' });
  const told = await runCommand(['--endpoints', `unix://${clients}`, 'get', 'a']);
  t.equal(told.output, 'a\n1\n');
  t.match(await runCommand(['--endpoints', `unix://${peers}`, 'member', 'list']), { code: 0 });

  // A killed node leaves its socket files behind. They must not prevent a restart.
  await first.stop('SIGKILL');
  const second = await open('http://127.0.0.1:0');
  t.match(await healthAt(clients), '"health":"true"');
  const started = await second.logged('node started');
  const chosen = await runCommand(['--endpoints', `127.0.0.1:${started.port}`, 'member', 'list']);
  t.match(chosen.output, ', default, ');
});
