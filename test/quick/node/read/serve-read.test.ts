/** Reads whose principal gains or loses permissions while they are in progress. */

import t from 'tap';
import {
  AuthAction,
  type AuthRequest,
  NO_V2_TIME,
  type Store,
} from '../../../../include/kvstore.ts';
import { ErrorCode, FrameType } from '../../../../include/rpc.ts';
import { memoryBudget } from '../../../../src/base/memory.ts';
import { STORE_LIMITS } from '../../../../src/kvstore/state/store-state.ts';
import { openStore } from '../../../../src/kvstore/store.ts';
import { Lessor } from '../../../../src/node/leases/lessor.ts';
import { LongReads } from '../../../../src/node/read/long-reads.ts';
import { type ReadContext, serveRead } from '../../../../src/node/read/serve-read.ts';
import { NO_FLOW_CONTROL, type Responder } from '../../../../src/node/respond/responder.ts';
import { createMemoryLocation } from '../../../../src/sim/disk/memory-base.ts';
import {
  addUser,
  change,
  permissionOf,
  SECRET,
  userNow,
} from '../../../support/kvstore/auth/auth-requests.ts';
import { entry } from '../../../support/kvstore/entries.ts';
import { putOf, rangeOf } from '../../../support/kvstore/store-requests.ts';

/** A store whose reads take many steps, with keys `a00` to `c99`. Ann may read all of them. */
async function createStore(): Promise<Store> {
  const store = await openStore(createMemoryLocation(), { ...STORE_LIMITS, readVisitsMax: 9 });
  for (let number = 0; number < 300; number += 1) {
    const key = `${'abc'[Math.floor(number / 100)]}${String(number % 100).padStart(2, '0')}`;
    entry(store, () => store.put(putOf(key, 'v')));
  }
  addUser(store, 'root');
  addUser(store, 'ann', 'read a b', 'read b c', 'read c d');
  change(store, { action: AuthAction.RoleFilterRanges, role: 'ann', filtersRanges: true });
  change(store, { action: AuthAction.Enable, secret: SECRET });
  return store;
}

function memberOf(store: Store, longReads: LongReads): ReadContext {
  const nothing = (): void => {};
  return {
    store,
    v2Clock: { now: () => NO_V2_TIME },
    longReads,
    memory: memoryBudget(undefined),
    lessor: new Lessor({
      clock: { nowMs: () => 0 },
      store,
      pacer: { run: () => {} },
      propose: () => false,
    }),
    header: (revision) => ({ clusterId: 1n, nodeId: 1, revision, term: 1 }),
    checkIntact: () => 0,
    alarms: () => [],
    listMembers: nothing,
    redirect: nothing,
    onResponded: nothing,
    onTxn: () => {},
    propose: () => false,
  };
}

/** Reads all keys as ann, and changes her permissions during the read. */
async function readWhile(
  before: readonly AuthRequest[],
  meanwhile: readonly AuthRequest[],
): Promise<string> {
  const store = await createStore();
  for (const request of before) change(store, request);
  const longReads = new LongReads();
  const told: string[] = [];
  const responder: Responder = {
    ...NO_FLOW_CONTROL,
    principal: userNow(store, 'ann'),
    respond: (_, reply) => {
      if (reply.type === FrameType.Range) told.push(`${reply.body.kvs.length} ${reply.body.count}`);
    },
    reject: (_, code) => told.push(code === ErrorCode.PermissionDenied ? 'denied' : `${code}`),
    redirect: () => told.push('redirected'),
  };
  const request = { type: FrameType.Range, body: rangeOf('a', 'd') } as const;
  const read = { responder, id: 1, request, term: 1, receivedMs: 0 };
  serveRead(memberOf(store, longReads), read, undefined);
  for (let turn = 0; turn < 5; turn += 1) longReads.step();
  for (const request of meanwhile) change(store, request);
  while (longReads.count > 0) longReads.step();
  await store.close();
  return told.join();
}

const rule = (text: string): AuthRequest => {
  return { action: AuthAction.RoleGrantPermission, role: 'ann', permission: permissionOf(text) };
};
const filter = (filtersRanges: boolean): AuthRequest => {
  return { action: AuthAction.RoleFilterRanges, role: 'ann', filtersRanges };
};

t.test('a range in progress fails when a part that it reads is denied', async (t) => {
  const whole = await readWhile([filter(false)], [filter(true), rule('deny read c50 d')]);
  t.equal(whole, 'denied', 'an unfiltered read');
  const part = await readWhile([rule('deny read b c')], [rule('deny read c50 d')]);
  t.equal(part, 'denied', 'a filtered read');
});

t.test('a range in progress ignores permission changes for keys that it skips', async (t) => {
  const before = [rule('deny read b c')];
  t.equal(await readWhile(before, [rule('deny read b b50')]), '200 200');
  t.equal(await readWhile(before, [rule('read b c')]), '200 200');
});
