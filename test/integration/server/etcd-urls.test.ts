/** `kvorum etcd` with several URLs, mixed schemes and client TLS, used through its client ports. */

import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { request } from 'node:https';
import { connect as connectTcp } from 'node:net';
import { join } from 'node:path';
import t from 'tap';
import type { Client } from '../../../include/client.ts';
import { NO_LOG } from '../../../include/log.ts';
import { NO_NODE, Role } from '../../../include/node.ts';
import { ConnectionRole, ErrorCode, FrameType } from '../../../include/rpc.ts';
import { createSystemClock } from '../../../src/base/clock.ts';
import { createClient } from '../../../src/client/create-client.ts';
import { putRequest } from '../../../src/client/requests/key-requests.ts';
import { openTransport } from '../../../src/client/routing/transport.ts';
import { decodeError, writeHello } from '../../../src/rpc/codecs/connection.ts';
import { writeRequest } from '../../../src/rpc/codecs/request.ts';
import { connectToPeers } from '../../../src/server/bootstrap/member-client.ts';
import { type Server, startServer } from '../../../src/server/server.ts';
import { createAuthority, issueCertificate } from '../../../src/tls/certificates/issue.ts';
import { configOf } from '../../support/commands/etcd/config-of.ts';
import { freePorts } from '../../support/free-ports.ts';
import { answerTo } from '../../support/http-client.ts';
import { CLIENT_HELLO, RawClient } from '../../support/rpc/raw-client.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { createPeerAuthority } from '../../support/tls/issued-peers.ts';
import { nextTick, until } from '../../support/wait.ts';

t.setTimeout(300_000);

const directory = temporaryDirectory(t);
mkdirSync(join(directory, 'peers'));
const validity = { nowMs: Date.now(), days: 1 };
const authority = await createAuthority('clients', validity);
const trustedCaFile = join(directory, 'ca.pem');
writeFileSync(trustedCaFile, authority.certificate);

async function issue(usage: 'server' | 'client', hosts: readonly string[]) {
  const wanted = { commonName: usage, hosts, usages: [usage] };
  const { certificate, key } = await issueCertificate(wanted, validity, authority);
  const certFile = join(directory, `${usage}.pem`);
  writeFileSync(certFile, certificate + key);
  return { certFile, keyFile: certFile, trustedCaFile };
}

// This certificate cannot dial out, and is not valid for the peers' address.
const server = await issue('server', ['localhost']);
const tls = await issue('client', []);
const peer = await (await createPeerAuthority(join(directory, 'peers')))('peer');

const [unused = 0, ...ports] = await freePorts(10);
const clientPort = (id: number): number => ports[id]!;
const peerPort = (id: number): number => ports[3 + id]!;
const clientUrl = (id: number): string => `https://localhost:${clientPort(id)}`;
/** Member 2 has moved to https. Nothing listens at the first URL of member 1. */
const peerUrls = [
  [`http://127.0.0.1:${peerPort(0)}`],
  [`http://127.0.0.1:${unused}`, `http://127.0.0.1:${peerPort(1)}`],
  [`https://127.0.0.1:${peerPort(2)}`],
];

async function startMember(id: number): Promise<Server> {
  const initial = peerUrls.flatMap((urls, each) => urls.map((url) => `m${each}=${url}`));
  const plainUrls = id === 2 ? [`http://localhost:${clientPort(id)}`] : [];
  const flags = {
    name: `m${id}`,
    'data-dir': join(directory, `m${id}`),
    'initial-cluster': initial.join(),
    'initial-advertise-peer-urls': peerUrls[id]!.join(),
    'listen-peer-urls': `http://127.0.0.1:${ports[6 + id]},${peerUrls[id]!.at(-1)}`,
    'listen-client-urls': [clientUrl(id), ...plainUrls].join(),
    'advertise-client-urls': `${clientUrl(id)},https://m${id}.example:2379`,
    'cert-file': server.certFile,
    'key-file': server.keyFile,
    'trusted-ca-file': trustedCaFile,
    'peer-cert-file': peer.certFile,
    'peer-key-file': peer.keyFile,
    'peer-trusted-ca-file': peer.trustedCaFile,
    'enable-v2': 'true',
  };
  const config = await configOf(Object.entries(flags).map(([name, value]) => `--${name}=${value}`));
  const gateway = { ...config.gateway, threadCount: 1 };
  const host = { log: NO_LOG, isEmbedded: true, onFatal: (cause: unknown) => t.error(cause) };
  return startServer({ ...config, gateway, log: undefined }, host);
}

const servers = await Promise.all([0, 1, 2].map(startMember));
// With a given dialer, a client stays with its member and discovers no others.
const transport = openTransport({ endpoints: [], tls }, createSystemClock());
const clients = [0, 1, 2].map((id): Client => {
  const options = { endpoints: [clientUrl(id)], requestTimeoutMs: 60_000 };
  return createClient(options, { openStream: transport.open });
});
t.teardown(async () => {
  await Promise.all(clients.map((client) => client.close()));
  transport.close();
  await Promise.all(servers.map((each) => each.stop({ handsOver: false })));
});

/** Sends an HTTPS request to a member's client port, and returns the parsed response. */
async function call(id: number, method: string, path: string, body = ''): Promise<unknown> {
  const pem = readFileSync(tls.certFile);
  const headers = { 'content-type': 'application/x-www-form-urlencoded' };
  const options = { method, headers, ca: authority.certificate, cert: pem, key: pem, agent: false };
  return JSON.parse((await answerTo(request(`${clientUrl(id)}${path}`, options), body)).text);
}

async function lead(id: number): Promise<void> {
  const pause = () => clients[id]!.moveLeader(id).catch(nextTick);
  await until(() => servers[id]!.node().member.raft.role === Role.Leader, { pause });
}

t.test('every advertised URL is published as given', async (t) => {
  const isPublished = async (): Promise<boolean> =>
    (await clients[0]!.members()).members.every(({ clientUrls }) => clientUrls !== undefined);
  await until(isPublished);
  const { members } = (await call(0, 'GET', '/v2/members')) as { members: { name: string }[] };
  for (const [id, urls] of peerUrls.entries()) {
    t.hasStrict(
      members.find(({ name }) => name === `m${id}`),
      { peerURLs: urls.toSorted(), clientURLs: [clientUrl(id), `https://m${id}.example:2379`] },
    );
  }
});

t.test('every member takes writes and then serves them, whichever member leads', async (t) => {
  for (const leader of [0, 1, 2]) {
    await lead(leader);
    for (const [id, client] of clients.entries()) {
      const value = `${leader}-${id}`;
      await client.put('a', value);
      t.equal((await client.get('a', { serializable: true }))?.value.toString(), value);
      await call(id, 'PUT', '/v2/keys/a', `value=${value}`);
      t.hasStrict(await call(id, 'GET', '/v2/keys/a'), { node: { value } });
    }
  }
});

t.test('the client port serves large values and snapshots', async (t) => {
  const value = 'x'.repeat(1_000_000);
  await clients[0]!.put('large', value);
  t.equal((await clients[0]!.get('large'))?.value.length, value.length);
  const { sizeBytes, nodeId } = await clients[0]!.snapshot(() => {});
  t.ok(sizeBytes > value.length);
  t.equal(nodeId, 0);
});

t.test('a client port serves plaintext only if it is also listed with http', async (t) => {
  const statusAt = async (id: number): Promise<number> =>
    (await fetch(`http://127.0.0.1:${clientPort(id)}/version`)).status;
  t.strictSame([await statusAt(1), await statusAt(2)], [400, 200]);
});

t.test('a peer port does not let clients avoid TLS', async (t) => {
  const member = { ...CLIENT_HELLO, role: ConnectionRole.Member };
  const put = { type: FrameType.Put, body: putRequest('a', '', {}) } as const;
  const joiner = { ...member, nodeId: NO_NODE };
  const cases = [
    [0, CLIENT_HELLO, ErrorCode.TlsExpected],
    [0, { ...member, nodeId: 9 }, ErrorCode.RoleRefused],
    [0, joiner, ErrorCode.LearnerRefused],
    [0, joiner, ErrorCode.PermissionDenied],
    [2, member, ErrorCode.TlsExpected],
  ] as const;
  for (const [id, hello, code] of cases) {
    const raw = new RawClient(connectTcp(peerPort(id), '127.0.0.1'));
    t.teardown(() => raw.close());
    raw.write((writer) => {
      writeHello(writer, hello);
      writeRequest(
        writer,
        1,
        code === ErrorCode.PermissionDenied ? { type: FrameType.Status } : put,
      );
    });
    await raw.heard(hello === joiner ? 2 : 1);
    const { body } = raw.frames.at(-1)!;
    t.equal(decodeError(body, 0, body.length).code, code);
  }
});

t.test('a joining server lists the members without a client certificate', async (t) => {
  const joiner = connectToPeers(peerUrls[0]!, { tls: { client: server }, usesSchemes: true });
  t.teardown(() => joiner.close());
  t.equal((await joiner.members()).members.length, 3);
});
