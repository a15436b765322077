/** Upgrades from the image of release 0.3 and from its chart, with a shutdown delay added. */

import { lookup } from 'node:dns/promises';
import { readFileSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import {
  exec,
  expectMembers,
  follow,
  startWriter,
  THREE,
  UPGRADE,
} from '../../support/helm/release.ts';
import { REPOSITORY, runSteps } from '../../support/helm/stage.ts';
import { buildImage, importLayout } from '../../support/kube-node/images.ts';
import { eventually, run } from '../../support/kube-node/processes.ts';
import { RELEASES } from '../../support/released/releases.ts';
import { skipFile } from '../../support/requirements.ts';
import { needsHistory, ROOT } from '../../support/upgrade/releases.ts';

const OLD_SETTINGS = `kubectl get configmap kvorum -o jsonpath='{.data}'`;
const VERSION = 'kubectl exec kvorum-0 -- kvorum version';

/**
 * Gives 0.3's chart the shutdown delay of later charts. Without it, a pod stops while the Service
 * still sends it connections, and chance decides whether a write loses its connection.
 */
function addShutdownDelay(old: string): void {
  const path = join(old, 'packaging/helm/kvorum/templates/statefulset.yaml');
  const delay = '$1lifecycle: {preStop: {sleep: {seconds: 3}}}\n$&';
  writeFileSync(path, readFileSync(path, 'utf8').replace(/^( +)startupProbe:/m, delay));
}

/** Builds release 0.3 with its own Makefile. */
async function buildOldRelease(directory: string): Promise<void> {
  const old = join(directory, 'old');
  const archive = `git -C '${ROOT}' archive --prefix=old/ ${RELEASES['0.3'].commit}`;
  await run(`${archive} | tar -x -C '${directory}'; make -C '${old}'`);
  await buildImage(join(old, 'image'), join(old, 'target/kvorum'), old);
  addShutdownDelay(old);
}

/** The Job of 0.3 calls each pod by name, and fails while DNS has a replaced pod's address. */
async function untilDnsIsCurrent(): Promise<void> {
  for (const ordinal of THREE.keys()) {
    const pod = `kvorum-${ordinal}`;
    const address = await run(`kubectl get pod ${pod} -o jsonpath='{.status.podIP}'`);
    const host = `${pod}.kvorum-peers.default.svc.cluster.local`;
    await eventually(host, async () => (await lookup(host)).address === address);
  }
}

skipFile(needsHistory());

await runSteps(
  {
    'release 0.3 installs': async (t) => {
      await importLayout(resolve('old/image'), `${REPOSITORY}:0.3.0`);
      await run('helm install kvorum old/packaging/helm/kvorum --values values.yaml --wait');
      await startWriter();
      await expectMembers(t, THREE);
      t.match(await run(VERSION), '0.3.0');
      t.match(await run('kubectl get pod kvorum-0 -o yaml'), 'preStop');
    },

    'the upgrade keeps the settings of the old pods until they are gone': async (t) => {
      const settings = await run(OLD_SETTINGS);
      await follow('Upgrade');
      await expectMembers(t, THREE);
      t.notMatch(await run(VERSION), '0.3.0');
      t.equal(await run(OLD_SETTINGS), settings);
      await run(`${UPGRADE} --wait`);
      t.match(await run('kubectl get configmap kvorum -o yaml'), 'kvorum/copy');
    },

    'a rollback returns to 0.3 after the downgrade is enabled': async (t) => {
      await exec(0, 'downgrade enable 0.3');
      await untilDnsIsCurrent();
      await run('helm rollback kvorum 1 --wait --timeout=10m');
      await expectMembers(t, THREE);
      t.match(await run(VERSION), '0.3.0');
    },

    "today's chart runs with the values and the image of 0.3": async (t) => {
      await untilDnsIsCurrent();
      await run(`${UPGRADE} --set image.tag=0.3.0 --wait --timeout=10m`);
      await expectMembers(t, THREE);
    },
  },
  buildOldRelease,
);
