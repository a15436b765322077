/** The bound on unread response bytes across connections, and the work that waits for it. */

import { setFlagsFromString } from 'node:v8';
import t from 'tap';
import { SMALL_MESSAGE_BYTES } from '../../../../include/memory.ts';
import { CLIENT_STALL_MAX_MS } from '../../../../include/rpc.ts';
import { collectGarbage } from '../../../../src/base/garbage.ts';
import { Outbox, Outboxes } from '../../../../src/gateway/calls/outbox.ts';
import { Http2Stream } from '../../../../src/gateway/http2/stream.ts';
import { ManualClock } from '../../../support/rpc/manual-clock.ts';
import { nextTick } from '../../../support/wait.ts';

const MIB = 1024 * 1024;

/** Starts with a limit of 8 MiB, and with connections that hold 1 MiB each. */
function start(holderCount) {
  const clock = new ManualClock();
  const [cut, logged] = [[], []];
  const onEvict = (remote) => logged.push(remote);
  const all = new Outboxes(clock, { unreadBytesMax: 8 * MIB, onEvict });
  const open = (bytes = 0) => {
    const outbox = new Outbox(all, () => cut.push(outbox), { remoteAddress: '::1', remotePort: 7 });
    outbox.setQueuedBytes(bytes);
    return outbox;
  };
  const holders = Array.from({ length: holderCount }, () => open(MIB));
  return { clock, all, open, holders, cut, logged };
}

t.test('room ends first for large messages to clients that are behind', async (t) => {
  const roomWith = (holderCount) => {
    const { open, holders } = start(holderCount);
    return [holders[0], open()].flatMap((each) => [
      each.hasRoom(MIB),
      each.hasRoom(SMALL_MESSAGE_BYTES),
    ]);
  };
  t.strictSame(roomWith(7), [true, true, true, true]);
  t.strictSame(roomWith(8), [false, true, true, true]);
  t.strictSame(roomWith(11), [false, true, true, true]);
  t.strictSame(roomWith(12), [false, false, false, true]);
});

t.test("one client's small messages leave room for others, and wait their turn", async (t) => {
  const { all, open } = start(0);
  const slow = open();
  while (slow.hasRoom(10_000)) {
    all.changed({ outbox: slow, queuedBytes: 10_000 }, 10_000);
    all.charge(10_000);
  }
  t.ok(open().hasRoom(MIB));
  let begunCount = 0;
  for (let count = 0; count < 100; count += 1) slow.reserve(10_000, () => begunCount++);
  all.charge(-20_000);
  await nextTick();
  t.equal(begunCount, 2);
});

t.test('streams run ahead less and less as the room fills', async (t) => {
  const aheadKib = [4, 5, 7, 12].map((count) => start(count).all.streamBytesMax / 1024);
  t.strictSame(aheadKib, [4096, 96, 32, 16]);
});

t.test('one message of any size fits, and delays no ordinary one', async (t) => {
  const { open, holders, cut } = start(2);
  t.ok(holders[0].hasRoom(100 * MIB));
  open(100 * MIB);
  await nextTick();
  t.strictSame([holders[0].hasRoom(MIB), holders[0].hasRoom(100 * MIB), cut], [true, false, []]);
});

t.test('a huge message stays exempt while its client reads it', async (t) => {
  const { open, cut } = start(0);
  const sendData = (stream, { length }, start) => Math.min(length - start, stream.sendWindow);
  const stream = new Http2Stream({ outbox: open(), sendData }, 1, [], 0, 0);
  stream.write(Buffer.alloc(40 * MIB));
  stream.adjustSendWindow(39 * MIB);
  stream.resume();
  t.ok(open(100).hasRoom(MIB));
  await nextTick();
  t.equal(cut.length, 0);
});

t.test('a shared buffer counts once, until its last stream has sent it', async (t) => {
  const { all } = start(0);
  const buffer = Buffer.alloc(MIB);
  const used = ['retain', 'retain', 'release', 'release'].map((name) => {
    all[name](buffer);
    return all.usedBytes;
  });
  t.strictSame(used, [MIB, MIB, MIB, 0]);
});

t.test('waiting work gets freed room in order, unless it was cancelled or shed', async (t) => {
  const { all, open, holders, clock } = start(12);
  const begun = [];
  const ends = [0, 1, 2, 3].map((n) =>
    open().reserve(
      MIB,
      () => begun.push(n),
      () => ends[n](),
    ),
  );
  await nextTick();
  t.ok(all.shed());
  ends[1]();
  holders[0].close();
  await nextTick();
  t.strictSame(begun, [2]);
  ends[2]();
  await nextTick();
  t.strictSame(begun, [2, 3]);
  ends[3]();
  for (const holder of holders) holder.close();
  t.strictSame([all.usedBytes, clock.alarmCount, all.shed()], [0, 0, false]);
});

t.test('only a client that has read nothing is cut off, and only while work waits', async (t) => {
  const { clock, open, holders, cut, logged } = start(12);
  const [sleeper, ...readers] = holders;
  const trickle = () => {
    for (let round = 0; round < 10; round += 1) {
      for (const reader of readers) reader.setQueuedBytes(reader.queuedBytes - 1);
      clock.advance(CLIENT_STALL_MAX_MS / 2);
    }
  };
  trickle();
  t.equal(cut.length, 0);
  open().reserve(2 * MIB, () => t.fail('there is no room'));
  trickle();
  t.ok(cut.length === 1 && cut[0] === sleeper);
  t.strictSame(logged, ['[::1]:7']);
});

t.test('at twice the limit, the longest-stalled client is disconnected', async (t) => {
  const { open, holders, cut } = start(16);
  holders[0].setQueuedBytes(MIB - 1);
  await nextTick();
  t.equal(cut.length, 0);
  open(MIB);
  await nextTick();
  t.ok(cut.length === 1 && cut[0] === holders[1]);
  holders[1].setQueuedBytes(1_000);
  t.equal(holders[1].queuedBytes, 0, 'a closed outbox is empty');
});

t.test(
  'turns go in order of arrival, one per connection, and nothing else waits for them',
  async (t) => {
    const { open, clock, cut } = start(1);
    const [busy, begun] = [open(), []];
    const ends = [busy, busy, open(), open(), open()].map((outbox, n) =>
      outbox.reserve(1, () => begun.push(n), undefined, n < 4),
    );
    await nextTick();
    t.strictSame(begun, [0, 2, 4]);
    clock.advance(2 * CLIENT_STALL_MAX_MS);
    t.strictSame(cut, [], 'a wait for a turn is no reason to cut a stalled client off');
    for (const n of [2, 0]) {
      ends[n]();
      await nextTick();
    }
    t.strictSame(begun, [0, 2, 4, 3, 1]);
  },
);

t.test('an idle connection does not keep the last buffer that it has sent', async (t) => {
  const outbox = start(0).open();
  const send = () => {
    const buffer = Buffer.alloc(MIB);
    outbox.hold(MIB, 0, [buffer])();
    return new WeakRef(buffer);
  };
  const sent = send();
  await nextTick();
  setFlagsFromString('--expose-gc');
  collectGarbage();
  t.equal(sent.deref(), undefined);
  t.equal(outbox.retainedBytes, 0);
});
