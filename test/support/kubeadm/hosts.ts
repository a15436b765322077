/**
 * Control plane nodes that kubeadm manages. The first is the isolated test itself. Each further one
 * has its own namespaces, containerd and kubelet, and runs only etcd's pod.
 */

import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import manifest from '../../../package.json' with { type: 'json' };
import * as plane from '../kube-node/control-plane.ts';
import { BINARY, importFiles, importLayout } from '../kube-node/images.ts';
import { isolate, NODE_ADDRESS, NODE_NAME } from '../kube-node/isolate.ts';
import { eventually, run, startDaemon, untilSucceeds } from '../kube-node/processes.ts';
import { RUNTIME_PROGRAMS, startContainerd, startKubelet } from '../kube-node/runtime.ts';
import { findProgram, skipFileWithout } from '../requirements.ts';
import { ROOT } from '../runner/suites.ts';

/** A node, and how to run a script on it. */
export type Host = {
  readonly name: string;
  readonly address: string;
  readonly run: (script: string) => Promise<string>;
};

/** The node with the API server. */
export const FIRST: Host = { name: NODE_NAME, address: NODE_ADDRESS, run };

/** The tag of kvorum's image. */
export const KVORUM_TAG = `99.0.0-kvorum.${manifest.version}`;

/** The tag of the machine's etcd. Below 3.6, kubeadm passes the flags of etcd 3.4 and 3.5. */
export const ETCD_TAG = '3.5.0-0';

/** etcd 3.4 has neither /livez nor /readyz, and a busy machine must not fail a probe. */
const PROBES = Object.fromEntries(
  ['startupProbe', 'livenessProbe'].map((name) => [name, { failureThreshold: 1000 }]),
);

/** Isolates the test file, and gives its containerd the images of kvorum and etcd. */
export async function prepareMachine(): Promise<void> {
  skipFileWithout(...RUNTIME_PROGRAMS, ...plane.CONTROL_PLANE_PROGRAMS, 'etcd', 'etcdctl');
  const build = `'${process.execPath}' '${ROOT}/scripts/image.ts' --fast --kubeadm`;
  const home = await isolate((directory) => run(`${build} ${directory}/image '${BINARY}'`));
  await run(`mkdir ~/bin ~/patches; ln -s '${BINARY}' ~/bin/kvorum`);
  process.env.PATH = `${home}/bin:${process.env.PATH}`;
  // Without a cgroup for all pods, the default request would let every kubectl starve etcd.
  const resources = { requests: { cpu: '1' } };
  const patch = { spec: { containers: [{ name: 'etcd', resources, ...PROBES }] } };
  writeFileSync(join(home, 'patches/etcd.json'), JSON.stringify(patch));
  await startContainerd();
  await importLayout(join(home, 'image-kubeadm'), `localhost/etcd:${KVORUM_TAG}`);
  await importProgram('etcd', `localhost/etcd:${ETCD_TAG}`);
}

async function importProgram(name: string, image: string): Promise<void> {
  const path = findProgram(name)!;
  // ldd omits the loader of a program that needs no library, but the shell has the same one.
  const libraries = (await run(`ldd /bin/sh; ldd '${path}' || true`)).match(/\/\S+/g)!;
  const files = Object.fromEntries(libraries.map((library) => [library, library]));
  await importFiles(image, { ...files, [`/usr/local/bin/${name}`]: path });
}

/** Runs `kubeadm init` on the first node. All components are static pods. */
export async function init(imageTag: string): Promise<void> {
  await plane.writeKubeadmConfig({ imageRepository: 'localhost', imageTag });
  const [own, cluster] = readFileSync(plane.KUBEADM_CONFIG, 'utf8')
    .split('---')
    .map((text) => JSON.parse(text));
  own.patches = { directory: `${process.env.HOME}/patches` };
  Object.assign(cluster, { imageRepository: 'localhost', controlPlaneEndpoint: NODE_ADDRESS });
  writeFileSync(plane.KUBEADM_CONFIG, `${JSON.stringify(own)}\n---\n${JSON.stringify(cluster)}`);
  for (const name of ['kube-apiserver', 'kube-controller-manager', 'kube-scheduler']) {
    await importProgram(name, `localhost/${name}:${cluster.kubernetesVersion}`);
  }
  await Promise.all([
    run(`kubeadm init --config ${plane.KUBEADM_CONFIG} --skip-phases preflight,addon`),
    // There is no systemd to start the kubelet.
    eventually('kubelet-start', () => existsSync('/var/lib/kubelet/config.yaml')).then(
      startKubelet,
    ),
  ]);
  await untilMirrored(FIRST);
}

/** Waits for a node's etcd pod to appear in the API, where kubeadm looks for the members. */
export async function untilMirrored(host: Host): Promise<void> {
  const image = (
    await host.run("sed -n 's/.*image: //p' /etc/kubernetes/manifests/etcd.yaml")
  ).trim();
  const get = `kubectl -n kube-system get pod etcd-${host.name} -o jsonpath={.spec..image}`;
  await eventually(`the pod of ${host.name}`, async () => (await run(get)) === image);
}

/** Creates node 2 or a later one, and runs the phases of `kubeadm join` that concern etcd. */
export async function addHost(number: number): Promise<Host> {
  const host = await createHost(number);
  const config = {
    apiVersion: 'kubeadm.k8s.io/v1beta4',
    kind: 'JoinConfiguration',
    discovery: { file: { kubeConfigPath: process.env.KUBECONFIG } },
    controlPlane: { localAPIEndpoint: { advertiseAddress: host.address } },
    patches: { directory: `${process.env.HOME}/patches` },
  };
  await host.run(`
    echo '${JSON.stringify(config)}' >/run/join.json
    kubeadm join phase control-plane-prepare certs --config /run/join.json
    kubeadm join phase etcd-join --config /run/join.json
    touch /etc/kubernetes/manifests/kube-{apiserver,controller-manager,scheduler}.yaml`);
  await untilMirrored(host);
  return host;
}

async function createHost(number: number): Promise<Host> {
  const name = `${NODE_NAME}${number}`;
  const address = NODE_ADDRESS.replace(/1$/, `${number}`);
  const ctr = 'ctr --namespace k8s.io images';
  await run(`
    ${ctr} export ~/images.tar $(${ctr} list -q | grep -E '/(etcd|pause):')
    kubeadm kubeconfig user --client-name system:node:${name} --org system:nodes >~/kubelet.conf
    tar -cf ~/shared.tar /run/{containerd.toml,kubelet.json} /var/lib/kubelet/*.yaml \
      /etc/kubernetes/{*admin.conf,pki/{ca,sa,front-proxy-ca,etcd/ca}.*}`);
  const hold = `echo $$ >/run/${name}.pid; exec sleep infinity`;
  startDaemon(name, ['--net', '--mount', '--uts', 'sh', '-c', hold], 'unshare');
  const pid = await eventually(name, () => readFileSync(`/run/${name}.pid`, 'utf8').trim());
  const enter = ['--target', pid, '--net', '--mount', '--uts'];
  const there = (script: string) =>
    run(`nsenter ${enter.join(' ')} bash -e -o pipefail -c "$(cat)"`, script);
  await run(`ip link add ${name} up master node type veth peer name eth0 netns ${pid}`);
  await there(`
    hostname ${name}
    ip link set lo up; ip link set eth0 up
    ip address add ${address}/24 dev eth0; ip route add default dev eth0
    for path in /run /var/lib /var/log /etc/kubernetes; do mount -t tmpfs tmpfs $path; done
    mount --make-rshared /
    tar -xf ~/shared.tar -C /; mkdir /etc/kubernetes/manifests; mv ~/kubelet.conf /etc/kubernetes`);
  startDaemon(name, [...enter, 'containerd', '--config=/run/containerd.toml'], 'nsenter');
  await eventually(`containerd of ${name}`, () => there('ctr version'));
  await there(`${ctr} import ~/images.tar`);
  const flags = ['--config=/run/kubelet.json', '--kubeconfig=/etc/kubernetes/kubelet.conf'];
  startDaemon(name, [...enter, 'kubelet', ...flags], 'nsenter');
  await untilSucceeds(`kubectl get node ${name}`);
  return { name, address, run: there };
}
