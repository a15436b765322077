/**
 * The ByteMap contract suite, on LMDB and in memory. It includes random operations that are
 * compared with a sorted array.
 */

import t from 'tap';
import { BORROW_BUFFER_BYTES, FetchFor, Table } from '../../../../include/kvstore.ts';
import { createRandom, type Random } from '../../../../src/base/random.ts';
import { ALL_PAIRS } from '../../../../src/kvstore/map/pair-cursor.ts';
import { HOMES } from '../../../support/kvstore/map/map-homes.ts';
import { findDifference } from '../../../support/kvstore/map/map-twin.ts';

/** Keys that collide often, with all byte values, prefixes of each other, and revisions' shape. */
function randomKey(random: Random): Buffer {
  if (random.below(2) === 0) {
    const key = Buffer.alloc(12);
    key.writeUInt32BE(random.below(40), 4);
    key.writeUInt32BE(random.below(3), 8);
    return key;
  }
  const key = Buffer.alloc(1 + random.below(3));
  for (let slot = 0; slot < key.length; slot += 1) {
    key[slot] = [0, 1, 0x61, 0x7f, 0x80, 0xff][random.below(6)]!;
  }
  return key;
}

for (const home of HOMES) {
  t.test(`${home.name}: a map agrees with a sorted array across random flushes`, async (t) => {
    for (let seed = 1; seed <= 12; seed += 1) {
      const place = await home.create(t);
      t.equal(
        await findDifference(place, createRandom(seed), 600, randomKey),
        undefined,
        `${seed}`,
      );
    }
  });

  t.test(`${home.name}: buffers that a get returned outlive later reads and flushes`, async (t) => {
    const map = await (await home.create(t)).open();
    map.put(Table.Keys, Buffer.from('a'), Buffer.from('first'));
    map.put(Table.Keys, Buffer.from('b'), Buffer.from('other'));
    await map.flush();
    const kept = map.get(Table.Keys, Buffer.from('a'));
    map.get(Table.Keys, Buffer.from('b'));
    map.put(Table.Keys, Buffer.from('a'), Buffer.from('later'));
    await map.flush();
    map.get(Table.Keys, Buffer.from('a'));
    t.equal(kept?.toString(), 'first');
    await map.close();
  });

  t.test(`${home.name}: writing during a scan fails an assertion`, async (t) => {
    const map = await (await home.create(t)).open();
    map.put(Table.Keys, Buffer.from('a'), Buffer.from('1'));
    const bounds = { from: Buffer.from('a'), to: undefined, reverse: false };
    t.throws(
      () =>
        map.scan(Table.Keys, bounds, () => {
          map.put(Table.Keys, Buffer.from('b'), Buffer.from('2'));
          return true;
        }),
      /the map is not modified during a scan/,
    );
    await map.close();
  });

  t.test(`${home.name}: each flush resets the count of unflushed bytes`, async (t) => {
    const map = await (await home.create(t)).open();
    t.equal(map.unflushedBytes(), 0);
    map.put(Table.Keys, Buffer.from('a'), Buffer.alloc(100));
    t.ok(map.unflushedBytes() > 100);
    const flush = map.flush();
    t.equal(map.unflushedBytes(), 0, 'bytes being flushed do not count');
    map.put(Table.Keys, Buffer.from('b'), Buffer.alloc(100));
    await flush;
    t.ok(map.unflushedBytes() > 100);
    t.ok(map.size().dbSizeBytes >= map.size().dbSizeInUseBytes);
    t.ok(map.size().dbSizeInUseBytes > 0);
    await map.close();
  });

  t.test(`${home.name}: lent values stay intact while they fit in the buffer`, async (t) => {
    const map = await (await home.create(t)).open();
    const values = Array.from({ length: 64 }, (_, slot) =>
      Buffer.alloc(BORROW_BUFFER_BYTES / 128, slot),
    );
    for (const value of values) map.put(Table.Revisions, value.subarray(0, 1), value);
    await map.flush();
    const bounds = { from: Buffer.alloc(0), to: undefined, reverse: false, lends: true };
    // The buffer is reused in each round.
    for (let round = 0; round < 5; round += 1) {
      const lent: Buffer[] = [];
      map.scan(Table.Revisions, bounds, (_key, value) => lent.push(value) > 0);
      t.ok(values.every((value, slot) => lent[slot]?.equals(value)));
    }
    await map.close();
  });

  t.test(`${home.name}: any key can be prefetched, also while the map closes`, async (t) => {
    const map = await (await home.create(t)).open();
    map.put(Table.Keys, Buffer.from('a'), Buffer.from('1'));
    await map.flush();
    const keys = [0, 1, 2, 511, 512, 1_978, 1_979, 100_000].map((size) => Buffer.alloc(size, 'a'));
    await t.resolves(Promise.all([map.prefetch(Table.Keys, keys, FetchFor.Read), map.close()]));
  });

  t.test(`${home.name}: read-ahead returns the first key that it did not fetch`, async (t) => {
    const map = await (await home.create(t)).open();
    const keys = Array.from({ length: 100 }, (_, slot) => Buffer.of(slot + 1));
    for (const key of keys) map.put(Table.Revisions, key, Buffer.alloc(10_000, key));
    await map.flush();
    const bounds = { from: keys[10]!, to: keys[90]!, reverse: false };
    const end = await map.readAhead(Table.Revisions, bounds, 160_000);
    t.strictSame(end, keys[26]);
    const rest = { ...bounds, from: keys[80]! };
    t.equal(await map.readAhead(Table.Revisions, rest, 160_000), undefined);
    t.equal(await map.readAhead(Table.Leases, bounds, 160_000), undefined, 'an empty table');
    const reading = map.readAhead(Table.Revisions, bounds, 160_000);
    await map.close();
    await t.resolves(reading, 'the map may be closed meanwhile');
  });

  t.test(`${home.name}: installing the incoming map replaces the current one`, async (t) => {
    const place = await home.create(t);
    const map = await place.open();
    map.put(Table.Keys, Buffer.from('a'), Buffer.from('old'));
    await map.flush();
    const incoming = await place.createIncoming();
    incoming.put(Table.Keys, Buffer.from('a'), Buffer.from('new'));
    await incoming.end();
    t.equal(map.get(Table.Keys, Buffer.from('a'))?.toString(), 'old');
    await incoming.close();
    await map.close();
    await place.installIncoming();
    const installed = await place.open();
    t.equal(installed.get(Table.Keys, Buffer.from('a'))?.toString(), 'new');
    const empty = await place.createIncoming();
    const nothing = (await empty.end()).get(Table.Keys, Buffer.from('a'));
    t.equal(nothing, undefined, 'an incoming map starts empty');
    await empty.close();
    await installed.close();
  });

  t.test(`${home.name}: an incoming map accepts keys only in ascending order`, async (t) => {
    const incoming = await (await home.create(t)).createIncoming();
    const put = (table: Table, key: string): boolean =>
      incoming.put(table, Buffer.from(key), Buffer.from(key));
    const taken = [put(Table.Keys, 'b'), put(Table.Revisions, 'a'), put(Table.Keys, 'b')];
    t.strictSame(
      [...taken, put(Table.Keys, 'a'), put(Table.Keys, 'ba')],
      [...[true, true, false], ...[false, true]],
    );
    const long = 'c'.repeat(5_000);
    t.equal(put(Table.Keys, long), true);
    const map = await incoming.end();
    t.equal(map.count(Table.Keys, ALL_PAIRS), 3);
    t.equal(map.get(Table.Keys, Buffer.from(long))?.length, long.length);
    await incoming.close();
  });

  t.test(
    `${home.name}: an incoming map that was not installed is gone at the next open`,
    async (t) => {
      const place = await home.create(t);
      const map = await place.open();
      map.put(Table.Keys, Buffer.from('a'), Buffer.from('old'));
      await map.flush();
      const incoming = await place.createIncoming();
      incoming.put(Table.Keys, Buffer.from('a'), Buffer.from('new'));
      await incoming.end();
      await incoming.close();
      await map.close();
      const reopened = await place.open();
      t.equal(reopened.get(Table.Keys, Buffer.from('a'))?.toString(), 'old');
      await reopened.close();
    },
  );
}
