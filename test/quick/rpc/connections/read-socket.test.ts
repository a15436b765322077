import { once } from 'node:events';
import { connect, createServer } from 'node:net';
import { PassThrough } from 'node:stream';
import t from 'tap';
import { isDirect, readSocket } from '../../../../src/rpc/connections/read-socket.ts';
import { openPair } from '../../../support/rpc/connections/socket-pair.ts';
import { until } from '../../../support/wait.ts';

/** Collects the chunks read, and lets a test wait for a number of bytes. */
function gather() {
  const chunks: Buffer[] = [];
  const gathered = async (byteCount: number): Promise<Buffer> => {
    await until(() => Buffer.concat(chunks).length >= byteCount);
    return Buffer.concat(chunks);
  };
  return { chunks, take: (chunk: Buffer) => void chunks.push(chunk), gathered };
}

const CHANGED = "Node's socket internals have changed: update src/rpc/connections/read-socket.ts";

t.test('this Node version supports reading into the shared buffer', async (t) => {
  t.ok(isDirect, CHANGED);
  const [near, far] = await openPair(t);
  const { take, gathered } = gather();
  readSocket(far, take);
  t.equal(far.listenerCount('data'), 0, CHANGED);
  const emitted = once(far, 'data').then(() => 'a data event');
  near.write('direct');
  t.equal(String(await Promise.race([gathered(6), emitted])), 'direct', CHANGED);
});

t.test('both ends read all bytes, and later reads leave earlier chunks intact', async (t) => {
  const sent = Buffer.alloc(300_000);
  for (let at = 0; at < sent.length; at += 4) sent.writeUInt32BE(at, at);
  for (const [reader, writer] of [await openPair(t), (await openPair(t)).toReversed()]) {
    const { take, chunks, gathered } = gather();
    readSocket(reader!, take);
    const ended = once(reader!, 'end');
    writer!.write(sent.subarray(0, 100));
    await gathered(100);
    writer!.end(sent.subarray(100));
    t.ok((await gathered(sent.length)).equals(sent));
    t.ok(chunks[0]!.equals(sent.subarray(0, 100)), 'later reads do not change it');
    await ended;
    t.equal(reader!.bytesRead, sent.length);
  }
});

t.test('reading can start while a socket is still connecting', async (t) => {
  const server = createServer((socket) => socket.end('hello')).listen(0, 'localhost');
  t.teardown(() => server.close());
  await once(server, 'listening');
  const address = server.address();
  const { take, gathered } = gather();
  const port = typeof address === 'object' ? (address?.port ?? 0) : 0;
  readSocket(connect(port, 'localhost'), take);
  t.equal(String(await gathered(5)), 'hello');
});

t.test('a paused socket reads nothing until it is resumed', async (t) => {
  const [near, far] = await openPair(t);
  const { chunks, take, gathered } = gather();
  readSocket(far, take);
  far.pause();
  const other = gather();
  readSocket(near, other.take);
  near.write('first');
  // The response is sent after the other end's data, and is therefore read later.
  far.write('answer');
  await other.gathered(6);
  t.same(chunks, []);
  far.resume();
  t.equal(String(await gathered(5)), 'first');
});

t.test('after direct reading stops, chunks arrive as data events', async (t) => {
  const [near, far] = await openPair(t);
  const { chunks, take, gathered } = gather();
  const giveBack = readSocket(far, take);
  near.write('one');
  await gathered(3);
  giveBack();
  const data = once(far, 'data');
  near.write('two');
  t.equal(String(await data), 'two');
  t.equal(chunks.length, 1);
});

t.test('an existing data listener still receives chunks', async (t) => {
  const [near, far] = await openPair(t);
  const [first, second] = [gather(), gather()];
  far.on('data', first.take);
  readSocket(far, second.take);
  near.write('both');
  t.equal(String(await first.gathered(4)), 'both');
  t.equal(String(await second.gathered(4)), 'both');
});

t.test('a stream that is not a socket is read through data events', async (t) => {
  const stream = new PassThrough();
  const { chunks, take, gathered } = gather();
  const giveBack = readSocket(stream, take);
  stream.write('one');
  t.equal(String(await gathered(3)), 'one');
  giveBack();
  t.equal(stream.listenerCount('data'), 0);
  t.equal(chunks.length, 1);
});
