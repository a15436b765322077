/** The health summary at the top of the overview page. */

import t from 'tap';
import type { ClusterView, MemberView } from '../../../include/dashboard.ts';
import { assessHealth } from '../../../src/ui/health.ts';

/** Returns a view of three members, with node 0 as the leader and `changes` applied. */
function cluster(...changes: readonly Partial<MemberView>[]): ClusterView {
  const members = [0, 1, 2].map((id) => ({
    ...{ id, address: `10.0.0.${id}:7001`, role: id === 0 ? 'leader' : 'follower', error: '' },
    ...changes[id],
  }));
  return { nodeId: 0, clusterId: 'a', atSeconds: 0, members };
}

const AWAY = { role: 'unreachable', error: 'no answer' };

const cases: readonly (readonly [ClusterView, string, string])[] = [
  [cluster(), 'well', 'The cluster is healthy. Any one member can fail without an outage.'],
  [cluster({}, AWAY), 'warning', 'node-1 is unreachable. No member can fail without an outage.'],
  [
    cluster({}, AWAY, AWAY),
    'bad',
    'No quorum: node-1 and node-2 are unreachable. Writes are unavailable.',
  ],
  [
    cluster({}, { ...AWAY, name: 'infra\u202e1' }),
    'warning',
    'infra\\xe2\\x80\\xae1 is unreachable. No member can fail without an outage.',
  ],
  [
    cluster({ readOnly: 'fence' }, AWAY),
    'warning',
    'The cluster is fenced: it rejects writes until you run “kvorum fence disable”. ' +
      'node-1 is unreachable. No member can fail without an outage.',
  ],
  [
    cluster({}, { state: { name: 'starting', others: [], reason: 'it is new', remedy: 'wait' } }),
    'warning',
    'node-1: it is new. Any one member can fail without an outage.',
  ],
  [cluster({ role: 'candidate' }), 'bad', 'No leader: an election is in progress.'],
  [
    cluster({}, { alarms: ['CORRUPT'] }, AWAY),
    'bad',
    'node-1 raised CORRUPT and stopped serving. Repair is automatic; ' +
      'check the log if the alarm persists. node-2 is unreachable.',
  ],
  [
    { ...cluster(), backup: { target: 'file:///backups', error: 'disk full' } },
    'warning',
    'Backups are failing. Any one member can fail without an outage.',
  ],
  [
    cluster({ nearlyFull: { reason: 'it is full', remedy: 'run `kvorum compaction`' } }),
    'warning',
    'node-0: it is full: run “kvorum compaction”. Any one member can fail without an outage.',
  ],
  [
    cluster({}, { lag: 5_000 }),
    'warning',
    'node-1: lagging behind the leader. Only node-1 can fail without an outage.',
  ],
  [
    cluster({}, { lag: 5_000 }, AWAY),
    'warning',
    'node-2 is unreachable. No member can fail without an outage.',
  ],
  [
    cluster({}, {}, { work: { certificateEndSeconds: 6.5 * 86_400 } }),
    'warning',
    'The certificate of node-2 expires in 6 days. Any one member can fail without an outage.',
  ],
];

for (const [view, level, text] of cases) {
  t.test(text, async (t) => {
    t.strictSame(assessHealth(view), { level, text });
  });
}

t.test('an unreachable learner does not count as a voter', async (t) => {
  const voters = ['leader', 'follower', 'follower'].map((role) => ({
    address: 'a',
    role,
    error: '',
  }));
  const learner = { address: 'b', role: 'unreachable', error: 'down', isLearner: true } as const;
  const view = { nodeId: 0, clusterId: '1', atSeconds: 0, members: [...voters, learner] };
  t.match(assessHealth(view).text, 'Any one member can fail');
});
