/** Reading an etcd member's WAL, including overwritten entries and corruption. */

import t from 'tap';
import { ErrorCode, KvorumError } from '../../../../include/rpc.ts';
import { createLog, type EtcdLog, readSegment } from '../../../../src/etcd/wal/read-log.ts';
import { sourceOf } from '../../../support/etcd/memory-source.ts';
import { segmentOf } from '../../../support/etcd/wal/log-bytes.ts';

function read(segment: Buffer, after = 0, log = createLog()): EtcdLog {
  readSegment(log, sourceOf(segment), 'segment', after);
  return log;
}

function entriesOf({ entries }: EtcdLog): string[] {
  return [...entries.values()].map(({ index, term, data }) => `${index} ${term} ${data}`);
}

t.test('entries after a given index are read across segments', async (t) => {
  const log = read(
    segmentOf(
      [
        [1, 1, 'a'],
        [2, 1, 'b'],
        [3, 2, 'c'.repeat(300)],
      ],
      2,
    ),
    1,
  );
  t.match(log, { lastIndex: 3, term: 2, commit: 2 });
  t.strictSame(entriesOf(log), ['2 1 b', `3 2 ${'c'.repeat(300)}`]);
  read(segmentOf([[4, 3, 'd']], 4, 99), 1, log);
  t.match(log, { lastIndex: 4, term: 3, commit: 4 });
});

t.test('an overwritten entry is dropped with all entries after it', async (t) => {
  const log = read(
    segmentOf(
      [
        [1, 1, 'a'],
        [2, 1, 'b'],
        [3, 1, 'c'],
        [2, 2, 'x'],
      ],
      2,
    ),
  );
  t.strictSame(entriesOf(log), ['1 1 a', '2 2 x']);
  t.equal(log.lastIndex, 2);
});

t.test('a corrupt or truncated segment never yields a wrong entry', async (t) => {
  const whole = segmentOf(
    [
      [1, 1, 'first'],
      [2, 1, 'second'],
    ],
    2,
  );
  const expected = entriesOf(read(whole));
  for (let offset = 0; offset < whole.length - 512; offset += 1) {
    // No checksum covers a record's type field.
    const isKind = whole[offset - 1] === 0x08 && whole[offset + 1] === 0x10;
    if (isKind) continue;
    for (const bytes of [flip(whole, offset), whole.subarray(0, offset)]) {
      try {
        const found = entriesOf(read(bytes));
        t.strictSame(found, expected.slice(0, found.length));
      } catch (error) {
        if (!(error instanceof KvorumError) || error.code !== ErrorCode.FrameMalformed) throw error;
      }
    }
  }
});

function flip(bytes: Buffer, offset: number): Buffer {
  const copy = Buffer.from(bytes);
  copy[offset]! ^= 1;
  return copy;
}
