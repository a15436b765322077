/** An upgrade with a full stop, from the first release that had a chart. */

import { buildRelease, installRelease, VERSION } from '../../support/helm/old-release.ts';
import { expectMembers, follow, stopWriter, THREE, UPGRADE } from '../../support/helm/release.ts';
import { runSteps } from '../../support/helm/stage.ts';
import { run } from '../../support/kube-node/processes.ts';
import { skipFile } from '../../support/requirements.ts';
import { needsHistory } from '../../support/upgrade/releases.ts';

skipFile(needsHistory());

await runSteps(
  {
    'release 0.3 installs': (t) => installRelease(t, '0.3'),

    'a full stop keeps every key': async (t) => {
      await stopWriter();
      await follow('Upgrade with a full stop');
      await expectMembers(t, THREE);
      t.notMatch(await run(VERSION), '0.3.0');
    },

    'the next upgrade passes its checks': async (t) => {
      await run(`${UPGRADE} --wait`);
      await expectMembers(t, THREE);
    },
  },
  (directory) => buildRelease(directory, '0.3'),
);
