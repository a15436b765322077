/** For each row of the request table, the requests that cost a large member the most work. */

import { CLIENT_ROWS_MAX } from '../../../../include/clients.ts';
import {
  AlarmAction,
  AlarmKind,
  AuthAction,
  AuthQueryKind,
  CompareResult,
  CompareTarget,
  CopyAction,
  DowngradeAction,
  QuotaAction,
  SortOrder,
  SortTarget,
  TIMES_REVISIONS_MAX,
  TXN_OPS_MAX,
} from '../../../../include/kvstore.ts';
import {
  FrameType,
  MemberStepKind,
  PROTOCOL_VERSION,
  type Requests,
  type RequestType,
} from '../../../../include/rpc.ts';
import {
  compareOf,
  deleteOf,
  delOp,
  putOf,
  putOp,
  rangeOf,
  rangeOp,
  txnOf,
} from '../../kvstore/store-requests.ts';
import { treeDelete, treeGet, treePut } from '../../kvstore/v2/tree-requests.ts';
import { watchOf } from '../../kvstore/watch/watch-requests.ts';
import {
  COMMON,
  grant,
  type LargeMember,
  limitOn,
  loginOf,
  MANY,
  quotaOn,
  SHARED_LEASE,
  SPREAD_LEASE,
  times,
  USER,
} from './large-member.ts';

type Body<Type extends RequestType> = Requests[Type] extends { body: infer Each }
  ? Each
  : undefined;

/** One request. It is sent by the restricted user, and then by root. */
export type Case<Type extends RequestType = RequestType> = {
  /** Returns the request's body. Work that it waits for is not counted. */
  readonly body: (large: LargeMember) => Body<Type> | Promise<Body<Type>>;
  /** The restricted user is denied it, although its row does not require the root role. */
  readonly isDenied?: true;
  /** Replaces STEP_WORK_MAX. A comment must name the limit that bounds the work instead. */
  readonly workMax?: number;
};

/** The most work in one step, in units of work-meter.ts. It takes about 5 ms. */
export const STEP_WORK_MAX = 500_000;

const plain = { body: () => undefined };
const of = <const Value>(value: Value) => ({ body: () => value });
const rootOnly = <const Value>(value: Value) => ({ body: () => value, isDenied: true as const });

/** A case whose body is the same each time, but which first adds to the state. */
function after<const Value>(prepare: (large: LargeMember) => Promise<unknown>, value: Value) {
  return { body: (large: LargeMember) => prepare(large).then(() => value) };
}

/** Allows a case a multiple of STEP_WORK_MAX. */
function allow<Each>(factor: number, each: Each): Each & { readonly workMax: number } {
  return { ...each, workMax: factor * STEP_WORK_MAX };
}

const APP = ['/app/', '/app0'] as const;
const SPARE = ['/app/spare/', '/app/spare0'] as const;
const SPARE_LEASE = -3n;
const putSpare = (large: LargeMember) => large.putKeys(SPARE[0], MANY);
const ALL_PARTS = {
  load: true,
  connections: true,
  watches: true,
  slowRequests: true,
  blocks: true,
};
const EMPTY = Buffer.alloc(0);
const BY_VALUE = { sortOrder: SortOrder.Descend, sortTarget: SortTarget.Value };

/** The cases by row and name. The rows run in this order, so the destructive ones come last. */
export const CASES: readonly {
  [Type in RequestType]: readonly [Type, Readonly<Record<string, Case<Type>>>];
}[RequestType][] = [
  [
    FrameType.Range,
    {
      'all keys': of(rangeOf(...APP)),
      'the readable parts of all keys': of(rangeOf('/s', '\0')),
      'a count': of(rangeOf(...APP, { countOnly: true })),
      'sorted by value': of(rangeOf(...APP, { ...BY_VALUE, limit: MANY })),
      'a filter that matches nothing': of(rangeOf(...APP, { maxModRevision: 1, limit: 1 })),
      'an old revision': of(rangeOf(...APP, { revision: 2, limit: 1 })),
    },
  ],
  [
    FrameType.Put,
    {
      // One change goes to all of its watches in one step, for about 30 units each.
      'a key with many watches': allow(2, of(putOf('/app/watched', 'v'))),
      'to a lease with many keys': of(putOf('/app/a', 'v', { lease: SHARED_LEASE })),
      'to a lease under many permissions': of(putOf('/app/a', 'v', { lease: SPREAD_LEASE })),
    },
  ],
  [
    FrameType.Txn,
    {
      'a read of all keys': of(txnOf([], [rangeOp(...APP)])),
      'a comparison and a read of all keys, with a put': of(
        txnOf(
          [compareOf(APP[0], CompareTarget.Version, CompareResult.Greater, 0, APP[1])],
          [putOp('/app/a'), rangeOp(...APP)],
        ),
      ),
      'puts under quotas, with a lease each': of(
        txnOf(
          [],
          times(TXN_OPS_MAX, (slot) => putOp(`/app/own/${slot}`, 'v', { lease: BigInt(slot + 1) })),
        ),
      ),
      // CATCH_UP_STEP_REVISIONS_MAX, twice per iteration.
      'puts that many ranges watch': allow(
        3,
        of(
          txnOf(
            [],
            times(TXN_OPS_MAX, (slot) => putOp(`/app/wide/${slot}`)),
          ),
        ),
      ),
      'a deletion that returns its keys': after(putSpare, txnOf([], [delOp(...SPARE, true)])),
    },
  ],
  [FrameType.DeleteRange, { 'that returns its keys': after(putSpare, deleteOf(...SPARE, true)) }],
  [FrameType.LeaseGrant, { 'one more': of({ id: 0n, ttlSeconds: 3_600 }) }],
  [FrameType.LeaseList, { all: plain }],
  [
    FrameType.LeaseKeepAlive,
    { 'many keys': of({ id: SHARED_LEASE }), 'many permissions': of({ id: SPREAD_LEASE }) },
  ],
  [FrameType.LeaseTimeToLive, { 'with many keys': of({ id: SHARED_LEASE, keys: true }) }],
  [
    FrameType.LeaseRevoke,
    {
      'many keys': after(
        async (large) => {
          await large.grantLease(SPARE_LEASE);
          await large.putKeys(SPARE[0], MANY, () => SPARE_LEASE);
        },
        { id: SPARE_LEASE },
      ),
    },
  ],
  [
    FrameType.WatchCreate,
    {
      'all history': {
        body: (large) => ({
          watchId: large.nextWatchId(),
          ...watchOf('/app/own/1', '/app/own/2', { startRevision: 1 }),
        }),
      },
    },
  ],
  [FrameType.WatchProgress, { all: plain }],
  [FrameType.WatchCancel, { unknown: of({ watchId: 1 }) }],
  [
    FrameType.V2Read,
    {
      'a directory': of(treeGet('/app/tree', false)),
      'a tree': of(treeGet('/app/tree', true)),
    },
  ],
  [
    FrameType.V2Wait,
    {
      'through all history': {
        body: ({ member }) => {
          const fromIndex = member.store.v2.index() - 9_000;
          return { watchId: 0, path: '/app/none', isRecursive: true, fromIndex, eventsMax: 100 };
        },
      },
    },
  ],
  [
    FrameType.V2Write,
    {
      'a key with many waits': after((large) => large.addWaits('/app/w'), treePut('/app/w', 'v')),
      'a deletion of a tree': after(
        (large) => large.putTree(),
        treeDelete('/app/tree', { isRecursive: true }),
      ),
    },
  ],
  [FrameType.SessionOpen, { 'one more': of({ ttlSeconds: 600 }) }],
  [FrameType.SessionList, { 'the last page': of({ from: 2 ** 40 }), 'a page': of({ from: 0 }) }],
  [FrameType.SessionEnd, { unknown: of({ session: 1 }) }],
  [FrameType.Login, { 'with a password': of(loginOf(USER, true).body) }],
  [
    FrameType.AuthQuery,
    {
      users: rootOnly({ question: AuthQueryKind.UserList, name: '' }),
      roles: rootOnly({ question: AuthQueryKind.RoleList, name: '' }),
      'a large role': of({ question: AuthQueryKind.RoleGet, name: COMMON }),
    },
  ],
  [
    FrameType.Times,
    {
      // TIMES_REVISIONS_MAX.
      'many revisions': allow(
        2,
        of({ revisions: times(TIMES_REVISIONS_MAX, (slot) => slot + 2), atMs: 1 }),
      ),
    },
  ],
  // PREFIX_QUOTAS_MAX and RATE_LIMITS_MAX, each checked against the user's roles.
  [FrameType.QuotaList, { all: allow(2, plain) }],
  [
    FrameType.QuotaChange,
    {
      'a quota on all keys': of(quotaOn('/app/')),
      'a limit on all watches': of(limitOn('/app/')),
      'a deletion': of({ action: QuotaAction.DeleteQuota, prefix: Buffer.from('/app/') }),
    },
  ],
  [
    FrameType.Usage,
    {
      'a row per key': of({
        prefix: EMPTY,
        depth: 3,
        separator: 0x2f,
        largestCount: 100,
        cursor: EMPTY,
      }),
    },
  ],
  [
    FrameType.Clients,
    {
      everything: of({
        ...{ user: '', address: '', prefix: EMPTY, parts: ALL_PARTS },
        ...{ depth: 3, limit: CLIENT_ROWS_MAX, isLocal: true },
      }),
    },
  ],
  [
    FrameType.ClientControl,
    {
      'a disconnection': of({
        ...{ action: 'disconnect', by: 'user', name: 'nobody' },
        ...{ seconds: 0, isLocal: true },
      }),
    },
  ],
  [FrameType.Status, { all: plain }],
  [FrameType.Standing, { all: plain }],
  [FrameType.Observe, { all: plain }],
  // PREFIX_QUOTAS_MAX and RATE_LIMITS_MAX.
  [FrameType.Metrics, { all: allow(4, plain) }],
  [FrameType.Activity, { all: allow(2, plain) }],
  [FrameType.LogTail, { all: plain }],
  [FrameType.Debug, { settings: of({ profileMs: 0 }) }],
  [FrameType.LogLevel, { error: of({ level: 'error' }) }],
  [FrameType.AlarmList, { all: plain }],
  [
    FrameType.AlarmSet,
    { disarm: of({ action: AlarmAction.Disarm, kind: AlarmKind.NoSpace, nodeId: 0 }) },
  ],
  [FrameType.MemberList, { all: of({ serializable: false }) }],
  [
    FrameType.MemberChange,
    {
      'a learner': of({
        force: true,
        steps: [
          {
            ...{ kind: MemberStepKind.Add, id: 1, name: '', isLearner: true },
            ...{ address: '127.0.0.1', port: 1, clientPort: 0 },
          },
        ],
      }),
    },
  ],
  [FrameType.MoveLeader, { 'to itself': of({ target: 0 }) }],
  [FrameType.HashKv, { all: of({ revision: 0 }) }],
  // SNAPSHOT_CHUNK_BYTES.
  [
    FrameType.SnapshotSave,
    { all: allow(2, of({})), previewed: allow(2, of({ hasPreview: true })) },
  ],
  [
    FrameType.Compact,
    { all: { body: ({ member }) => ({ revision: member.store.revision(), physical: true }) } },
  ],
  // This member is no copy. A replay does the work of a transaction, within the same limits.
  [FrameType.Copy, { 'a claim': of({ action: CopyAction.Claim, epoch: 0 }) }],
  [FrameType.Defragment, { all: plain }],
  [
    FrameType.Downgrade,
    {
      'to the previous release': after((large) => large.keepOldLimits(), {
        action: DowngradeAction.Enable,
        version: PROTOCOL_VERSION - 1,
      }),
    },
  ],
  [
    FrameType.Auth,
    {
      'a permission for all users': rootOnly(grant(COMMON, '/more')),
      // An entry changes users and tokens at once: USER_TOKENS_MAX, USERS_MAX and TOKENS_MAX.
      'a user with many tokens': allow(
        3,
        rootOnly({ action: AuthAction.UserDelete, user: 'user-0' }),
      ),
      'a role of all users': allow(3, rootOnly({ action: AuthAction.RoleDelete, role: COMMON })),
      off: allow(3, rootOnly({ action: AuthAction.Disable })),
    },
  ],
];
