/** `kvorum cluster-health` on a cluster that loses its members. */

import t from 'tap';
import { runCommand } from '../../../support/commands/fake-terminal.ts';
import { startOneNode } from '../../../support/commands/one-node.ts';
import { clusterFor } from '../../../support/test-cluster.ts';

t.test('a single member and its cluster are reported as healthy', async (t) => {
  const { run, endpoint } = await startOneNode(t);
  const how = `healthy: got healthy result from http://${endpoint}`;
  const out = `member 0 is ${how}\ncluster is healthy\n`;
  t.strictSame(await run('cluster-health'), { exitCode: 0, out, err: '' });
});

t.test('a cluster of three is degraded with one member down, unavailable with two', async (t) => {
  const cluster = await clusterFor(t, 3);
  await cluster.kill(2);
  await cluster.leader();
  const urls = cluster.endpoints.map((endpoint) => `http://${endpoint}`);
  const health = (timeout: string) =>
    runCommand(['cluster-health', `--endpoints=${urls[0]}`, `--command-timeout=${timeout}`]);

  const degraded = await health('10s');
  t.equal(degraded.exitCode, 5);
  t.match(degraded.out, `member 1 is healthy: got healthy result from ${urls[1]}\n`);
  t.match(degraded.out, `member 2 is unreachable: [${urls[2]}] are all unreachable\n`);
  t.match(degraded.out, /\ncluster is degraded\n$/);

  await cluster.kill(1);
  const unavailable = await health('2s');
  t.equal(unavailable.exitCode, 5);
  t.match(unavailable.out, `member 0 is unhealthy: got unhealthy result from ${urls[0]}\n`);
  t.match(unavailable.out, /\ncluster is unavailable\n$/);
});
