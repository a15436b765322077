/** A rolling upgrade from the image and the chart of the previous release, and back. */

import { buildRelease, installRelease, VERSION } from '../../support/helm/old-release.ts';
import {
  exec,
  expectMembers,
  follow,
  readWhenFull,
  THREE,
  UPGRADE,
} from '../../support/helm/release.ts';
import { runSteps } from '../../support/helm/stage.ts';
import { run } from '../../support/kube-node/processes.ts';
import { PREVIOUS } from '../../support/released/releases.ts';
import { skipFile } from '../../support/requirements.ts';
import { needsHistory } from '../../support/upgrade/releases.ts';

skipFile(needsHistory());

await runSteps(
  {
    'the previous release installs': (t) => installRelease(t, PREVIOUS),

    'the upgrade fails no write, and does not begin to discard history': async (t) => {
      await follow('Upgrade');
      await expectMembers(t, THREE);
      t.notMatch(await run(VERSION), `${PREVIOUS}.0`);
      t.equal(await readWhenFull(), '');
    },

    'a rollback returns to it after the downgrade is enabled': async (t) => {
      await exec(0, `downgrade enable ${PREVIOUS}`);
      await run('helm rollback kvorum 1 --wait --timeout=10m');
      await expectMembers(t, THREE);
      t.match(await run(VERSION), `${PREVIOUS}.0`);
    },

    "today's chart runs with its values and its image": async (t) => {
      await run(`${UPGRADE} --set image.tag=${PREVIOUS}.0 --wait --timeout=10m`);
      await expectMembers(t, THREE);
    },
  },
  (directory) => buildRelease(directory, PREVIOUS),
);
