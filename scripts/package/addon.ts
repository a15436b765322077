/**
 * Loads the native addons in the packaged binary. The bundle uses this module instead of the code
 * that searches node_modules for them (see scripts/package/main.ts).
 *
 * The dynamic loader only accepts files, so an addon is copied from the binary to a new private
 * directory, loaded, and deleted immediately. This leaves nothing behind, shares nothing with other
 * processes and needs no home directory. It takes about 5 ms.
 *
 * The container image has no writable directory for that, and installs the addons as files instead.
 * Such a file is used only if it is identical to the binary's own addon.
 *
 * Threads that the loading thread starts later load the same copy by its path, which the dynamic
 * loader still recognises after the file is deleted. A process must contain only one instance of
 * LMDB, because threads that open the same store share LMDB's state for it.
 */

import { mkdtempDisposableSync, readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { getRawAsset } from 'node:sea';
import { getEnvironmentData, setEnvironmentData } from 'node:worker_threads';

/** Directories for the copy, in order of preference. Any of them may be read-only or noexec. */
const DIRECTORIES = [tmpdir(), '/dev/shm', '/var/tmp', '.'];

/** The directory of the installed addons. */
export const INSTALLED_ADDONS = '/usr/local/lib/kvorum';

export default function loadLmdb(): unknown {
  return loadAddon('lmdb');
}

/** Loads the asset NAME.node. A thread passes the copy's path to its child threads. */
export function loadAddon(name: string): unknown {
  const loaded = getEnvironmentData(`kvorum: ${name} addon`);
  if (typeof loaded === 'string') return loadFile(loaded);
  const bytes = Buffer.from(getRawAsset(`${name}.node`));
  const installed = join(INSTALLED_ADDONS, `${name}.node`);
  if (hasContents(installed, bytes)) return loadShared(name, installed);
  const failures: unknown[] = [];
  for (const directory of DIRECTORIES) {
    try {
      return loadFrom(directory, name, bytes);
    } catch (failure) {
      failures.push(failure);
    }
  }
  const reason = `${name} cannot be loaded from ${DIRECTORIES.join(', ')}: set TMPDIR`;
  const remedy = 'to a directory that is writable and not mounted noexec';
  throw new AggregateError(failures, `${reason} ${remedy}`);
}

function loadFrom(parent: string, name: string, bytes: Buffer): unknown {
  using directory = mkdtempDisposableSync(join(parent, 'kvorum-'));
  const file = join(directory.path, `${name}.node`);
  writeFileSync(file, bytes);
  return loadShared(name, file);
}

function hasContents(file: string, bytes: Buffer): boolean {
  try {
    return readFileSync(file).equals(bytes);
  } catch {
    return false;
  }
}

/** Loads an addon, and makes the threads that this one starts load the same file. */
function loadShared(name: string, file: string): unknown {
  const addon = loadFile(file);
  setEnvironmentData(`kvorum: ${name} addon`, file);
  return addon;
}

function loadFile(file: string): unknown {
  const addon = { exports: {} };
  process.dlopen(addon, file);
  return addon.exports;
}
