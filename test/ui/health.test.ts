/** The health summary at the top of the overview page. */

import t from 'tap';
import type { ClusterView, MemberView } from '../../include/dashboard.ts';
import { assessHealth } from '../../src/ui/health.ts';

/** Three members, node 0 leading, each as `changes` has it. */
function cluster(...changes: readonly Partial<MemberView>[]): ClusterView {
  const members = [0, 1, 2].map((id) => ({
    ...{ id, address: `10.0.0.${id}:7001`, role: id === 0 ? 'leader' : 'follower', error: '' },
    ...changes[id],
  }));
  return { nodeId: 0, clusterId: 'a', atSeconds: 0, members };
}

const AWAY = { role: 'unreachable', error: 'no answer' };

const cases: readonly (readonly [ClusterView, string, string])[] = [
  [cluster(), 'well', 'All is well. Any one member may fail now.'],
  [cluster({}, AWAY), 'warning', 'Node 1 does not answer. No member may fail now.'],
  [
    cluster({}, AWAY, AWAY),
    'bad',
    'No majority: Node 1 and node 2 do not answer. Nothing can be written.',
  ],
  [cluster({ role: 'candidate' }), 'bad', 'No leader: an election is under way.'],
  [
    cluster({}, { alarms: ['CORRUPT'] }, AWAY),
    'bad',
    'Node 1 holds other data than most: it has to be replaced.',
  ],
  [
    cluster({ inUseBytes: 95, quotaBytes: 100 }),
    'warning',
    'Node 0: nearly full. Any one member may fail now.',
  ],
  [cluster({}, { lag: 5_000 }), 'warning', 'Node 1: behind the others. Only node 1 may fail now.'],
  [cluster({}, { lag: 5_000 }, AWAY), 'warning', 'Node 2 does not answer. No member may fail now.'],
  [
    cluster({}, {}, { work: { certificateEndSeconds: 6.5 * 86_400 } }),
    'warning',
    'The certificate of node 2 ends in 6 days. Any one member may fail now.',
  ],
];

for (const [view, level, text] of cases) {
  t.test(text, async (t) => {
    t.strictSame(assessHealth(view), { level, text });
  });
}
