/** containerd and the kubelet of an isolated test, at their default paths. */

import { mkdirSync, writeFileSync } from 'node:fs';
import { findProgram } from '../requirements.ts';
import { importFiles } from './images.ts';
import { NODE_ADDRESS } from './isolate.ts';
import { type Daemon, startDaemon, untilSucceeds } from './processes.ts';

/** The programs that this file needs, besides Debian's CNI plugins. busybox must be static. */
export const RUNTIME_PROGRAMS = ['containerd', 'ctr', 'runc', 'busybox', 'iptables', 'kubelet'];

/** The addresses of pods. */
export const POD_SUBNET = '10.98.0.0/24';

/** The sandbox image. It contains only /bin/busybox. */
export const PAUSE_IMAGE = 'localhost/pause:1';

/** The kubelet's settings. It neither reserves resources nor reacts to the machine's disk usage. */
export const KUBELET_CONFIGURATION = {
  apiVersion: 'kubelet.config.k8s.io/v1beta1',
  kind: 'KubeletConfiguration',
  staticPodPath: '/etc/kubernetes/manifests',
  authentication: { x509: { clientCAFile: '/etc/kubernetes/pki/ca.crt' } },
  authorization: { mode: 'AlwaysAllow' },
  clusterDNS: [NODE_ADDRESS],
  clusterDomain: 'cluster.local',
  cgroupDriver: 'cgroupfs',
  cgroupsPerQOS: false,
  enforceNodeAllocatable: [],
  evictionHard: { 'imagefs.available': '0%', 'nodefs.available': '0%' },
  imageGCHighThresholdPercent: 100,
  failSwapOn: false,
  oomScoreAdj: 0,
};

const CONTAINERD_CONFIGURATION = `version = 2
[plugins."io.containerd.grpc.v1.cri"]
  sandbox_image = "${PAUSE_IMAGE}"
  disable_apparmor = true
  restrict_oom_score_adj = true
  cni.bin_dir = "/usr/lib/cni"
`;

/** Starts containerd with a pod network and the sandbox image. */
export async function startContainerd(): Promise<Daemon> {
  const ipam = { type: 'host-local', subnet: POD_SUBNET };
  const plugins = [{ type: 'bridge', isDefaultGateway: true, hairpinMode: true, ipam }];
  const network = { cniVersion: '0.4.0', name: 'pods', plugins };
  mkdirSync('/etc/cni/net.d', { recursive: true });
  writeFileSync('/etc/cni/net.d/pods.conflist', JSON.stringify(network));
  writeFileSync('/run/containerd.toml', CONTAINERD_CONFIGURATION);
  const daemon = startDaemon('containerd', ['--config=/run/containerd.toml']);
  await untilSucceeds('ctr version');
  const files = { '/bin/busybox': findProgram('busybox')! };
  await importFiles(PAUSE_IMAGE, files, ['/bin/busybox', 'sleep', '1000d']);
  return daemon;
}

/** Starts the kubelet, which needs kubeadm's files. Static pods run without an API server. */
export function startKubelet(): Daemon {
  writeFileSync('/run/kubelet.json', JSON.stringify(KUBELET_CONFIGURATION));
  return startDaemon('kubelet', [
    '--config=/run/kubelet.json',
    '--kubeconfig=/etc/kubernetes/kubelet.conf',
    `--node-ip=${NODE_ADDRESS}`,
  ]);
}
