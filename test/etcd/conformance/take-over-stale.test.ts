/** After a takeover, the operator learns that copies of etcd's database are no backups. */

import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import t from 'tap';
import { runCommand } from '../../support/commands/fake-terminal.ts';
import { startAsEtcd, startEtcdProcess } from '../../support/conformance/servers.ts';
import { needs } from '../../support/requirements.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

t.setTimeout(240_000);

const EVENT = "etcd's database is no longer updated";

t.test('every start and `status` warn until the file is gone', needs('etcd'), async (t) => {
  const directory = temporaryDirectory(t);
  await (await startEtcdProcess(t, [`--data-dir=${join(directory, 'data')}`])).child.stop(
    'SIGTERM',
  );
  const start = async (isStale: boolean) => {
    const started = await startAsEtcd(t, directory);
    const warning = started.node.lines.find(({ event }) => event === EVENT);
    t.equal(warning?.path, isStale ? join('data', 'member', 'snap', 'db') : undefined);
    const stop = async (): Promise<void> => {
      await started.node.stop('SIGTERM');
    };
    const status = async (format: string): Promise<string> =>
      (await runCommand(['status', '--endpoints', started.endpoint, '-w', format])).out;
    return { stop, status };
  };
  const first = await start(true);
  t.match(await first.status('simple'), /Warning: node 0 still has etcd's member\/snap\/db/);
  t.match(await first.status('json'), '"hasStaleEtcdDatabase":true');
  await first.stop();
  const second = await start(true);
  await rm(join(directory, 'data', 'member', 'snap'), { recursive: true });
  t.match(await second.status('fields'), '"Role" : "leader"');
  t.notMatch(await second.status('simple'), /Warning/);
  await second.stop();
  await start(false);
});
