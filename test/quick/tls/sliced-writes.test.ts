/** Both ends of a TLS connection encrypt one slice at a time, and lose no byte. */

import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { Socket } from 'node:net';
import { buffer } from 'node:stream/consumers';
import t, { type Test } from 'tap';
import {
  TLS_BULK_CONNECTIONS_MAX,
  TLS_BULK_WRITE_BYTES_MAX,
  TLS_WRITE_BYTES_MAX,
} from '../../../include/tls.ts';
import { createRandom } from '../../../src/base/random.ts';
import { createPeerAuthority } from '../../support/tls/issued-peers.ts';
import { openPort, openWay } from '../../support/tls/port.ts';

const settings = await (await createPeerAuthority(t.testdir()))('member');

async function openEcho(t: Test) {
  const port = await openPort(t, { client: settings });
  const way = openWay(settings, {});
  t.teardown(() => way.close());
  return way.open('127.0.0.1', port.port);
}

t.test('buffers and text of any size arrive whole, in slices', async (t) => {
  const sizes: number[] = [];
  const { _write, _writev } = Socket.prototype;
  t.capture(Socket.prototype, '_write', function (chunk, encoding, onWritten) {
    if (this.encrypted) sizes.push(Buffer.byteLength(chunk));
    _write.call(this, chunk, encoding, onWritten);
  });
  t.capture(Socket.prototype, '_writev', function (chunks, onWritten) {
    sizes.push(chunks.reduce((sum, { chunk }) => sum + Buffer.byteLength(chunk), 0));
    _writev.call(this, chunks, onWritten);
  });
  const stream = await openEcho(t);
  const echoed = buffer(stream);
  const random = createRandom(1);
  const edges = [0, 1, TLS_WRITE_BYTES_MAX - 1, TLS_WRITE_BYTES_MAX, TLS_WRITE_BYTES_MAX + 1];
  const sent: Buffer[] = [];
  for (let round = 0; round < 200; round += 1) {
    const length = edges[random.below(8)] ?? random.below(100_000);
    const chunk = random.below(2) === 0 ? randomBytes(length) : '世'.repeat(length);
    sent.push(Buffer.from(chunk));
    const written = new Promise((resolve) => stream.write(chunk, resolve));
    // Otherwise the next chunk shares this one's write.
    if (random.below(3) === 0) await written;
  }
  stream.end();
  t.ok((await echoed).equals(Buffer.concat(sent)));
  t.equal(Math.max(...sizes), TLS_BULK_WRITE_BYTES_MAX);
});

t.test('only a few connections get large slices, each until it closes', async (t) => {
  const port = await openPort(t, { client: settings });
  const way = openWay(settings, {});
  t.teardown(() => way.close());
  const largest = new Map();
  const { _writev } = Socket.prototype;
  t.capture(Socket.prototype, '_writev', function (chunks, onWritten) {
    const bytes = chunks.reduce((sum, { chunk }) => sum + Buffer.byteLength(chunk), 0);
    largest.set(this, Math.max(bytes, largest.get(this) ?? 0));
    _writev.call(this, chunks, onWritten);
  });
  const send = async () => {
    const stream = way.open('127.0.0.1', port.port).resume();
    // The port resets the last one at the end of the test.
    stream.on('error', () => {});
    await new Promise((resolve) => stream.write(Buffer.alloc(300_000), resolve));
    return stream;
  };
  const countBulk = () =>
    largest
      .values()
      .filter((bytes) => bytes > TLS_WRITE_BYTES_MAX)
      .toArray().length;
  const streams = [];
  for (let count = 0; count < 2 * TLS_BULK_CONNECTIONS_MAX; count += 1) streams.push(await send());
  t.equal(countBulk(), TLS_BULK_CONNECTIONS_MAX);

  await Promise.all(streams.map((stream) => once(stream.destroy(), 'close')));
  await send();
  t.ok(countBulk() > TLS_BULK_CONNECTIONS_MAX, 'a closed connection has freed its place');
});

t.test('a write counts as queued until its end, and ends if the socket closes', async (t) => {
  const stream = await openEcho(t);
  const ended = new Promise((resolve) => stream.write(Buffer.alloc(64_000_000), resolve));
  await new Promise((resolve) => stream.once('readable', resolve));
  t.equal(stream.writableLength, 64_000_000);
  stream.destroy();
  t.type(await ended, Error);
});
