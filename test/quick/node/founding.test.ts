/** How long a member lets its old peers dial it before it founds a history. */

import t from 'tap';
import { planFounding } from '../../../src/node/founding.ts';
import { GrowingCluster } from '../../support/node/growing-cluster.ts';

t.test('a restored member waits for three dials, and a forced one for one', async (t) => {
  const cluster = await GrowingCluster.start(t);
  await cluster.client([0]).put('k', 'v');
  const { raft } = cluster.nodes.get(0).member;
  const manual = { isManual: () => true, isAutoRestored: () => false };
  const restored = { ...raft, configuration: { ...raft.configuration, incarnations: undefined } };
  t.match(await planFounding({}, restored, manual), { waitMs: 3_750 });
  t.match(await planFounding({ forcesNewCluster: true }, raft, manual), { waitMs: 1_250 });
  t.equal(await planFounding({}, raft, manual), undefined, 'a later start waits for nobody');
});
