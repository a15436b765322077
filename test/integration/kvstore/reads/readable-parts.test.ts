/** Range reads that are filtered to the keys that a user may read. */

import t from 'tap';
import {
  AuthAction,
  type Identity,
  type KeyValue,
  type LongRead,
  PermissionType,
  type RangeRequest,
  type RangeResult,
  SortOrder,
  SortTarget,
  type Store,
} from '../../../../include/kvstore.ts';
import type { ErrorCode } from '../../../../include/rpc.ts';
import { createRandom, type Random } from '../../../../src/base/random.ts';
import { filteredParts } from '../../../../src/kvstore/auth/check-access.ts';
import { openStore } from '../../../../src/kvstore/store.ts';
import { createMemoryLocation } from '../../../../src/sim/disk/memory-base.ts';
import { addUser, change, SECRET, userNow } from '../../../support/kvstore/auth/auth-requests.ts';
import { entry, STEPPED_LIMITS } from '../../../support/kvstore/entries.ts';
import { deleteOf, putOf, rangeOf, showRange } from '../../../support/kvstore/store-requests.ts';

const KEYS = 200;

const keyOf = (number: number): string => `k${String(number).padStart(3, '0')}`;
const drawKey = (random: Random): string => keyOf(random.below(KEYS));

/** Creates a store with a random history, and a user who may read some of its keys. */
async function drawStore(random: Random): Promise<{ store: Store; ann: Identity }> {
  const store = await openStore(createMemoryLocation(), STEPPED_LIMITS);
  for (let count = 0; count < 2 * KEYS; count += 1) {
    const key = drawKey(random);
    const value = `v${random.below(99)}`.repeat(random.below(20));
    while (store.deletions.touches(deleteOf(key))) store.deletions.step();
    entry(store, () => store.put(putOf(key, value)));
    if (random.below(8) === 0) entry(store, () => store.deleteRange(deleteOf(drawKey(random))));
  }
  // This deletion stays in progress.
  const number = random.below(KEYS);
  entry(store, () => store.deleteRange(deleteOf(keyOf(number), keyOf(number + 60))));
  const rules = Array.from({ length: random.below(12) }, () => {
    const type = random.below(4) === 0 ? 'deny read' : 'read';
    const end = random.below(3) === 0 ? '' : ` ${keyOf(random.below(KEYS))}`;
    return `${type} ${drawKey(random)}${end}`;
  });
  addUser(store, 'root');
  addUser(store, 'ann', ...rules);
  change(store, { action: AuthAction.RoleFilterRanges, role: 'ann', filtersRanges: true });
  change(store, { action: AuthAction.Enable, secret: SECRET });
  return { store, ann: userNow(store, 'ann') };
}

function drawRead(store: Store, random: Random): RangeRequest {
  const back = random.below(100);
  return rangeOf(drawKey(random), random.below(2) === 0 ? drawKey(random) : '\0', {
    limit: random.below(2) === 0 ? random.below(40) : 0,
    revision: random.below(2) === 0 ? store.revision() - back : 0,
    sortOrder: Object.values(SortOrder)[random.below(3)]!,
    sortTarget: random.below(2) === 0 ? Object.values(SortTarget)[random.below(5)]! : 0,
    keysOnly: random.below(4) === 0,
    countOnly: random.below(4) === 0,
    minModRevision: random.below(6) === 0 ? store.revision() - back : 0,
    pageBytes: random.below(4) === 0 ? random.below(500) : 0,
    uncounted: random.below(5) === 0,
  });
}

/** The reference implementation: reads everything, then drops each unreadable key. */
function readAndFilter(store: Store, ann: Identity, request: RangeRequest): RangeResult {
  const readable = (more: Partial<RangeRequest>): KeyValue[] => {
    const all = { limit: 0, pageBytes: 0, countOnly: false, uncounted: false };
    const result = store.range({ ...request, ...all, ...more });
    if (typeof result === 'number') throw new Error(showRange(result));
    return result.kvs.filter(({ key }) => {
      const span = { key, rangeEnd: Buffer.alloc(0) };
      return store.auth.checkKeys(ann, PermissionType.Read, span) === 0;
    });
  };
  const { limit, pageBytes, sortOrder, sortTarget, minModRevision } = request;
  let sorted = request.countOnly ? [] : readable({});
  if (sortOrder === SortOrder.None && minModRevision === 0 && limit > 0) {
    const byKey = readable({ sortTarget: SortTarget.Key }).slice(0, limit + 1);
    sorted = sorted.filter(({ key }) => byKey.some((kv) => kv.key.equals(key)));
  }
  const kvs: KeyValue[] = [];
  let sizeBytes = 0;
  for (const kv of sorted) {
    sizeBytes += kv.key.length + kv.value.length;
    const isPageFull = pageBytes > 0 && sizeBytes > pageBytes && kvs.length > 0;
    if (isPageFull || (limit > 0 && kvs.length === limit)) break;
    kvs.push(kv);
  }
  const count = request.uncounted ? 0 : readable({ minModRevision: 0, sortTarget }).length;
  return { revision: store.revision(), kvs, more: kvs.length < sorted.length, count };
}

/** Runs a filtered read to completion, with writes between its steps. */
function readParts(
  store: Store,
  ann: Identity,
  request: RangeRequest,
  random: Random,
): RangeResult | ErrorCode {
  const parts = filteredParts(store.auth, ann, request);
  if (parts === undefined) throw new Error('the range is not filtered');
  const begun: RangeResult | ErrorCode | LongRead<RangeResult> = store.beginRange(
    request,
    undefined,
    parts,
  );
  if (typeof begun === 'number' || !('step' in begun)) return begun;
  for (;;) {
    const result = begun.step();
    if (result !== undefined) return result;
    const key = drawKey(random);
    if (random.below(8) !== 0 || store.deletions.touches(deleteOf(key))) continue;
    if (random.below(2) === 0) entry(store, () => store.put(putOf(key, 'later')));
    else entry(store, () => store.deleteRange(deleteOf(key)));
  }
}

t.test('a filtered range read behaves as if the unreadable keys did not exist', async (t) => {
  let pairs = 0;
  let cut = 0;
  for (let seed = 1; seed <= 60; seed += 1) {
    const random = createRandom(seed);
    const { store, ann } = await drawStore(random);
    for (let count = 0; count < 25; count += 1) {
      const request = drawRead(store, random);
      const expected = readAndFilter(store, ann, request);
      const found = showRange(readParts(store, ann, request, random));
      if (found !== showRange(expected)) {
        t.equal(found, showRange(expected), `seed ${seed}: ${JSON.stringify(request)}`);
        return;
      }
      pairs += expected.kvs.length;
      if (expected.more) cut += 1;
    }
    await store.close();
  }
  t.ok(pairs > 1_000, `${pairs} pairs`);
  t.ok(cut > 50, `${cut} truncated responses`);
});
