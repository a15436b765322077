/** Validation of snapshot pairs: what the store writes is accepted, and malformed pairs are not. */

import t from 'tap';
import { Table } from '../../../../include/kvstore.ts';
import { createRandom } from '../../../../src/base/random.ts';
import { ALL_PAIRS } from '../../../../src/kvstore/map/pair-cursor.ts';
import { encodeRevisionKey } from '../../../../src/kvstore/records/key.ts';
import { isValidPair } from '../../../../src/kvstore/snapshots/pairs.ts';
import { openStore } from '../../../../src/kvstore/store.ts';
import { createMemoryLocation } from '../../../../src/sim/disk/memory-base.ts';
import { applyRandomCommands } from '../../../support/fuzz/random-store.ts';

type Pair = readonly [key: Buffer, value: Buffer];

/** The pairs in each table of stores that applied many random commands. */
const ALL = new Map<Table, Pair[]>(Object.values(Table).map((table) => [table, []]));
for (let seed = 1; seed <= 20; seed += 1) await addPairs(seed);

async function addPairs(seed: number): Promise<void> {
  const home = createMemoryLocation();
  const store = await openStore(home);
  applyRandomCommands(store, createRandom(seed), 400);
  await store.close();
  const map = await home.open();
  for (const [table, pairs] of ALL) {
    map.scan(table, ALL_PAIRS, (key, value) => pairs.push([key, value]) > 0);
  }
  await map.close();
}

/** Returns the first pair of a table. */
function first(table: Table): Pair {
  const [pair] = ALL.get(table) ?? [];
  if (pair === undefined) throw new Error(`table ${table} is empty`);
  return pair;
}

t.test('every pair that the store writes is accepted', async (t) => {
  for (const [name, table] of Object.entries(Table)) {
    if (table === Table.LongKeys) continue;
    const pairs = ALL.get(table) ?? [];
    t.ok(pairs.length > 0, name);
    t.strictSame(
      pairs.filter(([key, value]) => !isValidPair(table, key, value)),
      [],
    );
  }
});

/** Offsets in a record of the upper bytes of its counters. */
const COUNTERS: readonly (readonly [table: Table, offsets: readonly number[]])[] = [
  [Table.Keys, [4, 12, 28]],
  [Table.Tombstones, [4, 12, 28]],
  [Table.Revisions, [3, 15, 27, 35]],
  [Table.Leases, [0, 8, 16]],
];

t.test('a record of the wrong length is rejected', async (t) => {
  for (const table of [Table.Keys, Table.Tombstones, Table.Leases, Table.LeaseKeys]) {
    const [key, value] = first(table);
    for (let end = 0; end < value.length; end += 1) {
      t.notOk(isValidPair(table, key, value.subarray(0, end)), `table ${table}, cut at ${end}`);
    }
    t.notOk(
      isValidPair(table, key, Buffer.concat([value, Buffer.alloc(1)])),
      `${table}, a byte more`,
    );
  }
  for (const [key, value] of ALL.get(Table.Revisions) ?? []) {
    const keyEnd = 51 + value.readUInt16BE(1);
    for (let end = 0; end < keyEnd; end += 1) {
      if (isValidPair(Table.Revisions, key, value.subarray(0, end))) t.fail(`cut at ${end}`);
    }
    const isDeletion = value[0] === 1;
    const longer = Buffer.concat([value, Buffer.alloc(1)]);
    t.equal(isValidPair(Table.Revisions, key, longer), !isDeletion, 'only a put has a value');
  }
});

t.test('a key of the wrong length is rejected', async (t) => {
  for (const table of [Table.Revisions, Table.Leases]) {
    const [key, value] = first(table);
    t.notOk(isValidPair(table, key.subarray(1), value));
    t.notOk(isValidPair(table, Buffer.concat([key, Buffer.alloc(1)]), value));
  }
  const [attached, nothing] = first(Table.LeaseKeys);
  t.notOk(isValidPair(Table.LeaseKeys, attached.subarray(0, 8), nothing), 'a lease without a key');
});

/** The key of the highest possible revision. */
const NEWEST = encodeRevisionKey(Number.MAX_SAFE_INTEGER, 0xffff_ffff);

t.test('a record with an out-of-range counter or a wrong first byte is rejected', async (t) => {
  for (const [table, offsets] of COUNTERS) {
    const [firstKey, value] = first(table);
    const key = table === Table.Revisions ? NEWEST : firstKey;
    for (const offset of offsets) {
      const spoilt = Buffer.from(value);
      spoilt.writeUInt32BE(0x20_0000, offset);
      t.notOk(isValidPair(table, key, spoilt), `table ${table} at ${offset}`);
      spoilt.writeUInt32BE(0x1f_ffff, offset);
      t.ok(isValidPair(table, key, spoilt), `table ${table} at ${offset}, the largest`);
    }
  }
  const [key, value] = first(Table.Revisions);
  const spoilt = Buffer.from(value);
  spoilt[0] = 2;
  t.notOk(isValidPair(Table.Revisions, key, spoilt));
});

/** The offsets of the links to older revisions in a revision record. */
const LINKS = { prev: 3, jump: 15 };

t.test('a revision that links to itself or to a newer revision is rejected', async (t) => {
  const pairs = ALL.get(Table.Revisions) ?? [];
  for (const [name, offset] of Object.entries(LINKS)) {
    const linked = pairs.find(([, value]) => value.readUIntBE(offset + 2, 6) > 0);
    if (linked === undefined) throw new Error(`no revision has a ${name}`);
    const [key, value] = linked;
    const spoilt = Buffer.from(value);
    key.copy(spoilt, offset);
    t.notOk(isValidPair(Table.Revisions, key, spoilt), `${name} is the revision itself`);
    spoilt.writeUInt32BE(key.readUInt32BE(8) + 1, offset + 8);
    t.notOk(isValidPair(Table.Revisions, key, spoilt), `${name} is a later one of its transaction`);
    spoilt.writeUInt32BE(key.readUInt32BE(4) + 1, offset + 4);
    t.notOk(isValidPair(Table.Revisions, key, spoilt), `${name} is of a newer revision`);
  }
});

t.test('a key record whose landmarks do not ascend is rejected', async (t) => {
  const [key, value] = (ALL.get(Table.Keys) ?? []).find(([, value]) => value.length > 40)!;
  t.ok(isValidPair(Table.Keys, key, value));
  const older = value.subarray(28, 40);
  t.notOk(
    isValidPair(Table.Keys, key, Buffer.concat([value.subarray(0, -12), older])),
    'twice one',
  );
  const [newer, rest] = [value.subarray(-12), value.subarray(28, -12)];
  t.notOk(
    isValidPair(Table.Keys, key, Buffer.concat([value.subarray(0, 28), newer, rest])),
    'turned',
  );
});
