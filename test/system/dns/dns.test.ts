/** The DNS server, queried by Node's resolver, by `dig` and by misbehaving clients. */

import { execFile } from 'node:child_process';
import { createSocket } from 'node:dgram';
import { Resolver } from 'node:dns/promises';
import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { promisify } from 'node:util';
import t from 'tap';
import { DNS_CONNECTIONS_PER_ADDRESS_MAX, DNS_IDLE_MS } from '../../../include/dns.ts';
import { AlarmAction, AlarmKind } from '../../../include/kvstore.ts';
import { NO_LOG } from '../../../include/log.ts';
import { FrameType } from '../../../include/rpc.ts';
import { createSystemClock } from '../../../src/base/clock.ts';
import { createRandom } from '../../../src/base/random.ts';
import { registerService } from '../../../src/client/recipes/services.ts';
import { startDns } from '../../../src/dns/dns.ts';
import { openPort } from '../../../src/dns/listener.ts';
import { MemberClient } from '../../../src/internal-client/member-client.ts';
import { startOneNode } from '../../support/commands/one-node.ts';
import { AskedNames, queryOf } from '../../support/dns/ask-names.ts';
import { needs } from '../../support/requirements.ts';
import { ManualClock } from '../../support/rpc/manual-clock.ts';
import { until } from '../../support/wait.ts';

const LOCAL = { host: '127.0.0.1', port: 0 };

t.test('DNS records follow registrations and removals', async (t) => {
  const { endpoint, client } = await startOneNode(t);
  await client.put('/skydns/com/example/www', '{"host":"1.1.1.1"}');
  const dns = await startDns({
    endpoint,
    nodeId: 0,
    log: NO_LOG,
    place: LOCAL,
    clock: createSystemClock(),
    random: createRandom(1),
  });
  t.teardown(() => dns.stop());
  const resolver = new Resolver({ timeout: 1_000 });
  resolver.setServers([`127.0.0.1:${dns.port}`]);
  const ask = (name: string) => resolver.resolve4(name).catch((error) => error.code);
  const untilAnswer = async (name: string, isMeant: (found: unknown) => boolean): Promise<void> => {
    await until(async () => isMeant(await ask(name)));
  };

  // There is no answer until the node has confirmed its membership.
  await untilAnswer('0.node.kvorum', (found) => `${found}` === '127.0.0.1');
  t.strictSame(await ask('www.example.com'), ['1.1.1.1'], 'an existing record is served');
  const lease = await client.holdLease(60);
  const place = { address: '10.0.0.1:80', metadata: { tags: ['v2'] } };
  await registerService(client, 'services/web', place, { lease });
  await untilAnswer('v2.web.service.kvorum', (found) => `${found}` === '10.0.0.1');
  const [srv] = await resolver.resolveSrv('web.service.kvorum');
  t.match(srv, { port: 80, name: '0a000001.addr.kvorum' });
  await lease.release();
  await untilAnswer('web.service.kvorum', (found) => found === 'ENOTFOUND');

  await t.test('dig gets the same answers', needs('dig'), async (t) => {
    const run = promisify(execFile);
    const dig = async (...words: string[]) =>
      (await run('dig', ['@127.0.0.1', '-p', `${dns.port}`, ...words])).stdout;
    t.equal(await dig('+short', 'www.example.com'), '1.1.1.1\n');
    t.equal(await dig('+short', '+tcp', '-x', '127.0.0.1'), '0.node.kvorum.\n');
    t.match(await dig('none.kvorum'), /status: NXDOMAIN[\s\S]*AUTHORITY: 1,[\s\S]*\tSOA\t/);
    t.notMatch(await dig('+noedns', 'www.example.com'), /WARNING: M|malformed|extra bytes/);
  });
});

/** Starts a node with one record, and its DNS server. */
async function startWithRecord(t, staleMs?: number) {
  const { endpoint, client } = await startOneNode(t);
  await client.put('/skydns/com/example/www', '{"host":"1.1.1.1"}');
  const options = { endpoint, log: NO_LOG, clock: createSystemClock(), random: createRandom(1) };
  const dns = await startDns({ ...options, nodeId: 0, place: LOCAL, staleMs });
  t.teardown(() => dns.stop());
  const resolver = new Resolver({ timeout: 1_000 });
  resolver.setServers([`127.0.0.1:${dns.port}`]);
  const ask = () => resolver.resolve4('www.example.com').then(String, (error) => error.code);
  const untilAnswer = (answer: string) => until(async () => (await ask()) === answer);
  return { client, options, untilAnswer };
}

t.test('a node answers no query while it counts as corrupt', async (t) => {
  const { client, options, untilAnswer } = await startWithRecord(t);
  await untilAnswer('1.1.1.1');
  const node = new MemberClient(options);
  t.teardown(() => node.close());
  const alarm = { nodeId: 0, kind: AlarmKind.Corrupt };
  const body = { ...alarm, action: AlarmAction.Raise };
  await node.requestLocal({ type: FrameType.AlarmSet, body });
  await t.resolves(untilAnswer('ESERVFAIL'));
  await client.disarmAlarm(alarm);
  await t.resolves(untilAnswer('1.1.1.1'));
});

t.test('a healthy node answers although it may serve no stale records', async (t) => {
  const { untilAnswer } = await startWithRecord(t, 0);
  await t.resolves(untilAnswer('1.1.1.1'));
});

/** Prepends the length prefix of DNS over TCP. */
function framed(bytes: Buffer): Buffer {
  return Buffer.concat([Buffer.from([bytes.length >> 8, bytes.length & 255]), bytes]);
}

t.test('the DNS listener keeps serving despite slow and malformed clients', async (t) => {
  const { responder } = new AskedNames();
  const clock = new ManualClock();
  const { port, close } = await openPort(LOCAL, { responder, clock, log: NO_LOG });
  t.teardown(close);
  const dial = async (): Promise<Socket> => {
    const socket = connect(port, '127.0.0.1');
    socket.on('error', () => undefined);
    t.teardown(() => socket.destroy());
    await once(socket, 'connect');
    return socket;
  };
  const query = queryOf('0.node.kvorum', 'A');

  await t.test('fragmented and pipelined TCP queries are answered', async (t) => {
    const socket = await dial();
    const all = Buffer.concat([framed(query), framed(query), framed(query)]);
    socket.write(all.subarray(0, 1));
    await new Promise((resolve) => setImmediate(resolve));
    socket.write(all.subarray(1));
    const answer = framed(responder.respondTcp(query)!);
    let received = Buffer.alloc(0);
    while (received.length < 3 * answer.length) {
      const [chunk] = await once(socket, 'data');
      received = Buffer.concat([received, chunk]);
    }
    t.strictSame(received, Buffer.concat([answer, answer, answer]));
  });

  await t.test('an idle or malformed TCP connection is closed', async (t) => {
    const [silent, foolish] = [await dial(), await dial()];
    foolish.write(framed(Buffer.from('nonsense')));
    foolish.resume();
    await once(foolish, 'close');
    silent.write(Buffer.from([0]));
    // A response on a later connection shows that the earlier one was accepted.
    const last = await dial();
    last.write(framed(query));
    await once(last, 'data');
    silent.resume();
    clock.advance(DNS_IDLE_MS * 1.2);
    await once(silent, 'close');
    t.pass('it is closed');
  });

  await t.test('connections per address are limited', async (t) => {
    const sockets = await Promise.all(
      Array.from({ length: DNS_CONNECTIONS_PER_ADDRESS_MAX + 1 }, dial),
    );
    const closed = await Promise.race(sockets.map((socket) => once(socket.resume(), 'close')));
    t.ok(closed);
    const served = sockets.find(({ destroyed }) => !destroyed)!;
    served.write(framed(query));
    t.ok(await once(served, 'data'));
  });

  await t.test('malformed datagrams are ignored', async (t) => {
    const socket = createSocket('udp4');
    t.teardown(() => void socket.close());
    for (const bytes of [Buffer.alloc(0), Buffer.alloc(2_000, 255), query]) {
      socket.send(bytes, port, '127.0.0.1');
    }
    const [answer] = await once(socket, 'message');
    t.equal(answer.readUInt16BE(6), 1, 'the question after them is answered');
  });

  await t.test('the error for a port in use names its address', async (t) => {
    const again = openPort({ ...LOCAL, port }, { responder, clock, log: NO_LOG });
    await t.rejects(again, { message: /^cannot listen for DNS on 127\.0\.0\.1:\d+: .*EADDR/ });
  });
});
