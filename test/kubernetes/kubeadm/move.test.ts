/** The main path under kubeadm: one control plane node moves from real etcd to kvorum. */

import t from 'tap';
import { run, untilSucceeds } from '../../support/kube-node/processes.ts';
import { ETCD_TAG, FIRST, init, KVORUM_TAG, prepareMachine } from '../../support/kubeadm/hosts.ts';
import { move } from '../../support/kubeadm/runbook.ts';

t.setTimeout(1_200_000);
await prepareMachine();

t.test('the runbook moves a control plane to kvorum with every object', async (t) => {
  await init(ETCD_TAG);
  await move(t, [FIRST], KVORUM_TAG);
  await untilSucceeds('kubectl -n kube-system wait pod/etcd-node --for=condition=Ready');
  t.equal(await run('find /var/lib/etcd ! -type f ! -type d'), '', 'any kubeadm can copy the data');
});
