/** A command that follows changes does not stay silent on a member without a leader. */

import t from 'tap';
import { startCluster } from '../support/cluster/processes.ts';
import { startCommand } from '../support/commands/fake-terminal.ts';
import { addUser, enableAuth, PASSWORD } from '../support/node/admit/auth-fixture.ts';

t.setTimeout(300_000);

const CANCELLED = 'watch was canceled (etcdserver: no leader)\n';

t.test("etcdctl's watch ends, and the others warn and go on", async (t) => {
  const cluster = await startCluster(t, { size: 2 });
  const client = await enableAuth(t, cluster.endpoints);
  await addUser(client, 'reader', '\0', '\0');
  await client.put('k', 'old');
  const start = (line: string, user = 'reader') =>
    startCommand(
      [
        ...line.split(' '),
        '--dial-timeout=10m',
        `--endpoints=${cluster.endpoints[0]}`,
        `--user=${user}:${PASSWORD}`,
      ],
      {},
    );
  const [own, etcdctl, json, lines] = [
    'watch k --rev=1',
    'etcdctl watch k --rev=1',
    'etcdctl watch k --rev=1 -w json',
    'etcdctl watch -i',
  ].map((line) => start(line));
  lines.input.write('watch k --rev=1\n');
  for (const value of ['1', '2']) await client.v2.put('/k', value);
  const others = [
    'elect e a',
    'service watch s',
    'elect e -l',
    'v2 watch /k --forever --after-index=1',
  ].map((line) => start(line, 'root'));
  for (const command of [own, etcdctl, json, lines, ...others]) await command.printed('\n');

  // As in a partition, a connection to the other member hangs.
  cluster.node(1).kill('SIGSTOP');
  const err = `${CANCELLED}Error: watch is canceled by the server\n`;
  t.strictSame(await etcdctl.ended, { exitCode: 5, out: 'PUT\nk\nold\n', err });
  t.match((await json.ended).out, /"Canceled":false.*\n.*"CompactRevision":0,"Canceled":true/);
  await lines.complained(CANCELLED);
  for (const command of [own, ...others.slice(1)]) await command.complained('has no leader');

  cluster.node(1).kill('SIGCONT');
  await own.complained('has a leader again');
  await client.put('k', 'new');
  await own.printed('new\n');
  for (const command of [own, lines, ...others]) {
    command.interrupt();
    await command.ended;
  }
  t.match(await own.ended, { out: /^PUT\nk\nold\nPUT\nk\nnew\n$/, err: /^Warning.*\n.*again\n$/ });
});
