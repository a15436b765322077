/** The main path of docs/operate/helm.md on a real node, while clients write. */

import {
  expectMembers,
  expectRefusal,
  follow,
  install,
  podIds,
  readSecrets,
  readWhenFull,
  THREE,
  UPGRADE,
  unsetWhenFull,
} from '../support/helm/release.ts';
import { runSteps } from '../support/helm/stage.ts';
import { run } from '../support/kube-node/processes.ts';

await runSteps({
  'the chart installs, and chooses to compact a full store': async (t) => {
    await unsetWhenFull();
    await install(t);
    t.equal(await readWhenFull(), 'compact');
  },

  'a bad setting changes neither the pods nor the membership': async (t) => {
    const values = 'replicas=2,config.auto-compaction-retention=1x';
    await expectRefusal(t, `${UPGRADE} --set ${values}`, /Error: .*1x/);
  },

  'an upgrade replaces every pod, and keeps the Secrets and that choice': async (t) => {
    const names = 'kvorum-ca kvorum-root kvorum-tls';
    const [before, secrets] = [await podIds(), await readSecrets(names)];
    await follow('Upgrade');
    await expectMembers(t, THREE);
    t.notOk((await podIds()).some((id) => before.includes(id)));
    t.strictSame(await readSecrets(names), secrets);
    t.equal(await readWhenFull(), 'compact');
  },

  'scaling down removes a member': async (t) => {
    await run(`${UPGRADE} --set replicas=2 --wait`);
    await expectMembers(t, THREE.slice(0, 2));
  },
});
