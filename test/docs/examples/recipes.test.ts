/** Runs the programs of examples/recipes on three nodes while nodes and programs fail. */

import { join } from 'node:path';
import t, { type Test } from 'tap';
import { NodeProcess, startCluster } from '../../support/cluster/processes.ts';
import { createProject } from '../../support/examples/project.ts';

const cluster = await startCluster(t);

/** Returns a function that starts programs against the cluster. Output lines become log events. */
async function openProject(t: Test): Promise<(program: string, ...args: string[]) => NodeProcess> {
  const project = await createProject(t, 'recipes');
  return (program, ...args) => {
    const flags = [...args, '--endpoints', cluster.endpoints.join()];
    return new NodeProcess(flags, project, {}, join(project, program)).endWith(t);
  };
}

/** Waits for a line, from line `from` on; resolves with what the pattern's group matched. */
async function told(program: NodeProcess, pattern: RegExp, from = 0): Promise<string> {
  const { event } = await program.waitFor(({ event }) => pattern.test(event), from);
  return pattern.exec(event)?.[1] ?? '';
}

/** Kills the leader, and restarts it before the next test. */
async function killLeader(t: Test): Promise<void> {
  const { nodeId } = await cluster.leader();
  t.teardown(() => cluster.start(nodeId));
  await cluster.kill(nodeId);
}

t.test('the proxy routes to registered instances and skips a crashed one', async (t) => {
  const start = await openProject(t);
  const proxy = start('proxy.js', '--port', '0');
  const url = await told(proxy, /proxy at (.*)/);
  await told(proxy, /instances: none/);
  const ask = async (): Promise<string> => (await fetch(url)).text();
  t.equal(await ask(), 'no instance is available\n');

  const register = async (): Promise<{ program: NodeProcess; address: string }> => {
    const program = start('service.js');
    return { program, address: await told(program, /(.*) is registered/) };
  };
  const [first, second] = [await register(), await register()];
  await told(proxy, /instances: .*, /);
  const greet = ({ address }: { readonly address: string }): string => `hello from ${address}\n`;
  t.strictSame(new Set([await ask(), await ask()]), new Set([first, second].map(greet)));

  await first.program.stop('SIGKILL');
  const answers = [await ask(), await ask(), await ask()];
  t.strictSame(new Set(answers), new Set([greet(second)]), 'it is skipped at once');
  await told(proxy, new RegExp(`instances: ${second.address}$`), proxy.lines.length - 1);

  await killLeader(t);
  const third = await register();
  await told(proxy, new RegExp(`instances: .*${third.address}`));
  t.match(await second.program.stop('SIGTERM'), { code: 0 });
  await told(proxy, new RegExp(`instances: ${third.address}$`));
  t.equal(await ask(), greet(third));
});

t.test('programs follow configuration changes, including a rollback', async (t) => {
  const start = await openProject(t);
  const followers = [start('configuration.js'), start('configuration.js')];
  for (const each of followers) await told(each, /using \{\}$/);
  const run = async (...words: string[]): Promise<string> => {
    const program = start('configuration.js', ...words);
    t.match(await program.ended, { code: 0 }, program.errorOutput);
    return program.lines.map(({ event }) => event).join('\n');
  };
  const follow = async (change: string, version: string): Promise<void> => {
    const [revision] = change.split(':');
    for (const each of followers) await told(each, new RegExp(`^${revision}: ${version}$`));
  };
  const red = await run('set', 'colour=red', 'size=3');
  await follow(red, 'using {"colour":"red","size":"3"}');
  await follow(await run('set', 'colour=blue'), 'using {"colour":"blue","size":"3"}');
  await cluster.client().put('configuration/shop', '{');
  const kept = /^ignoring an invalid value for key "shop".*; keeping {"colour":"blue","size":"3"}$/;
  for (const each of followers) await told(each, kept);

  await killLeader(t);
  const back = await run('rollback', red.replace('revision ', ''));
  await follow(back, 'using {"colour":"red","size":"3"}');
  t.match(await run('history'), /"red".*\n.*"blue".*\n.*: {\n.*"red"/);

  const refused = start('configuration.js', 'rollback', '1');
  t.match(await refused.ended, { code: 1 });
  t.match(refused.errorOutput, 'there was no configuration at revision 1');
});

t.test('a cron job never runs twice when its leader is paused and then killed', async (t) => {
  const start = await openProject(t);
  const candidate = (name: string, takes: string): NodeProcess =>
    start('cron.js', '--every', '0.2', '--takes', takes, '--name', name);
  const ann = candidate('ann', '1'); // long enough to be stopped amid its job
  await told(ann, /ann finished/);
  const bob = candidate('bob', '0');
  await told(bob, /bob is waiting/);
  await killLeader(t);
  await told(ann, /ann finished/, ann.lines.length);

  await told(ann, /ann started/, ann.lines.length);
  ann.kill('SIGSTOP');
  await told(bob, /bob finished/);
  ann.kill('SIGCONT');
  await told(ann, /ann lost leadership/);
  await told(ann, /ann is waiting/, ann.lines.length - 1);
  bob.kill('SIGKILL');
  await told(ann, /ann finished/, ann.lines.length);

  const times: string[] = [];
  for await (const { kv } of cluster.client().history('cron/done')) times.push(String(kv?.value));
  t.strictSame(times, [...new Set(times)].sort(), 'the times are unique and in order');
});

t.test('the rate limiter enforces one limit across several servers', async (t) => {
  const start = await openProject(t);
  const servers = [0, 1, 2].map(() => start('rate-limiter.js', '--seconds', '600'));
  const urls = await Promise.all(servers.map((server) => told(server, /at (.*)/)));
  const ask = async (place: number): Promise<number> =>
    (await fetch(urls[place % urls.length] ?? '')).status;
  const answers = await Promise.all([
    ...Array.from({ length: 60 }, (_, place) => ask(place)),
    killLeader(t),
  ]);
  const countOf = (status: number): number => answers.filter((each) => each === status).length;
  t.strictSame([countOf(200), countOf(429)], [10, 50]);

  servers[0]?.kill('SIGKILL');
  t.equal(await ask(1), 429);
  const client = cluster.client();
  const { kvs } = await client.range('limits/', { prefix: true });
  await client.revokeLease(kvs[0]?.lease ?? 0n); // simulates expiry
  t.equal(await ask(1), 200);
});

t.test('another worker finishes the item of a crashed worker', async (t) => {
  const start = await openProject(t);
  t.match(await start('queue.js', 'add', 'one', 'two', 'three').ended, { code: 0 });
  const doomed = start('queue.js', '--takes', '600');
  await told(doomed, /started one/);
  const worker = start('queue.js', '--takes', '0');
  await told(worker, /finished three/);
  await killLeader(t);
  doomed.kill('SIGKILL');
  await told(worker, /finished one/);
  t.strictSame(
    worker.lines.map(({ event }) => event).filter((line) => line.startsWith('finished')),
    ['finished two', 'finished three', 'finished one'],
  );
  t.match(
    await worker.stop('SIGTERM'),
    { code: 0 },
    'it acknowledges its last job before it exits',
  );
  const { kvs } = await cluster.client().range('queue/', { prefix: true });
  t.strictSame(kvs, []);
});
