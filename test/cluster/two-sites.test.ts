/**
 * Real members at two sites that are 40 ms apart: leader priority, and then the runbook of
 * docs/operate/second-site.md. The steps share one cluster, whose clients are at the first site.
 */

import t from 'tap';
import { Role } from '../../include/node.ts';
import { PROTOCOL_VERSION } from '../../include/rpc.ts';
import { createClient } from '../../src/client/create-client.ts';
import { findLost, startLoad } from '../support/cluster/load.ts';
import { Operator } from '../support/cluster/operator.ts';
import { createCluster } from '../support/cluster/processes.ts';
import { ROUND_TRIP_MS, SiteLink } from '../support/cluster/site-link.ts';
import { runCommand } from '../support/commands/fake-terminal.ts';
import { freePorts } from '../support/free-ports.ts';
import { until } from '../support/wait.ts';

const EAST = [0, 1, 2];
const WEST_VOTER = 3;
const LEARNER = 4;
const VOTERS = [...EAST, WEST_VOTER];
const REQUEST_MS = 60_000;
const FORCE = ['--force-new-cluster', '--bump-revision=1000000000', '--mark-compacted'];

t.setTimeout(900_000);

const cluster = await createCluster(t, { size: 5 });
const operator = new Operator(t, cluster);
const { endpoints } = cluster;
const ports = await freePorts(10);
const link = new SiteLink(t, (id) => id >= WEST_VOTER);
for (const [id, at] of endpoints.entries())
  await link.proxy(id, Number(at.split(':')[1]), ports[id]!);
const clientUrl = (id: number): string => `http://127.0.0.1:${ports[5 + id]}`;
cluster.clientEndpoints = endpoints.map((_, id) => clientUrl(id));
const client = cluster.client(EAST, REQUEST_MS);

/** etcd's flags let a member advertise the proxy's port in place of its own. */
async function start(id: number, ...more: string[]) {
  const initial = id === LEARNER ? [...EAST, id] : VOTERS;
  return cluster.startWith(id, [
    ...['etcd', `--name=m${id}`, `--data-dir=node-${id}`, '--log-outputs=stdout'],
    `--initial-cluster=${initial.map((each) => `m${each}=http://${endpoints[each]}`)}`,
    `--initial-cluster-state=${id === LEARNER ? 'existing' : 'new'}`,
    `--initial-advertise-peer-urls=http://${endpoints[id]}`,
    `--listen-peer-urls=http://127.0.0.1:${ports[id]}`,
    `--listen-client-urls=${clientUrl(id)}`,
    `--advertise-client-urls=${clientUrl(id)}`,
    `--zone=${EAST.includes(id) ? 'east' : 'west'}`,
    '--gateway-threads=1',
    ...more,
  ]);
}

async function kvorum(...args: string[]) {
  const environment = { KVORUM_ENDPOINTS: clientUrl(0), KVORUM_COMMAND_TIMEOUT: '60s' };
  const outcome = await runCommand(args, { environment });
  if (outcome.exitCode !== 0) throw new Error(outcome.err);
  return outcome;
}

async function medianPutMs(): Promise<string> {
  const times: number[] = [];
  while (times.length < 21) {
    const beganMs = performance.now();
    await client.put('timed', '');
    times.push(performance.now() - beganMs);
  }
  return times.sort((a, b) => a - b)[10]!.toFixed(1);
}

/** Returns a metric of the leader, or NaN if it has none. */
async function leaderMetric(name: string): Promise<number> {
  const { nodeId } = await cluster.leader(EAST);
  const page = await (await fetch(`${clientUrl(nodeId)}/metrics`)).text();
  return Number(new RegExp(`^${name}\\S* (.+)`, 'm').exec(page)?.[1]);
}

t.test('priority brings the leader to the first site, and no request fails', async (t) => {
  await Promise.all(VOTERS.map((id) => start(id)));
  await cluster.untilVersion(VOTERS, PROTOCOL_VERSION);
  await until(async () => (await client.members()).members.every(({ zone }) => zone));
  await operator.untilVoters(VOTERS);
  await until(() => client.moveLeader(WEST_VOTER).catch(() => false));
  t.comment(`median put without priority, distant leader: ${await medianPutMs()} ms`);

  const load = startLoad([client], 2);
  const statuses = new Set<number>();
  let isMoved = false;
  // These clients of etcd's API never repeat a request.
  const etcdLoad = [0, WEST_VOTER].flatMap((id) =>
    ['put', 'range'].map((call) =>
      until(async () => {
        const response = await fetch(`${clientUrl(id)}/v3/kv/${call}`, {
          method: 'POST',
          body: '{"key":"YQ=="}',
        });
        await response.text();
        statuses.add(response.status);
        return isMoved;
      }),
    ),
  );
  await kvorum('member', 'update', '1', '--leader-priority', '2');
  await until(async () => (await client.status({ endpoint: endpoints[1]! })).role === Role.Leader);
  await load.nextAcknowledgement();
  isMoved = true;
  await Promise.all([load.stop(), ...etcdLoad]);
  t.strictSame([load.failures, [...statuses], await findLost(client, load)], [[], [200], []]);
  t.comment(`median put with priority: ${await medianPutMs()} ms`);
});

t.test('the commands show zones, priorities, round-trip times and the risk', async (t) => {
  const warning = 'Warning: Losing zone east would lose the quorum: it has 3 of 4 voters.';
  t.match((await kvorum('member', 'update', '0', '--zone', 'east')).err, warning);
  const { out } = await kvorum('status');
  t.match(out, warning);
  t.match(out, /east \| +2 \|/);
  const rows = JSON.parse((await kvorum('status', '-w', 'json')).out);
  t.match(rows[WEST_VOTER], { zone: 'west', leaderPriority: 1 });
  t.ok(rows[0].roundTripMs[WEST_VOTER] > ROUND_TRIP_MS / 2, 'the delay shows');
  t.match((await kvorum('member', 'list')).out, /^1, .*, false, east, 2$/m);
  t.match((await kvorum('member', 'list', '-w', 'table')).out, /PRIORITY.*ROUND TRIP/s);
  t.notMatch(
    (await kvorum('etcdctl', `--endpoints=${clientUrl(0)}`, 'member', 'list')).out,
    'east',
  );
  t.equal(await leaderMetric('kvorum_quorum_critical_zones'), 1);
  await t.rejects(kvorum('member', 'update', '1', '--zone', 'a b'), /--zone "a b": expected/);
  await t.rejects(kvorum('member', 'update', '1', '--leader-priority', '101'), /from 0 to 100/);
});

t.test('a client reads and watches in its zone, and elsewhere once that is gone', async (t) => {
  const western = createClient({
    endpoints: [clientUrl(0)],
    zone: 'west',
    requestTimeoutMs: REQUEST_MS,
  });
  t.teardown(() => western.close());
  const { revision } = await client.put('watched', '');
  const events = western.watch('watched', { startRevision: revision + 1 })[Symbol.asyncIterator]();
  const next = events.next();
  await until(async () => (await western.range('k')).nodeId === WEST_VOTER);
  await until(async () => {
    const page = await (await fetch(`${clientUrl(WEST_VOTER)}/metrics`)).text();
    return page.includes('\netcd_debugging_mvcc_watcher_total 1');
  });
  const { err } = await kvorum('member', 'remove', String(WEST_VOTER));
  t.equal(err, '', 'one zone is not a warning');
  await cluster.node(WEST_VOTER).ended;
  t.ok(EAST.includes((await western.range('k')).nodeId));
  await client.put('watched', 'again');
  t.match(await next, { done: false });
});

t.test('a forced learner continues without the writes that its lag showed', async (t) => {
  await kvorum('member', 'add', 'm4', '--learner', `--peer-urls=http://${endpoints[LEARNER]}`);
  await start(LEARNER);
  await until(async () => (await client.members()).members.every(({ zone }) => zone));
  await operator.put('replicated', [...EAST, LEARNER]);
  await until(async () => (await leaderMetric('kvorum_learner_lag_entries')) === 0);
  await cluster.stop(LEARNER);
  const { revision } = await client.put('k', 'lost');
  await until(async () => (await leaderMetric('kvorum_learner_lag_seconds')) > 0.2);
  t.ok((await leaderMetric('kvorum_learner_lag_entries')) > 0);
  await operator.kill(...EAST);

  await start(LEARNER, ...FORCE);
  t.equal(await operator.get(LEARNER), 'replicated');
  await cluster.stop(LEARNER);
  await start(LEARNER);
  const survivor = cluster.client([LEARNER], REQUEST_MS);
  t.ok((await survivor.put('k', 'new')).revision > revision);
  t.match((await survivor.members()).members, [{ id: LEARNER, isLearner: false, zone: 'west' }]);
});

t.test('a member of the first site that returns exits', async (t) => {
  t.match(await (await start(0)).ended, { code: 7 });
  t.equal(await operator.get(LEARNER), 'new');
});

t.test('a majority that returns out of reach stops once the sites meet', async (t) => {
  link.isCut = true;
  const returned = await Promise.all([1, 2].map((id) => start(id)));
  await operator.put('split', [1, 2]);
  link.isCut = false;
  for (const node of returned) t.match(await node.ended, { code: 7 });
  t.equal(await operator.get(LEARNER), 'new');
});
