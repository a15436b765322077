/** The Lock and Election services never tell two clients at once that it is their turn. */

import { connect } from 'node:http2';
import t from 'tap';
import { UNARY_CALLS_MAX } from '../../../../include/gateway.ts';
import { createSystemClock } from '../../../../src/base/clock.ts';
import { encode } from '../../../../src/etcd/protobuf/encode.ts';
import { KVService } from '../../../../src/etcd/schema/kv.ts';
import { ElectionService } from '../../../../src/etcd/schema/v3election.ts';
import { LockRequest, LockService } from '../../../../src/etcd/schema/v3lock.ts';
import { CallMeters } from '../../../../src/gateway/calls/call-meters.ts';
import { Methods } from '../../../../src/gateway/calls/methods.ts';
import type { NodeClient } from '../../../../src/gateway/calls/node-client.ts';
import { H2Error, H2Flag, H2Frame } from '../../../../src/gateway/http2/frames.ts';
import type { Header } from '../../../../src/gateway/http2/hpack.ts';
import { addElection } from '../../../../src/gateway/v3/election.ts';
import { addLock } from '../../../../src/gateway/v3/lock.ts';
import { keysBelow } from '../../../support/client/recipes/embedded.ts';
import { envelope, GrpcClient } from '../../../support/conformance/grpc-client.ts';
import {
  frame,
  headersFrame,
  OPENING,
  RawClient,
  REQUEST,
  u32,
} from '../../../support/gateway/http2/raw-http2.ts';
import { startInProcess } from '../../../support/gateway/in-process.ts';
import { Scene } from '../../../support/gateway/v3/fields/scene.ts';

const { port, client, member } = await startInProcess(t);
const grpc = new GrpcClient(`127.0.0.1:${port}`);
const session = connect(`http://127.0.0.1:${port}`);
t.teardown(() => {
  grpc.close();
  session.destroy();
});

const servers = { session, leaderless: session, client, member };
const grant = async (): Promise<bigint> => (await client.grantLease(600)).id;
const keyOf = (name: string, lease: bigint): string => `${name}/${lease.toString(16)}`;

const SERVICES = [
  {
    what: 'lock',
    lost: /2 mutex: session is expired$/,
    enter: (name: string, lease: bigint): Promise<unknown> =>
      grpc.call(LockService.Lock, { name: Buffer.from(name), lease }),
  },
  {
    what: 'election',
    lost: /2 election: not leader$/,
    enter: (name: string, lease: bigint): Promise<unknown> =>
      grpc.call(ElectionService.Campaign, { name: Buffer.from(name), lease }),
  },
];

const LOSSES: Readonly<Record<string, (name: string, lease: bigint) => Promise<unknown>>> = {
  'lease has ended': (_name, lease) => client.revokeLease(lease),
  'key was deleted': (name, lease) => client.delete(keyOf(name, lease)),
  'key was created again at the back': async (name, lease) => {
    await client.delete(keyOf(name, lease));
    await client.put(keyOf(name, lease), '', { lease });
  },
};

for (const { what, lost, enter } of SERVICES) {
  for (const [loss, lose] of Object.entries(LOSSES)) {
    t.test(`${what}: a waiter whose ${loss} fails, and the next one wins`, async (t) => {
      const name = `${what} ${loss}`;
      const [holder, loser, next] = [await grant(), await grant(), await grant()];
      await enter(name, holder);
      const failed = t.rejects(enter(name, loser), lost);
      await keysBelow(client, name, 2);
      const won = t.resolves(enter(name, next));
      await keysBelow(client, name, 3);
      await lose(name, loser);
      await client.revokeLease(holder);
      await Promise.all([failed, won]);
    });
  }
}

t.test("a holder's repeated Lock call that is cancelled does not release the lock", async (t) => {
  const lease = await grant();
  const request = { name: Buffer.from('repeated'), lease };
  await grpc.call(LockService.Lock, { name: Buffer.from('repeated/nested'), lease });
  const { key } = await grpc.call(LockService.Lock, request);
  // The reset arrives with the request, before the gateway knows whose turn it is.
  const raw = new RawClient(port);
  t.teardown(() => raw.socket.destroy());
  const headers: Header[] = [
    ...REQUEST.filter(([name]) => name !== ':path'),
    [':path', '/v3lockpb.Lock/Lock'],
    ['content-type', 'application/grpc'],
  ];
  raw.send(
    OPENING,
    headersFrame(1, headers, false),
    frame(H2Frame.Data, H2Flag.EndStream, 1, envelope(encode(LockRequest, request))),
    frame(H2Frame.RstStream, 0, 1, u32(H2Error.Cancel)),
    frame(H2Frame.Ping, 0, 0, Buffer.alloc(8)),
  );
  await raw.until(({ type }) => type === H2Frame.Ping);
  // The gateway's writes are applied in order: these follow the claim and then the withdrawal.
  for (let count = 0; count < 6; count += 1) await grpc.call(KVService.Put, { key: request.name });
  t.ok(await client.get(key));
});

t.test('a cancelled waiter leaves the queue even if an earlier call made its key', async (t) => {
  await grpc.call(LockService.Lock, { name: Buffer.from('retried'), lease: await grant() });
  const lease = await grant();
  const { revision } = await client.put(keyOf('retried', lease), '', { lease });
  const watcher = client.watch(keyOf('retried', lease), { startRevision: revision + 1 });
  const body = envelope(encode(LockRequest, { name: Buffer.from('retried'), lease }));
  await grpc.ask('/v3lockpb.Lock/Lock', body, { 'grpc-timeout': '2S' });
  for await (const _deletion of watcher) break;
  t.equal((await client.range('retried/', { prefix: true })).count, 1);
});

t.test('a leader that resigns and campaigns again is not observed before its turn', async (t) => {
  const [first, second] = [await grant(), await grant()];
  const key = keyOf('observed', first);
  await client.put(key, 'first', { lease: first });
  await client.put(keyOf('observed', second), 'second', { lease: second });
  const scene = new Scene(servers, 'observed', ElectionService.Observe, undefined);
  t.teardown(() => scene.close());
  const observer = scene.open();
  observer.send({ name: Buffer.from('observed') });
  t.equal(`${(await observer.next()).kv?.value}`, 'first');
  // Sent together, so that the observer's watch receives both events in one batch.
  await Promise.all([client.delete(key), client.put(key, 'again', { lease: first })]);
  t.equal(`${(await observer.next()).kv?.value}`, 'second');
});

for (const { what, enter } of SERVICES) {
  t.test(`${what}: a nested name neither blocks nor hides a contender`, async (t) => {
    const [nested, holder, waiter] = [await grant(), await grant(), await grant()];
    await enter(`${what}/older`, nested);
    await enter(what, holder);
    await enter(`${what}/younger`, nested);
    const waiting = t.rejects(enter(what, waiter));
    await keysBelow(client, what, 4);
    await client.revokeLease(waiter);
    await client.revokeLease(holder);
    await waiting;
  });
}

t.test('Leader and Observe ignore the leader of a nested election', async (t) => {
  const name = Buffer.from('db');
  const campaign = async (election: string) =>
    grpc.call(ElectionService.Campaign, {
      name: Buffer.from(election),
      value: Buffer.from(election),
      lease: await grant(),
    });
  await campaign('db/backup');
  await t.rejects(grpc.call(ElectionService.Leader, { name }), /election: no leader/);
  const scene = new Scene(servers, 'db', ElectionService.Observe, undefined);
  t.teardown(() => scene.close());
  const observer = scene.open();
  observer.send({ name });
  await campaign('db');
  t.equal(`${(await observer.next()).kv?.value}`, 'db');
  t.equal(`${(await grpc.call(ElectionService.Leader, { name })).kv?.value}`, 'db');
});

t.test('Proclaim without a lease does not make the leader permanent', async (t) => {
  const { leader } = await grpc.call(ElectionService.Campaign, { name: Buffer.from('bare') });
  await grpc.call(ElectionService.Proclaim, { leader: { ...leader!, lease: 0n } });
  t.not((await client.range(leader!.key)).kvs[0]?.lease, 0n);
});

t.test('waiters do not use up the limit of calls in flight', async (t) => {
  const meters = new CallMeters(createSystemClock());
  const methods = new Methods({ admit: () => {}, follow: () => {} }, meters);
  addLock(methods, {} as NodeClient);
  addElection(methods, {} as NodeClient);
  for (const path of ['/v3lockpb.Lock/Lock', '/v3electionpb.Election/Campaign']) {
    const { meter } = methods.find(path)!;
    for (let count = 0; count <= UNARY_CALLS_MAX; count += 1) meter.started(undefined);
    t.notOk(meters.counts.hasTooManyCalls, path);
  }
});
