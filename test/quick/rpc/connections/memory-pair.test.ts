import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { finished } from 'node:stream/promises';
import { Worker } from 'node:worker_threads';
import t from 'tap';
import { CloseReason, FrameType } from '../../../../include/rpc.ts';
import { createRandom } from '../../../../src/base/random.ts';
import { dial } from '../../../../src/rpc/connections/dial.ts';
import { NODE_LIMITS } from '../../../../src/rpc/connections/limits.ts';
import {
  createMemoryPair,
  createPairMemory,
  End,
  openEnd,
  ThreadConnections,
} from '../../../../src/rpc/connections/memory-pair.ts';
import { FlushQueue } from '../../../../src/rpc/frames/flush-queue.ts';
import { ManualClock } from '../../../support/rpc/manual-clock.ts';
import { CLIENT_HELLO } from '../../../support/rpc/raw-client.ts';
import { startServer } from '../../../support/rpc/test-server.ts';
import { nextTick } from '../../../support/wait.ts';

// Waiting for a shared-memory notification does not keep the process alive.
const hold = setInterval(() => {}, 60_000);
t.teardown(() => clearInterval(hold));

t.test('data arrives intact even if the writer reuses its buffer', async (t) => {
  const [one, other] = createMemoryPair();
  const buffer = Buffer.from('first');
  await new Promise((resolve) => {
    other.on('data', resolve);
    one.write(buffer);
  });
  let text = '';
  other.on('data', (chunk: Buffer) => {
    text += chunk.toString();
  });
  for (const next of ['again', 'later']) {
    buffer.write(next);
    await new Promise((resolve) => one.write(buffer, resolve));
  }
  one.end();
  await once(other, 'end');
  t.equal(text, 'againlater');
});

t.test('data is never delivered synchronously within write()', async (t) => {
  const [one, other] = createMemoryPair();
  let isWriting = true;
  const read = new Promise<boolean>((resolve) => other.on('data', () => resolve(isWriting)));
  one.write('x');
  isWriting = false;
  t.equal(await read, false);
});

t.test('a write blocks while the ring is full', async (t) => {
  const [one, other] = createMemoryPair();
  let writtenCount = 0;
  const chunk = Buffer.alloc(700 * 1024);
  const written = [0, 1, 2].map(
    () =>
      new Promise<void>((resolve) =>
        one.write(chunk, () => {
          writtenCount += 1;
          resolve();
        }),
      ),
  );
  await written[0];
  await nextTick();
  t.equal(writtenCount, 1, 'the second does not fit');
  other.resume();
  await Promise.all(written);
});

t.test('chunks of any size reach another thread in order', async (t) => {
  const memory = createPairMemory();
  const echo = new Worker(
    new URL('../../../support/rpc/connections/echo-thread.ts', import.meta.url),
    { workerData: memory },
  );
  const connections = new ThreadConnections(End.Second);
  connections.add(memory);
  const end = openEnd(memory, End.First);
  const random = createRandom(1);
  const written = createHash('sha256');
  const read = createHash('sha256');
  let leftBytes = 0;
  for (let count = 0; count < 300; count += 1) {
    const chunk = Buffer.alloc(1 + random.below(count % 10 === 0 ? 600_000 : 2_000), count);
    leftBytes += chunk.length;
    written.update(chunk);
    end.write(chunk);
  }
  await new Promise<void>((resolve) => {
    end.on('data', (chunk: Buffer) => {
      read.update(chunk);
      leftBytes -= chunk.length;
      if (leftBytes === 0) resolve();
    });
  });
  t.equal(read.digest('hex'), written.digest('hex'));
  const closed = once(end, 'close');
  await echo.terminate();
  t.notOk(end.destroyed, 'the exit is not detected yet');
  connections.hangUp();
  await closed;
});

t.test('destroying one end closes the other', async (t) => {
  const [one, other] = createMemoryPair();
  other.resume();
  one.destroy();
  await finished(other);
  t.ok(other.destroyed);
});

t.test('writing to a destroyed end fails like a broken socket', async (t) => {
  const [one, other] = createMemoryPair();
  other.destroy();
  const failed = once(one, 'error');
  one.write('x');
  t.match(await failed, [{ message: 'the other end is closed' }]);
});

t.test('a server without a port serves adopted streams', async (t) => {
  const server = await startServer(t, {
    port: undefined,
    onClient: (connection) => {
      connection.onFrame = (_connection, _type, id) => {
        connection.writer.begin(FrameType.Reply, id);
        connection.writer.end();
      };
    },
  });
  t.equal(server.port, 0, 'it listens nowhere');
  const ended = await new Promise((resolve) => {
    const clock = new ManualClock();
    const connection = dial(
      {
        address: 'inside',
        port: 1,
        hello: CLIENT_HELLO,
        limits: NODE_LIMITS,
        timeoutMs: 1_000,
        clock,
        flushQueue: new FlushQueue(clock),
        openStream: () => {
          const [mine, theirs] = createMemoryPair();
          server.server.adopt(theirs, 'this process');
          return mine;
        },
      },
      {
        onReady: () => {
          t.equal(connection.hello?.nodeId, 1);
          connection.onClose = (_connection, reason) => resolve(reason);
          connection.onFrame = (_connection, type, id) => {
            t.strictSame([type, id], [FrameType.Reply, 7]);
            server.clients[0]?.close();
          };
          connection.writer.begin(FrameType.Status, 7);
          connection.writer.end();
        },
        onFailed: (_reason, error) => resolve(error),
      },
    );
  });
  t.equal(ended, CloseReason.Remote);
});
