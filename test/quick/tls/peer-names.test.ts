/** A member checks the allowed names of the peers that it dials, not only of those it accepts. */

import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import type { AddressInfo } from 'node:net';
import { createServer } from 'node:tls';
import t from 'tap';
import { NO_LOG } from '../../../include/log.ts';
import type { TlsPeerSettings } from '../../../include/tls.ts';
import { createSystemClock } from '../../../src/base/clock.ts';
import { openTcp } from '../../../src/rpc/connections/dial.ts';
import { PeerDialer } from '../../../src/tls/member-tls.ts';
import { listenOnLoopback } from '../../support/free-ports.ts';
import { createPeerAuthority } from '../../support/tls/issued-peers.ts';

const issue = await createPeerAuthority(t.testdir());
const own = await issue('own');
const other = await issue('other', ['127.0.0.1', 'other.example']);

const echo = createServer(
  { cert: readFileSync(other.certFile), key: readFileSync(other.keyFile) },
  (stream) => stream.on('error', () => {}).pipe(stream),
);
await listenOnLoopback(t, echo);

/** Dials the other peer and sends it data. Resolves with the echo. */
async function send(allowed: Partial<TlsPeerSettings>): Promise<string> {
  const machine = { clock: createSystemClock(), log: NO_LOG };
  const way = new PeerDialer({ peer: { ...own, ...allowed } }, openTcp, machine);
  const stream = way.open('127.0.0.1', (echo.address() as AddressInfo).port);
  try {
    stream.write('entries');
    return String(await once(stream, 'data'));
  } finally {
    stream.destroy();
    way.close();
  }
}

t.test('a peer with an allowed name receives data', async (t) => {
  t.equal(await send({}), 'entries');
  t.equal(await send({ allowedCommonNames: ['own', 'other'] }), 'entries');
  t.equal(await send({ allowedHostnames: ['other.example'] }), 'entries');
});

t.test('a dialed peer whose name is not allowed is rejected', async (t) => {
  await t.rejects(
    send({ allowedCommonNames: ['own'] }),
    /common name "other" is not an allowed common name/,
  );
  await t.rejects(
    send({ allowedHostnames: ['own.example'] }),
    /not valid for any of the allowed host names/,
  );
});
