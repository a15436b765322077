/** Free TCP ports that no other test receives. Tests share the allocator of `kvorum/testing`. */

import { once } from 'node:events';
import type { AddressInfo, Server } from 'node:net';
import type { Test } from 'tap';

export { freePorts } from '../../src/server/free-ports.ts';

/** Makes a server listen on loopback until the test ends. Returns its port. */
export async function listenOnLoopback(t: Test, server: Server, port = 0): Promise<number> {
  t.teardown(() => void server.close());
  await once(server.listen(port, '127.0.0.1'), 'listening');
  return (server.address() as AddressInfo).port;
}
