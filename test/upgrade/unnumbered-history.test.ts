/** Accidents during a full-stop upgrade from 0.2, whose data has no history number. */

import { readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { NO_NODE } from '../../include/node.ts';
import { type NodeOptions, startNode } from '../../src/node/node.ts';
import { parseNodesConf } from '../../src/node/peers/nodes-conf.ts';
import { actionsOf, Operator } from '../support/cluster/operator.ts';
import { createCluster, type ProcessCluster } from '../support/cluster/processes.ts';
import { nodeOptionsOf } from '../support/node/growing-cluster.ts';
import { needsHistory, type Unpacked, unpackRelease } from '../support/upgrade/releases.ts';

const ALL = [0, 1, 2];
const REQUEST_MS = 60_000;

t.setTimeout(240_000);

let release: Promise<Unpacked> | undefined;

const directoryOf = (cluster: ProcessCluster, id: number): string =>
  join(cluster.directory, `node-${id}`);

/** Returns a stopped cluster of 0.2, whose members all hold k=old. */
async function stoppedCluster(t: Test): Promise<ProcessCluster> {
  release ??= unpackRelease('0.2');
  const { program, library } = await release;
  const { connect } = await import(library);
  const cluster = await createCluster(t);
  await Promise.all(ALL.map((id) => cluster.start(id, [], {}, program)));
  for (const endpoint of cluster.endpoints) {
    const client = connect({ endpoints: [endpoint], requestTimeoutMs: REQUEST_MS });
    await client.put('k', 'old');
    await client.close();
  }
  await Promise.all(ALL.map((id) => cluster.stop(id)));
  return cluster;
}

t.test('a member is rejected by a cluster that was founded again', needsHistory(), async (t) => {
  const cluster = await stoppedCluster(t);
  for (const id of [0, 1]) rmSync(directoryOf(cluster, id), { recursive: true });
  await Promise.all([0, 1].map((id) => cluster.start(id)));
  const client = cluster.client([0, 1], REQUEST_MS);
  await client.put('k', 'second');
  await cluster.start(2);
  for (const id of ALL) {
    await cluster.node(id).waitFor(({ reason }) => /different clusters/.test(String(reason)));
  }
  t.equal(String((await client.get('k'))?.value), 'second');
});

t.test('a forced member follows no leader while it waits', needsHistory(), async (t) => {
  const cluster = await stoppedCluster(t);
  const path = join(cluster.directory, 'nodes.conf');
  const conf = parseNodesConf(path, readFileSync(path, 'utf8'));
  const options: NodeOptions = nodeOptionsOf(t, 2, conf, directoryOf(cluster, 2));
  const force = { forcesNewCluster: true, acceptsDataLoss: true, foundingWaitMs: 60_000 };
  const forced = await startNode({ ...options, ...force, onFatal: () => {} });
  t.teardown(() => forced.stop({ handsOver: false }));
  await Promise.all([0, 1].map((id) => cluster.start(id)));
  await cluster.client([0, 1], REQUEST_MS).put('k', 'new');
  for (const id of [0, 1]) await cluster.client([id], REQUEST_MS).get('k');
  t.equal(forced.member.raft.leader, NO_NODE);
  t.strictSame(forced.member.raft.configuration.voters, [2]);
});

t.test('a wipe before the last member has returned loses no write', needsHistory(), async (t) => {
  const operator = new Operator(t, await stoppedCluster(t));
  await operator.start(0, 1);
  await operator.put('precious', [0, 1]);
  await operator.kill(0);
  await operator.wipe(1);
  // These two are a majority, and neither has the write or any record of a directory.
  await operator.start(1, 2);
  await operator.untilStanding(1, ({ isRejoining }) => isRejoining);

  const report = await operator.diagnose(operator.directory(0), ...operator.everyEndpoint);
  t.strictSame(actionsOf(report), ['start']);
  await operator.follow(report.options[0]);
  await operator.checkServes('precious');
});
