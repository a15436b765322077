/**
 * Writes the multi-architecture container image `kvorum:VERSION` as an OCI image layout (OCI Image
 * Format 1.1). It needs no container engine, no base image and no root.
 *
 *   node scripts/image.ts [--fast] [--kubeadm] DIRECTORY BINARY...
 *
 * Each binary becomes the image of its architecture. `--fast` turns compression off.
 * `--kubeadm` also writes DIRECTORY-kubeadm, with the same layers as kubeadm's `etcd` image.
 */

import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { gzipSync } from 'node:zlib';
import manifest from '../package.json' with { type: 'json' };
import { CA_BUNDLE, DATA_DIRECTORY, downloadPackages, USER_ID, writeBase } from './image-base.ts';
import { INSTALLED_ADDONS } from './package/addon.ts';
import {
  ARCHITECTURES,
  type Architecture,
  addonsFor,
  architectureOf,
} from './package/architectures.ts';
import { strip } from './package/strip.ts';

/** A reference to a blob. */
type Descriptor = { readonly mediaType: string; readonly digest: string; readonly size: number };

/** A layer's blob, and the digest of its archive before compression. */
type Layer = { readonly blob: Descriptor; readonly diffId: string };

/** The layers of one architecture. */
type Built = { readonly architecture: Architecture; readonly layers: readonly Layer[] };

const MEDIA = 'application/vnd.oci.image';
const PROGRAM = '/usr/local/bin/kvorum';
const LINKS = ['etcd', 'etcdctl', 'etcdutl'];
const ARCHIVE_BYTES_MAX = 1024 ** 3;

const ANNOTATIONS = {
  'org.opencontainers.image.title': manifest.name,
  'org.opencontainers.image.description': manifest.description,
  'org.opencontainers.image.version': manifest.version,
  'org.opencontainers.image.licenses': manifest.license,
};

const ENVIRONMENT = [
  `PATH=${dirname(PROGRAM)}`,
  // kvorum's clients trust the first bundle, and Node's HTTPS, which S3 uses, the second.
  `SSL_CERT_FILE=${CA_BUNDLE}`,
  `NODE_EXTRA_CA_CERTS=${CA_BUNDLE}`,
];

const CONFIG = {
  // The ids are numeric so that Kubernetes can verify runAsNonRoot.
  User: `${USER_ID}:${USER_ID}`,
  Entrypoint: [PROGRAM],
  Cmd: ['serve', '--listen', '0.0.0.0:7001'],
  Env: [...ENVIRONMENT, `KVORUM_DATA_DIR=${DATA_DIRECTORY}`],
  WorkingDir: DATA_DIRECTORY,
  Volumes: { [DATA_DIRECTORY]: {} },
  ExposedPorts: { '2379/tcp': {}, '7001/tcp': {} },
  Labels: ANNOTATIONS,
};

/**
 * kubeadm reads the tag as etcd's version, and never installs a lower one. This tag is above every
 * etcd, so an upgrade neither skips kvorum nor replaces it with an etcd that cannot read its data.
 */
const KUBEADM_NAME = `etcd:99.0.0-kvorum.${manifest.version}`;

const KUBEADM_CONFIG = {
  // kubeadm's data directory and keys belong to root.
  User: '0:0',
  Cmd: [join(dirname(PROGRAM), 'etcd')],
  Env: [...ENVIRONMENT, 'ETCD_REGULAR_FILES_ONLY=true'],
  ExposedPorts: { '2379/tcp': {}, '2380/tcp': {} },
  Labels: ANNOTATIONS,
};

const { values, positionals } = parseArgs({
  options: { fast: { type: 'boolean' }, kubeadm: { type: 'boolean' } },
  allowPositionals: true,
});
const [output = '', ...binaries] = positionals;

main();

function main(): void {
  if (binaries.length === 0)
    throw new Error('usage: image.ts [--fast] [--kubeadm] DIRECTORY BINARY...');
  const architectures = binaries.map((binary) => {
    const architecture = architectureOf(binary);
    if (architecture !== undefined) return architecture;
    throw new Error(`${binary} is not a Linux x64 or arm64 executable: build it with "make"`);
  });
  process.umask(0o022);
  using scratch = fs.mkdtempDisposableSync(join(tmpdir(), 'kvorum-image-'));
  downloadPackages(scratch.path);
  clearLayout(output);
  const built = binaries.map((binary, slot) =>
    writeLayers(binary, architectures[slot]!, scratch.path),
  );
  if (values.kubeadm) {
    const second = `${resolve(output)}-kubeadm`;
    clearLayout(second);
    fs.cpSync(join(output, 'blobs'), join(second, 'blobs'), { recursive: true });
    writeIndex(second, KUBEADM_NAME, KUBEADM_CONFIG, built);
  }
  writeIndex(output, `${manifest.name}:${manifest.version}`, CONFIG, built);
}

function clearLayout(layout: string): void {
  for (const name of ['index.json', 'blobs']) {
    fs.rmSync(join(layout, name), { recursive: true, force: true });
  }
  fs.mkdirSync(join(layout, 'blobs/sha256'), { recursive: true });
}

/** Writes the index of all architectures, and the layout's own index, which names it. */
function writeIndex(layout: string, name: string, settings: object, built: readonly Built[]): void {
  const manifests = built.map((each) => writeImage(layout, settings, each));
  const header = { schemaVersion: 2, mediaType: `${MEDIA}.index.v1+json` };
  const index = writeJson(layout, header.mediaType, {
    ...header,
    manifests,
    annotations: ANNOTATIONS,
  });
  const named = { ...index, annotations: { 'org.opencontainers.image.ref.name': name } };
  fs.writeFileSync(join(layout, 'oci-layout'), JSON.stringify({ imageLayoutVersion: '1.0.0' }));
  fs.writeFileSync(join(layout, 'index.json'), JSON.stringify({ ...header, manifests: [named] }));
  process.stdout.write(`${layout}: ${name} ${index.digest}\n`);
}

function writeLayers(binary: string, architecture: Architecture, scratch: string): Built {
  const layer = (ownerId: number, fill: (root: string) => void, paths?: string[]): Layer => {
    const root = fs.mkdtempSync(join(scratch, 'layer-'));
    fill(root);
    return writeLayer(root, ownerId, paths ?? fs.readdirSync(root).sort());
  };
  const layers = [
    layer(0, (root) => writeBase(root, architecture, scratch)),
    layer(USER_ID, writeDataDirectory, [DATA_DIRECTORY.slice(1)]),
    layer(0, (root) => writeProgram(root, binary, architecture)),
  ];
  return { architecture, layers };
}

/** Writes the image of one architecture. Returns its entry for the index. */
function writeImage(
  layout: string,
  settings: object,
  { architecture, layers }: Built,
): Descriptor & { readonly platform: object } {
  const platform = { architecture: ARCHITECTURES[architecture].debian, os: 'linux' };
  const config = writeJson(layout, `${MEDIA}.config.v1+json`, {
    created: new Date().toISOString(),
    ...platform,
    config: settings,
    rootfs: { type: 'layers', diff_ids: layers.map(({ diffId }) => diffId) },
  });
  const mediaType = `${MEDIA}.manifest.v1+json`;
  const image = { schemaVersion: 2, mediaType, config, layers: layers.map(({ blob }) => blob) };
  return { ...writeJson(layout, mediaType, image), platform };
}

function writeDataDirectory(root: string): void {
  fs.mkdirSync(join(root, DATA_DIRECTORY), { recursive: true, mode: 0o700 });
}

/** Writes the binary, its links, its SBOM, and its addons for a root without a writable /tmp. */
function writeProgram(root: string, binary: string, architecture: Architecture): void {
  const place = (path: string): string => {
    fs.mkdirSync(dirname(join(root, path)), { recursive: true });
    return join(root, path);
  };
  const copy = (from: string | URL, to: string, mode = 0o644): void =>
    fs.writeFileSync(place(to), fs.readFileSync(from), { mode });
  copy(binary, PROGRAM, 0o755);
  for (const name of LINKS) fs.symlinkSync('kvorum', place(join(dirname(PROGRAM), name)));
  copy(`${binary}.cdx.json`, '/usr/local/share/doc/kvorum/sbom.cdx.json');
  copy(`${binary}.notices.txt`, '/usr/local/share/doc/kvorum/notices.txt');
  copy(new URL('../LICENSE', import.meta.url), '/usr/local/share/doc/kvorum/LICENSE');
  for (const [asset, { path }] of Object.entries(addonsFor(architecture))) {
    fs.writeFileSync(place(join(INSTALLED_ADDONS, asset)), strip(fs.readFileSync(path)));
  }
}

/** Archives `paths` below `root`. Equal files give an equal layer, which a registry stores once. */
function writeLayer(root: string, ownerId: number, paths: readonly string[]): Layer {
  const owner = [`--owner=${ownerId}`, `--group=${ownerId}`, '--numeric-owner'];
  const args = ['--create', '--file=-', '--format=ustar', '--sort=name', '--mtime=@0', ...owner];
  const archive = execFileSync('tar', [...args, ...paths], {
    cwd: root,
    maxBuffer: ARCHIVE_BYTES_MAX,
  });
  const compressed = gzipSync(archive, { level: values.fast ? 0 : 6, chunkSize: 1024 ** 2 });
  return {
    blob: writeBlob(output, `${MEDIA}.layer.v1.tar+gzip`, compressed),
    diffId: digestOf(archive),
  };
}

function writeJson(layout: string, mediaType: string, value: object): Descriptor {
  return writeBlob(layout, mediaType, Buffer.from(JSON.stringify(value)));
}

function writeBlob(layout: string, mediaType: string, bytes: Buffer): Descriptor {
  const digest = digestOf(bytes);
  fs.writeFileSync(join(layout, 'blobs', digest.replace(':', '/')), bytes);
  return { mediaType, digest, size: bytes.length };
}

function digestOf(bytes: Buffer): string {
  return `sha256:${createHash('sha256').update(bytes).digest('hex')}`;
}
