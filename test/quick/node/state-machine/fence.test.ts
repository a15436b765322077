/** What a fenced store applies, and what it does not. */

import t from 'tap';
import { CLUSTER, CopyAction, type Store } from '../../../../include/kvstore.ts';
import { type Command, FrameType, type InternalCommand } from '../../../../include/rpc.ts';
import { applyCommand } from '../../../../src/node/state-machine/apply-command.ts';
import { guardedStore, nameOf } from '../../../support/kvstore/auth/auth-requests.ts';
import { entry } from '../../../support/kvstore/entries.ts';
import { treePut } from '../../../support/kvstore/v2/tree-requests.ts';

function request(store: Store, command: Command): string {
  const logged = { type: FrameType.As, principal: CLUSTER, command } as const;
  return nameOf(entry(store, () => applyCommand(store, logged)));
}

function propose(store: Store, command: InternalCommand): void {
  entry(store, () => applyCommand(store, command));
}

function setFenced(store: Store, isFenced: boolean): string {
  const action = isFenced ? CopyAction.Fence : CopyAction.Unfence;
  return request(store, { type: FrameType.Copy, body: { action, epoch: 0 } });
}

t.test('expiries that a fence has overtaken change nothing', async (t) => {
  const store = await guardedStore();
  request(store, { type: FrameType.LeaseGrant, body: { id: 7n, ttlSeconds: 5 } });
  const body = { ...treePut('/a', '1'), ttlSeconds: 1, time: { clockMs: 1_000, wallMs: 1_000 } };
  t.equal(request(store, { type: FrameType.V2Write, body }), 'ok');
  const leases = [{ id: 7n, grantIndex: store.lease(7n)!.grantIndex }];
  const expire = (): boolean[] => {
    propose(store, { type: FrameType.Expire, body: { leases, sessions: [] } });
    propose(store, { type: FrameType.V2Expire, body: { time: { clockMs: 9_000, wallMs: 9_000 } } });
    return [store.lease(7n) === undefined, !Number.isFinite(store.v2.nextExpirationMs())];
  };
  setFenced(store, true);
  t.strictSame(expire(), [false, false]);
  setFenced(store, false);
  t.strictSame(expire(), [true, true]);
});

t.test('behind a fence, a checkpoint can be cleared but not set', async (t) => {
  const store = await guardedStore();
  request(store, { type: FrameType.LeaseGrant, body: { id: 7n, ttlSeconds: 900 } });
  const checkpoint = (remainingSeconds: number): number => {
    const checkpoints = [{ id: 7n, remainingSeconds }];
    propose(store, { type: FrameType.LeaseCheckpoint, body: { checkpoints } });
    return store.lease(7n)!.remainingSeconds;
  };
  checkpoint(600);
  setFenced(store, true);
  t.strictSame([checkpoint(300), checkpoint(0)], [600, 0]);
});

t.test('both commands can be repeated, and a migration cannot claim a fenced store', async (t) => {
  const store = await guardedStore();
  const claim = { type: FrameType.Copy, body: { action: CopyAction.Claim, epoch: 0 } } as const;
  for (const isFenced of [false, true, true, false]) {
    t.equal(setFenced(store, isFenced), 'ok');
    t.equal(request(store, claim), isFenced ? 'ReadOnlyCopy' : 'ok');
  }
});
