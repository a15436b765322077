/** Two clusters are compared key by key, with the same result for any page size. */

import t from 'tap';
import type { KeyValue } from '../../../../include/kvstore.ts';
import {
  type Comparison,
  compareSides,
  DIFFERENCES_MAX,
  type ReadPage,
} from '../../../../src/commands/backups/migrate/compare.ts';

function pair(key: string, facts: Partial<KeyValue> = {}): KeyValue {
  const numbers = { createRevision: 2, modRevision: 3, version: 2, lease: 0n };
  return { key: Buffer.from(key), value: Buffer.from('v'), ...numbers, ...facts };
}

/** A cluster that tells so many pairs a page. */
function pagesOf(pairs: readonly KeyValue[], pageSize: number): ReadPage {
  return async (start) => {
    const left = pairs.filter(({ key }) => Buffer.compare(start, key) <= 0);
    return { kvs: left.slice(0, pageSize), more: left.length > pageSize };
  };
}

/** Compares with every size of pages; all say the same. */
async function compare(
  ours: readonly KeyValue[],
  theirs: readonly KeyValue[],
): Promise<Comparison | undefined> {
  const said = new Map<string, Comparison>();
  for (const here of [1, 2, 3, 100]) {
    for (const there of [1, 2, 100]) {
      const pages = [pagesOf(ours, here), pagesOf(theirs, there)] as const;
      const comparison = await compareSides(...pages, 3, () => {});
      said.set(JSON.stringify(comparison), comparison);
    }
  }
  t.equal(said.size, 1);
  return [...said.values()][0];
}

t.test('equal clusters have no difference', async (t) => {
  const pairs = ['a', 'b', 'c', 'd', 'e'].map((key) => pair(key));
  t.strictSame(await compare(pairs, pairs), { keyCount: 5, differences: [] });
  t.strictSame(await compare([], []), { keyCount: 0, differences: [] });
});

t.test('differing fields and keys on only one side are reported', async (t) => {
  const ours = [pair('a'), pair('b'), pair('c'), pair('d', { lease: 7n }), pair('f')];
  const theirs = [
    pair('b', { value: Buffer.from('w') }),
    pair('c', { createRevision: 1, modRevision: 1, version: 1 }),
    ...[pair('d'), pair('e'), pair('f'), pair('z')],
  ];
  t.strictSame(await compare(ours, theirs), {
    keyCount: 5,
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
