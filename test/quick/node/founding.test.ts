/** When a member lets its old peers dial it before it takes part in an election. */

import t from 'tap';
import { planFounding } from '../../../src/node/founding.ts';
import { GrowingCluster } from '../../support/node/growing-cluster.ts';

t.test('a restored member waits in its first hour, and a forced one with the flag', async (t) => {
  const cluster = await GrowingCluster.start(t);
  await cluster.client([0]).put('k', 'v');
  const { raft } = cluster.nodes.get(0).member;
  const plan = (origin, ageMs, options = {}) => planFounding(options, raft, { origin, ageMs });
  t.match(await plan('restored', 3_599_999), { waitMs: 1_250 });
  t.equal(await plan('restored', 3_600_000), undefined);
  t.match(await plan('forced', 0, { forcesNewCluster: true }), { waitMs: 1_250 });
  t.equal(await plan('forced', 0), undefined, 'a later start waits for nobody');
});
