/** Continuous backup and restore under `kvorum etcd` and `kvorum dev`, and after a force. */

import * as fs from 'node:fs';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { Operator } from '../support/backup/fixture.ts';
import { TARGET_VARIABLES, targetIn } from '../support/backup/targets.ts';
import { NodeProcess } from '../support/cluster/processes.ts';
import { freePorts } from '../support/free-ports.ts';
import { temporaryDirectory } from '../support/temporary-directory.ts';

t.setTimeout(900_000);

const home = temporaryDirectory(t);
const [peerPort, clientPort] = await freePorts(2);
const operator = new Operator(home, {
  ...TARGET_VARIABLES,
  KVORUM_ENDPOINTS: `127.0.0.1:${clientPort}`,
  KVORUM_COMMAND_TIMEOUT: '60s',
});

/** Runs a server for the duration of `use`, and then stops it in order. */
async function serve(t: Test, line: string, use: () => Promise<unknown>): Promise<void> {
  const server = new NodeProcess(`${line} --backup-interval=100ms`.split(' '), home);
  try {
    await server.logged('backup started');
    await use();
  } finally {
    t.match(await server.stop('SIGTERM'), { code: 0 });
  }
}

t.test('`kvorum etcd` backs up, and restores at first start or from a command', async (t) => {
  const target = targetIn(home, 'etcd-backups');
  const [peer, client] = [peerPort, clientPort].map((port) => `http://127.0.0.1:${port}`);
  const member = `--name=a --initial-cluster=a=${peer} --initial-advertise-peer-urls=${peer}`;
  const urls = `--listen-client-urls=${client} --advertise-client-urls=${client}`;
  const etcd = `etcd --log-outputs=stdout ${member} --listen-peer-urls=${peer} ${urls}`;
  const flags = `--backup-target=${target} --backup-auto-restore`;
  const write = async (key: string, expected: string): Promise<void> => {
    t.equal(await operator.succeed('get k --prefix --print-value-only'), expected);
    await operator.succeed(`put k${key} ${key}`);
    await operator.succeed('backup wait');
  };
  await serve(t, `${etcd} ${flags} --data-dir=first`, () => write('1', ''));
  await serve(t, `${etcd} ${flags} --data-dir=second`, () => write('2', '1\n'));
  await serve(t, `${etcd} ${flags} --data-dir=second`, () => write('3', '1\n2\n'));
  await operator.succeed(`backup restore ${target} ${member} --data-dir=${home}/third`);
  await serve(t, `${etcd} ${flags} --data-dir=third`, () => write('4', '1\n2\n3\n'));
  const timelines = JSON.parse(await operator.succeed(`backup list ${target} -w json`));
  t.strictSame(
    timelines.map(({ parent }: { parent: string }) => parent),
    ['', timelines[0].timeline, timelines[1].timeline],
  );
});

t.test('a member with self-signed certificates restores at its first start', async (t) => {
  const target = targetIn(home, 'auto-tls-backups');
  const conf = join(home, 'auto-tls.conf');
  fs.writeFileSync(conf, `0 127.0.0.1 ${clientPort}\n`);
  const flags = `--backup-target=${target} --backup-auto-restore --auto-tls --peer-auto-tls`;
  const member = `serve --id=0 --conf=${conf} ${flags}`;
  const run = (line: string) => operator.succeed(`${line} --insecure-skip-tls-verify`);
  await serve(t, `${member} --data-dir=auto-tls-lost`, async () => {
    await run('put a 1');
    await run('backup wait');
  });
  await serve(t, `${member} --data-dir=auto-tls-new`, async () => {
    t.equal(await run('get a'), 'a\n1\n');
  });
});

t.test('a forced cluster continues the timeline that it was forced from', async (t) => {
  const target = targetIn(home, 'forced-backups');
  const conf = join(home, 'forced.conf');
  fs.writeFileSync(conf, `0 127.0.0.1 ${clientPort}\n1 127.0.0.1 ${peerPort}\n`);
  const member = (id: number): string =>
    `serve --id=${id} --conf=${conf} --data-dir=forced-${id} --backup-target=${target}`;
  const write = async (key: string): Promise<void> => {
    await operator.succeed(`put ${key} x`);
    await operator.succeed('backup wait');
  };
  const pair = [0, 1].map((id) => new NodeProcess(member(id).split(' '), home));
  try {
    await Promise.all(pair.map((each) => each.logged('node started')));
    await write('before');
  } finally {
    await Promise.all(pair.map((each) => each.stop('SIGKILL')));
  }
  await serve(t, `${member(0)} --force-new-cluster`, () => write('after'));
  const timelines = JSON.parse(await operator.succeed(`backup list ${target} -w json`));
  t.match(timelines, [{ parent: /^$/ }, { parent: timelines[0].timeline }]);
  const keys = await operator.restored(`backup restore ${target}`, async (client) =>
    (await client.range('', { prefix: true })).kvs.map(({ key }) => `${key}`),
  );
  t.strictSame(keys, ['after', 'before']);
});

t.test('`kvorum dev` backs up, and a delete can be undone', async (t) => {
  const target = targetIn(home, 'dev-backups');
  fs.writeFileSync(join(home, 'nodes.conf'), `0 127.0.0.1 ${peerPort} client=${clientPort}\n`);
  await serve(t, `dev --data-dir=dev --backup-target=${target}`, async () => {
    await operator.succeed('backup wait');
    for (const line of ['put a 1', 'del a', 'backup wait']) await operator.succeed(line);
    await operator.succeed(`backup restore-prefix ${target} --prefix a --revision 2`);
    t.equal(await operator.succeed('get a'), 'a\n1\n');
  });
  t.match(JSON.parse(await operator.succeed(`backup list ${target} -w json`)), [
    { ranges: [{ toRevision: 4 }] },
  ]);
});
