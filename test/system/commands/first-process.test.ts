/** As the first process of a container, a command reacts to signals as it does anywhere else. */

import { spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { readdirSync, readFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { Child } from '../../support/child.ts';
import { startOneNode } from '../../support/commands/one-node.ts';
import { listenOnLoopback } from '../../support/free-ports.ts';
import { COMMAND } from '../../support/program.ts';
import { needsAll, skipFile } from '../../support/requirements.ts';

const UNSHARE = ['--map-root-user', '--pid', '--kill-child'];

const hasNamespaces = spawnSync('unshare', [...UNSHARE, 'true']).status === 0;
skipFile(needsAll({ 'user and PID namespaces (unshare)': hasNamespaces }));

/** Starts kvorum as process 1. `stop` sends it a signal and returns its exit code. */
function startFirst(t: Test, args: readonly string[]) {
  const environment = { AWS_ACCESS_KEY_ID: 'test', AWS_SECRET_ACCESS_KEY: 'test' };
  const outer = new Child(['unshare', ...UNSHARE, ...COMMAND, ...args], { environment }).endWith(t);
  const stop = async (signal: NodeJS.Signals): Promise<number | null> => {
    const children = readFileSync(`/proc/${outer.pid}/task/${outer.pid}/children`, 'utf8');
    process.kill(Number.parseInt(children, 10), signal);
    return (await outer.ended).code;
  };
  return { outer, stop };
}

t.test('a signal ends a command that waits for a server', async (t) => {
  const silent = createServer((socket) => socket.on('error', () => {}).resume());
  const port = await listenOnLoopback(t, silent);
  const flags = [`--endpoints=127.0.0.1:${port}`, '--dial-timeout=1h', '--command-timeout=1h'];
  const dir = t.testdir();
  for (const [args, signal, exitCode] of [
    [['member', 'list'], 'SIGTERM', 143],
    [['watch', 'k'], 'SIGINT', 130],
    [['status'], 'SIGHUP', 129],
    [['snapshot', 'save', join(dir, 'copy')], 'SIGTERM', 130],
    [['backup', 'drill', dir], 'SIGTERM', 130],
    [['backup', 'restore-prefix', dir, '--prefix=a'], 'SIGTERM', 130],
    [['backup', 'list', `s3://bucket?endpoint=http://127.0.0.1:${port}`], 'SIGTERM', 130],
    [['service', 'register', 'web', '--port=80'], 'SIGTERM', 0],
    [['etcdctl', 'get', 'k'], 'SIGQUIT', 131],
  ] as const) {
    const { stop } = startFirst(t, [...args, ...flags]);
    await once(silent, 'connection');
    t.equal(await stop(signal), exitCode, args.join(' '));
  }
  t.strictSame(readdirSync(dir), [], 'no partial file is left');
});

t.test('a command that handles the signal still cleans up', async (t) => {
  const { endpoint, client } = await startOneNode(t);
  const { outer, stop } = startFirst(t, ['lock', 'job', '--ttl=3600', `--endpoints=${endpoint}`]);
  await outer.line(0);
  t.equal(await stop('SIGTERM'), 0);
  t.equal((await client.range('job', { prefix: true })).count, 0);
});
