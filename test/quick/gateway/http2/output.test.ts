import { randomBytes } from 'node:crypto';
import { Writable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import t from 'tap';
import { createRandom } from '../../../../src/base/random.ts';
import { Outbox, Outboxes } from '../../../../src/gateway/calls/outbox.ts';
import { Output } from '../../../../src/gateway/http2/output.ts';
import { Http2Stream } from '../../../../src/gateway/http2/stream.ts';
import { SegmentPool } from '../../../../src/rpc/frames/segment-pool.ts';
import { openPair } from '../../../support/rpc/connections/socket-pair.ts';
import { ManualClock } from '../../../support/rpc/manual-clock.ts';

t.test('bytes queued for a slow client stay intact when segments are reused', async (t) => {
  const [near, far] = await openPair(t);
  const output = new Output(
    far,
    new SegmentPool(),
    new Outbox(new Outboxes(new ManualClock()), () => {}),
  );
  const random = createRandom(1);
  const sent: Buffer[] = [];
  while (far.writableLength < 1_000_000) {
    for (let left = random.below(60); left > 0; left -= 1) {
      const bytes = randomBytes(random.below(5_000));
      output.bytes(bytes);
      sent.push(bytes);
    }
    output.flush();
  }
  far.end();
  t.ok((await buffer(near)).equals(Buffer.concat(sent)));
});

t.test('a stream that is aborted on a stalled socket leaves no buffer behind', async (t) => {
  const clock = new ManualClock();
  const waiting: unknown[] = [];
  const owner = {
    outbox: new Outbox(new Outboxes(clock), () => {}),
    sendData: () => 0,
    afterWrite: (onDone) => waiting.push(onDone),
    onEnded: () => {},
  };
  const stream = new Http2Stream(owner, 1, [], 0, 0);
  stream.write(Buffer.alloc(100_000));
  stream.afterSent(() => {});
  stream.abandon();
  stream.afterSent(() => {});
  t.strictSame([waiting, owner.outbox.all.usedBytes], [[], 0]);
});

t.test('what waits in sockets counts as unread, and a shared buffer counts once', async (t) => {
  const outboxes = new Outboxes(new ManualClock());
  const shared = Buffer.alloc(1_000_000);
  const [reader, leaver] = [0, 1].map(() => {
    const pending: (() => void)[] = [];
    const socket = new Writable({ writev: (_, onWritten) => pending.push(onWritten) });
    const outbox = new Outbox(outboxes, () => {});
    const output = new Output(socket, new SegmentPool(), outbox);
    output.bytes(Buffer.alloc(100));
    output.bytes(shared.subarray(0, 50_000), shared);
    output.flush();
    return { pending, outbox };
  });
  t.equal(outboxes.usedBytes, 1_000_200);
  t.equal(reader.outbox.heldBytes, 50_100);
  reader.pending.pop()!();
  t.strictSame([outboxes.usedBytes, reader.outbox.heldBytes], [1_000_100, 0]);
  leaver.outbox.close();
  t.equal(outboxes.usedBytes, 0);
  leaver.pending.pop()!();
  t.equal(outboxes.usedBytes, 0, 'a write that ends after the close frees nothing again');
});

t.test('the end of a huge response in a socket evicts no other client', async (t) => {
  const clock = new ManualClock();
  const outboxes = new Outboxes(clock, { unreadBytesMax: 1_000_000 });
  const other = new Outbox(outboxes, () => t.fail('the other client was evicted'));
  other.setQueuedBytes(100_000);
  const own = new Outbox(outboxes, () => t.fail('its client was evicted'));
  const huge = Buffer.alloc(5_000_000);
  const releases = [0, 1].map(() => own.hold(50_000, 0, [huge]));
  releases[0]!();
  await new Promise((resolve) => clock.soon(resolve));
  t.equal(outboxes.largestBytes, huge.length);
  t.ok(other.hasRoom(100_000));
  releases[1]!();
  t.strictSame([outboxes.largestBytes, outboxes.usedBytes], [0, 100_000]);
});

t.test('a burst of small events is stored once, however many connections send it', async (t) => {
  const outboxes = new Outboxes(new ManualClock());
  const events = Array.from({ length: 40 }, () => Buffer.alloc(3_000));
  for (let count = 0; count < 100; count += 1) {
    const socket = new Writable({ writev: () => {}, write: () => {} });
    const output = new Output(socket, new SegmentPool(), new Outbox(outboxes, () => {}));
    for (const event of events) output.bytes(event);
    output.flush();
  }
  t.equal(outboxes.usedBytes, 40 * 3_000);
});
