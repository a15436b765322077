/** `kvorum history` and `get --time` on real members whose wall clock the test sets. */

import t from 'tap';
import { STAMP_INTERVAL_MS } from '../../../../include/kvstore.ts';
import { createSystemClock } from '../../../../src/base/clock.ts';
import { runCommand } from '../../../support/commands/fake-terminal.ts';
import { addUser, enableAuth, PASSWORD } from '../../../support/node/admit/auth-fixture.ts';
import { GrowingCluster } from '../../../support/node/growing-cluster.ts';
import { nextTick, until } from '../../../support/wait.ts';

t.setTimeout(280_000);

const timeOf = (day) => `2020-01-${day}T00:00:00Z`;

async function start(t, more = {}) {
  let offsetMs = 0;
  const setDay = (day) => {
    offsetMs = Date.parse(timeOf(day)) - Date.now();
  };
  setDay('01');
  const clock = { ...createSystemClock(), wallMs: () => Date.now() + offsetMs };
  const cluster = await GrowingCluster.start(t, { clock, electionMs: 500, ...more });
  await until(() => cluster.nodes.get(0).member.store.clusterVersion() !== 1);
  const endpointOf = (id) => `127.0.0.1:${cluster.ports.get(id)}`;
  const putOn = async (day) => {
    setDay(day);
    const dueMs = clock.nowMs() + STAMP_INTERVAL_MS;
    while (clock.nowMs() < dueMs) await nextTick();
    await cluster.client().put('k', day);
  };
  const run = (line, id = 0) =>
    runCommand([...line.split(' '), '--endpoints', endpointOf(id), '--command-timeout', '60s']);
  return { cluster, endpointOf, setDay, putOn, run };
}

t.test('times survive a failover and a restart, and any user can read them', async (t) => {
  const { cluster, endpointOf, putOn, run } = await start(t);
  await putOn('10');
  for (const _ of [1, 2]) await cluster.addVoter(cluster.client([0]));
  for (const id of [1, 2]) await cluster.client([id]).get('k');
  await cluster.stopNode(0);
  await putOn('20');
  await cluster.startNode(0);
  await addUser(await enableAuth(t, [0, 1, 2].map(endpointOf)), 'ann', 'k');
  const login = `--user ann:${PASSWORD}`;

  const { out } = await run(`history k --times ${login}`);
  t.match(out, /^2020-01-10T\S+Z 2 PUT 1 "10"\n2020-01-20T\S+Z 3 PUT 2 "20"\n$/);
  for (const id of [1, 2]) t.equal((await run(`history k --times ${login}`, id)).out, out);
  t.equal((await run(`history k ${login}`)).out, '2 PUT 1 "10"\n3 PUT 2 "20"\n', 'as in 0.3');
  t.match((await run(`history k --times -w json ${login}`)).out, /"time":"2020-01-10T/);
  for (const [time, expected] of [
    [timeOf('05'), ''],
    [out.split(' ')[0], 'k\n10\n'],
    [timeOf('15'), 'k\n10\n'],
    ['1s', 'k\n20\n'],
  ]) {
    const outcome = await run(`get k --time ${time} ${login}`);
    t.strictSame(outcome, { exitCode: 0, out: expected, err: '' });
  }
  t.match((await run('get k --time 1s')).err, /user name is empty/);
  t.match((await run(`get other --time 1s ${login}`)).err, /permission denied/);
});

t.test('get rejects a time that is uncertain, compacted or malformed', async (t) => {
  const { cluster, setDay, putOn, run } = await start(t);
  for (const day of ['10', '25']) await putOn(day);
  const { store } = cluster.nodes.get(0).member;
  const { index } = store.applied();
  setDay('12');
  await until(() => store.applied().index >= index + 2);
  t.match(await run(`get k --time ${timeOf('13')}`), {
    exitCode: 1,
    err: /clock was set back, and it could be any revision from 2 to 3/,
  });
  await putOn('28');
  await cluster.client().compact(4);
  t.match((await run(`get k --time ${timeOf('27')}`)).err, /before 2020-01-28T\S+ is compacted/);
  t.equal((await run(`get k --time ${timeOf('29')}`)).out, 'k\n28\n');
  t.match((await run('get k --time 2999-01-01T00:00Z')).err, /is in the future/);
  t.match((await run('get k --time yesterday')).err, /expected a time with its zone/);
  t.match((await run('get k --time 1s --rev 4')).err, /--rev or --time, not both/);
});
