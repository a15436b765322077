/** A node run as a service: systemd notifications and the log file. */

import { chmod, readFile, rename, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { Child } from '../support/child.ts';
import { createCluster, NodeProcess, runCommand } from '../support/cluster/processes.ts';
import { needs } from '../support/requirements.ts';
import { until } from '../support/wait.ts';

/** Prints each datagram to a socket as a line. Perl is on every Debian; Node has no such socket. */
const RECEIVER = `
  use Socket; $| = 1;
  socket(my $socket, PF_UNIX, SOCK_DGRAM, 0) or die;
  bind($socket, sockaddr_un($ARGV[0])) or die;
  print "bound\\n";
  while (defined recv($socket, my $state, 4096, 0)) { $state =~ s/\\n/ /g; print "$state\\n"; }
`;

/** Starts a single node with an environment. Its directory is removed when the test ends. */
async function startNode(
  t: Test,
  environment: (directory: string) => Promise<Record<string, string>>,
  flags: readonly string[] = [],
): Promise<{ readonly node: NodeProcess; readonly directory: string }> {
  const { directory } = await createCluster(t, { size: 1 });
  const args = ['serve', '--id', '0', '--data-dir', 'node-0', ...flags];
  const variables = await environment(directory);
  const node = new NodeProcess(args, directory, variables).endWith(t);
  return { node, directory };
}

/** Prepends to PATH a fake `systemd-notify` that prints its arguments and $SECRET to stderr. */
async function fakeManager(directory: string): Promise<Record<string, string>> {
  const tool = join(directory, 'systemd-notify');
  await writeFile(tool, '#!/bin/sh\necho "$NOTIFY_SOCKET$SECRET: $*" >&2\n');
  await chmod(tool, 0o755);
  return { NOTIFY_SOCKET: 'here', SECRET: ' leaked', PATH: `${directory}:${process.env.PATH}` };
}

t.test('a node notifies systemd when it is ready and when it stops', async (t) => {
  const { node } = await startNode(t, fakeManager);
  await node.untilTold(/READY/);
  t.ok(node.lines.some((line) => line.event === 'node started'));
  t.strictSame(await node.stop('SIGTERM'), { code: 0, signal: null });
  t.equal(node.errorOutput, 'here: READY=1\nhere: STOPPING=1\n');
});

t.test('a running node pings the systemd watchdog repeatedly', async (t) => {
  const { node } = await startNode(t, async (directory) => ({
    ...(await fakeManager(directory)),
    WATCHDOG_USEC: '40000',
  }));
  await node.untilTold(/READY=1\n(here: WATCHDOG=1\n){3}/);
});

t.test('a node ignores a watchdog that is set for another process', async (t) => {
  const { node } = await startNode(t, async (directory) => ({
    ...(await fakeManager(directory)),
    WATCHDOG_USEC: '1000',
    WATCHDOG_PID: '1',
  }));
  await node.untilTold(/READY/);
  await node.stop('SIGTERM');
  t.notMatch(node.errorOutput, 'WATCHDOG');
});

t.test('a node sends no notification without NOTIFY_SOCKET', async (t) => {
  const { node } = await startNode(t, async (directory) => ({
    ...(await fakeManager(directory)),
    NOTIFY_SOCKET: '',
  }));
  await node.logged('node started');
  await node.stop('SIGTERM');
  t.equal(node.errorOutput, '');
});

t.test('a node keeps running if systemd-notify is missing', async (t) => {
  const { node } = await startNode(t, async () => ({ NOTIFY_SOCKET: 'here', PATH: '/nowhere' }));
  await node.untilTold(/systemd-notify: not found/);
  t.strictSame(await node.stop('SIGTERM'), { code: 0, signal: null });
});

t.test(
  'the main process sends READY, WATCHDOG and STOPPING, without systemd-notify',
  needs('perl'),
  async (t) => {
    const { directory } = await createCluster(t, { size: 1 });
    const path = join(directory, 'notify');
    const receiver = new Child(['perl', '-e', RECEIVER, path]).endWith(t);
    t.equal(await receiver.line(0), 'bound');
    const { node } = await startNode(t, async () => ({
      NOTIFY_SOCKET: path,
      PATH: '/nowhere',
      WATCHDOG_USEC: '100000',
    }));
    t.match(await receiver.line(1), /^READY=1/);
    await receiver.printed('\nWATCHDOG=1');
    node.kill('SIGTERM');
    await receiver.printed('\nSTOPPING=1');
    t.strictSame(await node.ended, { code: 0, signal: null });
  },
);

t.test('reading a WAL and restoring a backup each extend the start timeout', async (t) => {
  const { directory, endpoints } = await createCluster(t, { size: 1 });
  const variables = await fakeManager(directory);
  const flags = ['--id=0', '--backup-target=backups', '--backup-auto-restore'];
  const run = async (dataDir: string): Promise<string> => {
    const args = ['serve', ...flags, `--data-dir=${dataDir}`];
    const node = new NodeProcess(args, directory, variables).endWith(t);
    await node.untilTold(/READY/);
    t.match(await runCommand(['backup', 'wait', `--endpoints=${endpoints}`]), { code: 0 });
    await node.stop('SIGTERM');
    return node.errorOutput;
  };
  await run('old');
  for (const dataDir of ['old', 'new']) {
    t.match(await run(dataDir), /EXTEND_TIMEOUT_USEC=300000000\n.*READY=1\nhere: STOPPING=1\n$/s);
  }
});

t.test('a step that blocks the event loop extends it repeatedly', needs('perl'), async (t) => {
  const path = join((await createCluster(t, { size: 1 })).directory, 'notify');
  const receiver = new Child(['perl', '-e', RECEIVER, path]).endWith(t);
  await receiver.line(0);
  const url = import.meta.resolve('../../src/server/service-manager.ts');
  const script = `
    import { findServiceManager } from '${url}';
    let nowMs = 0;
    const manager = await findServiceManager({ NOTIFY_SOCKET: '${path}' }, { nowMs: () => nowMs });
    for (; nowMs < 3000; nowMs += 1) manager.progress();
    manager.stopping();
    process.kill(process.pid, 'SIGKILL');`;
  new Child([process.execPath, '--input-type=module', '-e', script]).endWith(t);
  for (const slot of [1, 2, 3]) t.equal(await receiver.line(slot), 'EXTEND_TIMEOUT_USEC=300000000');
  t.equal(await receiver.line(4), 'STOPPING=1');
});

t.test('a node keeps running if the notification socket is missing', async (t) => {
  const { node } = await startNode(t, async (directory) => ({
    NOTIFY_SOCKET: join(directory, 'missing'),
  }));
  await node.logged('service manager cannot be told');
  t.strictSame(await node.stop('SIGTERM'), { code: 0, signal: null });
});

t.test('SIGHUP reopens the log file, and the rotated file keeps earlier lines', async (t) => {
  const { node, directory } = await startNode(t, async () => ({}), ['--log-file', 'log']);
  const [now, old] = [join(directory, 'log'), join(directory, 'log.1')];
  const read = (path: string): Promise<string> => readFile(path, 'utf8').catch(() => '');
  await until(async () => (await read(now)).includes('"leader elected"'));
  await rename(now, old);
  node.kill('SIGHUP');
  await until(async () => (await read(now)).includes('"log file reopened"'));
  t.strictSame(await node.stop('SIGTERM'), { code: 0, signal: null });
  t.strictSame(node.lines, [], 'nothing on stdout');
  const events = (text: string): string[] =>
    text
      .trimEnd()
      .split('\n')
      .map((line) => JSON.parse(line).event);
  t.ok(events(await read(old)).includes('node started'));
  t.equal(events(await read(now))[0], 'log file reopened');
});

t.test("the unit's reload needs no program but the shell", async (t) => {
  const unit = await readFile(new URL('../../packaging/kvorum@.service', import.meta.url), 'utf8');
  const [, script] = /^ExecReload=\/bin\/sh -c '(.*)'$/m.exec(unit);
  const main = new Child(['sleep', '600']).endWith(t);
  const environment = { PATH: '/nowhere', MAINPID: String(main.process.pid) };
  t.match(await new Child(['/bin/sh', '-c', script], { environment }).outcome(), { code: 0 });
  t.match(await main.ended, { signal: 'SIGHUP' });
});

t.test('SIGHUP is harmless without a log file', async (t) => {
  const { node } = await startNode(t, async () => ({}));
  await node.logged('node started');
  node.kill('SIGHUP');
  t.strictSame(await node.stop('SIGTERM'), { code: 0, signal: null });
});

t.test('a full log disk is reported and does not stop the node', async (t) => {
  const { node } = await startNode(t, async () => ({}), ['--log-file', '/dev/full']);
  await node.untilTold(/dropped/);
  node.kill('SIGHUP');
  t.strictSame(await node.stop('SIGTERM'), { code: 0, signal: null });
  t.match(node.errorOutput, /^cannot write to \/dev\/full \(ENOSPC\): lines are dropped/);
});

t.test('a log file that cannot be opened gives its path and exit code 1', async (t) => {
  const { directory } = await createCluster(t, { size: 1 });
  const args = ['serve', '--id', '0', '--log-file', 'none/log'];
  const { code, errorOutput } = await runCommand(args, { cwd: directory });
  t.equal(code, 1);
  t.match(errorOutput, /^Error: cannot open the log file none\/log \(ENOENT\): choose a file/);
});
