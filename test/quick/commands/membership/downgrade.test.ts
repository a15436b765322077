/** `kvorum downgrade` in a cluster that lacks a member. */

import t from 'tap';
import { runCommand } from '../../../support/commands/fake-terminal.ts';
import { clusterFor } from '../../../support/test-cluster.ts';
import { until } from '../../../support/wait.ts';

t.test('enabling a downgrade warns of each member that misses it', async (t) => {
  const cluster = await clusterFor(t, 3);
  const leader = await cluster.leader();
  const endpoint = cluster.endpoints[leader];
  const run = (line) =>
    runCommand(line.split(' '), { environment: { KVORUM_ENDPOINTS: endpoint } });
  const untilOnline = (count) =>
    until(async () => {
      const { peers } = await cluster.client.status({ endpoint });
      return peers.filter(({ isOnline }) => isOnline).length === count;
    });
  await untilOnline(2);
  await until(async () => (await run('downgrade validate 0.11')).exitCode === 0);
  t.match(await run('downgrade enable 0.8'), { exitCode: 1, err: /the only target is 0\.11/ });
  const complete = await run('downgrade enable 0.11');
  t.strictSame([complete.exitCode, complete.err], [0, '']);
  await until(async () => (await run('downgrade cancel')).exitCode === 0);
  await until(async () => (await run('downgrade validate 0.11')).exitCode === 0);

  const offline = (leader + 1) % 3;
  await cluster.kill(offline);
  await untilOnline(1);
  const { exitCode, err } = await run('downgrade enable 0.11');
  t.equal(exitCode, 0);
  t.match(err, new RegExp(`^Warning: node ${offline} is offline[^\\n]*\\n$`));
});
