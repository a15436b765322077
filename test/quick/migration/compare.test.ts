/** Two clusters are compared key by key, at the destination's revision. */

import { dirname, join } from 'node:path';
import t from 'tap';
import { EventKind, type KeyValue } from '../../../include/kvstore.ts';
import { compareKeys, DIFFERENCES_MAX, type KeyHistory } from '../../../src/migration/compare.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

function pair(key: string, facts: Partial<KeyValue> = {}): KeyValue {
  const numbers = { createRevision: 2, modRevision: 3, version: 2, lease: 0n };
  return { key: Buffer.from(key), value: Buffer.from('v'), ...numbers, ...facts };
}

function historyOf(pairs: readonly KeyValue[], compactRevision = 0): KeyHistory {
  async function* changes() {
    for (const kv of pairs)
      yield [{ kind: kv.version > 0 ? EventKind.Put : EventKind.Delete, kv, prevKv: undefined }];
  }
  return { revision: 3, compactRevision, changes };
}

async function compare(source: readonly KeyValue[], destination: readonly KeyValue[]) {
  const { keyCount, differences } = await compareKeys(
    historyOf(source),
    historyOf(destination),
    () => {},
  );
  return { keyCount, differences };
}

t.test('equal clusters have no difference', async (t) => {
  const pairs = ['a', 'b', 'c', 'd', 'e'].map((key) => pair(key));
  t.strictSame(await compare(pairs, pairs), { keyCount: 5, differences: [] });
  t.strictSame(await compare([], []), { keyCount: 0, differences: [] });
});

t.test('differing fields and keys on only one side are reported', async (t) => {
  const source = [pair('a'), pair('b'), pair('c'), pair('d', { lease: 7n }), pair('f')];
  const destination = [
    pair('b', { value: Buffer.from('w') }),
    pair('c', { createRevision: 1, modRevision: 1, version: 1 }),
    ...[pair('d'), pair('e'), pair('f'), pair('z')],
  ];
  t.strictSame(await compare(source, destination), {
    keyCount: 6,
    differences: [
      '"a": only in the source',
      '"b": different value',
      '"c": createRevision 2 and 1, modRevision 3 and 1, version 2 and 1',
      '"d": lease 7 and 0',
      '"e": only in the destination',
      '"z": only in the destination',
    ],
  });
});

t.test('the comparison stops at the maximum number of differences', async (t) => {
  const many = Array.from({ length: 100 }, (_, slot) => pair(String(slot).padStart(3, '0')));
  t.equal((await compare(many, []))?.differences.length, DIFFERENCES_MAX);
});

t.test('only the last change up to the revision counts', async (t) => {
  const older = ['a', 'b'].map((key) => pair(key, { modRevision: 2, version: 1 }));
  const source = [...older, pair('a'), pair('b', { version: 0 }), pair('a', { modRevision: 4 })];
  t.strictSame(await compare(source, [pair('a')]), { keyCount: 1, differences: [] });
});

t.test(
  'beyond a compaction, unchanged keys are compared and missing ones have vanished',
  async (t) => {
    const source = historyOf(
      [pair('a'), pair('b', { modRevision: 5 }), pair('c', { modRevision: 9 })],
      7,
    );
    const destination = historyOf([pair('a', { version: 1 }), pair('b'), pair('c'), pair('d')]);
    const { differences, vanished } = await compareKeys(source, destination, () => {});
    t.strictSame([differences, vanished.map(String)], [['"a": version 2 and 1'], ['c', 'd']]);
  },
);

t.test('a sort file that cannot be written is explained', async (t) => {
  const missing = join(temporaryDirectory(t), 'missing');
  process.env.TMPDIR = missing;
  t.teardown(() => {
    process.env.TMPDIR = dirname(dirname(missing));
  });
  const keys = Array.from({ length: 10 }, (_, slot) => pair(String(slot).repeat(1_000_000)));
  await t.rejects(compare(keys, []), /temporary files in .*: ENOENT.*set TMPDIR/);
});
