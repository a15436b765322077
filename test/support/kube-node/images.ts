/** Builds container images, and imports them into the node's containerd. */

import { createHash } from 'node:crypto';
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { ROOT } from '../runner/suites.ts';
import { run } from './processes.ts';

const CTR_IMAGES = 'ctr --namespace k8s.io images';

/** The binary that `make` builds. */
export const BINARY = process.env.TEST_BINARY ?? join(ROOT, 'target/kvorum');

/** Writes kvorum's image as an OCI layout. It downloads packages, so call it before isolation. */
export async function buildImage(layout: string, binary = BINARY, project = ROOT): Promise<void> {
  await run(`'${process.execPath}' '${project}/scripts/image.ts' --fast '${layout}' '${binary}'`);
}

/** Imports the first image of an OCI layout under full names, such as `localhost/kvorum:1`. */
export async function importLayout(layout: string, ...names: readonly string[]): Promise<void> {
  const index = JSON.parse(fs.readFileSync(join(layout, 'index.json'), 'utf8'));
  const manifests = names.map((name) => ({
    ...index.manifests[0],
    annotations: { 'io.containerd.image.name': name },
  }));
  const renamed = fs.mkdtempSync(join(tmpdir(), 'index-'));
  fs.writeFileSync(join(renamed, 'index.json'), JSON.stringify({ ...index, manifests }));
  const paths = `-C '${layout}' oci-layout blobs -C '${renamed}' index.json`;
  await run(`tar -c ${paths} | ${CTR_IMAGES} import -`);
}

/**
 * Imports an image that consists of files of this machine, and runs as root.
 *
 * @param files the source of each file, by its path in the image
 */
export async function importFiles(
  name: string,
  files: Readonly<Record<string, string>>,
  entrypoint: readonly string[] = [],
): Promise<void> {
  const directory = fs.mkdtempSync(join(tmpdir(), 'image-'));
  for (const [path, source] of Object.entries(files)) {
    fs.mkdirSync(dirname(join(directory, 'root', path)), { recursive: true });
    fs.copyFileSync(source, join(directory, 'root', path));
  }
  await run(`cd '${directory}'; tar -cf layer.tar -C root .; rm -r root`);
  const hash = createHash('sha256').update(fs.readFileSync(join(directory, 'layer.tar')));
  const config = {
    architecture: process.arch === 'x64' ? 'amd64' : process.arch,
    os: 'linux',
    config: { Entrypoint: entrypoint, Env: ['PATH=/usr/local/bin:/usr/bin:/bin'] },
    rootfs: { type: 'layers', diff_ids: [`sha256:${hash.digest('hex')}`] },
  };
  const manifest = [{ Config: 'config.json', RepoTags: [name], Layers: ['layer.tar'] }];
  fs.writeFileSync(join(directory, 'config.json'), JSON.stringify(config));
  fs.writeFileSync(join(directory, 'manifest.json'), JSON.stringify(manifest));
  await run(`cd '${directory}'; tar -c * | ${CTR_IMAGES} import -`);
  fs.rmSync(directory, { recursive: true });
}
