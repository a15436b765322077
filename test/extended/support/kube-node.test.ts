/** Checks the harness itself, to distinguish its faults from those of the chart. */

import { join } from 'node:path';
import t from 'tap';
import { KUBERNETES_PROGRAMS, startKubernetes } from '../../support/kube-node/cluster.ts';
import { buildImage } from '../../support/kube-node/images.ts';
import { isolate } from '../../support/kube-node/isolate.ts';
import { eventually, run } from '../../support/kube-node/processes.ts';
import { PAUSE_IMAGE } from '../../support/kube-node/runtime.ts';
import { skipFileWithout } from '../../support/requirements.ts';

skipFileWithout(...KUBERNETES_PROGRAMS);
const directory = await isolate((home) => buildImage(join(home, 'image')));

t.test('a pod reaches a Service by its name', async (t) => {
  await startKubernetes(join(directory, 'image'));
  const server = '/bin/busybox httpd -f -h /etc';
  await run(`kubectl run web --image ${PAUSE_IMAGE} --port 80 --expose --command -- ${server}`);
  const get = 'kubectl exec web -- busybox wget -qO- http://web.default/hostname';
  t.equal(await eventually('a response', () => run(get)), 'web\n');
});
