/** Alarms on one member: how they are raised, persisted and disarmed, and what they reject. */

import t from 'tap';
import { AlarmAction, AlarmKind, OpKind, type TxnOp } from '../../../../include/kvstore.ts';
import { type Command, ErrorCode, FrameType } from '../../../../include/rpc.ts';
import { deleteOf, putOf } from '../../../support/kvstore/store-requests.ts';
import { LoneMember } from '../../../support/node/lone-member.ts';
import { nextTick, until } from '../../../support/wait.ts';

t.setTimeout(240_000);

const VALUE = Buffer.alloc(100_000, 'v');

/** Larger than an empty store. */
const QUOTA_BYTES = 1_000_000;

const largePut = (key: string, value = VALUE) => putOf(key, '', { value });

const put = (key: string) => ({ type: FrameType.Put, body: largePut(key) }) as const;

const txn = (success: readonly TxnOp[], failure: readonly TxnOp[] = []): Command => ({
  type: FrameType.Txn,
  body: { compares: [], success, failure },
});

const alarmOf = (kind: AlarmKind, action: AlarmAction, nodeId = 0) =>
  ({ type: FrameType.AlarmSet, body: { nodeId, kind, action } }) as const;

const alarms = (lone: LoneMember) =>
  lone.read({ type: FrameType.AlarmList }).then((reply) => reply.alarms);

/** Waits until there are `count` alarms. */
async function alarmed(lone: LoneMember, count: number): Promise<void> {
  await until(() => lone.member.store.alarms().length === count);
}

t.test('a store that exceeds its quota rejects puts until it has room again', async (t) => {
  const lone = await LoneMember.start(t, { maintenance: { quotaBytes: QUOTA_BYTES } });
  t.strictSame(await alarms(lone), []);
  for (let number = 0; number < 15; number += 1) await lone.write(put(`key-${number}`));
  await alarmed(lone, 1);
  t.strictSame(await alarms(lone), [{ nodeId: 0, kind: AlarmKind.NoSpace, isAutomatic: true }]);
  await t.rejects(lone.write(put('more')), { code: ErrorCode.NoSpace });

  await t.test('the alarm survives a restart', async (t) => {
    await lone.restart();
    t.strictSame(await alarms(lone), [{ nodeId: 0, kind: AlarmKind.NoSpace, isAutomatic: true }]);
    await t.rejects(lone.write(put('more')), { code: ErrorCode.NoSpace });
  });

  await t.test('the alarm is raised again if it is disarmed too early', async (t) => {
    const disarmed = await lone.write(alarmOf(AlarmKind.NoSpace, AlarmAction.Disarm));
    t.strictSame(disarmed.alarms, [{ nodeId: 0, kind: AlarmKind.NoSpace }]);
    await alarmed(lone, 1);
  });

  await t.test('deletions and a compaction free space without a restart', async (t) => {
    for (let number = 0; number < 15; number += 1) {
      await lone.write({ type: FrameType.DeleteRange, body: deleteOf(`key-${number}`) });
    }
    const revision = lone.member.store.revision();
    await lone.write({ type: FrameType.Compact, body: { revision, physical: true } });
    await alarmed(lone, 0);
    t.ok(lone.member.store.size().dbSizeInUseBytes < QUOTA_BYTES);
    t.ok(lone.member.store.size().dbSizeBytes > QUOTA_BYTES, 'the file has not shrunk');
    await lone.write(put('more'));
    await lone.member.store.flush();
    await nextTick();
    t.strictSame(await alarms(lone), []);
  });
});

const growth: readonly (readonly [string, Command])[] = [
  ['a put', put('a')],
  ['a transaction with a put', txn([{ kind: OpKind.Put, request: largePut('a') }])],
  ['one with a put it may not reach', txn([], [{ kind: OpKind.Put, request: largePut('a') }])],
  [
    'one within another',
    txn([
      {
        kind: OpKind.Txn,
        request: {
          compares: [],
          success: [{ kind: OpKind.Put, request: largePut('a') }],
          failure: [],
        },
      },
    ]),
  ],
  ['a grant', { type: FrameType.LeaseGrant, body: { id: 7n, ttlSeconds: 60 } }],
];
const others: readonly (readonly [string, Command])[] = [
  ['a deletion', { type: FrameType.DeleteRange, body: deleteOf('a') }],
  ['a transaction that deletes', txn([{ kind: OpKind.DeleteRange, request: deleteOf('a') }])],
  ['a compaction', { type: FrameType.Compact, body: { revision: 2, physical: false } }],
  ['the end of a lease', { type: FrameType.LeaseRevoke, body: { id: 5n } }],
  ['the opening of a session', { type: FrameType.SessionOpen, body: { ttlSeconds: 60 } }],
];

t.test('a NOSPACE alarm rejects only writes that grow the store', async (t) => {
  const lone = await LoneMember.start(t);
  await lone.write(put('a'));
  await lone.write({ type: FrameType.LeaseGrant, body: { id: 5n, ttlSeconds: 60 } });
  await lone.write(alarmOf(AlarmKind.NoSpace, AlarmAction.Raise));
  const revision = lone.member.store.revision();
  for (const [name, command] of growth) {
    await t.rejects(lone.write(command), { code: ErrorCode.NoSpace }, name);
  }
  t.equal(lone.member.store.revision(), revision);
  for (const [name, command] of others) await t.resolves(lone.write(command), name);
});

t.test('raising and disarming are idempotent', async (t) => {
  const lone = await LoneMember.start(t);
  const raised = { nodeId: 0, kind: AlarmKind.NoSpace };
  for (let times = 0; times < 2; times += 1) {
    const reply = await lone.write(alarmOf(AlarmKind.NoSpace, AlarmAction.Raise));
    t.strictSame(reply.alarms, [raised]);
    t.strictSame(await alarms(lone), [raised]);
  }
  const first = await lone.write(alarmOf(AlarmKind.NoSpace, AlarmAction.Disarm));
  t.strictSame(first.alarms, [raised]);
  const second = await lone.write(alarmOf(AlarmKind.NoSpace, AlarmAction.Disarm));
  t.strictSame(second.alarms, []);
  t.strictSame(await alarms(lone), []);
});

t.test('an alarm can be disarmed even if all members are corrupt', async (t) => {
  const lone = await LoneMember.start(t);
  await lone.write(alarmOf(AlarmKind.Corrupt, AlarmAction.Raise));
  await t.rejects(lone.write(put('a')), { code: ErrorCode.CorruptCluster });
  const { alarms } = await lone.write(alarmOf(AlarmKind.Corrupt, AlarmAction.Disarm));
  t.strictSame(alarms, [{ nodeId: 0, kind: AlarmKind.Corrupt }]);
  await t.resolves(lone.write(put('a')));
});

t.test('an alarm for a non-member is rejected', async (t) => {
  const lone = await LoneMember.start(t);
  await t.rejects(lone.write(alarmOf(AlarmKind.NoSpace, AlarmAction.Raise, 9)), {
    code: ErrorCode.MemberNotFound,
  });
});

t.test('a retried write from before the alarm returns its first result', async (t) => {
  const lone = await LoneMember.start(t);
  const { session } = await lone.write({ type: FrameType.SessionOpen, body: { ttlSeconds: 60 } });
  const before = await lone.once(session, 1, put('a'));
  await lone.write(alarmOf(AlarmKind.NoSpace, AlarmAction.Raise));
  t.equal((await lone.once(session, 1, put('a'))).revision, before.revision);
  await t.rejects(lone.once(session, 2, put('b')), { code: ErrorCode.NoSpace });
});
