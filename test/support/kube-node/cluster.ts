/** Puts the parts of this folder together: a one-node Kubernetes whose datastore is kvorum. */

import { CGROUP_ROOT, raiseCpuWeight } from './cgroups.ts';
import * as plane from './control-plane.ts';
import { importLayout } from './images.ts';
import { run } from './processes.ts';
import { RUNTIME_PROGRAMS, startContainerd, startKubelet } from './runtime.ts';

/** The programs that startKubernetes needs. */
export const KUBERNETES_PROGRAMS = [...RUNTIME_PROGRAMS, ...plane.CONTROL_PLANE_PROGRAMS];

/**
 * Starts everything. Call it after `isolate`.
 *
 * @param layout kvorum's image, from `buildImage`
 * @param names under which pods can use that image
 */
export async function startKubernetes(layout: string, ...names: readonly string[]): Promise<void> {
  await startContainerd();
  await Promise.all([
    importLayout(layout, 'localhost/etcd:3.6.13', ...names),
    plane.writeKubeadmFiles({ imageRepository: 'localhost', imageTag: '3.6.13' }),
  ]);
  // This image does not run as root.
  await run('chown -R 65532 /var/lib/etcd /etc/kubernetes/pki/etcd');
  startKubelet();
  await plane.startApiServer();
  // kubectl and Helm can wait, but the members in the pods have timeouts.
  for (const path of ['k8s.io', 'cpu/k8s.io']) raiseCpuWeight(`${CGROUP_ROOT}/${path}`);
  plane.startServiceNetwork();
  await plane.startControllers();
}
