/**
 * Quotas in one store. test/exhaustive/sim/quotas.test.ts checks their decisions and counters at
 * random.
 */

import t from 'tap';
import {
  DowngradeAction,
  OLD_PREFIX_QUOTAS_MAX,
  OLD_RATE_LIMITS_MAX,
  RATE_LIMITS_MAX,
  type Store,
  Table,
  type TxnOp,
} from '../../../../include/kvstore.ts';
import { ErrorCode } from '../../../../include/rpc.ts';
import {
  deleteLimitRequest,
  deleteQuotaRequest,
  setLimitRequest,
  setQuotaRequest,
} from '../../../../src/client/requests/quota-requests.ts';
import { decodeQuotas, encodeQuotas, QUOTAS_KEY } from '../../../../src/kvstore/records/quotas.ts';
import { DATA_VERSIONS, RULE_VERSIONS } from '../../../../src/kvstore/records/replay-rules.ts';
import { STORE_LIMITS } from '../../../../src/kvstore/state/store-state.ts';
import { openStore } from '../../../../src/kvstore/store.ts';
import { createMemoryLocation } from '../../../../src/sim/disk/memory-base.ts';
import { deleteOf, delOp, putOf, putOp, txnOf } from '../../../support/kvstore/store-requests.ts';

const LIMITS = { ...STORE_LIMITS, quotaStepBytesMax: 20, readVisitsMax: 2 };

/** Marks the entry that had this result as applied. */
function applied<T>(store: Store, result: T): T {
  store.setApplied({ ...store.applied(), index: store.applied().index + 1 });
  return result;
}

/** Opens a store whose quota is filled by eight keys of ten bytes, all attached to lease 1. */
async function openFull(location = createMemoryLocation()): Promise<Store> {
  const store = await openStore(location, LIMITS);
  applied(store, store.leaseGrant({ id: 1n, ttlSeconds: 60 }));
  applied(store, store.raiseClusterVersion(DATA_VERSIONS.quotas));
  for (const name of '12345678')
    applied(store, store.put(putOf(`a/${name}`, '1234567', { lease: 1n })));
  applied(store, store.quotas.change(setQuotaRequest('a/', { hardKeys: 8 })));
  applied(store, store.quotas.activate({ id: store.applied().index }));
  return store;
}

function checkHash(store: Store, meanwhile = (): void => {}): number {
  const reading = store.beginHash(0, true) as { step: () => { hash: number } | undefined };
  meanwhile();
  for (;;) {
    store.deletions.step();
    const result = reading.step();
    if (result !== undefined) return result.hash;
  }
}

t.test('a new quota counts in steps, and rejects nothing until it is activated', async (t) => {
  const store = await openFull();
  applied(store, store.quotas.change(setQuotaRequest('', { hardKeys: 1 })));
  const id = store.applied().index;
  t.equal(store.quotas.countStep(id), false);
  t.match(store.quotas.list()[0], { usedKeys: 2, isCounting: true });
  for (const key of ['0', 'z']) t.type(applied(store, store.put(putOf(key, ''))), 'object');
  applied(store, store.quotas.activate({ id }));
  t.match(store.quotas.list()[0], { usedKeys: 10, usedBytes: 82, isCounting: false });
  t.equal(store.put(putOf('y', '')), ErrorCode.QuotaExceeded);
});

t.test('a full quota admits the markers of a job, and nothing in their place', async (t) => {
  const store = await openFull();
  const write = (...ops: TxnOp[]) => {
    const result = applied(store, store.txn(txnOf([], ops)));
    return typeof result === 'number' ? result : 0;
  };
  const full = ErrorCode.QuotaExceeded;
  const claim = putOp('a/claims/0/f-1', '');
  t.equal(write(delOp('a/1'), putOp('a/jobs/0/f-1', '')), 0);
  t.equal(write(claim), full, 'members of release 0.4 decide alike');
  applied(store, store.raiseClusterVersion(RULE_VERSIONS['job-markers']));
  t.equal(write(claim, putOp('a/attempts/0/f-1', 'f'.repeat(16)), putOp('a/delays/0/f-1', '')), 0);
  t.match(store.quotas.list(), [{ usedKeys: 11 }]);
  t.equal(write(putOp('a/claims/0/f-2', '')), full, 'there is no such job');
  t.equal(write(delOp('a/claims/0/f-1'), putOp('a/9', '')), full);
  t.equal(write(delOp('a/claims/0/f-1')), 0);
  t.equal(write(putOp('a/claims/0/f-1', 'v'.repeat(100))), full);
  t.equal(write(delOp('a/jobs/0/f-1'), putOp('a/dead/0/f-1', '')), 0);
});

t.test('a job whose marker remains pays for no other key', async (t) => {
  const [job, next] = [putOp('a/jobs/1', ''), putOp('a/jobs/2', '')];
  const removal = delOp('a/jobs/1');
  /** Returns the result of the last transaction, under a full quota that has one job. */
  const last = async (rule: keyof typeof RULE_VERSIONS, ...txns: TxnOp[][]) => {
    const store = await openFull();
    applied(store, store.raiseClusterVersion(RULE_VERSIONS[rule]));
    const results = [[delOp('a/1'), job], ...txns].map((ops) =>
      applied(store, store.txn(txnOf([], ops))),
    );
    return results.map((result) => (typeof result === 'number' ? result : 0)).at(-1);
  };
  const full = ErrorCode.QuotaExceeded;
  for (const kind of ['claims', 'attempts', 'delays']) {
    const [marker, unmark] = [putOp(`a/${kind}/1`, ''), delOp(`a/${kind}/1`)];
    t.equal(await last('orphaned-markers', [removal, next, marker]), full);
    t.equal(await last('orphaned-markers', [marker], [removal, next]), full);
    t.equal(await last('orphaned-markers', [marker], [removal], [next]), full);
    t.equal(await last('orphaned-markers', [marker], [removal, unmark, next]), 0);
    t.equal(await last('job-markers', [marker], [removal, next]), 0, 'as release 0.5 decides');
  }
});

t.test('every kind of deletion reads a bounded number of bytes per step', async (t) => {
  for (const remove of [
    (store: Store) => store.deleteRange(deleteOf('a', 'b')),
    (store: Store) => store.txn(txnOf([], [delOp('a', 'b')])),
    (store: Store) => store.leaseRevoke({ id: 1n }),
    (store: Store) => store.expire({ leases: [{ id: 1n, grantIndex: 1 }], sessions: [] }),
  ]) {
    const store = await openFull();
    applied(store, remove(store));
    store.deletions.step();
    t.match(store.quotas.list(), [{ usedKeys: 6, usedBytes: 60 }]);
  }
});

t.test("the hash check ignores a deletion's progress and later writes", async (t) => {
  const [fast, slow] = [await openFull(), await openFull()];
  for (const store of [fast, slow]) applied(store, store.deleteRange(deleteOf('a/1', 'a/7')));
  while (fast.deletions.step());
  t.equal(
    checkHash(slow, () => applied(slow, slow.put(putOf('a/8', '')))),
    checkHash(fast),
  );
});

t.test('the hash check finds a wrong counter, and a truncated record is rejected', async (t) => {
  const location = createMemoryLocation();
  const store = await openFull(location);
  const hash = checkHash(store);
  await store.close();
  const map = await location.open();
  const bytes = map.get(Table.Meta, QUOTAS_KEY)!;
  t.ok([...bytes.keys()].every((length) => decodeQuotas(bytes.subarray(0, length)) === undefined));
  const record = decodeQuotas(bytes)!;
  record.quotas[0]!.bytes += 1;
  map.put(Table.Meta, QUOTAS_KEY, encodeQuotas(record));
  await map.flush();
  await map.close();
  t.not(checkHash(await openStore(location, LIMITS)), hash);
});

t.test('a downgrade leaves neither a quota nor one of its errors in the store', async (t) => {
  const location = createMemoryLocation();
  const store = await openFull(location);
  applied(store, store.sessionOpen({ ttlSeconds: 60 }));
  const header = { session: store.applied().index, sequence: 1, acknowledged: 0 };
  const put = () =>
    applied(
      store,
      store.once(header, () => store.put(putOf('a/9', ''))),
    );
  const downgrade = () =>
    applied(
      store,
      store.downgrade({ action: DowngradeAction.Enable, version: DATA_VERSIONS.quotas - 1 }),
    );
  t.equal(put(), ErrorCode.QuotaExceeded);
  t.equal(downgrade(), ErrorCode.DowngradeHasQuotas);
  await store.flush();
  applied(store, store.quotas.change(deleteQuotaRequest('a/')));
  t.type(downgrade(), 'object');
  t.equal(put(), ErrorCode.NoSpace);
  await store.close();
  t.equal((await location.open()).get(Table.Meta, QUOTAS_KEY), undefined);
});

t.test('quotas are limited in number, and leave the list of rate limits alone', async (t) => {
  const { quotas } = await openFull();
  const rateLimits = quotas.rateLimits();
  const set = (prefix: string) => quotas.change(setQuotaRequest(prefix, { softKeys: 1 }));
  for (let count = 1; count < OLD_PREFIX_QUOTAS_MAX; count += 1) set(String(count));
  t.equal(set('more'), ErrorCode.TooManyLimits);
  t.type(set('a/'), 'object');
  t.equal(quotas.rateLimits(), rateLimits);
  quotas.change(setLimitRequest({ user: 'a' }, { watchesMax: 1 }));
  t.strictSame([rateLimits.length, quotas.rateLimits().length], [0, 1]);
});

t.test('more limits need the cluster version, and keep it from a downgrade', async (t) => {
  const store = await openFull();
  const { quotas } = store;
  const version = RULE_VERSIONS['many-limits'];
  const setQuota = (slot: number) => quotas.change(setQuotaRequest(`${slot}`, { softKeys: 1 }));
  const setLimit = (slot: number) =>
    quotas.change(setLimitRequest({ user: `${slot}` }, { watchesMax: 1 }));
  const validate = () =>
    store.downgrade({ action: DowngradeAction.Validate, version: version - 1 });
  store.raiseClusterVersion(version - 1);
  for (let slot = 1; slot < OLD_PREFIX_QUOTAS_MAX; slot += 1) setQuota(slot);
  for (let slot = 1; slot <= OLD_RATE_LIMITS_MAX; slot += 1) setLimit(slot);
  t.strictSame([setQuota(0), setLimit(0)], [ErrorCode.TooManyLimits, ErrorCode.TooManyLimits]);
  store.raiseClusterVersion(version);
  t.type(setQuota(0), 'object');
  t.equal(validate(), ErrorCode.DowngradeHasQuotas);
  quotas.change(deleteQuotaRequest('0'));
  t.type(setLimit(0), 'object');
  t.equal(validate(), ErrorCode.DowngradeHasQuotas);
  quotas.change(deleteLimitRequest({ user: '0' }));
  t.type(validate(), 'object');
  for (let slot = 1; slot <= RATE_LIMITS_MAX; slot += 1) setLimit(slot);
  t.equal(setLimit(0), ErrorCode.TooManyLimits);
  t.type(setLimit(1), 'object');
  t.equal(quotas.rateLimits().length, RATE_LIMITS_MAX);
});
