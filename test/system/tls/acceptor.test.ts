import { once } from 'node:events';
import type { Socket } from 'node:net';
import { join } from 'node:path';
import t from 'tap';
import {
  ClientCertificates,
  TLS_HANDSHAKE_TIMEOUT_MS,
  TLS_HANDSHAKES_MAX,
  TLS_RELOAD_MS,
  type TlsServerSettings,
} from '../../../include/tls.ts';
import { createAuthority } from '../../support/tls/authority.ts';
import { answerOf, ask, openPlain, openPort, openWay, Today } from '../../support/tls/port.ts';
import { until } from '../../support/wait.ts';

const home = t.testdir({ ours: {}, theirs: {} });
const ours = createAuthority(join(home, 'ours'), 'ours');
const theirs = createAuthority(join(home, 'theirs'), 'theirs');

const server = ours.issue('server');
const alice = ours.issue('alice', { names: 'DNS:alice.example' });
const mallory = ours.issue('mallory');
const untrusted = theirs.issue('alice', { names: 'DNS:alice.example' });

const trust = { trustedCaFile: ours.caFile };
const demanding: TlsServerSettings = {
  ...server,
  ...trust,
  clientCertificates: ClientCertificates.Demanded,
};

t.test('a handshake succeeds only with an allowed TLS version', async (t) => {
  for (const minVersion of ['TLS1.2', 'TLS1.3'] as const) {
    const { port, guests } = await openPort(t, { client: { ...server, minVersion } });
    t.equal(await ask(trust, port), 'hello');
    t.equal(guests[0]?.isSecure, true);
    t.equal(guests[0]?.certificate, undefined, 'no client certificate was requested');
    const answer = await ask({ ...trust, maxVersion: 'TLS1.2' }, port);
    t.equal(answer, minVersion === 'TLS1.2' ? 'hello' : 'ERR_SSL_TLSV1_ALERT_PROTOCOL_VERSION');
  }
});

t.test('a server is accepted only with a trusted CA and a matching name', async (t) => {
  const { port } = await openPort(t, { client: server });
  const wrong = { trustedCaFile: theirs.caFile };
  t.equal(await ask(wrong, port), 'UNABLE_TO_VERIFY_LEAF_SIGNATURE');
  t.equal(await ask({ ...wrong, skipVerify: true }, port), 'hello');
  const elsewhere = ours.issue('elsewhere', { names: 'DNS:other.example' });
  const other = await openPort(t, { client: elsewhere });
  const why = 'its certificate is not valid for 127.0.0.1 (valid hosts: other.example)';
  t.equal(await ask(trust, other.port), why);
  t.equal(await ask({ ...trust, serverName: 'other.example' }, other.port), 'hello');
});

t.test('a client whose certificate is rejected receives the reason', async (t) => {
  const allowedCommonNames = ['alice', 'bob'];
  const allowedHostnames = ['alice.example'];
  const cases = [
    ['none', {}, {}, 'this port requires a client certificate: set --cert and --key'],
    ['one of ours', {}, alice, 'hello'],
    ['one of another CA', {}, untrusted, /not signed by a trusted CA/],
    ['an allowed CN', { allowedCommonNames }, alice, 'hello'],
    ['a CN that is not allowed', { allowedCommonNames }, mallory, /common name "mallory" is not/],
    ['an allowed host', { allowedHostnames }, alice, 'hello'],
    [
      'a host that is not allowed',
      { allowedHostnames },
      mallory,
      /not valid for any of the allowed host names/,
    ],
  ] as const;
  for (const [name, rules, own, answer] of cases) {
    const { port } = await openPort(t, { client: { ...demanding, ...rules } });
    t.match(await ask({ ...trust, ...own }, port), answer, name);
  }
});

t.test('an optional client certificate may be absent but not invalid', async (t) => {
  const clientCertificates = ClientCertificates.Asked;
  const { port } = await openPort(t, { client: { ...demanding, clientCertificates } });
  t.equal(await ask(trust, port), 'hello');
  t.match(await ask({ ...trust, ...untrusted }, port), /not signed by a trusted CA/);
});

t.test('an accepted connection has the names in its certificate', async (t) => {
  const { port, guests } = await openPort(t, { client: demanding });
  await ask({ ...trust, ...alice }, port);
  const [guest] = guests;
  const { commonName, hostnames, addresses } = guest!.certificate!;
  t.strictSame([commonName, hostnames, addresses], ['alice', ['alice.example'], []]);
  t.equal(guest!.isValidFor('alice.example'), true);
  t.equal(guest!.isValidFor('alice'), false, 'a common name is not a host name');
});

t.test('an expired certificate is rejected in both directions', async (t) => {
  const clock = new Today(() => Date.UTC(2020, 6, 1));
  const old = ours.issue('old', { from: '20200101000000Z', to: '20210101000000Z' });
  const late = await openPort(t, { client: { ...server, ...old }, clock });
  t.equal(await ask(trust, late.port), 'CERT_HAS_EXPIRED');
  const { port } = await openPort(t, { client: demanding });
  const way = openWay({ ...trust, ...old }, {}, clock);
  t.match(await answerOf(way.open('127.0.0.1', port)), /its certificate has expired/);
});

t.test('peers use their own certificates and CA on the shared port', async (t) => {
  const peer = theirs.issue('peer');
  const rules = { trustedCaFile: theirs.caFile, clientCertificates: ClientCertificates.Demanded };
  const { port, guests } = await openPort(t, { client: demanding, peer: { ...peer, ...rules } });
  const asPeer = { isPeer: true };
  t.equal(await ask({ ...trust, ...alice }, port), 'hello');
  t.equal(await ask({ ...rules, ...peer }, port, asPeer), 'hello');
  t.strictSame([guests[0]?.isPeer, guests[1]?.isPeer], [false, true]);
  t.match(await ask({ ...trust, ...alice }, port, asPeer), 'UNABLE_TO_VERIFY_LEAF_SIGNATURE');
  const bold = { ...alice, ...trust, skipVerify: true };
  t.match(
    await ask(bold, port, asPeer),
    /not signed by a trusted CA/,
    'a client certificate is not valid for a peer',
  );
  t.equal(guests.at(-1)?.isPeer, false);
});

// GHSA-3wh4-j44w-pg92: one of etcd's listeners accepted revoked certificates.
t.test('a revoked certificate is rejected in both directions', async (t) => {
  const carol = ours.issue('carol');
  ours.revoke(carol);
  const { crlFile } = ours;
  const peer = { ...demanding, crlFile };
  for (const sides of [
    { client: peer },
    { peer },
    { client: peer, peer },
    { client: peer, peer: demanding }, // only one side has the CRL
    { client: demanding, peer },
  ]) {
    const { port } = await openPort(t, sides);
    for (const isPeer of [false, true]) {
      const answer = await ask({ ...trust, ...carol }, port, { isPeer });
      t.equal(answer, 'the certificate shown is revoked');
      t.equal(await ask({ ...trust, ...alice }, port, { isPeer }), 'hello');
    }
  }
  const unsafe = await openPort(t, { client: carol });
  t.equal(await ask({ ...trust, crlFile }, unsafe.port), 'its certificate is revoked');
  t.equal(await ask(trust, unsafe.port), 'hello');
});

t.test('a new CRL closes only the connections of revoked certificates', async (t) => {
  const clock = new Today();
  const [dave, erin] = [ours.issue('dave'), ours.issue('erin')];
  ours.writeList();
  const client = { ...demanding, crlFile: ours.crlFile };
  const { port, log } = await openPort(t, { client, clock });
  const streams = [dave, erin].map((own) => {
    return openWay({ ...trust, ...own }, {}).open('127.0.0.1', port);
  });
  t.strictSame(await Promise.all(streams.map((stream) => answerOf(stream))), ['hello', 'hello']);
  const cut = once(streams[0]!, 'close');
  ours.revoke(dave);
  clock.advance(2 * TLS_RELOAD_MS);
  await cut;
  t.equal(await answerOf(streams[1]!, 'still here'), 'still here');
  t.match(log.lines.at(-1), { fields: { commonName: 'dave' } });
});

t.test('a plaintext connection is passed on and marked as insecure', async (t) => {
  const { port, guests } = await openPort(t, { client: server });
  t.equal(await answerOf(openPlain('127.0.0.1', port)), 'hello');
  t.strictSame(
    guests.map(({ isSecure }) => isSecure),
    [false],
  );
});

// GHSA-6vch-q96h-7gc3: etcd waited for the end of a handshake without a deadline.
t.test('a silent or stalled handshake is closed at the timeout', async (t) => {
  const clock = new Today();
  const { port, acceptor } = await openPort(t, { client: server, clock });
  const silent = openPlain('127.0.0.1', port);
  const halfway = openPlain('127.0.0.1', port);
  for (const socket of [silent, halfway]) {
    socket.on('error', () => undefined);
    await once(socket, 'connect');
  }
  halfway.write(Buffer.from('160301', 'hex'));
  await until(() => acceptor.handshakes.count >= 2);
  clock.advance(TLS_HANDSHAKE_TIMEOUT_MS - 1);
  t.equal(acceptor.handshakes.count, 2);
  const gone = [silent, halfway].map(
    (socket) => new Promise((resolve) => socket.once('close', resolve)),
  );
  clock.advance(1);
  await Promise.all(gone);
  t.equal(acceptor.handshakes.count, 0);
});

t.test('a flood of half-open handshakes does not lock out clients', async (t) => {
  const { port, acceptor } = await openPort(t, { client: server });
  const hello = Buffer.from('16030100c8010000c40303', 'hex');
  const sockets: Socket[] = [];
  for (let round = 1; round <= 3; round += 1) {
    const flood = Array.from({ length: TLS_HANDSHAKES_MAX }, () => openPlain('127.0.0.1', port));
    for (const socket of flood) socket.on('error', () => undefined).write(hello);
    sockets.push(...flood);
    t.equal(await ask(trust, port), 'hello');
  }
  t.ok(acceptor.handshakes.count <= TLS_HANDSHAKES_MAX);
  t.ok(acceptor.handshakes.droppedCount >= TLS_HANDSHAKES_MAX);
  for (const socket of sockets) socket.destroy();
});
