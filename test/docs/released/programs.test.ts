/** The sample programs of the previous release run unchanged on today's library and server. */

import { join } from 'node:path';
import t, { type Test } from 'tap';
import { NodeProcess, startCluster } from '../../support/cluster/processes.ts';
import { linkPackages } from '../../support/examples/project.ts';
import { unpackRecord } from '../../support/released/recorded-files.ts';
import { PREVIOUS } from '../../support/released/releases.ts';

type Start = (program: string, ...args: string[]) => NodeProcess;

const cluster = await startCluster(t, { size: 1 });

async function openPrograms(t: Test): Promise<Start> {
  const home = unpackRecord(t, PREVIOUS, 'programs');
  await linkPackages(home);
  return (program, ...args) => {
    const flags = [...args, '--endpoints', cluster.endpoints.join()];
    return new NodeProcess(flags, home, {}, join(home, program)).endWith(t);
  };
}

/** Waits for a line of output, and returns what the pattern's group matched. */
async function printed(program: NodeProcess, pattern: RegExp): Promise<string> {
  const { event } = await program.waitFor(({ event }) => pattern.test(event));
  return pattern.exec(event)?.[1] ?? '';
}

t.test(`the configuration and queue programs of ${PREVIOUS} work`, async (t) => {
  const start = await openPrograms(t);
  const follower = start('recipes/configuration.js');
  const writer = start('recipes/configuration.js', 'set', `release=${PREVIOUS}`);
  t.match(await writer.ended, { code: 0 }, writer.errorOutput);
  await printed(follower, new RegExp(`using {"release":"${PREVIOUS}"}`));

  t.match(await start('recipes/queue.js', 'add', 'job').ended, { code: 0 });
  t.equal(await printed(start('recipes/queue.js', '--takes', '0'), /finished (.*)/), 'job');
});

t.test(`the proxy, service, cron and rate limiter of ${PREVIOUS} work`, async (t) => {
  const start = await openPrograms(t);
  const proxy = start('recipes/proxy.js', '--port', '0');
  const address = await printed(start('recipes/service.js'), /(.*) is registered/);
  await printed(proxy, new RegExp(`instances: .*${address}`));
  const greeting = await fetch(await printed(proxy, /proxy at (.*)/));
  t.equal(await greeting.text(), `hello from ${address}\n`);

  await printed(start('recipes/cron.js', '--takes', '0'), / finished /);

  const limiter = start('recipes/rate-limiter.js', '--limit', '1', '--seconds', '600');
  const url = await printed(limiter, / at (.*)/);
  t.strictSame([(await fetch(url)).status, (await fetch(url)).status], [200, 429]);
});

t.test(`the voting application of ${PREVIOUS} counts a vote`, async (t) => {
  const start = await openPrograms(t);
  const url = await printed(start('voting/server.js', '--port', '0'), /(http:\S+)/);
  const post = async (path: string, body: object): Promise<Record<string, unknown>> => {
    const response = await fetch(url + path, { method: 'POST', body: JSON.stringify(body) });
    return (await response.json()) as Record<string, unknown>;
  };
  const { session_id: id } = await post('/sessions', { title: 'Tea', options: ['yes', 'no'] });
  const counted = await post(`/sessions/${id}/votes`, { option: 2, voter: 'ann' });
  t.strictSame(counted, { option: '2', votes: 1 });
});
