import t from 'tap';
import type { WatchBatch } from '../../../../include/kvstore.ts';
import { ErrorCode, FrameType } from '../../../../include/rpc.ts';
import { createRandom } from '../../../../src/base/random.ts';
import { decodeRequest, writeRequest } from '../../../../src/rpc/codecs/request.ts';
import {
  decodeWatchAgain,
  decodeWatchCancelled,
  decodeWatchEvents,
  sendWatchBatch,
  writeWatchCancelled,
  writeWatchEvents,
  writeWatchNote,
} from '../../../../src/rpc/codecs/watch.ts';
import { createWriter, takeBytes } from '../../../../src/sim/faults/frames.ts';
import { drawBatch } from '../../../support/rpc/codecs/generate-replies.ts';
import { drawWatchCreate } from '../../../support/rpc/codecs/generate-requests.ts';
import { frameOf, framesOf } from '../../../support/rpc/frames.ts';

const random = createRandom(3);

t.test('a batch for a thousand watches is encoded at most twice', async (t) => {
  const drawn = drawBatch(random);
  let encoded = 0;
  const batch: WatchBatch = {
    ...drawn,
    get events() {
      encoded += 1;
      return drawn.events;
    },
  };
  const writer = createWriter();
  for (let watchId = 1; watchId <= 1_000; watchId += 1) writeWatchEvents(writer, watchId, batch);
  t.ok(encoded <= 2, `encoded ${encoded} times`);
  const frames = framesOf(takeBytes(writer));
  t.equal(frames.length, 1_000);
  for (const [slot, { type, id, body }] of frames.entries()) {
    const isRight = type === FrameType.WatchEvents && id === slot + 1;
    if (!isRight || !body.equals(frames[0]!.body)) t.fail(`frame ${slot}`);
  }
  t.strictSame(decodeWatchEvents(frames[999]!.body, 0, frames[999]!.body.length), drawn);
});

t.test('interleaved batches never get a stale cached encoding', async (t) => {
  const batches = Array.from({ length: 3 }, () => drawBatch(random));
  for (let round = 0; round < 100; round += 1) {
    const batch = batches[random.below(3)]!;
    const { body } = frameOf((writer) => writeWatchEvents(writer, 1, batch));
    if (!t.strictSame(decodeWatchEvents(body, 0, body.length), batch)) break;
  }
});

t.test('a batch is sent once per connection, then repeated by WATCH_REPEAT', async (t) => {
  const writers = [createWriter(), createWriter(), createWriter()];
  const batches = Array.from({ length: 3 }, () => drawBatch(random));
  const numbers = writers.map(() => 0);
  const told: WatchBatch[][] = writers.map(() => []);
  for (let turn = 0; turn < 300; turn += 1) {
    const slot = random.below(3);
    // Repeat each batch many times in a row, as when a cohort of watches is notified.
    const batch = batches[Math.floor(turn / 20) % 3]!;
    numbers[slot] = sendWatchBatch(writers[slot]!, turn + 1, batch, numbers[slot]!);
    told[slot]!.push(batch);
  }
  for (const [slot, writer] of writers.entries()) {
    let last: WatchBatch | undefined;
    let againCount = 0;
    const heard = framesOf(takeBytes(writer)).map(({ type, body }) => {
      if (type === FrameType.WatchRepeat) {
        againCount += 1;
        return decodeWatchAgain(body, 0, body.length, last);
      }
      last = decodeWatchEvents(body, 0, body.length);
      return last;
    });
    t.strictSame(heard, told[slot]);
    t.ok(againCount >= told[slot]!.length - 300 / 20, 'a batch is sent once per run of repeats');
  }
  t.throws(() => decodeWatchAgain(Buffer.alloc(0), 0, 0, undefined), {
    code: ErrorCode.FrameMalformed,
  });
});

t.test('watch notifications do not count as responses', async (t) => {
  const writer = createWriter();
  writeWatchEvents(writer, 1, drawBatch(random));
  writeWatchNote(writer, 1, 7);
  writeWatchCancelled(writer, 1, { code: ErrorCode.Compacted, compactRevision: 7 });
  t.equal(writer.responseCount, 0);
});

t.test('a watch id must be an integer from 1 that fits a frame id', async (t) => {
  const zero = Buffer.alloc(17);
  for (const type of [FrameType.WatchCreate, FrameType.WatchCancel]) {
    const end = type === FrameType.WatchCancel ? 4 : zero.length;
    t.throws(() => decodeRequest(type, zero, 0, end), { code: ErrorCode.FrameMalformed });
  }
  for (const watchId of [0, 0.5, 2 ** 32]) {
    const writer = createWriter();
    const body = { ...drawWatchCreate(random), watchId };
    t.throws(() => writeRequest(writer, 1, { type: FrameType.WatchCreate, body }), {
      name: 'AssertionError',
    });
  }
});

t.test('a watch cancellation with an unknown error code is rejected', async (t) => {
  const body = Buffer.alloc(10, 0xff);
  t.throws(() => decodeWatchCancelled(body, 0, body.length), { code: ErrorCode.FrameMalformed });
});
