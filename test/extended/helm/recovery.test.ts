/** The loss of a quorum, and restores, on a real node. Each pod has a second claim for its WAL. */

import { appendFileSync, globSync } from 'node:fs';
import type { Test } from 'tap';
import {
  expectMembers,
  expectRefusal,
  follow,
  install,
  readSecrets,
  stopWriter,
  THREE,
  TOO_LARGE,
  UPGRADE,
  untilPending,
} from '../../support/helm/release.ts';
import { runSteps } from '../../support/helm/stage.ts';
import { attempt, eventually, run } from '../../support/kube-node/processes.ts';

/** Checks that a pod's WAL is on the volume of its second claim. */
async function expectWalClaim(t: Test, pod: string): Promise<void> {
  const volume = await run(`kubectl get pvc wal-${pod} -o jsonpath='{.spec.volumeName}'`);
  t.not(globSync(`/run/volumes/${volume}/kvorum-wal/log-*/*.wal`).length, 0, `the WAL of ${pod}`);
}

await runSteps({
  'the cluster is never open during the install': async (t) => {
    appendFileSync('values.yaml', 'wal: {enabled: true}\n');
    const probing = eventually('the first response', async () => {
      const host = await run(`kubectl get pod kvorum-0 -o jsonpath='{.status.podIP}'`);
      const flags = `--endpoints=https://${host}:2379 --insecure-skip-tls-verify`;
      const { isOk, output } = await attempt(`kvorum put open 1 ${flags}`);
      return (isOk || output.includes('user name')) && output;
    });
    await install(t);
    t.match(await probing, /user name is empty/);
    await expectWalClaim(t, 'kvorum-2');
  },

  'the survivor continues after a majority is lost': async (t) => {
    await stopWriter();
    const claims = 'data-kvorum-0 wal-kvorum-0 data-kvorum-1 wal-kvorum-1';
    await run(`kubectl delete pvc ${claims} --wait=false`);
    await run('kubectl delete pod kvorum-0 kvorum-1');
    await follow('Recover from quorum loss');
    await expectMembers(t, ['2 kvorum-2', '3 kvorum-0', '4 kvorum-1']);
    t.notMatch(await run('kubectl logs kvorum-0'), 'founding');
    await expectRefusal(t, 'helm rollback kvorum', /cannot-roll-back-to-a-force/);
  },

  'a reinstall without volumes restores the backup': async (t) => {
    const secrets = await readSecrets('kvorum-ca kvorum-root');
    await run('kubectl exec kvorum-1 -- kvorum backup wait --command-timeout=60s');
    appendFileSync('values.yaml', 'replicas: 2\ntls: {clientCertAuth: true}\n');
    await follow('Restore a backup');
    await expectMembers(t, THREE.slice(0, 2));
    await expectWalClaim(t, 'kvorum-0');
    t.strictSame(await readSecrets('kvorum-ca kvorum-root'), secrets);
  },

  'a failed upgrade of the only pod is rolled back': async (t) => {
    await run(`${UPGRADE} --set replicas=1 --wait`);
    await run(`${UPGRADE} ${TOO_LARGE}`);
    await untilPending('kvorum-0');
    await run('helm rollback kvorum --wait');
    await expectMembers(t, ['0 kvorum-0']);
  },

  'a rollback scales up, and the pod of a removed member returns as a new one': async (t) => {
    await run('helm rollback kvorum 1 --wait');
    await expectMembers(t, ['0 kvorum-0', '2 kvorum-1']);
  },
});
