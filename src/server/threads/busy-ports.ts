/**
 * Detects ports that are in use before the server starts anything.
 *
 * The check must not listen: a TCP probe would take the open port for a server that is ready.
 */

import { lookup } from 'node:dns/promises';
import { once } from 'node:events';
import { access, constants, lstat } from 'node:fs/promises';
import { connect, createServer } from 'node:net';
import { dirname } from 'node:path';
import { ServerError } from '../../../include/server.ts';
import { messageOf } from '../../base/errors.ts';
import { type ListenAddress, listen } from '../../gateway/connections/listen.ts';
import { unixPath } from '../../rpc/connections/unix-path.ts';

/** Milliseconds after which a bound port counts as free, although a firewall drops its packets. */
const CONNECT_MS_MAX = 250;

/**
 * Checks that ports are free. Called before anything is started that would have to be
 * stopped again, and before a member is added to a cluster.
 *
 * @throws ServerError
 */
export async function checkPortsFree(places: readonly ListenAddress[]): Promise<void> {
  try {
    for (const place of places) {
      if (await isFree(place).catch(() => false)) continue;
      // This fails with the error that the gateway would report.
      const server = createServer();
      await listen(server, place);
      await once(server.close(), 'close');
    }
  } catch (cause) {
    throw new ServerError(messageOf(cause));
  }
}

async function isFree({ host, port, isDualStack }: ListenAddress): Promise<boolean> {
  const path = unixPath(host);
  if (path !== undefined) {
    await access(dirname(path), constants.W_OK);
    return (await lstat(path).catch(() => undefined))?.isSocket() ?? true;
  }
  const isWildcard = isDualStack === true && (host === '0.0.0.0' || host === '::');
  if (!isWildcard) return (await bindError((await lookup(host)).address, port)) === undefined;
  const code = await bindError('::', port);
  // Any other error may mean that the machine has no IPv6.
  return code === undefined || (code !== 'EADDRINUSE' && !(await bindError('0.0.0.0', port)));
}

/**
 * Binds a port and releases it. Node binds without listening only for an outgoing connection, so
 * the socket connects to itself.
 *
 * @returns the error code if the port cannot be bound
 */
async function bindError(address: string, port: number): Promise<string | undefined> {
  const socket = connect({ host: address, port, localAddress: address, localPort: port });
  try {
    await once(socket, 'connect', { signal: AbortSignal.timeout(CONNECT_MS_MAX) });
    await once(socket.resetAndDestroy(), 'close');
    return undefined;
  } catch (error) {
    socket.destroy();
    const { syscall, code } = error as NodeJS.ErrnoException;
    return syscall === 'bind' ? code : undefined;
  }
}
