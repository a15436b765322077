/** Files that hold keys and values are accessible only to their owner, whatever the umask. */

import { readdir, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import t from 'tap';
import { createNode } from '../../../../../src/kvorum.ts';
import { runCommand } from '../../../../support/commands/fake-terminal.ts';
import { freePorts } from '../../../../support/free-ports.ts';
import { temporaryDirectory } from '../../../../support/temporary-directory.ts';

process.umask(0);

t.test('data directories have mode 0700 and all files 0600', async (t) => {
  const directory = temporaryDirectory(t);
  const [port = 0] = await freePorts(1);
  const cluster = [{ id: 0, address: '127.0.0.1', port }];
  const conf = join(directory, 'nodes.conf');
  await writeFile(conf, `0 127.0.0.1 ${port}\n`, { mode: 0o600 });
  const backup = join(directory, 'backup');
  const environment = { KVORUM_ENDPOINTS: `127.0.0.1:${port}` };

  const seen = new Set<string>();
  const look = async (): Promise<void> => {
    for (const path of await readdir(directory, { recursive: true })) {
      const file = await stat(join(directory, path));
      t.equal((file.mode & 0o777).toString(8), file.isDirectory() ? '700' : '600', path);
      seen.add(path);
    }
  };
  for (const value of ['first', 'second']) {
    const node = await createNode({ dataDir: join(directory, 'data'), cluster, id: 0 });
    const client = node.client();
    await client.put('a', value);
    await client.close();
    t.equal((await runCommand(['snapshot', 'save', backup], { environment })).exitCode, 0);
    await look();
    await node.stop();
  }
  const place = ['--id', '0', '--conf', conf, '--data-dir', join(directory, 'restored')];
  t.equal((await runCommand(['snapshot', 'restore', backup, ...place])).exitCode, 0);
  await look();
  for (const path of [
    'data/lock',
    'data/store/store.lmdb',
    'restored/store/store.lmdb',
    'backup',
  ]) {
    t.ok(seen.has(path), path);
  }
});
