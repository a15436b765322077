import t, { type Test } from 'tap';
import {
  DELETE_AT_ONCE_KEYS_MAX,
  DELETIONS_MAX,
  DowngradeAction,
  StoreCorruption,
  type TxnOp,
} from '../../../../include/kvstore.ts';
import {
  APPLY_SLICE_ENTRIES,
  APPLY_SLICE_MS,
  type Entry,
  EntryType,
} from '../../../../include/node.ts';
import {
  type Command,
  ErrorCode,
  FrameType,
  type LoggedCommand,
  type Reply,
} from '../../../../include/rpc.ts';
import { STORE_LIMITS } from '../../../../src/kvstore/state/store-state.ts';
import { openStore } from '../../../../src/kvstore/store.ts';
import { Applier } from '../../../../src/node/apply/applier.ts';
import { WriteReplies } from '../../../../src/node/apply/write-replies.ts';
import { Lessor, NO_TERM } from '../../../../src/node/leases/lessor.ts';
import { NodeMetrics } from '../../../../src/node/metrics/node-metrics.ts';
import { Proposals } from '../../../../src/node/propose/proposals.ts';
import { NO_FLOW_CONTROL, type Responder } from '../../../../src/node/respond/responder.ts';
import { isBlockedByDeletion } from '../../../../src/node/state-machine/apply-command.ts';
import { encodeCommand } from '../../../../src/rpc/codecs/command.ts';
import { createMemoryLocation } from '../../../../src/sim/disk/memory-base.ts';
import { account, CONFIGURATION } from '../../../support/kvstore/entries.ts';
import {
  delOp,
  putOf,
  putOp,
  rangeOp,
  txnOf,
  txnOp,
} from '../../../support/kvstore/store-requests.ts';
import { replace } from '../../../support/kvstore/watch/watched-store.ts';

const TERM = 3;

/** Creates an applier on an in-memory store. Each clock read takes `lookMs`. */
async function createStage(t: Test, lookMs = 0, location = createMemoryLocation()) {
  const store = await openStore(location);
  t.teardown(() => store.close());
  const told: string[] = [];
  const replies: Reply[] = [];
  const proposals = new Proposals();
  let nowMs = 1_000;
  const clock = {
    nowMs: () => {
      nowMs += lookMs;
      return nowMs;
    },
    after: () => ({ cancel: () => {} }),
  };
  const metrics = new NodeMetrics();
  const answered: number[] = [];
  const lessor = new Lessor({ store, clock, pacer: { run: () => {} }, propose: () => false });
  const latency = { recordWrite: ({ id }: { id: number }) => answered.push(id) };
  const common = { store, clock, proposals, metrics, latency };
  const writeReplies = new WriteReplies({
    ...common,
    lessor,
    member: {
      header: (revision) => ({ clusterId: 1n, nodeId: 0, revision, term: TERM }),
      redirect: (_responder, id) => told.push(`${id} lost`),
    },
  });
  const applier = new Applier({
    ...common,
    slowApplyMs: 100,
    replies: writeReplies,
    flushInterval: { entryApplied: () => {} },
    flushPacer: { mayApply: () => true },
    expiry: { lessor, pacer: { applied: () => {} } },
    maintenance: { beginCheck: () => {} },
    membership: { configurationAt: () => CONFIGURATION, applied: () => {} },
    schedulePump: () => told.push('pump'),
  });
  const responder: Responder = {
    ...NO_FLOW_CONTROL,
    respond: (id, reply) => {
      told.push(`${id} answered`);
      replies.push(reply);
    },
    reject: (id, code: ErrorCode) => told.push(`${id} refused ${code}`),
    redirect: (id) => told.push(`${id} redirected`),
  };
  let index = 0;
  /** Commits a command, as a client's request if `id` is given. */
  const commit = (command: LoggedCommand, id?: number): void => {
    index += 1;
    const data = encodeCommand(command);
    const entry: Entry = { index, term: TERM, type: EntryType.Command, data };
    if (id !== undefined) {
      const proposal = { index, term: TERM, responder, id, command, receivedMs: 0 };
      proposals.add(proposal, () => t.fail('the proposal was lost'));
    }
    applier.add([entry]);
  };
  return { store, lessor, applier, writeReplies, commit, told, replies, metrics, answered };
}

function put(key: string, lease = 0n): LoggedCommand {
  return { type: FrameType.Put, body: putOf(key, 'v', { lease }) };
}

t.test('an entry is applied once its key has been read from disk', async (t) => {
  const read = Promise.withResolvers<void>();
  const reads = { isReadingFromDisk: () => true, prefetch: () => read.promise };
  const { applier, commit, told } = await createStage(t, 0, createMemoryLocation({ reads }));
  commit(put('a'), 1);
  applier.run();
  t.equal(applier.backlog, 1);
  t.notOk(applier.canRun, 'the member does not spin meanwhile');
  read.resolve();
  await new Promise(setImmediate);
  applier.run();
  t.strictSame(told, ['pump', '1 answered']);
});

t.test('a slice ends after APPLY_SLICE_ENTRIES entries', async (t) => {
  const { applier, commit } = await createStage(t);
  for (let i = 0; i < APPLY_SLICE_ENTRIES + 10; i += 1) commit(put(`k${i}`));
  applier.run();
  t.equal(applier.backlog, 10);
  t.ok(applier.canRun);
  applier.run();
  t.equal(applier.backlog, 0);
  t.notOk(applier.canRun);
});

t.test('a slice ends after APPLY_SLICE_MS, and applies at least one entry', async (t) => {
  const { applier, commit, store } = await createStage(t, APPLY_SLICE_MS);
  for (let i = 0; i < 10; i += 1) commit(put(`k${i}`));
  applier.run();
  t.equal(applier.backlog, 9);
  t.equal(store.applied().index, 1);
});

t.test('the lessor is notified of applied grants, revocations and expiries', async (t) => {
  const { applier, commit, lessor, store } = await createStage(t);
  lessor.setTerm(TERM);
  for (const id of [1n, 2n, 3n]) {
    commit({ type: FrameType.LeaseGrant, body: { id, ttlSeconds: 10 } });
  }
  commit({ type: FrameType.SessionOpen, body: { ttlSeconds: 10 } });
  applier.run();
  t.equal(lessor.count, 4);
  commit({ type: FrameType.LeaseRevoke, body: { id: 1n } });
  const leases = [
    { id: 2n, grantIndex: 2 },
    { id: 3n, grantIndex: 99 },
  ];
  const sessions = [{ session: 4, lastIndex: 4 }];
  commit({ type: FrameType.Expire, body: { leases, sessions } });
  applier.run();
  t.equal(lessor.count, 1, 'a regranted lease survives');
  t.equal(store.lease(3n)?.id, 3n);
});

t.test('a keep-alive gets its response when its checkpoint is cleared', async (t) => {
  const { applier, commit, lessor, told, replies } = await createStage(t);
  lessor.setTerm(TERM);
  commit({ type: FrameType.LeaseGrant, body: { id: 7n, ttlSeconds: 1_000 } });
  const checkpoints = [{ id: 7n, remainingSeconds: 0 }];
  commit({ type: FrameType.LeaseCheckpoint, body: { checkpoints } }, 5);
  applier.run();
  t.strictSame(told, ['5 answered']);
  t.match(replies, [{ type: FrameType.LeaseKeepAlive, body: { id: 7n, ttlSeconds: 1_000 } }]);
});

t.test('a member that lost leadership does not complete a keep-alive', async (t) => {
  const { applier, commit, lessor, told } = await createStage(t);
  lessor.setTerm(TERM);
  commit({ type: FrameType.LeaseGrant, body: { id: 7n, ttlSeconds: 1_000 } });
  const checkpoints = [{ id: 7n, remainingSeconds: 0 }];
  commit({ type: FrameType.LeaseCheckpoint, body: { checkpoints } }, 5);
  lessor.setTerm(NO_TERM);
  applier.run();
  t.strictSame(told, ['5 lost'], 'a TTL of 0 would mean that the lease is gone');
});

/** A stage with `count` keys under big/, more than are deleted at once. */
async function createLargeStage(t: Test) {
  const stage = await createStage(t);
  const count = DELETE_AT_ONCE_KEYS_MAX + 200;
  for (let number = 0; number < count; number += 1) stage.commit(put(`big/${number}`));
  while (stage.applier.canRun) stage.applier.run();
  return { ...stage, count };
}

function deletion(from: string, end: string) {
  const [key, rangeEnd] = [Buffer.from(from), Buffer.from(end)];
  return { type: FrameType.DeleteRange, body: { key, rangeEnd, prevKv: false } } as const;
}

t.test('a large deletion responds when it ends, and other writes continue', async (t) => {
  const { applier, writeReplies, commit, told, replies, store, count } = await createLargeStage(t);
  commit(deletion('big/', 'big0'), 1);
  commit(put('other'), 2);
  applier.run();
  t.strictSame(told, ['2 answered']);
  t.equal(store.deletions.count(), 1);
  while (writeReplies.deleteStep()) t.strictSame(told, ['2 answered']);
  t.strictSame(told, ['2 answered', '1 answered']);
  t.match(replies[1], { type: FrameType.DeleteRange, body: { deleted: count } });
});

t.test('a write to keys being deleted waits, and so do all later entries', async (t) => {
  const { applier, writeReplies, commit, told, store } = await createLargeStage(t);
  commit(deletion('big/', 'big0'), 1);
  commit(put('big/7'), 2);
  commit(put('other'), 3);
  applier.run();
  t.strictSame(told, []);
  t.equal(applier.backlog, 2);
  t.notOk(applier.canRun, 'a blocked applier is not polled');
  while (writeReplies.deleteStep());
  applier.run();
  t.strictSame(told, ['1 answered', '2 answered', '3 answered']);
  t.equal(store.deletions.count(), 0);
});

t.test('a deletion retried while in progress gets the result of the first', async (t) => {
  const { applier, writeReplies, commit, told, replies, store, count } = await createLargeStage(t);
  commit({ type: FrameType.SessionOpen, body: { ttlSeconds: 60 } });
  applier.run();
  const session = store.applied().index;
  const command = deletion('big/', 'big0');
  const once = { sessionHeader: { session, sequence: 1, acknowledged: 0 }, command };
  commit({ type: FrameType.Once, ...once }, 1);
  commit({ type: FrameType.Once, ...once }, 2);
  commit(put('other'), 3);
  applier.run();
  t.strictSame(told, ['3 answered'], 'the retry does not block later entries');
  const { revision } = replies[0]!.body;
  while (writeReplies.deleteStep());
  t.strictSame(told, ['3 answered', '1 answered', '2 answered']);
  const body = { deleted: count, revision: revision - 1 };
  t.match(replies.slice(1), [{ body }, { body }]);
  commit({ type: FrameType.Once, ...once }, 4);
  applier.run();
  t.match(replies[3], { body });
});

t.test('a write that a snapshot covers fails with LeaderChanged', async (t) => {
  const { applier, writeReplies, commit, told, store } = await createStage(t);
  const ahead = await openStore(createMemoryLocation());
  t.teardown(() => ahead.close());
  for (const id of [1, 2, 3]) commit(put(`k${id}`), id);
  for (let entries = 0; entries < 2; entries += 1) account(ahead);
  await replace(store, ahead);
  applier.clear();
  writeReplies.snapshotInstalled();
  const unknown = `refused ${ErrorCode.LeaderChanged}`;
  t.strictSame(told, [`1 ${unknown}`, `2 ${unknown}`], 'the third is after the snapshot');
});

t.test('a deletion that a snapshot completes fails with LeaderChanged', async (t) => {
  const { applier, writeReplies, commit, told, store } = await createLargeStage(t);
  const ahead = await openStore(createMemoryLocation());
  t.teardown(() => ahead.close());
  await replace(ahead, store);
  commit(deletion('big/', 'big0'), 1);
  applier.run();
  ahead.deleteRange(deletion('big/', 'big0').body);
  for (let entries = 0; entries < 2; entries += 1) account(ahead);
  while (ahead.deletions.step());
  await replace(store, ahead);
  applier.clear();
  writeReplies.snapshotInstalled();
  t.strictSame(told, [`1 refused ${ErrorCode.LeaderChanged}`]);
});

function txn(success: readonly TxnOp[], failure: readonly TxnOp[] = []): LoggedCommand {
  return { type: FrameType.Txn, body: txnOf([], success, failure) };
}

function expiry(...ids: readonly bigint[]): LoggedCommand {
  const leases = ids.map((id) => ({ id, grantIndex: 1 }));
  return { type: FrameType.Expire, body: { leases, sessions: [] } };
}

function isWrite(command: LoggedCommand): command is Command {
  const { type } = command;
  const isOther = type === FrameType.Expire || type === FrameType.LeaseCheckpoint;
  return !isOther && type !== FrameType.Once;
}

const DOWNGRADE: LoggedCommand = {
  type: FrameType.Downgrade,
  body: { action: DowngradeAction.Enable, version: 2 },
};

const held: readonly (readonly [string, LoggedCommand, boolean])[] = [
  ['a put of a key in it', put('big/x'), true],
  ['a put of another', put('c'), false],
  ['a deletion that overlaps', deletion('a', 'big/1'), true],
  ['one that does not', deletion('c', 'd'), false],
  ['a transaction that may put one', txn([], [putOp('big/x')]), true],
  ['one that does in another', txn([txnOp([], [putOp('big/x')])]), true],
  ['one that deletes one', txn([delOp('big/x')]), true],
  ['one that reads them', txn([rangeOp('big/', 'big0'), putOp('c')]), false],
  ['the revocation of their lease', { type: FrameType.LeaseRevoke, body: { id: 1n } }, true],
  ['that of another', { type: FrameType.LeaseRevoke, body: { id: 2n } }, false],
  ['its expiry', expiry(2n, 1n), true],
  ['another expiry', expiry(2n), false],
  ['a grant', { type: FrameType.LeaseGrant, body: { id: 9n, ttlSeconds: 9 } }, false],
  ['a checkpoint', { type: FrameType.LeaseCheckpoint, body: { checkpoints: [] } }, false],
  ['a session', { type: FrameType.SessionOpen, body: { ttlSeconds: 9 } }, false],
  ['a compaction', { type: FrameType.Compact, body: { revision: 9, physical: false } }, false],
  ['a downgrade, which depends on all keys', DOWNGRADE, true],
];

t.test('a deletion in progress blocks only the commands that depend on its keys', async (t) => {
  const { applier, commit, store } = await createLargeStage(t);
  for (const id of [1n, 2n]) {
    commit({ type: FrameType.LeaseGrant, body: { id, ttlSeconds: 9 } });
    commit(put(id === 1n ? 'big/leased' : 'leased', id));
  }
  commit({ type: FrameType.SessionOpen, body: { ttlSeconds: 60 } });
  applier.run();
  for (const [name, command] of held)
    t.notOk(isBlockedByDeletion(store, command), `${name}, before`);
  const session = store.applied().index;
  commit(deletion('big/', 'big0'));
  applier.run();
  for (const [name, command, expected] of held) {
    t.equal(isBlockedByDeletion(store, command), expected, name);
    if (!isWrite(command)) continue;
    const sessionHeader = { session, sequence: 1, acknowledged: 0 };
    t.equal(
      isBlockedByDeletion(store, { type: FrameType.Once, sessionHeader, command }),
      expected,
      `once: ${name}`,
    );
  }
});

t.test('further large deletions wait when there are many', async (t) => {
  const store = await openStore(createMemoryLocation(), {
    ...STORE_LIMITS,
    deleteAtOnceKeysMax: 1,
  });
  t.teardown(() => store.close());
  for (let number = 0; number <= DELETIONS_MAX; number += 1) {
    for (const name of ['a', 'b']) {
      store.put(putOf(`${String(number).padStart(2, '0')}${name}`, 'v'));
      account(store);
    }
  }
  for (let number = 0; number <= DELETIONS_MAX; number += 1) {
    const command = deletion(String(number).padStart(2, '0'), String(number + 1).padStart(2, '0'));
    t.equal(isBlockedByDeletion(store, command), number === DELETIONS_MAX);
    t.equal(isBlockedByDeletion(store, expiry()), number === DELETIONS_MAX);
    t.notOk(isBlockedByDeletion(store, put('x')));
    if (number === DELETIONS_MAX) break;
    store.deleteRange(command.body);
    account(store);
  }
});

t.test(
  'a large transaction is prepared in steps and responds when its keys are gone',
  async (t) => {
    const { store, applier, writeReplies, commit, told } = await createStage(t);
    for (let i = 0; i < 2 * DELETE_AT_ONCE_KEYS_MAX; i += 1) commit(put(`k${i}`));
    while (applier.canRun) applier.run();
    const revision = store.revision();
    commit({ type: FrameType.Txn, body: txnOf([], [putOp('a'), delOp('k', 'l', true)]) }, 1);
    commit(put('b'), 2);
    applier.run();
    t.equal(store.revision(), revision, 'nothing is applied in the first step');
    while (applier.canRun) applier.run();
    t.same(told, ['2 answered']);
    while (writeReplies.deleteStep());
    t.same(told, ['2 answered', '1 answered']);
    t.equal(store.keyCount(), 2);
  },
);

t.test('corruption found while a transaction is planned fails it with DataLoss', async (t) => {
  const { store, applier, commit, told } = await createStage(t);
  t.intercept(store, 'prepareTxn', {
    value: () => {
      throw new StoreCorruption('in memory', 'a checksum does not match');
    },
  });
  commit(put('a'), 1);
  commit(txn([delOp('k', 'l')]), 2);
  t.throws(() => applier.run(), { code: ErrorCode.DataLoss });
  t.strictSame(told, ['1 answered', `2 refused ${ErrorCode.DataLoss}`]);
});
