/** The changes of values that the chart refuses on a real node, before any pod changes. */

import {
  exec,
  expectMembers,
  expectRefusal,
  install,
  stopWriter,
  THREE,
  UPGRADE,
} from '../../support/helm/release.ts';
import { runSteps } from '../../support/helm/stage.ts';
import { REFUSED } from '../../support/helm/value-changes.ts';
import { run } from '../../support/kube-node/processes.ts';

await runSteps({
  'the chart installs': install,

  'an upgrade that cannot work is refused': async (t) => {
    await run(`kvorum cert init; kvorum cert issue --server tls --hosts localhost; cd certs
      kubectl create secret generic other-ca --from-file=tls.crt,tls.key,ca.crt
      kubectl create secret generic wrong --from-literal=password=wrong`);
    for (const [values, reason] of Object.entries(REFUSED)) {
      await expectRefusal(t, `${UPGRADE} --set '${values}'`, reason);
    }
  },

  'so is a rollback to the last of those revisions': async (t) => {
    await run(`${UPGRADE} --wait`);
    await expectRefusal(t, 'helm rollback kvorum', Object.values(REFUSED).at(-1)!);
    await run('helm rollback kvorum --wait');
    await expectMembers(t, THREE);
  },

  'auth.enabled can be turned on, and off once the cluster has disabled it': async (t) => {
    await stopWriter();
    await exec(0, 'auth disable');
    await run(`${UPGRADE} --set auth.enabled=false --wait`);
    t.match(await exec(0, 'auth status'), 'false');
    await run('kubectl delete secret kvorum-root');
    await run(`${UPGRADE} --set auth.enabled=true --wait`);
    t.match(await exec(0, 'auth status'), 'true');
    const { version } = JSON.parse(await run('helm status kvorum -o json'));
    await expectRefusal(t, 'helm rollback kvorum', REFUSED['auth.enabled=false']!);
    await exec(0, 'auth disable');
    await run(`helm rollback kvorum ${version - 1} --wait`);
    t.match(await exec(0, 'auth status'), 'false');
    await run(`helm rollback kvorum ${version} --wait`);
    t.match(await exec(0, 'auth status'), 'true');
    await expectMembers(t, THREE);
  },
});
