/** Building the transaction that reproduces a revision, for any number of events. */

import t from 'tap';
import { EventKind, TXN_OPS_MAX, type WatchEvent } from '../../../include/kvstore.ts';
import { replayOf, replayWritesMax } from '../../../src/migration/replay.ts';
import type { Write } from '../../../src/migration/side.ts';

const NUMBERS = { createRevision: 0, modRevision: 9, version: 0, lease: 0n };

function event(kind: EventKind, key: string): WatchEvent {
  const kv = { key: Buffer.from(key), value: Buffer.alloc(0), ...NUMBERS };
  return { kind, kv, prevKv: undefined };
}

const removed = (key: string): WatchEvent => event(EventKind.Delete, key);
const written = (key: string): WatchEvent => event(EventKind.Put, key);

/** Keys of one length, so that their order is that of their numbers. */
const keys = (count: number, step = 1): string[] =>
  Array.from({ length: count }, (_, slot) => String(100_000 + slot * step));

/** What writes do to keys, group by group; a range as `first..end`. */
function textOf(writes: readonly Write[] | undefined): unknown {
  return writes?.map((write) => {
    if (write.kind === 'group') return textOf(write.writes);
    if (write.kind === 'put') return `put ${write.pair.key}`;
    return write.rangeEnd.length === 0 ? `${write.key}` : `${write.key}..${write.rangeEnd}`;
  });
}

/** Replays where the destination has these keys. */
async function replay(events: readonly WatchEvent[], there: readonly string[]): Promise<unknown> {
  const countKeys = async (first: Buffer, last: Buffer): Promise<number> =>
    there.filter((key) => `${first}` <= key && key <= `${last}`).length;
  return textOf(await replayOf(events, countKeys, TXN_OPS_MAX));
}

/** The ranges among writes that a key is in. */
function deleting(key: string, writes: readonly string[]): string[] {
  return writes.filter((text) => {
    const [first = '', end = ''] = text.split('..');
    return first <= key && key < end;
  });
}

t.test('a small revision becomes one operation per event', async (t) => {
  const events = [written('b'), removed('a'), removed('c')];
  t.strictSame(await replay(events, ['a', 'c', 'd']), ['put b', 'a', 'c']);
});

t.test('adjacent deletions merge into ranges that contain no surviving key', async (t) => {
  const all = keys(1_000);
  t.strictSame(await replay(all.map(removed), all), ['100000..100999\0']);
  const gone = all.filter((key) => key !== '100100').map(removed);
  const writes = (await replay(gone, all)) as string[];
  t.ok(writes.length < 20);
  t.strictSame(deleting('100100', writes), []);
});

t.test('a merged deletion excludes a key that the same revision puts', async (t) => {
  const there = keys(200, 2);
  const writes = (await replay([written('100101'), ...there.map(removed)], there)) as string[];
  t.ok(writes.length < 20);
  t.strictSame(deleting('100101', writes), []);
});

t.test('writes beyond the operation limit go into nested transactions', async (t) => {
  const there = keys(1_000);
  const writes = (await replay(keys(300, 2).map(removed), there)) as string[][];
  t.strictSame(
    writes.map(({ length }) => length),
    [64, 64, 64, 64, 44],
  );
  t.strictSame(writes.flat(), keys(300, 2));
});

t.test('a revision with too many writes is not replayed', async (t) => {
  const puts = (count: number) => keys(count).map(written);
  t.type(await replay(puts(replayWritesMax(TXN_OPS_MAX)), []), Array);
  t.equal(await replay(puts(replayWritesMax(TXN_OPS_MAX) + 1), []), undefined);
});

t.test('the search for adjacent deletions stops once there are too many writes', async (t) => {
  let countedCount = 0;
  const countKeys = async (): Promise<number> => {
    countedCount += 1;
    return Number.POSITIVE_INFINITY;
  };
  t.equal(await replayOf(keys(40_000, 2).map(removed), countKeys, TXN_OPS_MAX), undefined);
  t.ok(countedCount < 2 * replayWritesMax(TXN_OPS_MAX), `${countedCount} counts`);
});
