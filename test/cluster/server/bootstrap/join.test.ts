/** Joining a cluster that has authentication enabled, and what a joining server cannot do. */

import { connect as connectTcp } from 'node:net';
import t, { type Test } from 'tap';
import { CLUSTER } from '../../../../include/kvstore.ts';
import { NO_LOG } from '../../../../include/log.ts';
import {
  ConnectionRole,
  ErrorCode,
  FrameType,
  type Hello,
  LoginMethod,
  PROTOCOL_VERSION,
  type Request,
} from '../../../../include/rpc.ts';
import { ClientCertificates, type TlsNodeSettings } from '../../../../include/tls.ts';
import { changeRequest } from '../../../../src/client/operations/members.ts';
import { putRequest, rangeRequest } from '../../../../src/client/requests/key-requests.ts';
import { decodeError, writeHello } from '../../../../src/rpc/codecs/connection.ts';
import { decodeReply } from '../../../../src/rpc/codecs/reply.ts';
import { writeRequest } from '../../../../src/rpc/codecs/request.ts';
import type { VacantPort } from '../../../../src/server/bootstrap/await-peer.ts';
import { type JoinSettings, joinCluster } from '../../../../src/server/bootstrap/join.ts';
import { connectAsJoiner } from '../../../../src/server/bootstrap/member-client.ts';
import { publishAttributes } from '../../../../src/server/bootstrap/publish.ts';
import { enableAuth } from '../../../support/node/admit/auth-fixture.ts';
import { GrowingCluster } from '../../../support/node/growing-cluster.ts';
import { CLIENT_HELLO, RawClient } from '../../../support/rpc/raw-client.ts';
import { createPeerAuthority } from '../../../support/tls/issued-peers.ts';

const HOST = '127.0.0.1';
const issue = await createPeerAuthority(t.testdir());
const member = await issue('member');
const elsewhere = await issue('elsewhere', ['192.0.2.1']);
const operator = await issue('operator', []);

const client = { ...member, clientCertificates: ClientCertificates.Demanded };
const MODES = {
  plaintext: undefined,
  'client TLS': { client },
  'peer TLS': { peer: member },
  'unverified peer TLS': { peer: { ...member, skipVerify: true } },
  'client TLS and unverified peer TLS': { client, peer: { ...member, skipVerify: true } },
  'mutual TLS': { client, peer: member },
} as const satisfies Record<string, TlsNodeSettings | undefined>;

/** Starts one member with authentication enabled, and picks the address of a second. */
async function start(t: Test, tls: TlsNodeSettings | undefined) {
  const cluster = await GrowingCluster.start(t, { tls, secret: 'first' });
  const endpoints = [`${HOST}:${cluster.ports.get(0)}`];
  const root = await enableAuth(t, endpoints, tls?.client === undefined ? {} : { tls: operator });
  const place = { address: HOST, port: await cluster.choosePort() };
  const settings: JoinSettings = {
    endpoints,
    place,
    clientPort: 2379,
    isLearner: false,
    credentials: { tls },
  };
  const join = (more: Partial<JoinSettings> = {}) => joinCluster({ ...settings, ...more });
  return { cluster, root, place, settings, join };
}

/** For the modes that verify peers: TLS settings that can connect, but do not prove the address. */
const UNPROVEN: Readonly<Record<string, readonly (TlsNodeSettings | undefined)[]>> = {
  'peer TLS': [undefined, { peer: elsewhere }, { peer: operator }],
  'mutual TLS': [{ client: member }, { peer: elsewhere }],
};

t.setTimeout(300_000);

// Each test mostly waits for a peer that never dials.
t.jobs = Object.keys(MODES).length;

for (const [mode, tls] of Object.entries(MODES)) {
  t.test(`only an added member joins, and it publishes its name: ${mode}`, async (t) => {
    const { cluster, root, place, settings, join } = await start(t, tls);
    await t.rejects(join(), /has no member at .*: as root/, 'a server cannot add itself');
    const asFirst = join({ place: { address: HOST, port: cluster.ports.get(0)! } });
    if (mode in UNPROVEN) t.match(await asFirst, { id: 0, hasRunBefore: true });
    else
      await t.rejects(asFirst, /cannot listen/, 'only a verified peer learns of a started member');

    const { added, clusterId } = await root.addMember(place);
    for (const other of UNPROVEN[mode] ?? []) {
      await t.rejects(join({ credentials: { tls: other } }), { code: ErrorCode.PermissionDenied });
    }
    const joined = await join();
    t.strictSame([joined.id, joined.cluster.clusterId], [added[0], clusterId]);
    const joiner = connectAsJoiner(settings.endpoints, place, { tls });
    t.teardown(() => joiner.close());
    t.strictSame((await joiner.members()).members, (await root.members()).members.slice(1));

    cluster.ports.set(joined.id, place.port);
    const { openStream: openOwn } = await cluster.startNode(joined.id, { secret: 'second' });
    const own = { endpoint: `${HOST}:${place.port}`, tls, secret: 'second', openOwn };
    await publishAttributes(
      {
        name: 'second',
        advertiseClientUrls: [{ host: HOST, port: 2379 }],
        publishes: 'once',
        listenPeerUrls: 'advertised',
        advertisePeerUrls: [{ host: HOST, port: place.port }],
      },
      { id: joined.id, node: own, log: NO_LOG, stopped: AbortSignal.timeout(20_000) },
    );
    t.match((await root.members()).members[1], { name: 'second', clientPort: 2379 });
    if (mode in UNPROVEN) return;
    await t.rejects(joiner.members(), { code: ErrorCode.MemberNotFound }, 'the lookup has ended');
  });
}

t.test('a server without a certificate takes no id from a misdirected dial', async (t) => {
  const { cluster, root, place, join } = await start(t, undefined);
  const { added, clusterId } = await root.addMember(place);
  const [id = 0] = added;
  await root.updateMember(id, { name: 'has started' });
  const hello = { version: PROTOCOL_VERSION, role: ConnectionRole.Peer, nodeId: 0, targetId: 7 };
  const dialledWith = (...hellos: Hello[]): VacantPort => ({
    awaitPeer: async () => hellos.shift(),
    observations: () => ({ listenedMs: 0, firstPeer: undefined }),
    close: async () => {},
  });
  const [foreign, stale] = [clusterId ^ 2n, clusterId].map((each) => ({
    ...hello,
    clusterId: each,
  }));
  t.match(await join({ vacantPort: dialledWith(foreign!, stale!) }), {
    id,
    cluster: { clusterId },
    hasRunBefore: true,
  });
  const unlisted = { address: HOST, port: await cluster.choosePort() };
  await t.rejects(join({ place: unlisted, vacantPort: dialledWith(stale!) }), /has no member at/);
});

t.test('a joiner gets no secret, and its other requests are rejected', async (t) => {
  const { cluster, root, place } = await start(t, undefined);
  await root.addMember(place);
  const raw = new RawClient(connectTcp({ host: HOST, port: cluster.ports.get(0)! }));
  t.teardown(() => raw.close());
  const send = async (write: Parameters<RawClient['write']>[0]) => {
    const count = raw.frames.length + 1;
    raw.write(write);
    await raw.heard(count);
    return raw.frames.at(-1)!;
  };
  await send((writer) => writeHello(writer, CLIENT_HELLO));
  const body = { method: LoginMethod.Joiner, ...place } as const;
  const login = await send((writer) => writeRequest(writer, 1, { type: FrameType.Login, body }));
  const result = decodeReply(FrameType.Login, login.body, 0, login.body.length).body;
  t.strictSame([result.user, result.token, result.secret.length], ['', '', 0]);

  const list = { type: FrameType.MemberList, body: { serializable: true } } as const;
  const requests: readonly Request[] = [
    { type: FrameType.Put, body: putRequest('a', 'b', {}) },
    { type: FrameType.Range, body: rangeRequest('a', {}) },
    { type: FrameType.Status },
    { type: FrameType.SnapshotSave, body: {} },
    { type: FrameType.MemberChange, body: changeRequest([{ update: 1, name: 'x' }], {}) },
    { type: FrameType.MemberChange, body: changeRequest([{ remove: 1 }], {}) },
    { type: FrameType.As, principal: CLUSTER, request: list },
  ];
  for (const request of requests) {
    const { body: error } = await send((writer) => writeRequest(writer, 2, request));
    t.equal(decodeError(error, 0, error.length).code, ErrorCode.UserEmpty, `type ${request.type}`);
  }
});
