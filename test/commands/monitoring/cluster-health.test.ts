/** `kvorum cluster-health` on a cluster that loses its members. */

import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import t from 'tap';
import { createNode } from '../../../src/kvorum.ts';
import { freePorts } from '../../free-ports.ts';
import { runCommand } from '../fake-terminal.ts';
import { startOneNode } from '../one-node.ts';

t.test('a single member and its cluster are reported as healthy', async (t) => {
  const { run, endpoint } = await startOneNode(t);
  const how = `healthy: got healthy result from http://${endpoint}`;
  const out = `member 0 is ${how}\ncluster is healthy\n`;
  t.strictSame(await run('cluster-health'), { exitCode: 0, out, err: '' });
});

t.test('a cluster of three is degraded with one member down, unavailable with two', async (t) => {
  const directory = await mkdtemp(join(tmpdir(), 'kvorum-health-'));
  const ports = await freePorts(3);
  const cluster = ports.map((port, id) => ({ id, address: '127.0.0.1', port }));
  const start = (id: number) => createNode({ dataDir: join(directory, `${id}`), cluster, id });
  const nodes = await Promise.all([start(0), start(1)]);
  t.teardown(async () => {
    await nodes[0].stop();
    await rm(directory, { recursive: true, force: true });
  });
  const urls = ports.map((port) => `http://127.0.0.1:${port}`);
  const health = (timeout: string) =>
    runCommand(['cluster-health', `--endpoints=${urls[0]}`, `--command-timeout=${timeout}`]);

  const degraded = await health('10s');
  t.equal(degraded.exitCode, 5);
  t.match(degraded.out, `member 1 is healthy: got healthy result from ${urls[1]}\n`);
  t.match(degraded.out, `member 2 is unreachable: [${urls[2]}] are all unreachable\n`);
  t.match(degraded.out, /\ncluster is degraded\n$/);

  await nodes[1].stop();
  const unavailable = await health('2s');
  t.equal(unavailable.exitCode, 5);
  t.match(unavailable.out, `member 0 is unhealthy: got unhealthy result from ${urls[0]}\n`);
  t.match(unavailable.out, /\ncluster is unavailable\n$/);
});
