/**
 * Locks a directory for one process or thread without a native addon, since Node has no flock.
 *
 * The lock is a listening socket. The kernel closes it when the process exits for any reason, so a
 * stale lock cannot block a restart. Two sockets are used, because neither covers every case:
 * - An abstract socket named after the directory's device and inode. Binding it is atomic across
 *   processes and threads, but it is not visible from another network namespace (container).
 * - A socket file `lock` in the directory, visible to every container that shares it. If it refuses
 *   connections, it is stale and is replaced. Two namespaces that replace it at the same instant
 *   can both succeed. It is skipped on file systems that do not support sockets.
 *
 * The socket file is bound through /proc/self/fd, because a socket path is limited to 107 bytes.
 * Systems other than Linux use only the socket file.
 */

import { chmodSync, closeSync, constants, fstatSync, openSync, unlinkSync } from 'node:fs';
import { connect, createServer, type Server } from 'node:net';
import { join } from 'node:path';
import { FaultKind, NodeFault } from '../../../include/node.ts';
import { codeOf } from '../../base/errors.ts';

/** A lock that is held. */
export type DirectoryLock = {
  /** Releases the lock; resolves once the directory is free. */
  readonly release: () => Promise<void>;
};

const LOCK_NAME = 'lock';
const FILE_MODE = 0o600;

/**
 * Locks a directory.
 *
 * @param directory must exist
 * @param usesFile if false, processes in other network namespaces do not see the lock
 * @throws NodeFault DirectoryLocked; a system error when the directory cannot be opened
 */
export async function lockDirectory(directory: string, usesFile = true): Promise<DirectoryLock> {
  const descriptor = openSync(directory, constants.O_RDONLY | constants.O_DIRECTORY);
  const held: Server[] = [];
  const release = async () => {
    for (const server of held.splice(0).reverse()) await closeServer(server);
    closeSync(descriptor);
  };
  try {
    const { abstract, file } = socketsOf(directory, descriptor);
    if (abstract !== undefined) held.push(await listen(abstract));
    const shared = await listenShared(file);
    if (shared !== undefined) held.push(shared);
    // Closing the socket removes its file.
    if (!usesFile && held.length > 1) await closeServer(held.pop()!);
  } catch (error) {
    await release();
    if (codeOf(error) === 'EADDRINUSE') throw lockedFault(directory, error);
    throw error;
  }
  return { release };
}

/**
 * Returns whether a process holds a directory's lock. Changes nothing, and does not take the lock.
 *
 * @throws a system error when the directory cannot be opened
 */
export async function isDirectoryLocked(directory: string): Promise<boolean> {
  const descriptor = openSync(directory, constants.O_RDONLY | constants.O_DIRECTORY);
  try {
    const { abstract, file } = socketsOf(directory, descriptor);
    return (abstract !== undefined && (await hasListener(abstract))) || (await hasListener(file));
  } finally {
    closeSync(descriptor);
  }
}

/** Returns the addresses of an open directory's two sockets. */
function socketsOf(directory: string, descriptor: number): { abstract?: string; file: string } {
  if (process.platform !== 'linux') return { file: join(directory, LOCK_NAME) };
  const { dev, ino } = fstatSync(descriptor, { bigint: true });
  return {
    abstract: `\0kvorum-${dev.toString(16)}-${ino.toString(16)}`,
    file: `/proc/self/fd/${descriptor}/${LOCK_NAME}`,
  };
}

/** Listens on the socket file. Returns undefined if the file system does not support that. */
async function listenShared(path: string): Promise<Server | undefined> {
  if (await hasListener(path)) throw Object.assign(new Error('in use'), { code: 'EADDRINUSE' });
  try {
    unlinkSync(path);
  } catch {
    // The file is missing or cannot be removed; the bind below reports any conflict.
  }
  try {
    const server = await listen(path);
    restrictToOwner(path);
    return server;
  } catch (error) {
    if (codeOf(error) === 'EADDRINUSE') throw error;
    return undefined;
  }
}

function restrictToOwner(path: string): void {
  try {
    chmodSync(path, FILE_MODE);
  } catch {
    // The lock works even if its mode cannot be changed.
  }
}

function listen(path: string): Promise<Server> {
  const server = createServer((socket) => socket.destroy());
  return new Promise((resolve, reject) => {
    // A later error is a failed accept, which does not affect the lock.
    server.on('error', reject);
    server.listen({ path }, () => {
      // The lock must not keep the process alive.
      server.unref();
      resolve(server);
    });
  });
}

function hasListener(path: string): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect({ path });
    socket.once('connect', () => {
      socket.destroy();
      resolve(true);
    });
    // EAGAIN means a full accept queue, so there is a listener.
    socket.once('error', (error) => resolve(codeOf(error) === 'EAGAIN'));
  });
}

function closeServer(server: Server): Promise<void> {
  return new Promise((resolve) => server.close(() => resolve()));
}

function lockedFault(directory: string, cause: unknown): NodeFault {
  return new NodeFault(
    FaultKind.DirectoryLocked,
    'another kvorum process is using this data directory',
    {
      path: directory,
      remedy: 'stop that process, or give this node its own data directory',
      cause,
    },
  );
}
