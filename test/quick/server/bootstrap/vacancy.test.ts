/** When a replica counts as vacant, at real ports. */

import { connect } from 'node:net';
import t, { type Test } from 'tap';
import { NO_NODE } from '../../../../include/node.ts';
import { ConnectionRole, ErrorCode, PROTOCOL_VERSION } from '../../../../include/rpc.ts';
import { FOUNDING_WAIT_MS } from '../../../../include/standing.ts';
import { createSystemClock } from '../../../../src/base/clock.ts';
import { writeHello } from '../../../../src/rpc/codecs/connection.ts';
import { dial } from '../../../../src/rpc/connections/dial.ts';
import { clientSideLimits } from '../../../../src/rpc/connections/limits.ts';
import { FlushQueue } from '../../../../src/rpc/frames/flush-queue.ts';
import { openVacantPort } from '../../../../src/server/bootstrap/await-peer.ts';
import type { ReplicaState } from '../../../../src/server/bootstrap/replica-state.ts';
import {
  probeReplicas,
  probeResponse,
  readProbeResponse,
} from '../../../../src/server/bootstrap/vacancy.ts';
import { freePorts } from '../../../support/free-ports.ts';
import { RawClient } from '../../../support/rpc/raw-client.ts';

const HOST = '127.0.0.1';

/** Opens the port of a replica that is named `host`, and has listened for `listenedMs`. */
async function open(t: Test, host: string, listenedMs: number, stored?: ReplicaState) {
  const [port = 0] = await freePorts(1);
  const vacant = await openVacantPort(
    [{ address: HOST, port }],
    undefined,
    (observations, version) =>
      probeResponse({ host, port }, stored, { ...observations, listenedMs }, version),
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

t.test('vacancy is a code, and a text for 0.6', async (t) => {
  const { port } = await open(t, HOST, FOUNDING_WAIT_MS);
  for (const [version, code, message] of [
    [PROTOCOL_VERSION, ErrorCode.ReplicaVacant, `${HOST}:${port}`],
    [9, ErrorCode.MemberNotFound, `${HOST}:${port} is vacant`],
  ]) {
    const clock = createSystemClock();
    const hello = {
      version,
      role: ConnectionRole.Member,
      clusterId: 0n,
      nodeId: NO_NODE,
      targetId: NO_NODE,
    };
    const options = { hello, clock, flushQueue: new FlushQueue(clock), limits: clientSideLimits() };
    const error = await new Promise((resolve) => {
      dial(
        { ...options, address: HOST, port, timeoutMs: 30_000 },
        { onFailed: (_, cause) => resolve(cause) },
      );
    });
    t.same([error.code, error.message], [code, message]);
    t.equal(readProbeResponse({ host: HOST, port }, error).state, 'vacant');
    t.equal(readProbeResponse({ host: 'other', port }, error).state, 'unknown');
  }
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
