/** The advice of `kvorum diagnose` for quorum loss, rival clusters and lost machines. */

import { mkdirSync, mkdtempSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import t from 'tap';
import { ServerExitCode } from '../../include/server.ts';
import { ALL, actionsOf, Operator, startOperated } from '../support/cluster/operator.ts';
import { createCluster } from '../support/cluster/processes.ts';
import { freePorts } from '../support/free-ports.ts';

t.setTimeout(900_000);

// Every path in the printed commands then needs quoting.
const home = mkdtempSync(join(tmpdir(), "kvorum it's $HOME *"));
process.env.TMPDIR = home;
process.once('exit', () => rmSync(home, { recursive: true, force: true }));

t.test('after quorum loss the most recent survivor is forced, as the last resort', async (t) => {
  const operator = await startOperated(t, { size: 5 });
  const { cluster } = operator;
  await operator.kill(3);
  await operator.put('new', [0, 1, 2, 4]);
  await operator.kill(0, 1, 2);
  await operator.start(3);
  await operator.kill(4);

  // Member 4 is inspected on its own machine, and its report is carried over.
  const { output } = await operator.run('diagnose', '-w', 'json', operator.directory(4));
  writeFileSync(join(cluster.directory, 'report'), output);
  const report = await operator.diagnose('report', '--endpoints', cluster.endpoints[3]!);
  t.match(report, { verdict: 'no-quorum', unseen: [{ id: 0 }, { id: 1 }, { id: 2 }] });
  t.strictSame(actionsOf(report), ['inspect', 'force']);
  await operator.follow(report.options[1]);
  await operator.checkServes('new', [4, 3]);

  await operator.start(0).catch(() => {});
  t.match(await cluster.node(0).ended, { code: ServerExitCode.Removed });
  const late = await operator.diagnose(operator.directory(0), '--endpoints', cluster.endpoints[4]!);
  t.match(late, {
    verdict: 'degraded',
    histories: [{ ancestors: [{ history: late.histories[1]!.id }] }],
  });
  await operator.follow(late.options[0]);
  await operator.checkServes('afterwards', [4, 3, 0]);
});

for (const [keeps, value] of [
  ['A', 'second'],
  ['B', 'old'],
] as const) {
  t.test(`of two clusters that both hold writes, history ${keeps} can be kept`, async (t) => {
    const operator = await startOperated(t);
    await operator.stop(2);
    await operator.wipe(0, 1);
    await operator.start(0, 1);
    await operator.put('second', [0, 1]);
    await operator.start(2);
    await operator.untilStanding(2, ({ conflict }) => conflict);

    const report = await operator.diagnose(...operator.everyEndpoint);
    t.match(report, { verdict: 'conflict', options: [{ action: 'start' }, { action: 'force' }] });
    await operator.follow(report.options.find((option) => option.keeps === keeps));
    await operator.checkServes(value);
  });
}

t.test('a backup that is ahead of the last directory is restored', async (t) => {
  const operator = await startOperated(t, { flags: ['--backup-target', 'backups'] });
  await operator.stop(2);
  await operator.put('new', [0, 1]);
  t.match(await operator.run('backup', 'wait', ...operator.everyEndpoint), { code: 0 });
  await operator.wipe(0, 1);
  await operator.start(2);
  await operator.start(0, 1);
  for (const id of [0, 1]) await operator.untilStanding(id, ({ isRejoining }) => isRejoining);
  await operator.stop(...ALL);

  const report = await operator.diagnose('backups', ...ALL.map((id) => operator.directory(id)));
  t.strictSame(actionsOf(report), ['restore', 'force']);
  await operator.follow(report.options[0]);
  await operator.checkServes('new');
});

t.test('a snapshot is restored on the machines that it lists, without a nodes.conf', async (t) => {
  const operator = await startOperated(t);
  await operator.save('saved');
  await operator.wipe(...ALL);
  rmSync(join(operator.cluster.directory, 'nodes.conf'));
  operator.environment = Object.fromEntries(
    ALL.map((id) => [`DATA_DIR_${id}`, operator.directory(id)]),
  );

  const report = await operator.diagnose('saved');
  t.strictSame(actionsOf(report), ['inspect', 'restore']);
  await operator.follow(report.options[1]);
  await operator.checkServes('old');
});

t.test('the last copy is found in a set-aside directory, and put back', async (t) => {
  const operator = await startOperated(t, { size: 1 });
  const directory = operator.directory(0);
  await operator.stop(0);
  renameSync(directory, `${directory}.away`);
  mkdirSync(directory);
  renameSync(`${directory}.away`, join(directory, 'set-aside-2030-01-31T12-00-00-000Z'));
  await operator.start(0);
  t.equal(await operator.get(0), undefined);

  const report = await operator.diagnose(directory, ...operator.everyEndpoint);
  t.match(report.options, [{ action: 'force', title: /set-aside-2030/ }]);
  await operator.follow(report.options[0]);
  await operator.checkServes('old', [0]);
});

t.test('members of kvorum etcd get commands with its flags', async (t) => {
  const operator = new Operator(t, await createCluster(t));
  const { cluster } = operator;
  operator.environment = { ETCD_LOG_OUTPUTS: 'stdout' };
  const peers = cluster.endpoints.map((endpoint) => `http://${endpoint}`);
  const clients = (await freePorts(3)).map((port) => `http://127.0.0.1:${port}`);
  cluster.clientEndpoints = clients;
  const start = (id: number) => {
    const flags = [
      ...[`--name=m${id}`, `--data-dir=node-${id}`],
      `--initial-cluster=${peers.map((url, slot) => `m${slot}=${url}`)}`,
      ...[`--listen-peer-urls=${peers[id]}`, `--initial-advertise-peer-urls=${peers[id]}`],
      ...[`--listen-client-urls=${clients[id]}`, `--advertise-client-urls=${clients[id]}`],
    ];
    return cluster.startWith(id, ['etcd', ...flags], operator.environment);
  };
  await Promise.all(ALL.map(start));
  await operator.untilStanding(2, ({ configuration }) =>
    configuration.roster?.members.every(({ clientUrls }) => clientUrls),
  );
  await operator.untilVoters();
  await operator.put('old');
  await operator.wipe(0, 1);
  await operator.untilLeaderless(2);
  await Promise.all([0, 1].map(start));
  for (const id of [0, 1]) await operator.untilStanding(id, ({ isRejoining }) => isRejoining);

  const report = await operator.diagnose(...operator.everyEndpoint);
  t.match(report.options[0]!.steps.at(-1)!.commands, [/^kvorum etcd .*existing/]);
  await operator.follow(report.options[0]);
  await operator.checkServes('old');
});
