/**
 * Runs kvorum as a container runtime would: as the first process of a PID namespace, in a root file
 * system that has no shell and that its user cannot write to, with volumes mounted into it.
 */

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { chmodSync, cpSync, existsSync, mkdirSync, statSync, writeFileSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import type { Cleanup } from '../chaos/cleanup.ts';
import { COMMAND } from '../program.ts';

const PROJECT = resolve(import.meta.dirname, '../..');

/** A file or directory of the host, and its path in the container. */
export type Mount = { readonly source: string; readonly path: string };

/** What a container runs. */
export type ContainerOptions = {
  /** An empty directory for its root file system. */
  readonly root: string;
  /** The command prefix that enters its network namespace. */
  readonly enter: readonly string[];
  /** `UID:GID`. */
  readonly user: string;
  readonly mounts: readonly Mount[];
  readonly environment: Readonly<Record<string, string>>;
  readonly args: readonly string[];
};

/** A running container. */
export type Container = {
  /** Returns its stdout and stderr so far. */
  readonly output: () => string;
  /** Resolves with the exit code. */
  readonly exited: Promise<number>;
  readonly signal: (signal: NodeJS.Signals) => Promise<void>;
};

/** Returns the mounts that stand in for the image: the program, and the libraries that it needs. */
export function createImage(directory: string): Mount[] {
  const [executable, script] = COMMAND;
  const resolver = join(directory, 'nsswitch.conf');
  writeFileSync(resolver, 'hosts: files\n');
  const shared = ['/lib', '/lib64', '/usr/lib', '/dev/null', ...(script ? [PROJECT] : [])];
  const mounts = [
    ...shared.filter(existsSync).map((path) => ({ source: path, path })),
    { source: resolver, path: '/etc/nsswitch.conf' },
    { source: executable, path: '/usr/local/bin/kvorum' },
  ];
  if (script === undefined || script.endsWith('.ts')) return mounts;
  // Only its owner can read the runner's bundle.
  const copy = join(directory, 'program');
  cpSync(dirname(script), copy, { recursive: true });
  chmodSync(copy, 0o755);
  return [...mounts, { source: copy, path: dirname(script) }];
}

/** Starts a container. It is killed when the cleanup runs. */
export function startContainer(options: ContainerOptions, cleanup: Cleanup): Container {
  const { root, enter, user, mounts, environment, args } = options;
  mkdirSync(join(root, 'proc'), { recursive: true });
  const binds = mounts.map(({ source, path }) => {
    const target = join(root, path);
    const isDirectory = statSync(source).isDirectory();
    // A mount point below another mount must be created after that one is mounted.
    const create = isDirectory ? `mkdir -p '${target}'` : `: >'${target}'`;
    if (!isDirectory) mkdirSync(dirname(target), { recursive: true });
    return `${create}; mount --bind '${source}' '${target}'`;
  });
  // Until it is mounted again, /proc shows the host's process ids.
  const script = [
    'read pid rest </proc/self/stat; echo $pid >&3; exec 3>&-',
    ...binds,
    `mount -t proc proc '${root}/proc'`,
    `exec chroot --userspec=${user} --groups= '${root}' /usr/local/bin/kvorum "$@"`,
  ].join('\n');
  const unshare = ['unshare', '--mount', '--pid', '--fork', 'sh', '-ec', script, 'sh'];
  const [file = '', ...words] = [...enter, ...unshare, ...COMMAND.slice(1), ...args];
  const env = { PATH: process.env.PATH, ...environment };
  const child = spawn(file, words, { env, stdio: ['ignore', 'pipe', 'pipe', 'pipe'] });
  let output = '';
  let pid: number | undefined;
  for (const stream of [child.stdout!, child.stderr!]) {
    stream.on('data', (chunk: Buffer) => {
      output += chunk;
    });
  }
  const started = once(child.stdio[3]!, 'data').then(([line]) => {
    pid = Number(line);
  });
  const kill = (signal: NodeJS.Signals): void => {
    try {
      if (pid !== undefined && child.exitCode === null) process.kill(pid, signal);
    } catch {
      // It has just exited.
    }
  };
  const release = cleanup.add(() => kill('SIGKILL'));
  const exited = once(child, 'close').then(([code]) => {
    pid = undefined;
    release();
    return code ?? -1;
  });
  const signal: Container['signal'] = (name) =>
    Promise.race([started, exited]).then(() => kill(name));
  return { output: () => output, exited, signal };
}
