/** Long-running commands as processes: signal handling, and recovery after the loss of a node. */

import t from 'tap';
import type { Client } from '../../include/client.ts';
import { Child } from '../support/child.ts';
import { startCluster } from '../support/cluster/processes.ts';
import { COMMAND } from '../support/program.ts';
import { until } from '../support/wait.ts';

/** Starts a command as a process, and collects its output. */
function startProcess(args: readonly string[], endpoint: string): Child {
  return new Child([...COMMAND, '--endpoints', endpoint, ...args], { isInteractive: true });
}

t.setTimeout(240_000);

t.test('long-running commands handle SIGINT and SIGTERM', async (t) => {
  const cluster = await startCluster(t, { size: 1 });
  const [endpoint = ''] = cluster.endpoints;
  const client = cluster.client();
  const { revision } = await client.put('k', '1');

  await t.test('a signal terminates watch', async (t) => {
    for (const signal of ['SIGINT', 'SIGTERM'] as const) {
      const watch = startProcess(['watch', 'k', '--rev', `${revision}`], endpoint);
      await watch.printed('PUT\nk\n1\n');
      t.match(await watch.stop(signal), { code: null, signal });
    }
  });

  await t.test('a signal makes lock release the lock and exit with 0', async (t) => {
    for (const signal of ['SIGINT', 'SIGTERM'] as const) {
      const lock = startProcess(['lock', 'L'], endpoint);
      await lock.printed('L/');
      t.match(await lock.stop(signal), { code: 0, signal: null });
      t.equal((await client.range('L/', { prefix: true })).count, 0);
    }
  });

  await t.test('SIGTERM makes elect resign and exit with 0', async (t) => {
    const elect = startProcess(['elect', 'E', 'me'], endpoint);
    await elect.printed('\nme\n');
    t.match(await elect.stop('SIGTERM'), { code: 0, signal: null });
    t.equal((await client.range('E/', { prefix: true })).count, 0);
  });

  await t.test('SIGTERM ends the child command of lock and releases the lock', async (t) => {
    const script = 'echo up; exec sleep 60';
    const lock = startProcess(['lock', 'C', '--', 'sh', '-c', script], endpoint);
    await lock.printed('up\n');
    t.match(await lock.stop('SIGTERM'), { code: 143, signal: null });
    t.equal((await client.range('C/', { prefix: true })).count, 0);
  });

  await t.test('lock does not forward SIGINT to its child command', async (t) => {
    const script = 'echo up; read line; echo "$line"';
    const lock = startProcess(['lock', 'D', '--', 'sh', '-c', script], endpoint);
    await lock.printed('up\n');
    lock.kill('SIGINT');
    lock.process.stdin!.end('still here\n');
    t.match(await lock.outcome(), { code: 0, output: 'up\nstill here\n' });
  });
});

t.test('make-mirror loses no change while its destination is down', async (t) => {
  const source = await startCluster(t, { size: 1 });
  const target = await startCluster(t, { size: 1 });
  const [endpoint = ''] = source.endpoints;
  const [destination = ''] = target.endpoints;
  const flags = ['--command-timeout', '500ms'];
  const mirror = startProcess(['make-mirror', destination, ...flags], endpoint);
  t.teardown(() => mirror.kill('SIGKILL'));
  await source.client().put('a', '1');
  await untilKeys(target.client(), 'a', 1);

  await target.kill(0);
  await source.client().put('b', '2');
  await mirror.printed('the destination is unavailable: ');
  await source.client().delete('a');
  await target.start(0);
  await mirror.printed('the destination is available again\n');
  await untilKeys(target.client(), 'a', 0);
  t.equal((await target.client().get('b'))?.value.toString(), '2');
});

/** Waits until a prefix has `count` keys. */
async function untilKeys(client: Client, prefix: string, count: number): Promise<void> {
  await until(async () => (await client.range(prefix, { prefix: true })).count === count);
}
