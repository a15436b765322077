/**
 * kubeadm's files and a control plane, for an isolated test. etcd is kubeadm's static pod. The
 * other components have no images here, so they run as processes, with kubeadm's flags.
 */

import { readFileSync, writeFileSync } from 'node:fs';
import { parse } from 'yaml';
import { NODE_ADDRESS, NODE_NAME } from './isolate.ts';
import { type Daemon, eventually, run, startDaemon, untilSucceeds } from './processes.ts';
import { POD_SUBNET } from './runtime.ts';

/** The programs that this file needs. */
export const CONTROL_PLANE_PROGRAMS = [
  ...['kubeadm', 'kubectl', 'kube-apiserver', 'kube-controller-manager', 'kube-scheduler'],
  ...['kube-proxy', 'coredns'],
];

/** The file for kubeadm's `--config`. */
export const KUBEADM_CONFIG = '/run/kubeadm.yaml';

const KUBECONFIG = '/etc/kubernetes/super-admin.conf';

/** kubeadm's `etcd.local`. The image is `IMAGE_REPOSITORY/etcd:IMAGE_TAG`. */
export type LocalEtcd = {
  readonly imageRepository: string;
  readonly imageTag: string;
  readonly dataDir?: string;
  readonly extraArgs?: readonly { readonly name: string; readonly value: string }[];
};

/** The times are those of kubeadm's Corefile, so a pod's old address stays cached. */
const COREFILE = `cluster.local {
  bind ${NODE_ADDRESS}
  cache 30
  kubernetes {
    kubeconfig ${KUBECONFIG}
    ttl 30
  }
}
`;

/**
 * The scheduler can miss that a pod's claim has been bound (Kubernetes' issue 93552). By default,
 * it tries such a pod again only after five minutes, when Helm has given up.
 */
const RETRY_PODS = '--pod-max-in-unschedulable-pods-duration=5s';

/** Writes KUBEADM_CONFIG, and points kubectl and Helm at the cluster. */
export async function writeKubeadmConfig(etcd: LocalEtcd): Promise<void> {
  const apiVersion = 'kubeadm.k8s.io/v1beta4';
  const init = {
    kind: 'InitConfiguration',
    localAPIEndpoint: { advertiseAddress: NODE_ADDRESS },
    nodeRegistration: { name: NODE_NAME },
  };
  const cluster = {
    kind: 'ClusterConfiguration',
    kubernetesVersion: /v[\d.]+/.exec(await run('kubeadm version -o short'))![0],
    // RSA keys take seconds to generate.
    encryptionAlgorithm: 'ECDSA-P256',
    networking: { serviceSubnet: '10.96.0.0/16' },
    etcd: { local: etcd },
  };
  const documents = [init, cluster].map((each) => JSON.stringify({ apiVersion, ...each }));
  writeFileSync(KUBEADM_CONFIG, documents.join('\n---\n'));
  process.env.KUBECONFIG = KUBECONFIG;
}

/** Has kubeadm write the certificates, the kubeconfig files and the manifests. */
export async function writeKubeadmFiles(etcd: LocalEtcd): Promise<void> {
  await writeKubeadmConfig(etcd);
  for (const phase of ['certs all', 'kubeconfig all', 'etcd local', 'control-plane all']) {
    await run(`kubeadm init phase ${phase} --config ${KUBEADM_CONFIG}`);
  }
  await run('mv /etc/kubernetes/manifests/kube-*.yaml /run');
}

/** Waits for etcd, then starts the API server and waits until it is ready. It can be repeated. */
export async function startApiServer(): Promise<Daemon> {
  await eventually('etcd', async () => (await fetch('http://127.0.0.1:2381/health')).ok);
  const daemon = startComponent('kube-apiserver');
  await untilSucceeds('kubectl get --raw /readyz');
  return daemon;
}

/** Starts the controllers and the scheduler, and waits until pods can be created. */
export async function startControllers(): Promise<Daemon[]> {
  // Without leader election, they survive a stop of the API server.
  const flags = ['--leader-elect=false', '--secure-port=0', `--kubeconfig=${KUBECONFIG}`];
  const daemons = [
    startComponent('kube-controller-manager', ...flags, '--use-service-account-credentials=false'),
    startComponent('kube-scheduler', ...flags, RETRY_PODS),
  ];
  await untilSucceeds(`kubectl wait node/${NODE_NAME} --for=condition=Ready`);
  await untilSucceeds('kubectl get serviceaccount default');
  return daemons;
}

/** Starts kube-proxy and CoreDNS. The test itself can then use the full names of Services. */
export function startServiceNetwork(): Daemon[] {
  writeFileSync('/run/Corefile', COREFILE);
  const proxy = startDaemon('kube-proxy', [
    `--kubeconfig=${KUBECONFIG}`,
    `--cluster-cidr=${POD_SUBNET}`,
    // The size of the connection table is a setting of the whole machine.
    '--conntrack-max-per-core=0',
    '--oom-score-adj=0',
  ]);
  return [proxy, startDaemon('coredns', ['-conf', '/run/Corefile'])];
}

function startComponent(name: string, ...flags: readonly string[]): Daemon {
  const { command } = parse(readFileSync(`/run/${name}.yaml`, 'utf8')).spec.containers[0];
  return startDaemon(name, [...command.slice(1), ...flags]);
}
