/** The check for busy ports at the start of a server. */

import { createServer, Server } from 'node:net';
import { join } from 'node:path';
import t from 'tap';
import { freePorts } from '../../../../src/server/free-ports.ts';
import { checkPortsFree } from '../../../../src/server/threads/busy-ports.ts';
import { listenOnLoopback } from '../../../support/free-ports.ts';

t.test('free ports are checked without listening, and stay free', async (t) => {
  const [port = 0] = await freePorts(1);
  const listens = t.capture(Server.prototype, 'listen', Server.prototype.listen);
  await checkPortsFree([
    { host: '127.0.0.1', port },
    { host: 'localhost', port },
    { host: '0.0.0.0', port },
    { host: '0.0.0.0', port, isDualStack: true },
    { host: '127.0.0.1', port: 0 },
    { host: `unix:${join(t.testdir(), 's')}`, port: 0 },
  ]);
  t.equal(listens().length, 0);
  const server = createServer();
  await listenOnLoopback(t, server, port);
});

t.test('an address that cannot be opened is reported with the cause', async (t) => {
  const [port = 0] = await freePorts(1);
  const server = createServer();
  await listenOnLoopback(t, server, port);
  const busy = /^cannot listen for clients on .*: listen EADDRINUSE[^;]*$/;
  await t.rejects(checkPortsFree([{ host: '127.0.0.1', port }]), { message: busy });
  await t.rejects(checkPortsFree([{ host: '0.0.0.0', port, isDualStack: true }]), {
    message: busy,
  });
  await t.rejects(checkPortsFree([{ host: '192.0.2.1', port }]), {
    message: /^cannot listen for clients on .*EADDRNOTAVAIL.*NAT.*--bind$/,
  });
  const directory = t.testdir({ file: '' });
  for (const name of ['file', 'missing/s']) {
    const place = { host: `unix:${join(directory, name)}`, port: 0 };
    await t.rejects(checkPortsFree([place]), { message: /^cannot listen for clients on / }, name);
  }
});
