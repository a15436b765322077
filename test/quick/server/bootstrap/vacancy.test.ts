/** When a replica counts as vacant, at real ports. */

import { connect } from 'node:net';
import t, { type Test } from 'tap';
import { ConnectionRole, PROTOCOL_VERSION } from '../../../../include/rpc.ts';
import { FOUNDING_WAIT_MS } from '../../../../include/standing.ts';
import { writeHello } from '../../../../src/rpc/codecs/connection.ts';
import { openVacantPort } from '../../../../src/server/bootstrap/await-peer.ts';
import type { ReplicaState } from '../../../../src/server/bootstrap/replica-state.ts';
import { probeReplicas, probeResponse } from '../../../../src/server/bootstrap/vacancy.ts';
import { freePorts } from '../../../support/free-ports.ts';
import { RawClient } from '../../../support/rpc/raw-client.ts';

const HOST = '127.0.0.1';

/** Opens the port of a replica that is named `host`, and has listened for `listenedMs`. */
async function open(t: Test, host: string, listenedMs: number, stored?: ReplicaState) {
  const [port = 0] = await freePorts(1);
  const vacant = await openVacantPort([{ address: HOST, port }], undefined, (observations) =>
    probeResponse({ host, port }, stored, { ...observations, listenedMs }),
  );
  t.teardown(() => vacant.close());
  const probe = async () => (await probeReplicas([{ host: HOST, port }], undefined))[0];
  return { port, vacant, probe };
}

t.test('a response counts only for the replica that sent it', async (t) => {
  t.match(await (await open(t, HOST, FOUNDING_WAIT_MS)).probe(), { state: 'vacant' });
  t.match(await (await open(t, 'kv-1.peers', FOUNDING_WAIT_MS)).probe(), {
    state: 'unknown',
    reason: /another server responds at 127.0.0.1:\d+ \(kv-1.peers:\d+\)/,
  });
});

t.test('a replica is not vacant before every peer could have dialled it', async (t) => {
  const { probe } = await open(t, HOST, FOUNDING_WAIT_MS - 1);
  t.match(await probe(), { state: 'unknown', reason: /only just started/ });
});

t.test('a replica that has joined a cluster is not vacant', async (t) => {
  const { probe } = await open(t, HOST, FOUNDING_WAIT_MS, 'member');
  t.match(await probe(), { state: 'unknown', reason: /has joined a cluster before/ });
});

t.test('a replica that a member has dialled is not vacant', async (t) => {
  const { port, vacant, probe } = await open(t, HOST, FOUNDING_WAIT_MS);
  const peer = new RawClient(connect({ host: HOST, port }));
  t.teardown(() => peer.close());
  const hello = { version: PROTOCOL_VERSION, role: ConnectionRole.Peer, clusterId: 7n };
  peer.write((writer) => writeHello(writer, { ...hello, nodeId: 4, targetId: 0 }));
  await vacant.awaitPeer(() => true);
  t.match(await probe(), { state: 'unknown', reason: /member 4 of an existing cluster/ });
});
