/** The main path of docs/operate/helm.md on a real node, while clients write. */

import {
  expectMembers,
  expectRefusal,
  follow,
  install,
  podIds,
  readSecrets,
  THREE,
  UPGRADE,
} from '../support/helm/release.ts';
import { runSteps } from '../support/helm/stage.ts';
import { run } from '../support/kube-node/processes.ts';

await runSteps({
  'the chart installs': install,

  'a bad setting changes neither the pods nor the membership': async (t) => {
    const values = 'replicas=2,config.auto-compaction-retention=1x';
    await expectRefusal(t, `${UPGRADE} --set ${values}`, /Error: .*1x/);
  },

  'an upgrade replaces every pod, and keeps the Secrets': async (t) => {
    const names = 'kvorum-ca kvorum-root kvorum-tls';
    const [before, secrets] = [await podIds(), await readSecrets(names)];
    await follow('Upgrade');
    await expectMembers(t, THREE);
    t.notOk((await podIds()).some((id) => before.includes(id)));
    t.strictSame(await readSecrets(names), secrets);
  },

  'scaling down removes a member': async (t) => {
    await run(`${UPGRADE} --set replicas=2 --wait`);
    await expectMembers(t, THREE.slice(0, 2));
  },
});
