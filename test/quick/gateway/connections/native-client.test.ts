/** A native client that connects to the etcd client port is served on that connection. */

import { once } from 'node:events';
import { connect as connectTcp, type Socket } from 'node:net';
import t, { type Test } from 'tap';
import { FrameType } from '../../../../include/rpc.ts';
import { createClient } from '../../../../src/client/create-client.ts';
import { writeHello } from '../../../../src/rpc/codecs/connection.ts';
import { bytesOf } from '../../../../src/sim/faults/frames.ts';
import { startInProcess } from '../../../support/gateway/in-process.ts';
import { CLIENT_HELLO, RawClient } from '../../../support/rpc/raw-client.ts';

const HELLO = bytesOf((writer) => writeHello(writer, CLIENT_HELLO));

function open(t: Test, port: number): Socket {
  const socket = connectTcp({ host: '127.0.0.1', port, noDelay: true });
  t.teardown(() => socket.destroy());
  return socket;
}

/** Reads until the connection closes. */
async function readAll(socket: Socket): Promise<Buffer> {
  const chunks: Buffer[] = [];
  socket.on('data', (chunk: Buffer) => chunks.push(chunk));
  await once(socket, 'close');
  return Buffer.concat(chunks);
}

t.test('a native client works when given the etcd client port', async (t) => {
  const { port } = await startInProcess(t);
  const client = createClient({ endpoints: [`127.0.0.1:${port}`] });
  t.teardown(() => client.close());
  await client.put('a', '10');
  t.equal((await client.get('a'))?.value.toString(), '10');
});

t.test("a HELLO sent byte by byte gets the node's HELLO", async (t) => {
  const { port } = await startInProcess(t);
  const socket = open(t, port);
  const raw = new RawClient(socket);
  for (const byte of HELLO) {
    await new Promise((resolve) => socket.write(Buffer.of(byte), resolve));
  }
  await raw.heard(1);
  t.match(raw.frames, [{ type: FrameType.Hello, id: 0 }]);
});

t.test('a peer HELLO and a malformed HELLO get HTTP 400', async (t) => {
  const { port } = await startInProcess(t);
  const peer = bytesOf((writer) => writeHello(writer, { ...CLIENT_HELLO, role: 1, nodeId: 2 }));
  for (const bytes of [peer, Buffer.alloc(HELLO.length)]) {
    const socket = open(t, port);
    socket.end(bytes);
    t.match((await readAll(socket)).toString(), /^HTTP\/1\.1 400 /);
  }
});
