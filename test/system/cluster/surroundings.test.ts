/** A member keeps serving through ordinary trouble: signals, full logs and leaked connections. */

import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { readdirSync } from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import t from 'tap';
import { Child } from '../../support/child.ts';
import { createCluster, NodeProcess, startCluster } from '../../support/cluster/processes.ts';
import { freePorts } from '../../support/free-ports.ts';
import { COMMAND } from '../../support/program.ts';
import { needs } from '../../support/requirements.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { nextPoll, until } from '../../support/wait.ts';

const SERVE = ['serve', '--id=0', '--conf=nodes.conf'];
const FILES_MAX = 400;

async function leakConnections(t, address) {
  const sockets = [];
  t.teardown(() => sockets.map((socket) => socket.destroy()));
  for (let count = 0; count < FILES_MAX; count += 1) {
    const socket = connect(address).on('error', () => {});
    sockets.push(socket);
    socket.write('GET /version HTTP/1.1\r\nHost: a\r\n\r\n');
    await Promise.race([once(socket, 'data'), once(socket, 'close')]).catch(() => {});
  }
  return sockets;
}

t.test('SIGUSR1 does not open the debugger', async (t) => {
  const cluster = await startCluster(t, { size: 1 });
  const node = cluster.node(0);
  node.kill('SIGUSR1');
  await cluster.client().put('key', 'value');
  t.match(await cluster.stop(0), { code: 0 });
  t.notMatch(node.errorOutput, /debugger|inspector/i);
});

t.test('a member serves and stops cleanly although its log is on a full disk', async (t) => {
  for (const flags of [[], ['--log-file=/dev/full']]) {
    const cluster = await createCluster(t, { size: 1 });
    const options = { cwd: cluster.directory, logPath: '/dev/full' };
    const node = new Child([...COMMAND, ...SERVE, ...flags], options).endWith(t);
    const client = cluster.client();
    await node.until(() => client.put('key', 'value').catch(() => false), { pause: nextPoll });
    t.match(await node.stop('SIGTERM'), { code: 0 });
  }
});

t.test('leaked connections leave descriptors for files and peers', needs('prlimit'), async (t) => {
  const [port, metricsPort] = await freePorts(2);
  const metricsUrl = `http://127.0.0.1:${metricsPort}`;
  const cluster = await createCluster(t, { size: 2, attributes: { 0: `client=${port}` } });
  const node = await cluster.start(0, [`--listen-metrics-urls=${metricsUrl}`]);
  await node.logged('gateway started');
  execFileSync('prlimit', [`--pid=${node.pid}`, `--nofile=${FILES_MAX}`]);
  const client = cluster.client([0]);
  await client.status();

  const sockets = await leakConnections(t, { port, host: '127.0.0.1' });
  t.match(await node.logged('connection refused'), { reason: /limit of 400 open files/ });
  t.ok(readdirSync(`/proc/${node.pid}/fd`).length <= 0.8 * FILES_MAX);
  await t.rejects(cluster.client([0], 500).status(), /limit of 400 open files/);

  t.equal((await fetch(`${metricsUrl}/livez`)).status, 200);
  await cluster.start(1);
  await client.defragment();
  await until(() =>
    client.get('key').then(
      () => true,
      () => false,
    ),
  );
  for (const socket of sockets) socket.destroy();
  await until(() =>
    cluster
      .client()
      .put('key', 'value')
      .catch(() => false),
  );
  t.ok(node.isRunning);
});

t.test('refusing a connection on a Unix socket ends no other', needs('prlimit'), async (t) => {
  const directory = temporaryDirectory(t);
  const path = join(directory, 'clients');
  const urls = ['listen', 'advertise'].map((kind) => `--${kind}-client-urls=unix://${path}`);
  const flags = ['--log-outputs=stdout', '--listen-peer-urls=http://127.0.0.1:0', ...urls];
  const node = new NodeProcess(['etcd', ...flags], directory).endWith(t);
  await node.logged('gateway started');
  execFileSync('prlimit', [`--pid=${node.pid}`, `--nofile=${FILES_MAX}`]);
  const sockets = await leakConnections(t, { path });
  t.strictSame([sockets[0].destroyed, sockets.at(-1).destroyed], [false, true]);
  t.notMatch(node.output, 'gateway failed');
});

t.test('a command fails if its output does not fit, even in part', needs('prlimit'), async (t) => {
  const cluster = await startCluster(t, { size: 1 });
  await cluster.client().put('key', 'v'.repeat(2_000));
  const command = [...COMMAND, 'export', `--endpoints=${cluster.endpoints}`];
  for (const script of ['"$@" >/dev/full', 'prlimit --fsize=1000 "$@" >file']) {
    const child = new Child(['sh', '-c', script, 'sh', ...command], { cwd: cluster.directory });
    t.match(await child.outcome(), { code: 1, errorOutput: /^Error: cannot write to stdout.*\n$/ });
  }
});
