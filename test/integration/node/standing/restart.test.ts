/** What a restarted member serves before it has caught up. */

import { cpSync, existsSync, renameSync, rmSync } from 'node:fs';
import { basename } from 'node:path';
import t, { type Test } from 'tap';
import { GrpcCode } from '../../../../include/gateway.ts';
import { MEMBER_TIMEOUT_MS } from '../../../../include/node.ts';
import { ErrorCode } from '../../../../include/rpc.ts';
import { ExitCode } from '../../../../src/commands/line/errors.ts';
import { H2Error } from '../../../../src/gateway/http2/frames.ts';
import { runCommand } from '../../../support/commands/fake-terminal.ts';
import { envelope, GrpcClient } from '../../../support/conformance/grpc-client.ts';
import { gatewayFor } from '../../../support/gateway/test-gateway.ts';
import { GrowingCluster } from '../../../support/node/growing-cluster.ts';
import { until } from '../../../support/wait.ts';

const FORCE_FIRST = 'start the survivor with --force-new-cluster and save again';
const LOCAL = { serializable: true };

/** Starts two voters, of which neither has a quorum alone, and writes a key. */
async function startPair(t: Test): Promise<GrowingCluster> {
  const cluster = await GrowingCluster.start(t, { secret: 'gateway' });
  const client = cluster.client([0]);
  await cluster.addVoter(client);
  await cluster.flushAt((await client.put('key', 'old')).revision);
  await client.put('key', 'new');
  return cluster;
}

/** Stops node 0, and leaves its files as a crash would. */
async function crash(cluster: GrowingCluster): Promise<void> {
  const path = cluster.directoryOf(0);
  cpSync(path, `${path}.crashed`, { recursive: true, filter: (file) => basename(file) !== 'lock' });
  await cluster.stopNode(0);
  rmSync(path, { recursive: true });
  renameSync(`${path}.crashed`, path);
}

t.test('a crashed member serves its operator, and its clients once it has caught up', async (t) => {
  const cluster = await startPair(t);
  await crash(cluster);
  await cluster.stopNode(1);
  // A clean stop in between must not hide the crash.
  await cluster.startNode(0);
  await cluster.stopNode(0);
  const { member } = await cluster.startNode(0);
  const endpoint = `127.0.0.1:${cluster.ports.get(0)}`;
  const { ports } = await gatewayFor(t, endpoint, member.options.clusterId, { secret: 'gateway' });
  const releasedMs = performance.now() + MEMBER_TIMEOUT_MS;
  const grpc = new GrpcClient(`127.0.0.1:${ports[0]}`);
  t.teardown(() => grpc.close());
  const client = cluster.client([0], { requestTimeoutMs: 60_000 });

  await t.rejects(client.get('key', { ...LOCAL, timeoutMs: 3_000 }), 'a local read waits');
  t.notOk(grpc.isReady && performance.now() < releasedMs, 'and so does a gRPC connection');
  t.equal((await fetch(`http://127.0.0.1:${ports[0]}/livez`)).status, 200);
  t.equal((await client.status()).nodeId, 0);
  await t.resolves(client.metrics());
  await t.resolves(client.hashKv());
  await t.resolves(client.snapshot(() => {}, LOCAL));

  const read = client.get('key', LOCAL);
  await cluster.startNode(1);
  t.equal(`${(await read)?.value}`, 'new');
  await until(() => grpc.isReady);
});

t.test('a crashed survivor answers a gRPC call for a snapshot, and refuses others', async (t) => {
  const cluster = await startPair(t);
  await crash(cluster);
  await cluster.stopNode(1);
  const { member } = await cluster.startNode(0);
  const endpoint = `127.0.0.1:${cluster.ports.get(0)}`;
  const { ports } = await gatewayFor(t, endpoint, member.options.clusterId, { secret: 'gateway' });
  const [saver, reader] = [0, 1].map(() => new GrpcClient(`127.0.0.1:${ports[0]}`));
  for (const grpc of [saver!, reader!]) t.teardown(() => grpc.close());
  // As gRPC does, these clients wait for the server's SETTINGS.
  await until(() => saver!.isReady && reader!.isReady);
  const request = envelope(Buffer.alloc(0));
  t.match(await reader!.ask('/etcdserverpb.KV/Range', request), { reset: H2Error.RefusedStream });
  await until(() => reader!.isClosed);
  t.match(await saver!.ask('/etcdserverpb.Maintenance/Snapshot', request), {
    code: `${GrpcCode.FailedPrecondition}`,
    message: FORCE_FIRST,
  });
});

t.test('a cleanly stopped member serves local reads without a quorum, but no backup', async (t) => {
  const cluster = await startPair(t);
  await cluster.stopNode(0);
  await cluster.stopNode(1);
  const { member } = await cluster.startNode(0);
  const client = cluster.client([0], { requestTimeoutMs: 60_000 });
  t.equal(`${(await client.get('key', LOCAL))?.value}`, 'new');

  const [endpoint] = client.endpoints;
  const { ports } = await gatewayFor(t, endpoint, member.options.clusterId, { secret: 'gateway' });
  const file = `${cluster.directoryOf(0)}.snapshot`;
  const save = ['snapshot', 'save', file, '--endpoints', endpoint, '--command-timeout=60s'];
  const [command, call] = await Promise.all([
    runCommand(save),
    fetch(`http://127.0.0.1:${ports[0]}/v3/maintenance/snapshot`, { method: 'POST', body: '{}' }),
    t.rejects(
      client.snapshot(() => t.fail('nothing is saved')),
      { code: ErrorCode.NoLeader, message: FORCE_FIRST },
    ),
  ]);
  t.match(command, { exitCode: ExitCode.Interrupted, err: FORCE_FIRST });
  t.notOk(existsSync(file));
  t.notMatch(command.err, '--consistency');
  t.match((await call.json()).error, { code: GrpcCode.FailedPrecondition, message: FORCE_FIRST });
  t.equal((await runCommand([...save, '--consistency=s'])).exitCode, 0);
  t.ok(existsSync(file));
});

t.test('a member that needs a snapshot is behind until it has installed it', async (t) => {
  const logKept = { entriesMax: 1, bytesMax: 1 };
  const cluster = await GrowingCluster.start(t, { logKept });
  const client = cluster.client([0]);
  await cluster.add(client, true);
  await client.put('key', 'old');
  await cluster.client([1]).get('key');
  await cluster.stopNode(1);
  for (let count = 0; count < 5; count += 1) await client.put('key', 'new');
  const leader = cluster.nodes.get(0).member;
  await leader.store.flush();
  await until(() => leader.raft.log.startIndex >= leader.store.applied().index - 1);
  const { transport } = leader.options;
  const { sendSnapshot } = transport;
  const delayed = Promise.withResolvers();
  transport.sendSnapshot = (...parameters) => delayed.resolve(() => sendSnapshot(...parameters));

  const { standing } = (await cluster.startNode(1)).member.cluster;
  const send = await delayed.promise;
  await until(() => !standing.needsReadIndex);
  t.ok(standing.isBehind);
  const read = cluster.client([1], { requestTimeoutMs: 60_000 }).get('key', LOCAL);
  send();
  t.equal(`${(await read)?.value}`, 'new');
});
