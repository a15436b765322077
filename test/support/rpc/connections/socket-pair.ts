/** A pair of connected sockets, for the tests of socket reads and writes. */

import { once } from 'node:events';
import { connect, createServer, type Socket } from 'node:net';
import type { Test } from 'tap';
import { listenOnLoopback } from '../../free-ports.ts';

/** Returns the dialing and the accepting end of a new connection. */
export async function openPair(t: Test): Promise<readonly [near: Socket, far: Socket]> {
  const server = createServer();
  const port = await listenOnLoopback(t, server);
  const near = connect(port, '127.0.0.1');
  const [far]: Socket[] = await once(server, 'connection');
  t.teardown(() => near.destroy());
  t.teardown(() => far!.destroy());
  return [near, far!];
}
