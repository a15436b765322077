/**
 * An unauthenticated client can read and change nothing on any port of a cluster with mTLS and
 * authentication. It tries no certificate, one from another CA, and a valid one without a login.
 */

import { readFileSync } from 'node:fs';
import { request } from 'node:https';
import { connect as connectTcp, type Socket } from 'node:net';
import { join } from 'node:path';
import { connect as connectTls } from 'node:tls';
import t from 'tap';
import { CLUSTER, CLUSTER_SECRET_BYTES } from '../../../include/kvstore.ts';
import { type CoreMessage, EntryType, MessageType } from '../../../include/node.ts';
import {
  ConnectionRole,
  ErrorCode,
  FrameType,
  type Hello,
  LoginMethod,
  PROTOCOL_VERSION,
} from '../../../include/rpc.ts';
import { PEER_SERVER_NAME } from '../../../include/tls.ts';
import { createRandom } from '../../../src/base/random.ts';
import { emptyMessage } from '../../../src/model/raft-message.ts';
import { decodeError, writeHello, writePing } from '../../../src/rpc/codecs/connection.ts';
import { writeMessage } from '../../../src/rpc/codecs/raft.ts';
import { writeRequest } from '../../../src/rpc/codecs/request.ts';
import { createCluster } from '../../support/cluster/processes.ts';
import { freePorts } from '../../support/free-ports.ts';
import { responseTo } from '../../support/http-client.ts';
import { addUser, CLUSTER_SECRET, enableAuth } from '../../support/node/admit/auth-fixture.ts';
import { CLIENT_HELLO, RawClient } from '../../support/rpc/raw-client.ts';
import { SAMPLES } from '../../support/rpc/samples.ts';
import { createAuthority, type Issued } from '../../support/tls/authority.ts';
import { until } from '../../support/wait.ts';

t.setTimeout(240_000);

const home = t.testdir({ ours: {}, theirs: {} });
const ours = createAuthority(join(home, 'ours'), 'ours');
const theirs = createAuthority(join(home, 'theirs'), 'theirs');
const server = ours.issue('server');
const alice = ours.issue('alice', { names: '' });
const operator = ours.issue('operator', { names: '' });
const forged = theirs.issue('server');

const KEY = 'a-hidden-key';
const VALUE = 'a-hidden-value';

const clientPorts = await freePorts(3);
const [metricsPort = 0] = await freePorts(1);
const cluster = await createCluster(t, {
  flags: [
    ...['--cert-file', server.certFile, '--key-file', server.keyFile],
    ...['--trusted-ca-file', ours.caFile, '--client-cert-auth'],
  ],
  attributes: Object.fromEntries(clientPorts.map((port, id) => [id, `client=${port}`])),
});
const metricsFlags = ['--listen-metrics-urls', `http://127.0.0.1:${metricsPort}`];
await Promise.all([0, 1, 2].map((id) => cluster.start(id, id === 0 ? metricsFlags : [])));
await Promise.all(cluster.nodes.map((node) => node?.logged('gateway started')));
const { endpoints } = cluster;
const root = await enableAuth(t, endpoints, { tls: { trustedCaFile: ours.caFile, ...operator } });
await root.put(KEY, VALUE);
const before = await Promise.all(endpoints.map((endpoint) => root.status({ endpoint })));
const { clusterId } = before[0]!;
const nativePorts = endpoints.map((endpoint) => Number(endpoint.split(':')[1]));

/** Data that must never reach an unauthenticated client. */
const clusterIdBytes = Buffer.alloc(8);
clusterIdBytes.writeBigUInt64BE(clusterId);
const SECRETS: readonly (readonly [name: string, bytes: Buffer])[] = [
  ['the cluster id', clusterIdBytes],
  ['the cluster id in figures', Buffer.from(String(clusterId))],
  ['the cluster id in hexadecimal', Buffer.from(clusterId.toString(16))],
  ['a key', Buffer.from(KEY)],
  ['a key in base64', Buffer.from(Buffer.from(KEY).toString('base64'))],
  ['a value', Buffer.from(VALUE)],
  ...endpoints.slice(1).map((endpoint) => ['where a member is', Buffer.from(endpoint)] as const),
];
const heardIn = (heard: Buffer): string[] =>
  SECRETS.filter(([, secret]) => heard.includes(secret)).map(([name]) => name);

/** How an unauthenticated client connects. */
type Intruder = { readonly own?: Issued; readonly isPlain?: true; readonly serverName?: string };

const INTRUDERS: Readonly<Record<string, Intruder>> = {
  'over plaintext': { isPlain: true },
  'without a certificate': {},
  'by a certificate of another CA': { own: forged },
  'likewise, as a peer': { own: forged, serverName: PEER_SERVER_NAME },
};

function knock(port: number, { own, isPlain, serverName = '' }: Intruder): Socket {
  const place = { host: '127.0.0.1', port };
  if (isPlain) return connectTcp(place);
  const files = own && { cert: readFileSync(own.certFile), key: readFileSync(own.keyFile) };
  return connectTls({ ...place, ...files, servername: serverName, rejectUnauthorized: false });
}

/** Sends data, and resolves with everything received until the other side closes. */
function listenTo(socket: Socket, said: Buffer | string): Promise<Buffer> {
  const chunks: Buffer[] = [];
  socket.on('data', (chunk) => chunks.push(chunk)).on('error', () => undefined);
  socket.write(said);
  return new Promise((resolve) => socket.once('close', () => resolve(Buffer.concat(chunks))));
}

/** A HELLO with the correct protocol version and cluster ID. */
const helloOf = (role: ConnectionRole, nodeId: number, targetId = 0): Hello => ({
  ...{ version: PROTOCOL_VERSION, role, clusterId, nodeId, targetId },
});

/** Forges an Append from a leader of a later term. */
function forgedAppend(from: number): CoreMessage {
  const { term, lastIndex: index } = before[0]!;
  const data = Buffer.from([FrameType.Compact, 0, 0, 0, 0, 0, 0, 0, 1]);
  return {
    ...emptyMessage(MessageType.Append, from, 0, term + 1),
    logIndex: index,
    logTerm: term,
    commit: index + 1,
    entries: [{ index: index + 1, term: term + 1, type: EntryType.Command, data }],
  };
}

t.test('the native port sends only errors without a trusted certificate', async (t) => {
  for (const [name, intruder] of Object.entries(INTRUDERS)) {
    for (const hello of [CLIENT_HELLO, helloOf(ConnectionRole.Peer, 1)]) {
      const client = new RawClient(knock(nativePorts[0]!, intruder));
      client.write((writer) => writeHello(writer, hello));
      client.write((writer) => writeMessage(writer, forgedAppend(1)));
      await client.closed;
      const types = client.frames.map(({ type }) => type);
      t.ok(
        types.every((type) => type === FrameType.Error),
        `${name}, role ${hello.role}: ${types}`,
      );
      t.strictSame(heardIn(Buffer.concat(client.frames.map(({ body }) => body))), [], name);
    }
  }
});

t.test('a client certificate is rejected for peer connections', async (t) => {
  const { Peer, Snapshot } = ConnectionRole;
  for (const serverName of ['', PEER_SERVER_NAME]) {
    for (const role of [Peer, Snapshot]) {
      for (const from of [1, 3, 100]) {
        const client = new RawClient(knock(nativePorts[0]!, { own: alice, serverName }));
        client.write((writer) => writeHello(writer, helloOf(role, from)));
        client.write((writer) => writeMessage(writer, forgedAppend(from)));
        await client.closed;
        t.equal(client.frames.length, 1, `as node ${from} in role ${role}`);
        t.equal(client.lastError?.code, ErrorCode.CertificateRefused);
      }
    }
  }
});

t.test('no frame type succeeds or leaks data without a login', async (t) => {
  const harmless: readonly number[] = [FrameType.Error, FrameType.Pong];
  const { Cancel, Forward, Ping, Pong } = FrameType;
  const unanswered: readonly number[] = [Cancel, Forward, Ping, Pong];
  const random = createRandom(1);
  for (const [slot, { name, type, draw, write }] of SAMPLES.entries()) {
    const client = new RawClient(knock(nativePorts[slot % 3]!, { own: alice }));
    client.write((writer) => writeHello(writer, CLIENT_HELLO));
    await client.heard(1);
    client.write((writer) => write(writer, 9, draw(random)));
    client.write((writer) => writePing(writer, 1));
    const isOver = unanswered.includes(type)
      ? client.heard(2)
      : client.heard(3).catch(() => undefined); // closed for a frame that clients may not send
    await isOver;
    const [hello, ...answers] = client.frames;
    t.equal(hello?.type, FrameType.Hello);
    const useful = answers.filter((answer) => !harmless.includes(answer.type));
    t.strictSame(useful, [], name);
    t.strictSame(heardIn(Buffer.concat(client.frames.map(({ body }) => body))), [], name);
    await client.close();
  }
});

t.test('a client without the cluster secret cannot act as a gateway', async (t) => {
  const client = new RawClient(knock(nativePorts[0]!, { own: alice }));
  client.write((writer) => writeHello(writer, CLIENT_HELLO));
  const range = { type: FrameType.MemberList, body: { serializable: true } } as const;
  const envelope = { type: FrameType.As, principal: CLUSTER, request: range } as const;
  const login = {
    method: LoginMethod.Gateway,
    secret: Buffer.alloc(CLUSTER_SECRET_BYTES),
  } as const;
  client.write((writer) => writeRequest(writer, 1, envelope));
  client.write((writer) => writeRequest(writer, 2, { type: FrameType.Login, body: login }));
  client.write((writer) => writeRequest(writer, 3, envelope));
  await client.heard(4);
  const codes = client.frames.slice(1).map(({ body }) => decodeError(body, 0, body.length).code);
  t.strictSame(codes, [ErrorCode.UserEmpty, ErrorCode.AuthFailed, ErrorCode.UserEmpty]);
  await client.close();
});

t.test('a connection cannot wait for its id to become that of another host', async (t) => {
  const client = new RawClient(
    knock(nativePorts[0]!, { own: server, serverName: PEER_SERVER_NAME }),
  );
  t.teardown(() => client.close());
  client.write((writer) => writeHello(writer, helloOf(ConnectionRole.Member, 3)));
  await client.heard(1);
  const [port = 0] = await freePorts(1);
  await root.addMember({ address: '127.0.0.2', port, isLearner: true });
  t.teardown(() => root.removeMember(3));
  const statuses = await Promise.all(endpoints.map((endpoint) => root.status({ endpoint })));
  const commitIndex = Math.max(...statuses.map((status) => status.commitIndex));
  await until(
    async () => (await root.status({ endpoint: endpoints[0]! })).lastIndex >= commitIndex,
  );
  const body = { method: LoginMethod.Gateway, secret: CLUSTER_SECRET } as const;
  client.write((writer) => writeRequest(writer, 1, { type: FrameType.Login, body }));
  await client.heard(2);
  t.equal(client.lastError?.code, ErrorCode.CertificateRefused);
});

t.test('a certificate identifies a user on client connections only', async (t) => {
  await addUser(root, 'server', KEY);
  for (const serverName of ['', PEER_SERVER_NAME]) {
    const client = new RawClient(knock(nativePorts[0]!, { own: server, serverName }));
    client.write((writer) => writeHello(writer, CLIENT_HELLO));
    const body = { serializable: true };
    client.write((writer) => writeRequest(writer, 1, { type: FrameType.MemberList, body }));
    await client.heard(2);
    const isUser = serverName === '';
    t.equal(client.frames[1]?.type, isUser ? FrameType.Reply : FrameType.Error);
    if (!isUser) t.equal(client.lastError?.code, ErrorCode.UserEmpty);
    await client.close();
  }
});

/** Sends an HTTP request, and resolves with the status and the response. */
async function ask(
  port: number,
  path: string,
  own: Issued | undefined,
): Promise<{ readonly status: number; readonly heard: Buffer }> {
  const files = own && { cert: readFileSync(own.certFile), key: readFileSync(own.keyFile) };
  const method = path.startsWith('/v3') ? 'POST' : 'GET';
  const place = { host: '127.0.0.1', port, path, method, agent: false, rejectUnauthorized: false };
  const body = method === 'POST' ? '{"key":"AA==","range_end":"AA=="}' : '';
  const response = await responseTo(request({ ...place, ...files }), body);
  return { status: response.statusCode ?? 0, heard: Buffer.concat(await response.toArray()) };
}

const PATHS = [
  ...['/v3/kv/range', '/v3/kv/put', '/v3/kv/deleterange', '/v3/kv/txn', '/v3/kv/compaction'],
  ...['/v3/lease/grant', '/v3/lease/leases', '/v3/cluster/member/list', '/v3/auth/user/list'],
  ...['/v3/maintenance/status', '/v3/maintenance/snapshot', '/v3/maintenance/hash'],
  ...['/v3/maintenance/alarm', '/v3/maintenance/defragment', '/v3/auth/disable'],
];

t.test('the etcd client port rejects unauthenticated requests', async (t) => {
  const port = clientPorts[0]!;
  for (const path of [...PATHS, '/metrics', '/health', '/version']) {
    for (const own of [undefined, forged]) {
      const { status, heard } = await ask(port, path, own);
      t.equal(status, 403, `${path}: ${heard}`);
      t.strictSame(heardIn(heard), [], path);
    }
  }
  for (const path of PATHS) {
    const { heard } = await ask(port, path, alice);
    t.match(heard.toString(), /"code":[1-9]/, path);
    t.strictSame(heardIn(heard), [], path);
  }
  for (const said of [
    'GET /metrics HTTP/1.1\r\nhost: a\r\n\r\n',
    'PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n',
  ]) {
    t.strictSame(heardIn(await listenTo(knock(port, { isPlain: true }), said)), [], said);
  }
});

t.test('the metrics port serves only metrics and health, and leaks no data', async (t) => {
  for (const path of ['/metrics', '/health', '/v3/kv/range', '/config/local/log', '/version']) {
    const answer = await fetch(`http://127.0.0.1:${metricsPort}${path}`);
    t.strictSame(heardIn(Buffer.from(await answer.text())), [], path);
    if (!/metrics|health/.test(path)) t.equal(answer.status, 404, path);
  }
});

t.test('the term, leader, alarms and data are unchanged afterwards', async (t) => {
  for (const [id, endpoint] of endpoints.entries()) {
    const { term, leader, alarms } = await root.status({ endpoint });
    const { term: termBefore, leader: leaderBefore } = before[id]!;
    t.strictSame([term, leader, alarms], [termBefore, leaderBefore, []], `node ${id}`);
  }
  t.equal(String((await root.get(KEY))?.value), VALUE);
});
