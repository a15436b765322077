/** The limit on the stored values that one transaction copies through ignore_value. */

import t from 'tap';
import type { Store } from '../../../../include/kvstore.ts';
import { ErrorCode } from '../../../../include/rpc.ts';
import { RULE_VERSIONS } from '../../../../src/kvstore/records/replay-rules.ts';
import { STORE_LIMITS } from '../../../../src/kvstore/state/store-state.ts';
import { openStore } from '../../../../src/kvstore/store.ts';
import { createMemoryLocation } from '../../../../src/sim/disk/memory-base.ts';
import { putOf, putOp, rangeOp, txnOf, txnOp } from '../../../support/kvstore/store-requests.ts';

const LIMITS = { ...STORE_LIMITS, txnCopiedBytesMax: 200, deleteAtOnceKeysMax: 1 };

async function openFilled(version: number): Promise<Store> {
  const store = await openStore(createMemoryLocation(), LIMITS);
  store.raiseClusterVersion(version);
  for (const key of ['a', 'b']) store.put(putOf(key, 'v'.repeat(100)));
  store.put(putOf('c', 'v'));
  return store;
}

const copy = (key: string) => putOp(key, '', { ignoreValue: true });
const TOO_MUCH = [copy('a'), txnOp([], [copy('b'), copy('c')])];

t.test('a transaction that would copy too much is rejected without effect', async (t) => {
  const store = await openFilled(RULE_VERSIONS['copied-bytes-limit']);
  const hash = store.hash();
  t.equal(store.txn(txnOf([], TOO_MUCH)), ErrorCode.RequestTooLarge);
  const planned = txnOf([], [rangeOp('a', 'z'), ...TOO_MUCH]);
  t.equal(store.txn(planned), ErrorCode.RequestTooLarge, 'also when it is planned in steps');
  t.equal(store.hash(), hash);
});

t.test('only the copies of the branch that runs count, up to the limit itself', async (t) => {
  const store = await openFilled(RULE_VERSIONS['copied-bytes-limit']);
  t.match(store.txn(txnOf([], [copy('a'), copy('b'), putOp('c')], TOO_MUCH)), { succeeded: true });
});

t.test('with members of 0.2, which apply any amount, there is no limit', async (t) => {
  const store = await openFilled(RULE_VERSIONS['copied-bytes-limit'] - 1);
  t.match(store.txn(txnOf([], TOO_MUCH)), { succeeded: true });
});
