/** `kvorum fence` during an upgrade, while the previous release leads. */

import t from 'tap';
import { WIRE_VERSION_MIN } from '../../include/rpc.ts';
import { createCluster, runCommand } from '../support/cluster/processes.ts';
import { PREVIOUS } from '../support/released/releases.ts';
import { needsHistory, unpackRelease } from '../support/upgrade/releases.ts';

t.setTimeout(300_000);

t.test('a fence asks for the upgrade of all members', needsHistory(), async (t) => {
  const { program } = await unpackRelease(PREVIOUS);
  const cluster = await createCluster(t);
  await Promise.all([0, 1, 2].map((id) => cluster.start(id, [], {}, program)));
  await cluster.untilVersion([0, 1, 2], WIRE_VERSION_MIN);
  const upgraded = ((await cluster.leader()).nodeId + 1) % 3;
  await cluster.stop(upgraded);
  await cluster.start(upgraded);
  await cluster.untilVersion([upgraded], WIRE_VERSION_MIN);
  for (const endpoint of cluster.endpoints) {
    const outcome = await runCommand(['fence', 'enable', `--endpoints=${endpoint}`]);
    t.match(outcome, { code: 1, errorOutput: 'upgrade all of them' }, endpoint);
  }
});
