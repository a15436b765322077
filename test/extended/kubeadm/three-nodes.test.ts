/** Three control plane nodes move from real etcd to kvorum, lose and gain a node, and move back. */

import t from 'tap';
import { eventually } from '../../support/kube-node/processes.ts';
import {
  addHost,
  ETCD_TAG,
  FIRST,
  init,
  KVORUM_TAG,
  prepareMachine,
} from '../../support/kubeadm/hosts.ts';
import { createObjects, etcdctl, move } from '../../support/kubeadm/runbook.ts';

t.setTimeout(1_400_000);
await prepareMachine();
await init(ETCD_TAG);
const hosts = [FIRST, await addHost(2), await addHost(3)];

const voters = async () =>
  (await etcdctl(FIRST, 'member list')).match(/(?<=started, )\w+(?=.*false$)/gm)!.sort();

t.test('the runbook moves three nodes to kvorum', (t) => move(t, hosts, KVORUM_TAG));

t.test('a member whose running copy is put back rejoins and catches up', async (t) => {
  const host = hosts[1]!;
  await host.run('cp -r /var/lib/etcd/member /var/lib/copy');
  await etcdctl(FIRST, 'put after copy');
  await host.run('rm -r /var/lib/etcd/member; cp -r /var/lib/copy /var/lib/etcd/member');
  await eventually('the readmission', () => host.run('grep -r "readmitted to the" /var/log/pods'));
  t.match(await host.run('cat /var/log/pods/*/etcd/*'), 'member/ was replaced by a copy');
  t.equal(await etcdctl(host, 'get after'), 'after\ncopy\n');
});

t.test('kubeadm reset removes a member, and kubeadm join adds a voter', async (t) => {
  const checkObjects = await createObjects(t, 'before-reset');
  const leaving = hosts.pop()!;
  // kubeadm reads a node's address from the pod of its API server.
  const annotation = 'kubeadm.kubernetes.io/kube-apiserver.advertise-address.endpoint';
  await FIRST.run(`kubectl -n kube-system run kube-apiserver-${leaving.name} --image=none \
    --image-pull-policy=Never --labels=component=kube-apiserver,tier=control-plane \
    --annotations=${annotation}=${leaving.address}:6443 \
    --overrides='{"spec":{"nodeName":"${leaving.name}"}}'`);
  t.notMatch(await leaving.run('kubeadm reset phase remove-etcd-member 2>&1'), /Failed to remove/i);
  await leaving.run('rm /etc/kubernetes/manifests/*');
  t.strictSame(await voters(), ['node', 'node2']);
  hosts.push(await addHost(4));
  t.strictSame(await voters(), ['node', 'node2', 'node4']);
  await checkObjects();
});

t.test('the runbook moves them back to etcd', (t) => move(t, hosts, ETCD_TAG));
