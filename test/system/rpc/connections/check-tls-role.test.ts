/** Which connections a native port with TLS accepts, by certificate and claimed role. */

import type { Duplex } from 'node:stream';
import t from 'tap';
import { ConnectionRole, ERRORS, type Hello } from '../../../../include/rpc.ts';
import { ClientCertificates, type TlsNodeSettings } from '../../../../include/tls.ts';
import { dial, openTcp } from '../../../../src/rpc/connections/dial.ts';
import { NODE_LIMITS } from '../../../../src/rpc/connections/limits.ts';
import { createMemoryPair } from '../../../../src/rpc/connections/memory-pair.ts';
import { FlushQueue } from '../../../../src/rpc/frames/flush-queue.ts';
import { openPortTls, PeerDialer } from '../../../../src/tls/member-tls.ts';
import { CLIENT_HELLO } from '../../../support/rpc/raw-client.ts';
import { CLUSTER_ID, startServer } from '../../../support/rpc/test-server.ts';
import { createAuthority } from '../../../support/tls/authority.ts';
import { KeptLog, openWay, Today } from '../../../support/tls/port.ts';
import { until } from '../../../support/wait.ts';

const authority = createAuthority(t.testdir({}));
const server = authority.issue('server');
const alice = authority.issue('alice', { names: '' });
const elsewhere = authority.issue('elsewhere', { names: 'IP:10.0.0.9' });
const trust = { trustedCaFile: authority.caFile };
const client = { ...server, ...trust, clientCertificates: ClientCertificates.Demanded };
const peer = { ...server, ...trust };
const machine = { clock: new Today(), log: new KeptLog() };

const asClient: Hello = { ...CLIENT_HELLO, clusterId: CLUSTER_ID };
const asPeer: Hello = { ...asClient, role: ConnectionRole.Peer, nodeId: 2, targetId: 1 };

/** Sends HELLO. Resolves with `welcome` or the error name. */
function greet(
  port: number,
  hello: Hello,
  openStream: (address: string, port: number) => Duplex,
): Promise<string> {
  const { clock } = machine;
  const options = { address: '127.0.0.1', port, hello, limits: NODE_LIMITS, timeoutMs: 5_000 };
  return new Promise((resolve) => {
    dial(
      { ...options, clock, flushQueue: new FlushQueue(clock), openStream },
      {
        onReady: (connection) => {
          resolve('welcome');
          connection.close();
        },
        onFailed: (_reason, error) => resolve(ERRORS.get(error.code)?.name ?? ''),
      },
    );
  });
}

const ways = {
  plain: openTcp,
  nobody: openWay(trust, {}).open,
  alice: openWay({ ...trust, ...alice }, {}).open,
  /** Presents a client certificate on a peer connection. */
  bold: new PeerDialer({ peer: { ...peer, ...alice } }, openTcp, machine).open,
  peer: new PeerDialer({ peer }, openTcp, machine).open,
  elsewhere: new PeerDialer({ peer: { ...peer, ...elsewhere } }, openTcp, machine).open,
};

const [TLS, REFUSED, WELCOME] = ['TlsExpected', 'CertificateRefused', 'welcome'];
const unverified = { peer: { ...server, skipVerify: true } };

const ports: readonly (readonly [
  name: string,
  settings: TlsNodeSettings,
  clients: Partial<Record<keyof typeof ways, string>>,
  peers: Partial<Record<keyof typeof ways, string>>,
])[] = [
  [
    'TLS for clients and peers',
    { client, peer },
    { plain: TLS, nobody: REFUSED, alice: WELCOME, peer: WELCOME, bold: REFUSED },
    { plain: TLS, nobody: REFUSED, alice: REFUSED, peer: WELCOME, elsewhere: REFUSED },
  ],
  [
    'TLS and plaintext',
    { client, peer, isPlainAllowed: true },
    { plain: WELCOME, nobody: REFUSED, alice: WELCOME },
    { plain: WELCOME, alice: REFUSED, peer: WELCOME },
  ],
  [
    'TLS for clients only',
    { client },
    { plain: TLS, nobody: REFUSED, alice: WELCOME },
    { plain: WELCOME },
  ],
  [
    'TLS for peers only',
    { peer },
    { plain: WELCOME, nobody: REFUSED },
    { plain: TLS, peer: WELCOME },
  ],
  [
    'unverified peers',
    { client, ...unverified },
    { peer: REFUSED, alice: WELCOME },
    { peer: WELCOME, alice: REFUSED },
  ],
];
for (const [name, settings, clients, peers] of ports) {
  t.test(`a port with ${name} accepts only permitted roles`, async (t) => {
    const hostsOf = (): string[] => ['127.0.0.1'];
    const tls = openPortTls(settings, machine);
    const { port } = await startServer(t, { tls, hostsOf });
    for (const [hello, expected] of [
      [asClient, clients],
      [asPeer, peers],
    ] as const) {
      for (const [way, outcome] of Object.entries(expected)) {
        const open = ways[way as keyof typeof ways];
        t.equal(await greet(port, hello, open), outcome, `${way} in role ${hello.role}`);
      }
    }
  });
}

t.test('an in-process connection needs no TLS or certificate', async (t) => {
  const tls = openPortTls({ client, peer }, machine);
  const { port, server } = await startServer(t, { tls });
  const within = (): Duplex => {
    const [near, far] = createMemoryPair();
    server.adopt(far, 'this process');
    return near;
  };
  t.equal(await greet(port, asClient, within), WELCOME);
});

t.test('a client certificate cannot pass as a member that is not known yet', async (t) => {
  const tls = openPortTls({ client, peer }, machine);
  const { port } = await startServer(t, { tls, hostsOf: () => undefined });
  t.equal(await greet(port, asPeer, ways.bold), REFUSED);
  t.equal(await greet(port, asPeer, ways.peer), WELCOME);
});

t.test('TLS to a plaintext port fails, and the server logs the reason', async (t) => {
  const { port, lines } = await startServer(t);
  t.equal(await greet(port, asClient, ways.nobody), 'Unreachable');
  await until(() => lines.length > 0);
  t.match(lines[0], { fields: { reason: /^this port does not use TLS/ } });
});
