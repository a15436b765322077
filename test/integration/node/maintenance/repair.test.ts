/** A corrupt member is repaired automatically with a snapshot. */

import t, { type Test } from 'tap';
import type { LogFields } from '../../../../include/log.ts';
import { garble, PRECIOUS } from '../../../support/node/garble.ts';
import { GrowingCluster } from '../../../support/node/growing-cluster.ts';
import { until } from '../../../support/wait.ts';

t.setTimeout(280_000);

/** Three members and their repair log events, in order. */
type Watched = { readonly cluster: GrowingCluster; readonly told: readonly string[] };

async function startThree(t: Test): Promise<Watched> {
  const told: string[] = [];
  const note = (event: string, _fields?: LogFields): void => {
    if (/corrupt|differs/.test(event) && told.at(-1) !== event) told.push(event);
  };
  const cluster = await GrowingCluster.start(t, {
    maintenance: { corruptCheckMs: 300 },
    heartbeatMs: 100,
    electionMs: 1_000,
    log: { debug: note, info: note, warn: note, error: note },
  });
  const client = await cluster.growToThree();
  await client.put('precious', PRECIOUS);
  for (let count = 0; count < 20; count += 1) await client.put(`k${count}`, 'v');
  await cluster.flushAt(22);
  return { cluster, told };
}

async function untilHealed(cluster: GrowingCluster, id: number): Promise<void> {
  const { member } = cluster.nodes.get(id)!;
  await until(() => member.metrics.statesReplaced !== 0 && !member.isCorrupt);
}

for (const who of ['follower', 'leader'] as const) {
  t.test(`a ${who} with a corrupted value is repaired and serves again`, async (t) => {
    const { cluster, told } = await startThree(t);
    const leader = await cluster.leader();
    const odd = who === 'leader' ? leader : [0, 1, 2].find((id) => id !== leader)!;
    const others = [0, 1, 2].filter((id) => id !== odd);
    await cluster.stopNode(odd);
    await garble(cluster.directoryOf(odd));
    await cluster.startNode(odd);
    if (who === 'leader')
      await cluster
        .client(others)
        .moveLeader(odd)
        .catch(() => {});
    const client = cluster.client(others);
    let count = 0;
    const loading = { isOver: false };
    const load = (async () => {
      for (; !loading.isOver; count += 1) await client.put(`during${count}`, String(count));
    })();
    await untilHealed(cluster, odd);
    loading.isOver = true;
    await load;

    const own = cluster.client([odd]);
    t.equal((await own.get('precious', { serializable: true }))?.value.toString(), PRECIOUS);
    t.equal((await own.get(`during${count - 1}`))?.value.toString(), String(count - 1));
    t.strictSame((await client.alarms()).alarms, []);
    const { revision } = await client.put('last', '1');
    const hashes: number[] = [];
    for (const id of [0, 1, 2]) {
      const one = cluster.client([id]);
      await one.get('last');
      hashes.push((await one.hashKv({ revision })).hash);
    }
    t.equal(new Set(hashes).size, 1);
    const metrics = [...cluster.nodes.values()].map(({ member }) => member.metrics);
    t.equal(
      metrics.reduce((sum, { membersRepaired }) => sum + membersRepaired, 0),
      1,
    );
    t.strictSame(
      told.filter((event) => event !== 'store differs from the others'),
      [
        'healing a corrupt member',
        'replacing a corrupt state',
        'corrupt member has a sound state',
        'corrupt member healed',
      ],
    );

    // The snapshot is durable, and the member's log continues from it.
    await cluster.stopNode(odd);
    await cluster.startNode(odd);
    t.equal((await cluster.client([odd]).get('precious'))?.value.toString(), PRECIOUS);
  });
}
