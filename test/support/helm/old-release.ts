/** Builds and installs the image and the chart of an earlier release, on the node of stage.ts. */

import { join, resolve } from 'node:path';
import type { Test } from 'tap';
import { buildImage, importLayout } from '../kube-node/images.ts';
import { run } from '../kube-node/processes.ts';
import { PREVIOUS, RELEASES, type ReleaseName } from '../released/releases.ts';
import { ROOT } from '../upgrade/releases.ts';
import { expectMembers, startWriter, THREE, unsetWhenFull } from './release.ts';
import { REPOSITORY } from './stage.ts';

/** Prints the release that pod 0 runs. */
export const VERSION = 'kubectl exec kvorum-0 -- kvorum version';

/** Builds a release with its own Makefile. */
export async function buildRelease(directory: string, release: ReleaseName): Promise<void> {
  const old = join(directory, 'old');
  const archive = `git -C '${ROOT}' archive --prefix=old/ ${RELEASES[release].commit}`;
  await run(`${archive} | tar -x -C '${directory}'; make -C '${old}'`);
  await buildImage(join(old, 'image'), join(old, 'target/kvorum'), old);
}

/** Installs the release that was built, and starts the writer. */
export async function installRelease(t: Test, release: ReleaseName): Promise<void> {
  await importLayout(resolve('old/image'), `${REPOSITORY}:${release}.0`);
  await unsetWhenFull();
  await run('helm install kvorum old/packaging/helm/kvorum --values values.yaml --wait');
  // The library rejects a member that is older than the previous release.
  await startWriter(release === PREVIOUS ? undefined : ['http']);
  await expectMembers(t, THREE);
  t.match(await run(VERSION), `${release}.0`);
}
