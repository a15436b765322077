import t from 'tap';
import { FrameType } from '../../../../include/rpc.ts';
import { commandFromFrame } from '../../../../src/rpc/codecs/command.ts';

t.test('entry data pins less than 10 % more memory than its size', async (t) => {
  const entries = Array.from({ length: 5_000 }, (_, number) => {
    const chunk = Buffer.allocUnsafe(2_000).fill(number);
    return commandFromFrame(FrameType.Put, chunk, 0, 299);
  });
  t.ok(entries.every((data, number) => data.subarray(1).equals(Buffer.alloc(299, number))));
  const kept = [...new Set(entries.map(({ buffer }) => buffer))];
  const keptBytes = kept.reduce((sum, { byteLength }) => sum + byteLength, 0);
  t.ok(keptBytes < 1.1 * 5_000 * 300, `${keptBytes} bytes`);
});
