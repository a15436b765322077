/** The chart on a real node without `helm install`: rendered and applied, and as a subchart. */

import { appendFileSync, writeFileSync } from 'node:fs';
import {
  expectMembers,
  FIVE,
  follow,
  podIds,
  startWriter,
  stopWriter,
  THREE,
} from '../../support/helm/release.ts';
import { REPOSITORY, runSteps } from '../../support/helm/stage.ts';
import { eventually, run } from '../../support/kube-node/processes.ts';

const TEMPLATE = 'helm template kvorum packaging/helm/kvorum --values values.yaml';

async function pipe(values: string): Promise<void> {
  await run(`${TEMPLATE} --set ${values} | kubectl apply -f -`);
  await run('kubectl rollout status deployment/kvorum-scale statefulset/kvorum --timeout=5m');
}

await runSteps({
  'a plain pipe installs': async (t) => {
    await follow('Argo CD and helm template');
    await pipe('replicas=3');
    await startWriter();
    await expectMembers(t, THREE);
    t.equal(await run(`${TEMPLATE} | kubectl diff -f -`), '', 'another render changes nothing');
  },

  'it scales to 5, and back to the earlier values': async (t) => {
    await pipe('replicas=5');
    await expectMembers(t, FIVE);
    await pipe('replicas=3');
    await expectMembers(t, THREE);
  },

  'it upgrades': async (t) => {
    const before = await podIds();
    await pipe('image.tag=0.12.1');
    await expectMembers(t, THREE);
    t.notOk((await podIds()).some((id) => before.includes(id)));
  },

  'the ordered commands stop at a bad setting': async (t) => {
    await run(`${TEMPLATE} --set config.auto-compaction-retention=1x > kvorum.yaml`);
    await follow('Apply the rendered chart', 1, 2);
    const logs = 'kubectl logs deployment/kvorum-scale -c check';
    await eventually('the error', async () => /Error: .*1x/.test(await run(logs)));
    await t.rejects(run('kubectl rollout status deployment kvorum-scale --timeout=1s'));
  },

  'they upgrade, and remove a majority of the pods': async (t) => {
    await follow('Apply the rendered chart');
    appendFileSync('values.yaml', 'replicas: 1\n');
    await follow('Apply the rendered chart');
    await expectMembers(t, ['0 kvorum-0']);
  },

  'they install, as the first sync of Argo CD does': async (t) => {
    await stopWriter();
    await run('kubectl delete -f kvorum.yaml --cascade=foreground');
    await follow('Apply the rendered chart');
    await expectMembers(t, ['0 kvorum-0']);
  },

  'a parent chart turns the subchart on and off, by upgrade and by rollback': async (t) => {
    await run('mkdir -p app/charts; cp -r packaging/helm/kvorum app/charts');
    const dependencies = [{ name: 'kvorum', version: '*', condition: 'kvorum.enabled' }];
    const chart = { apiVersion: 'v2', name: 'app', version: '1.0.0', dependencies };
    const kvorum = { enabled: false, replicas: 1, image: { repository: REPOSITORY } };
    writeFileSync('app/Chart.yaml', JSON.stringify(chart));
    writeFileSync('app/values.yaml', JSON.stringify({ kvorum }));
    await run('helm install app ./app; helm upgrade app ./app --set kvorum.enabled=true --wait');
    await run('kubectl exec app-kvorum-0 -- kvorum put key kept');
    await run('helm rollback app; kubectl wait pod app-kvorum-0 --for=delete --timeout=5m');
    await run('helm rollback app --wait');
    t.match(await run('kubectl exec app-kvorum-0 -- kvorum get key'), 'kept');
  },

  'with cert-manager and an own password, the chart creates no Secret': async (t) => {
    const values = 'tls.certManager.issuerRef.name=ca,auth.existingSecret=root';
    await run(`helm install db packaging/helm/kvorum -n other --create-namespace --set ${values}`);
    const found = await run('kubectl -n other get certificates,secrets -o name');
    t.match(found, /^certificate.cert-manager.io\/db-kvorum\n(secret\/sh.helm.*\n)+$/);
  },
});
