/** Zones and priorities across an upgrade from the real 0.3, a restore and a downgrade. */

import { rmSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { DowngradeAction } from '../../include/kvstore.ts';
import { ErrorCode } from '../../include/rpc.ts';
import { createCluster, runCommand } from '../support/cluster/processes.ts';
import { RELEASES } from '../support/released/releases.ts';
import { needsHistory, unpackRelease } from '../support/upgrade/releases.ts';
import { nextPoll, until } from '../support/wait.ts';

const IDS = [0, 1];

t.setTimeout(600_000);

t.test('placement needs 0.4, is restored, and blocks only while set', needsHistory(), async (t) => {
  const { program: older } = await unpackRelease('0.3');
  const { protocolVersion: version } = RELEASES['0.3'];
  const cluster = await createCluster(t, { size: 2 });
  const { directory: cwd, endpoints } = cluster;
  const at = [`--endpoints=${endpoints[0]}`, '--command-timeout=60s'];
  const placed = { zone: 'east', leaderPriority: 7 };
  const tooOld = { code: ErrorCode.ClusterTooOld };
  const stopAll = () => Promise.all(IDS.map((id) => cluster.stop(id)));
  await Promise.all(IDS.map((id) => cluster.start(id, [], {}, older)));
  await cluster.untilVersion(IDS, version);
  let client = cluster.client(IDS, 60_000);
  await client.put('k', 'v');
  await cluster.stop(0);
  await cluster.start(0, ['--zone=east', '--leader-priority=7']);
  await t.rejects(client.updateMember(1, placed), tooOld);
  await cluster.stop(1);
  await cluster.start(1);
  await until(
    async () => (await cluster.client([0], 60_000).members()).members[0]!.zone !== undefined,
    { pause: nextPoll },
  );
  t.match(await runCommand(['member', 'list', ...at], { program: older }), { code: 0 });

  t.match(await runCommand(['snapshot', 'save', 'file', ...at], { cwd }), { code: 0 });
  await stopAll();
  await t.rejects(cluster.start(0, [], {}, older), /has format 4/);
  for (const id of IDS) {
    rmSync(join(cwd, `node-${id}`), { recursive: true });
    const restore = ['snapshot', 'restore', 'file', `--id=${id}`, `--data-dir=node-${id}`];
    t.match(await runCommand(restore, { cwd }), { code: 0 });
  }
  await Promise.all(IDS.map((id) => cluster.start(id)));
  client = cluster.client(IDS, 60_000);
  await client.put('k', 'restored');
  t.match((await client.members()).members[0], placed, 'after the restore');

  const downgrade = () => client.downgrade({ action: DowngradeAction.Enable, version });
  await t.rejects(downgrade(), { code: ErrorCode.DowngradeHasPlacement });
  const reset = ['member', 'update', '0', '--zone', '', '--leader-priority', '1', ...at];
  t.match(await runCommand(reset), { code: 0 });
  await downgrade();
  await t.rejects(client.updateMember(1, placed), tooOld);
  await cluster.untilVersion(IDS, version);
  await stopAll();
  await Promise.all(IDS.map((id) => cluster.start(id, [], {}, older)));
  t.equal(String((await client.get('k'))?.value), 'restored');
});
