/** The life of a control plane that kubeadm founds on kvorum. */

import t from 'tap';
import { attempt, eventually, run } from '../../support/kube-node/processes.ts';
import { PAUSE_IMAGE } from '../../support/kube-node/runtime.ts';
import {
  addHost,
  ETCD_TAG,
  FIRST,
  init,
  KVORUM_TAG,
  prepareMachine,
  untilMirrored,
} from '../../support/kubeadm/hosts.ts';
import { createObjects, etcdctl, recordTag } from '../../support/kubeadm/runbook.ts';

t.setTimeout(1_400_000);
await prepareMachine();
await init(KVORUM_TAG);

const NEXT_TAG = '99.0.0-kvorum.10.0.0';

const installed = () => run('grep image: /etc/kubernetes/manifests/etcd.yaml');

/** Runs kubeadm's upgrade of the static pods. @param image gets the tag first */
async function upgrade(tag: string, image?: string, timeout = '5m') {
  if (image) await run(`ctr --namespace k8s.io images tag ${image} localhost/etcd:${tag}`);
  await recordTag(tag);
  const config = {
    apiVersion: 'kubeadm.k8s.io/v1beta4',
    kind: 'UpgradeConfiguration',
    node: { patches: { directory: `${process.env.HOME}/patches` } },
    timeouts: { upgradeManifests: timeout },
  };
  await run('cat >/run/upgrade.json', JSON.stringify(config));
  return attempt('kubeadm upgrade node phase control-plane --config /run/upgrade.json');
}

t.test('renewed certificates are served without a restart', async (t) => {
  const checkObjects = await createObjects(t, 'before-renewal');
  const served = '{ openssl s_client 127.0.0.1:2379 || true; } | openssl x509 -noout -serial';
  const old = await run(served);
  await run('kubeadm certs renew all');
  await eventually('the new certificate', async () => (await run(served)) !== old);
  t.equal(await etcdctl(FIRST, 'put with renewed'), 'OK\n');
  await checkObjects();
});

t.test('kubeadm does not replace kvorum with etcd', async (t) => {
  t.match(await upgrade(ETCD_TAG), { isOk: true, output: /older than .* Skipping etcd upgrade/ });
  t.match(await installed(), KVORUM_TAG);
});

t.test('kubeadm upgrades to the next release, after it has copied the directory', async (t) => {
  const checkObjects = await createObjects(t, 'before-upgrade');
  const result = await upgrade(NEXT_TAG, `localhost/etcd:${KVORUM_TAG}`);
  t.match(result, { isOk: true, output: 'Component "etcd" upgraded successfully' });
  t.match(await installed(), NEXT_TAG);
  t.match(await run('find /etc/kubernetes/tmp'), 'member/kvorum/running');
  await checkObjects();
});

t.test('a failed upgrade is rolled back and loses nothing', async (t) => {
  const checkObjects = await createObjects(t, 'before-failure');
  const result = await upgrade('99.0.0-kvorum.11.0.0', PAUSE_IMAGE, '30s');
  t.match(result, { isOk: false, output: 'rolled the state back to pre-upgrade state' });
  t.match(await installed(), NEXT_TAG);
  await checkObjects();
  await recordTag(NEXT_TAG);
  await untilMirrored(FIRST);
});

t.test('a second node joins the sole member', async (t) => {
  const host = await addHost(2);
  t.equal(await etcdctl(host, 'get with'), 'with\nrenewed\n');
  t.match(await etcdctl(host, 'member list'), /started, node2, .* false$/m);
});
