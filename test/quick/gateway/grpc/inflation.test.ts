/** Compressed gRPC requests use bounded memory, and bounded time per event-loop iteration. */

import { gzipSync } from 'node:zlib';
import t from 'tap';
import { GrpcCode } from '../../../../include/gateway.ts';
import {
  Inflation,
  ITERATION_BYTES_MAX,
  MessageInflater,
} from '../../../../src/gateway/grpc/inflation.ts';

const LARGE = gzipSync(Buffer.alloc(ITERATION_BYTES_MAX));
const SMALL = gzipSync(Buffer.alloc(10));

function createThread(heldBytesMax: number) {
  const due: (() => void)[] = [];
  const soon = (run: () => void) => {
    due.push(run);
    return { cancel: () => {} };
  };
  const inflation = new Inflation({ heldBytes: 0, heldBytesMax }, { soon });
  const events: string[] = [];
  const open = (name: string): MessageInflater => {
    const call: MessageInflater = new MessageInflater(inflation, {
      onMessage: ({ length }) => events.push(`${name} ${length < 100 ? length : 'large'}`),
      onEnd: () => events.push(`${name} end`),
      onError: ({ status }) => {
        events.push(`${name} error ${status.code}`);
        call.close();
      },
    });
    return call;
  };
  /** Returns the events of this iteration, and begins the next. */
  const iterate = (): string[] => {
    const seen = events.splice(0);
    for (const run of due.splice(0)) run();
    return seen;
  };
  return { budget: inflation.budget, open, iterate };
}

t.test(
  'calls take turns once an iteration has inflated enough, and keep their order',
  async (t) => {
    const { budget, open, iterate } = createThread(10 * ITERATION_BYTES_MAX);
    const [a, b, cancelled] = [open('a'), open('b'), open('cancelled')];
    for (let count = 0; count < 3; count += 1) a.push(LARGE, true);
    a.push(Buffer.alloc(3), false);
    a.end();
    cancelled.push(LARGE, true);
    cancelled.close();
    b.push(SMALL, true);
    t.strictSame(iterate(), ['a large']);
    t.strictSame(iterate(), ['a large']);
    t.strictSame(iterate(), ['b 10', 'a large']);
    t.strictSame(iterate(), ['a 3', 'a end']);
    t.equal(budget.heldBytes, 3 * ITERATION_BYTES_MAX);
    a.close();
    t.equal(budget.heldBytes, 0, 'small messages are not charged');
  },
);

t.test('inflated bytes are charged until their call ends', async (t) => {
  const { budget, open, iterate } = createThread(1.5 * ITERATION_BYTES_MAX);
  const [a, b, c] = [open('a'), open('b'), open('c')];
  for (const call of [a, b, c]) call.push(LARGE, true);
  t.strictSame(iterate(), ['a large']);
  a.close();
  t.strictSame(iterate(), [`b error ${GrpcCode.ResourceExhausted}`]);
  t.strictSame(iterate(), ['c large']);
  c.close();
  t.equal(budget.heldBytes, 0);
});

t.test('a message that fails to inflate uses up the iteration too', async (t) => {
  const { open, iterate } = createThread(10 * ITERATION_BYTES_MAX);
  t.throws(() => open('a').push(LARGE.subarray(0, -1), true), /failed to decompress/);
  open('b').push(SMALL, true);
  t.strictSame([iterate(), iterate()], [[], ['b 10']]);
});
