/**
 * Runs an OCI image without a container engine. skopeo selects an architecture and umoci unpacks
 * it. A command then runs in a chroot as the image's user, with its environment. The root is
 * read-only, and only /proc, /dev/null and the given mounts are added to it.
 */

import { execFile } from 'node:child_process';
import * as fs from 'node:fs';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { findProgram } from '../requirements.ts';

/** An unpacked image and its configuration. */
export type Image = {
  readonly root: string;
  readonly config: {
    readonly User: string;
    readonly Entrypoint: readonly string[];
    readonly Env: readonly string[];
    readonly WorkingDir: string;
  };
};

/** What a container adds to its image. */
export type Container = {
  readonly image: Image;
  /** Paths of the host, by their path in the container. */
  readonly mounts?: Readonly<Record<string, string>>;
  readonly environment?: Readonly<Record<string, string>>;
  /** A command that runs the container, such as one that sets a limit. */
  readonly enter?: readonly string[];
};

/** Arguments: the root, pairs of source and mount point, `--`, and the command. */
const MOUNT_SCRIPT = `
  root=$1; shift
  mount --bind "$root" "$root"
  mount -o remount,bind,ro "$root"
  while [ "$1" != -- ]; do mount --rbind "$1" "$root$2"; shift 2; done
  shift; exec "$@"`;

const runFile = promisify(execFile);

/** Unpacks one architecture of an image into `directory`. Both tools verify the digests. */
export async function unpack(layout: string, debian: string, directory: string): Promise<Image> {
  const single = `${directory}-layout:image`;
  await runFile('skopeo', ['copy', `--override-arch=${debian}`, `oci:${layout}`, `oci:${single}`]);
  await runFile('umoci', ['unpack', `--image=${single}`, directory]);
  const { stdout } = await runFile('skopeo', ['inspect', '--config', `oci:${single}`]);
  return { root: join(directory, 'rootfs'), config: JSON.parse(stdout).config };
}

/** Creates a volume as an engine does, with the owner and mode of its mount point in the image. */
export function createVolume({ root }: Image, target: string, path: string): string {
  const { uid, gid, mode } = fs.statSync(join(root, target));
  fs.mkdirSync(path);
  fs.chmodSync(path, mode);
  fs.chownSync(path, uid, gid);
  return path;
}

/** Runs a command in a container, and returns its output. Rejects if it fails. */
export async function exec(container: Container, ...command: readonly string[]): Promise<string> {
  const [file = '', ...args] = commandLine(container, command);
  return (await runFile(file, args)).stdout;
}

function commandLine(container: Container, command: readonly string[]): string[] {
  const { root, config } = container.image;
  const mounts = Object.entries({
    '/proc': '/proc',
    '/dev/null': '/dev/null',
    ...container.mounts,
  });
  for (const [target, source] of mounts) createMountPoint(join(root, target), source);
  const variables = Object.entries(container.environment ?? {}).map((pair) => pair.join('='));
  const [uid, gid] = config.User.split(':');
  return [
    ...(container.enter ?? []),
    ...['unshare', '--mount', 'sh', '-ec', MOUNT_SCRIPT, 'sh', root],
    ...mounts.flatMap(([target, source]) => [source, target]),
    ...['--', 'env', '-i', ...config.Env, ...variables],
    // Unlike chroot(8), unshare can set the working directory after it calls chroot(2).
    ...[findProgram('unshare')!, `--root=${root}`, `--wd=${config.WorkingDir}`],
    ...[`--setuid=${uid}`, `--setgid=${gid}`, '--', ...command],
  ];
}

function createMountPoint(path: string, source: string): void {
  if (fs.existsSync(path)) return;
  const isDirectory = fs.statSync(source).isDirectory();
  fs.mkdirSync(isDirectory ? path : dirname(path), { recursive: true });
  if (!isDirectory) fs.writeFileSync(path, '');
}
