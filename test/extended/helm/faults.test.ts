/** Scaling, failed upgrades, evictions and lost volumes on a real node. */

import {
  exec,
  expectMembers,
  expectRefusal,
  FIVE,
  follow,
  install,
  podIds,
  THREE,
  TOO_LARGE,
  UPGRADE,
  untilPending,
} from '../../support/helm/release.ts';
import { runSteps } from '../../support/helm/stage.ts';
import { attempt, eventually, run } from '../../support/kube-node/processes.ts';

function evict(name: string): ReturnType<typeof attempt> {
  const body = JSON.stringify({ apiVersion: 'policy/v1', kind: 'Eviction', metadata: { name } });
  return attempt(
    `kubectl create --raw /api/v1/namespaces/default/pods/${name}/eviction -f -`,
    body,
  );
}

await runSteps({
  'the chart installs': install,

  'scaling to 5 and back restarts no pod, and may remove the leader': async (t) => {
    const before = await podIds();
    await follow('Scale', 0, 1);
    await expectMembers(t, FIVE);
    await exec(0, 'move-leader 4');
    await follow('Scale', 1);
    await expectMembers(t, THREE);
    t.strictSame(await podIds(), before);
  },

  'a failed upgrade is rolled back automatically': async (t) => {
    const before = await podIds();
    const { output } = await attempt(`${UPGRADE} ${TOO_LARGE} --rollback-on-failure --timeout=2m`);
    t.match(output, 'has been rolled back');
    await expectMembers(t, THREE);
    const isKept = (await podIds()).map((id) => before.includes(id));
    t.strictSame(isKept, [true, true, false]);
  },

  'the leader can be evicted, and nothing else stops a pod meanwhile': async (t) => {
    await exec(0, 'move-leader 1');
    await run('kubectl taint node node drained:NoSchedule');
    await eventually('the eviction', async () => (await evict('kvorum-1')).isOk);
    await untilPending('kvorum-1');
    t.match((await evict('kvorum-0')).output, 'disruption budget');
    const upgrade = `${UPGRADE} --set 'tolerations[0].operator=Exists'`;
    await expectRefusal(t, upgrade, /voter at kvorum-1\S+ does not respond/);
    await run('kubectl taint node node drained-');
    await expectMembers(t, THREE);
  },

  'a pod with a new volume rejoins': async (t) => {
    await follow('Replace a volume');
    await expectMembers(t, THREE);
    const log = await run('kubectl logs kvorum-0');
    t.match(log, 'rejoining the cluster without a vote');
    t.notMatch(log, 'founding');
  },

  'a failed upgrade that also scaled down is rolled back': async (t) => {
    await run(`${UPGRADE} --set replicas=4 --wait`);
    await run(`${UPGRADE} --set replicas=3,antiAffinity=required`);
    await untilPending('kvorum-2');
    await follow('Roll back');
    await expectMembers(t, [...THREE, '6 kvorum-3']);
    await run(`${UPGRADE} --set replicas=3 --wait`);
    await expectMembers(t, THREE);
  },
});
