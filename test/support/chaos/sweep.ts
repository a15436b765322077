/** Removes the leftovers of killed runs: namespaces and their processes, mounts and files. */

import { readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { unmount } from './freezable-disk.ts';
import type { Machine } from './machine.ts';
import { bridgeOf } from './namespaces.ts';
import { isAlive, run, succeeds } from './system.ts';

/** Matches the leftovers of a run, whose names include its process ID. */
const LEFT = /kvorum-chaos-(\d+)-/;

/** Finds and removes the leftovers of earlier runs. */
export function sweep({ hasNamespaces }: Machine): void {
  if (hasNamespaces) sweepNamespaces();
  for (const line of readFileSync('/proc/mounts', 'utf8').split('\n')) {
    const [, path = ''] = line.split(' ');
    const isFile = path.startsWith(tmpdir());
    if (isFile && abandonedBy(path) !== undefined) unmount(path);
  }
  for (const name of readdirSync(tmpdir())) {
    if (abandonedBy(name) === undefined) continue;
    rmSync(join(tmpdir(), name), { recursive: true, force: true });
  }
}

function sweepNamespaces(): void {
  for (const line of run('ip', ['netns', 'list']).split('\n')) {
    const [namespace = ''] = line.split(' ');
    const owner = abandonedBy(namespace);
    if (owner === undefined) continue;
    for (const pid of run('ip', ['netns', 'pids', namespace]).split('\n')) {
      if (pid !== '') process.kill(Number(pid), 'SIGKILL');
    }
    run('ip', ['netns', 'delete', namespace]);
    succeeds('ip', ['link', 'delete', bridgeOf(owner)]);
    console.log(`${namespace}, left by a run that was killed, is put away`);
  }
}

/** Returns the process ID in a leftover's name, unless there is none or it is still running. */
function abandonedBy(name: string): number | undefined {
  const [, pid] = LEFT.exec(name) ?? [];
  return pid === undefined || isAlive(Number(pid)) ? undefined : Number(pid);
}
