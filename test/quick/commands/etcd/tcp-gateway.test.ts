/** `kvorum etcd gateway`: forwards TCP connections to the members that accept them. */

import { once } from 'node:events';
import { connect, createServer, type Server } from 'node:net';
import t, { type Test } from 'tap';
import { createSystemClock } from '../../../../src/base/clock.ts';
import { readTcpGateway, startTcpGateway } from '../../../../src/commands/etcd/tcp-gateway.ts';
import { runCommand } from '../../../support/commands/fake-terminal.ts';
import { freePorts, listenOnLoopback } from '../../../support/free-ports.ts';

/** Starts a fake member that responds with its name and the data that it received. */
async function startMember(t: Test, name: string, port: number): Promise<Server> {
  const server = createServer((socket) => {
    socket.once('data', (chunk) => socket.end(`${name} ${chunk}`));
  });
  await listenOnLoopback(t, server, port);
  return server;
}

/** Sends a text, and returns everything received until the connection closes. */
async function say(port: number, text: string): Promise<string> {
  const socket = connect(port, '127.0.0.1');
  socket.write(text);
  let answer = '';
  socket.on('data', (chunk) => {
    answer += chunk;
  });
  await once(socket, 'close');
  return answer;
}

t.test('connections are spread over the members, skipping any that is down', async (t) => {
  const [port = 0, one = 0, two = 0, down = 0] = await freePorts(4);
  await startMember(t, 'one', one);
  const second = await startMember(t, 'two', two);
  const endpoints = [one, two, down].map((each) => `127.0.0.1:${each}`).join();
  const plan = readTcpGateway([
    'start',
    `--endpoints=${endpoints}`,
    `--listen-addr=127.0.0.1:${port}`,
  ]);
  const gateway = await startTcpGateway(plan, createSystemClock());
  t.teardown(gateway.stop);
  const answers = new Set<string>();
  for (let count = 0; count < 6; count += 1) answers.add(await say(port, 'hello'));
  t.strictSame([...answers].sort(), ['one hello', 'two hello']);
  second.close();
  for (let count = 0; count < 3; count += 1) t.equal(await say(port, 'again'), 'one again');
});

t.test('a connection that no member accepts is closed', async (t) => {
  const [port = 0, down = 0] = await freePorts(2);
  const places = [`--endpoints=127.0.0.1:${down}`, `--listen-addr=127.0.0.1:${port}`];
  const gateway = await startTcpGateway(readTcpGateway(['start', ...places]), createSystemClock());
  t.teardown(gateway.stop);
  t.equal(await say(port, 'hello'), '');
});

t.test('invalid gateway arguments and grpc-proxy fail with a message', async (t) => {
  for (const [args, message] of [
    [['gateway'], /usage: kvorum etcd gateway start --endpoints/],
    [['gateway', 'start', '--endpoints=x'], /bad endpoint "x": expected host:port/],
    [['gateway', 'start', '--nonsense'], /flag provided but not defined: -nonsense/],
    [['grpc-proxy', 'start'], /kvorum has no grpc-proxy: connect clients to any member/],
  ] as const) {
    const { exitCode, err } = await runCommand(['etcd', ...args]);
    t.not(exitCode, 0);
    t.match(err, message);
  }
});

t.test('flags may precede start', async (t) => {
  const flags = ['--endpoints', 'start:1', '--retry-delay=5s'];
  const plan = readTcpGateway(['start', ...flags]);
  t.strictSame(readTcpGateway([...flags, 'start']), plan);
  t.strictSame(readTcpGateway(flags.toSpliced(2, 0, 'start')), plan);
  t.throws(() => readTcpGateway(flags), /usage: kvorum etcd gateway start/);
  t.throws(() => readTcpGateway([...flags, 'start', 'start']), /"start" is not a flag/);
});
