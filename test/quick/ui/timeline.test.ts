/** The timeline that is built from the members' logs. */

import t from 'tap';
import type { MemberLog } from '../../../include/dashboard.ts';
import type { LogFields, LogLevel } from '../../../include/log.ts';
import { buildTimeline, describeClockSkew, lastBackup } from '../../../src/ui/timeline.ts';

type Logged = readonly [atMs: number, event: string, fields?: LogFields, level?: LogLevel];

function log(nodeId: number, aheadMs: number, ...logged: readonly Logged[]): MemberLog {
  const events = logged.map(([atMs, event, fields = {}, level = 'info']) => ({
    ...{ atMs: atMs + aheadMs, event, level },
    fields: JSON.stringify(fields),
  }));
  return { nodeId, aheadMs, nowMs: 0, level: 'info', events };
}

const elected: LogFields = { leader: 1, term: 4 };

t.test('an event logged by several members is listed once despite clock skew', async (t) => {
  const logs = [
    log(0, 0, [1_000, 'node started'], [2_000, 'leader elected', elected]),
    log(1, 3_600_000, [2_010, 'leader elected', elected], [2_020, 'slow request', {}, 'warn']),
  ];
  t.strictSame(buildTimeline(logs), [
    { atMs: 2_000, level: 'well', text: 'node-1 was elected leader in term 4.' },
    { atMs: 1_000, level: 'well', text: 'node-0 started.' },
  ]);
  t.equal(describeClockSkew(logs), 'The clock of node-1 is 3600 s ahead.');
});

t.test('a member that joins later adds no duplicates of earlier events', async (t) => {
  const joining = { index: 7, voters: [0], outgoing: [], learners: [1] };
  const named = { ...joining, index: 8 };
  const joined = { ...joining, index: 9, voters: [0, 1], learners: [] };
  const known: Logged[] = [
    [1_000, 'leader elected', elected],
    [20_000, 'configuration', joining],
    [30_000, 'configuration', named],
  ];
  const late: Logged[] = known.map(([atMs, ...rest]) => [atMs + 60_000, ...rest]);
  const logs = [log(0, 0, ...known, [95_000, 'configuration', joined]), log(1, 0, ...late)];
  t.strictSame(
    buildTimeline(logs).map(({ text }) => text),
    [
      'Voters: node-0 and node-1.',
      'Voters: node-0. Learners: node-1.',
      'node-1 was elected leader in term 4.',
    ],
  );
});

const away = (peer: number, fromMs: number, toMs: number): Logged[] => [
  [fromMs, 'peer offline', { peer }, 'warn'],
  [toMs, 'peer online', { peer }],
];

t.test('members that were paused together do not blame the one that ran', async (t) => {
  const logs = [
    log(0, 0, ...away(1, 2_000, 12_050), ...away(2, 2_100, 12_060)),
    log(1, 0, ...away(0, 12_000, 12_100), ...away(2, 12_000, 12_100)),
    log(2, 0, ...away(0, 12_070, 12_100), ...away(1, 12_070, 12_100)),
  ];
  t.strictSame(
    buildTimeline(logs).map(({ text }) => text),
    ['2 is back online', '1 is back online', '2 went offline', '1 went offline'].map(
      (text) => `node-${text}.`,
    ),
  );
});

t.test('a peer that comes online at a start ends no outage', async (t) => {
  const [offline, online] = away(1, 1_000, 60_000);
  t.strictSame(
    buildTimeline([log(0, 0, offline, [59_000, 'node started'], online)]).map(({ text }) => text),
    ['node-0 started.', 'node-1 went offline.'],
  );
});

const cases: readonly (readonly [string, LogFields, LogLevel, string | undefined])[] = [
  [
    'configuration',
    { index: 1, voters: [0, 1, 2], outgoing: [], learners: [] },
    'info',
    'Voters: node-0, node-1 and node-2.',
  ],
  [
    'configuration',
    { index: 1, voters: [0, 1, 3], outgoing: [0, 1], learners: [4] },
    'info',
    'Voters: node-0, node-1 and node-3 (previously node-0 and node-1). Learners: node-4.',
  ],
  [
    'disk full',
    { reason: 'no room', remedy: 'free some space' },
    'warn',
    'node-0: disk full; no room; free some space',
  ],
  ['quota is full', { prefix: '' }, 'warn', 'node-0: quota is full for all keys'],
  [
    'rate limit exceeded',
    { scope: 'user', target: 'ann' },
    'warn',
    'node-0: rate limit exceeded for the user “ann”',
  ],
  ['credentials read again', {}, 'info', undefined],
  ['constructor', {}, 'info', undefined],
];
for (const [event, fields, level, text] of cases) {
  t.test(`${event}: ${text}`, async (t) => {
    t.equal(buildTimeline([log(0, 0, [1, event, fields, level])])[0]?.text, text);
  });
}

t.test('the last backup is the newest of all members', async (t) => {
  const logs = [log(0, 0, [5, 'backup sent'], [9, 'backup sent']), log(1, 10, [7, 'backup sent'])];
  t.strictSame(lastBackup(logs), { atMs: 9, nodeId: 0 });
  t.equal(lastBackup([log(0, 0)]), undefined);
});
