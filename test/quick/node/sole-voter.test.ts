/** A sole voter opens its client ports only when it serves all that it has acknowledged. */

import { setImmediate } from 'node:timers/promises';
import t from 'tap';
import { lastIndex } from '../../../src/node/raft/raft.ts';
import { awaitSoleVoter } from '../../../src/node/sole-voter.ts';
import { GrowingCluster } from '../../support/node/growing-cluster.ts';

/** Returns whether the ports would stay closed while the store lacks the log's last entries. */
async function waitsWith({ raft, cluster }, missingCount) {
  let index = lastIndex(raft) - missingCount;
  const waiting = awaitSoleVoter({ raft, store: { applied: () => ({ index }) } }, cluster.standing);
  const waits = await Promise.race([waiting.then(() => false), setImmediate(true)]);
  index += missingCount;
  await waiting;
  return waits;
}

t.test('only a sole voter waits until it has applied its log', async (t) => {
  const cluster = await GrowingCluster.start(t);
  const client = cluster.client([0]);
  await client.put('k', 'v');
  const { member } = cluster.nodes.get(0);
  t.equal(await waitsWith(member, 0), false);
  t.equal(await waitsWith(member, 1), true);
  await cluster.addVoter(client);
  t.equal(await waitsWith(member, 1), false, 'one of several voters may have no quorum');
});
