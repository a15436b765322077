/** `kvorum service`: registration with health checks, and service discovery. */

import { createServer } from 'node:http';
import t from 'tap';
import { registerService } from '../../../../src/client/recipes/services.ts';
import { Child } from '../../../support/child.ts';
import { startOneNode } from '../../../support/commands/one-node.ts';
import { listenOnLoopback } from '../../../support/free-ports.ts';
import { COMMAND } from '../../../support/program.ts';
import { until } from '../../../support/wait.ts';

t.test('service', async (t) => {
  const { client, run, start, environment } = await startOneNode(t);
  /** Resolves when a service has so many instances. */
  const untilSize = (name: string, count: number) =>
    until(async () => (await client.range(`services/${name}/`, { prefix: true })).count === count);

  await t.test('a service is registered only while its checks pass', async (t) => {
    let status = 200;
    const server = createServer((_, response) => response.writeHead(status).end());
    const port = await listenOnLoopback(t, server);
    const flags = `--address 10.0.0.1 --port ${port} --check-http /health --check-tcp ${port}`;
    const running = start(`service register web ${flags} --check-cmd true --interval 1500ms`);
    await running.complained(`web is registered at 10.0.0.1:${port}\n`);
    await untilSize('web', 1);
    status = 503;
    await running.complained(`deregistered: http://127.0.0.1:${port}/health returned status 503\n`);
    await untilSize('web', 0);
    status = 204;
    await untilSize('web', 1);
    running.interrupt();
    t.equal((await running.ended).exitCode, 0);
    t.equal((await client.range('services/', { prefix: true })).count, 0);
  });

  await t.test('each kind of health check reports why it failed', async (t) => {
    const { checksOf } = await import('../../../../src/commands/coordination/service/checks.ts');
    const signal = AbortSignal.timeout(5_000);
    const trouble = async (flags: Parameters<typeof checksOf>[0]) =>
      (await Promise.all(checksOf(flags, 1).map((check) => check(signal).catch(String))))[0];
    t.match(await trouble({ line: 'exit 3' }), '"exit 3" exited with 3');
    t.match(await trouble({ line: 'true' }), undefined);
    t.match(await trouble({ tcp: '1' }), /^127\.0\.0\.1:1: .*ECONNREFUSED/);
    t.match(await trouble({ http: '/' }), /failed/);
  });

  await t.test('register exits with the exit code of its child command', async (t) => {
    const words = ['service', 'register', 'job', '--port', '80', '--', 'sh', '-c'];
    const running = start([...words, 'exec sleep 60']);
    await running.complained('job is registered at ');
    running.interrupt();
    const { err, exitCode } = await running.ended;
    t.match(err, /Error: signal: terminated\n$/);
    t.equal(exitCode, 143);
    t.match(await run([...words, 'exit 3']), { exitCode: 3, err: /Error: exit status 3\n$/ });
    t.equal((await client.range('services/', { prefix: true })).count, 0);
  });

  await t.test('signals are forwarded to the child command', async (t) => {
    const script =
      'trap "echo reloaded" HUP; trap "exit 4" INT; echo up; while :; do sleep 0.05; done';
    const words = ['service', 'register', 'job', '--port', '80', '--', 'sh', '-c', script];
    const child = new Child([...COMMAND, ...words], { environment });
    t.equal(await child.line(0), 'up');
    child.kill('SIGHUP');
    t.equal(await child.line(1), 'reloaded');
    t.equal((await child.stop('SIGINT')).code, 4);
  });

  await t.test('registered services can be listed, resolved and watched', async (t) => {
    const lease = await client.holdLease(60);
    const register = (name: string, address: string, tags: string[] = []) =>
      registerService(client, `services/${name}`, { address, metadata: { tags } }, { lease });
    t.match(await run('service resolve api'), {
      err: 'Error: no instance of api is registered\n',
      exitCode: 1,
    });
    const watching = start([
      'service',
      'watch',
      'api',
      '--',
      'sh',
      '-c',
      'echo "$KVORUM_SERVICE:"',
    ]);
    await watching.printed('\napi:\n');
    await register('api', 'http://10.0.0.2:80');
    await watching.printed('http://10.0.0.2:80\napi:\n');
    await register('api', '10.0.0.1:80', ['v2']);
    await watching.printed('10.0.0.1:80 http://10.0.0.2:80\napi:\n');
    watching.interrupt();
    await watching.ended;
    await register('web', '10.0.0.3:80');
    t.match(await run('service list'), { out: 'api 2\nweb 1\n', exitCode: 0 });
    t.match(await run('service resolve api'), { out: '10.0.0.1:80\nhttp://10.0.0.2:80\n' });
    t.match(await run('service resolve api --tag v2 -w json'), {
      out: '{"address":"10.0.0.1:80","metadata":{"tags":["v2"]}}\n',
    });
    t.match(await run('service resolve api --tag v3 --tag v2'), { exitCode: 1 }, 'both tags count');
    t.match(await run('service list -w table'), { exitCode: 4 });
    t.match(await run('service register api --port 80 --interval 0s'), {
      err: 'Error: --interval 0s: expected 10ms to 24h\n',
      exitCode: 128,
    });
    t.match(await run('service register api'), {
      err: 'Error: service register needs --port\n',
      exitCode: 128,
    });
  });
});
