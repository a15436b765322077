/** Either release completes the move of a WAL to `--wal-dir`, and keeps all data. */

import * as fs from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { DowngradeAction } from '../../include/kvstore.ts';
import { PROTOCOL_VERSION } from '../../include/rpc.ts';
import { openDataDirectory } from '../../src/node/start/data-directory.ts';
import { readIdentity } from '../../src/node/start/identity-file.ts';
import { createCluster } from '../support/cluster/processes.ts';
import { urlFlags } from '../support/conformance/servers.ts';
import { failCall } from '../support/failing-fs.ts';
import { freePorts } from '../support/free-ports.ts';
import { PREVIOUS, RELEASES } from '../support/released/releases.ts';
import { needsHistory, unpackRelease } from '../support/upgrade/releases.ts';

t.setTimeout(900_000);

t.test(
  'a kill at any step of the move loses nothing in either release',
  needsHistory(),
  async (t) => {
    const { program: older } = await unpackRelease(PREVIOUS);
    const cluster = await createCluster(t, { size: 1 });
    const at = (name: string): string => join(cluster.directory, name);
    const [clientPort] = await freePorts(1);
    const peerUrl = `http://${cluster.endpoints[0]}`;
    cluster.endpoints[0] = `127.0.0.1:${clientPort}`;
    const args = [
      ...['etcd', '--data-dir=data', '--wal-dir=fast', '--log-outputs=stdout'],
      ...urlFlags(`http://127.0.0.1:${clientPort}`, peerUrl),
      `--initial-cluster=default=${peerUrl}`,
    ];
    const start = (program?: string) => cluster.startWith(0, args, {}, program);
    /** Replaces a value, and kills the member before it flushes that to its store. */
    const replace = async (before: string | undefined, after: string): Promise<void> => {
      const client = cluster.client([0], 60_000);
      t.equal((await client.range('k')).kvs[0]?.value.toString(), before);
      await client.put('k', after);
      await cluster.kill(0);
      await client.close();
    };
    const withOneDisk = args.filter((arg) => !arg.startsWith('--wal-dir'));
    await cluster.startWith(0, withOneDisk, {}, older);
    await replace(undefined, 'old');
    const path = at('data/member/kvorum');
    fs.rmSync(join(path, 'lock'));
    // A copy that is put back would otherwise count as rolled back.
    fs.rmSync(join(path, 'running'));
    fs.renameSync(at('data'), at('original'));

    const seen = new Set<string>();
    for (let number = 1, isReached = true; isReached; number += 1) {
      for (const name of ['data', 'fast']) fs.rmSync(at(name), { recursive: true, force: true });
      fs.cpSync(at('original'), at('data'), { recursive: true });
      const options = { path, walDir: at('fast'), ...readIdentity(path)! };
      isReached = await failCall(number, 'kill', async () =>
        (await openDataDirectory(options)).close(),
      );
      const isMoving = fs.readFileSync(join(path, 'identity'), 'utf8').startsWith('format 4');
      // Many calls leave the same names, apart from drafts and random ids.
      const names = fs.globSync(['data/member/kvorum/wal*', 'fast/*/*'], {
        cwd: cluster.directory,
      });
      const kept = names.filter((name) => !name.endsWith('.tmp')).sort();
      const state = `${isMoving} ${kept.join().replace(/log-\w+/, 'log')}`;
      if (isReached && seen.has(state)) continue;
      seen.add(state);
      await start(older);
      await replace('old', 'rolled back');
      await start();
      await replace('rolled back', 'upgraded');
      t.match(fs.realpathSync(join(path, 'wal')), '/fast/kvorum-wal/log-', state);
    }
    t.ok(seen.size >= 8);

    await start();
    await cluster.untilVersion([0], PROTOCOL_VERSION);
    const version = RELEASES[PREVIOUS].protocolVersion;
    await cluster.client([0], 60_000).downgrade({ action: DowngradeAction.Enable, version });
    await cluster.untilVersion([0], version);
    await cluster.stop(0);
    await start(older);
    await replace('upgraded', 'downgraded');
    await start();
    await replace('downgraded', 'upgraded again');
  },
);
