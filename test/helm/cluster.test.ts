/** The main path of docs/operate/helm.md on a real node, while clients write. */

import {
  exec,
  expectMembers,
  expectRefusal,
  FIVE,
  follow,
  install,
  podIds,
  readSecrets,
  THREE,
  UPGRADE,
} from './release.ts';
import { runSteps } from './stage.ts';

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

  'a bad setting changes neither the pods nor the membership': async (t) => {
    const values = 'replicas=2,config.auto-compaction-retention=1d';
    await expectRefusal(t, `${UPGRADE} --set ${values}`, /Error: .*1d/);
  },

  'an upgrade replaces every pod, and keeps the Secrets': async (t) => {
    const names = 'kvorum-ca kvorum-root kvorum-tls';
    const [before, secrets] = [await podIds(), await readSecrets(names)];
    await follow('Upgrade');
    await expectMembers(t, THREE);
    t.notOk((await podIds()).some((id) => before.includes(id)));
    t.strictSame(await readSecrets(names), secrets);
  },
});
