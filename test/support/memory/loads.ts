/**
 * For each row of the request table, the requests that cost a member the most memory, on each
 * protocol that has them. `test/quick/memory-loads.test.ts` demands a row for every request.
 */

import {
  AlarmAction,
  AlarmKind,
  AuthAction,
  AuthQueryKind,
  CompareResult,
  CompareTarget,
  CopyAction,
  DowngradeAction,
  OpKind,
  PREFIX_QUOTAS_MAX,
  ROLES_MAX,
  SESSION_RESPONSES_MAX,
  SESSIONS_MAX,
  STREAM_WATCHES_MAX,
  TIMES_REVISIONS_MAX,
  USERS_MAX,
  V2_WAITS_MAX,
} from '../../../include/kvstore.ts';
import {
  ErrorCode,
  FrameType,
  MemberStepKind,
  type OwnRequest,
  PROTOCOL_VERSION,
  type Requests,
  type RequestType,
} from '../../../include/rpc.ts';
import type { Method } from '../../../src/etcd/protobuf/schema.ts';
import { AuthService } from '../../../src/etcd/schema/auth.ts';
import { ClusterService } from '../../../src/etcd/schema/cluster.ts';
import { HealthService } from '../../../src/etcd/schema/health.ts';
import { KVService } from '../../../src/etcd/schema/kv.ts';
import { LeaseService } from '../../../src/etcd/schema/lease.ts';
import { MaintenanceService } from '../../../src/etcd/schema/maintenance.ts';
import { ServerReflectionService } from '../../../src/etcd/schema/reflection-v1.ts';
import { ElectionService } from '../../../src/etcd/schema/v3election.ts';
import { LockService } from '../../../src/etcd/schema/v3lock.ts';
import { WatchService } from '../../../src/etcd/schema/watch.ts';
import { REQUESTS } from '../../../src/rpc/codecs/request-table.ts';
import type { User } from '../cluster/deployed.ts';
import {
  compareOf,
  deleteOf,
  putOf,
  putOp,
  rangeOf,
  rangeOp,
  txnOf,
} from '../kvstore/store-requests.ts';
import { treeGet, treePut } from '../kvstore/v2/tree-requests.ts';
import { watchOf } from '../kvstore/watch/watch-requests.ts';
import { grant, loginOf, quotaOn, times } from '../node/member/large-member.ts';

/** Sends a native request, and returns the body of its reply. */
export type Ask = (request: OwnRequest) => Promise<Record<string, unknown>>;

/** A request, or the function that makes the one with a given number. */
type Numbered<Value> = Value | ((slot: number) => Value);

type Common = {
  readonly name: string;
  /** Each request leaves something in memory, and this many are sent, or until one is rejected. */
  readonly count?: number;
  /** The member rejects it. Any other request must succeed when it is sent alone. */
  readonly isRejected?: true;
  /** It takes megabytes and much CPU time, so a burst has fewer. */
  readonly isCostly?: true;
  /** Its sender, if that differs from the least user that may send its row's requests. */
  readonly user?: User;
  /** It is a watch. As many clients as fit send it, and then get the event of this write. */
  readonly trigger?: Requests[typeof FrameType.Put];
  /** Creates the state that it needs, before each run. */
  readonly prepare?: (ask: Ask) => Promise<unknown>;
};

/** One kind of request. That of an etcd method, in its JSON form, is sent over gRPC and as JSON. */
export type Load = Common &
  (
    | { readonly api: 'native'; readonly request: Numbered<OwnRequest> }
    | { readonly api: 'etcd'; readonly method: Method; readonly request: Numbered<object> }
    | { readonly api: 'http'; readonly verb: string; readonly path: string; readonly form: string }
  );

type Options = Omit<Common, 'name'>;
type Body<Type extends RequestType> = Requests[Type] extends { body: infer Each }
  ? Each
  : undefined;

function native<Type extends RequestType>(
  type: Type,
  name: string,
  body?: Numbered<Body<Type>>,
  options: Options = {},
): Load {
  const wrap = (each: unknown) => ({ type, body: each }) as OwnRequest;
  const request = typeof body === 'function' ? (slot: number) => wrap(body(slot)) : wrap(body);
  return { api: 'native', name, request, ...options };
}

function etcd(method: Method, name: string, request: Numbered<object>, options?: Options): Load {
  return { api: 'etcd', name: `${method.name} of ${name}`, method, request, ...options };
}

function http(verb: string, path: string, form = '', options: Options = {}): Load {
  return { api: 'http', name: `${verb} ${path}`, verb, path, form, ...options };
}

const REJECTED = { isRejected: true } as const;
const COSTLY = { isCostly: true } as const;
const EMPTY = Buffer.alloc(0);
const MEGABYTE = 'x'.repeat(1_000_000);
const LEASE = 1n;

/** A few thousand copies of its value are more than a member's memory. */
const EVENT = { trigger: { type: FrameType.Put, body: putOf('event', 'x'.repeat(200_000)) } };

/** The documented limit is the memory. This many leases would take all of it. */
const LEASES_MAX = 2_500_000;

const base64 = (text: string): string => Buffer.from(text).toString('base64');
const LIST = { key: base64('list/'), range_end: base64('list0') };
const LARGE = { key: base64('large') };
const SMALL_PUT = { request_put: { key: base64('small') } };
const LEADER = { name: base64('election'), key: base64('election/1'), rev: 1, lease: 1 };

/** 4,096 comparisons, which take ten times their size once they are decoded. */
const COMPARES = times(64, () => compareOf('none', CompareTarget.Version, CompareResult.Equal, 0));
const MANY_PARTS = txnOf(
  [],
  times(64, () => ({ kind: OpKind.Txn, request: txnOf(COMPARES) })),
);

/** Writes the state that the loads read: 22 MB in a list, and some large single items. */
export async function fill(ask: Ask): Promise<void> {
  const put = (key: string, value: string, lease = 0n): Promise<unknown> =>
    ask({ type: FrameType.Put, body: putOf(key, value, { lease }) });
  await ask({ type: FrameType.LeaseGrant, body: { id: LEASE, ttlSeconds: 36_000 } });
  for (let slot = 0; slot < 220; slot += 1) await put(`list/${slot}`, MEGABYTE.slice(0, 100_000));
  for (let slot = 0; slot < 100; slot += 1) await put(`${slot}/`.padEnd(10_000, 'k'), '', LEASE);
  await put('large', MEGABYTE);
  await put('medium', MEGABYTE.slice(0, 15_000));
  await put('election/1', MEGABYTE, LEASE);
  await ask({ type: FrameType.Auth, body: { action: AuthAction.RoleAdd, role: 'large' } });
  await ask({ type: FrameType.Auth, body: grant('large', MEGABYTE) });
  for (let slot = 0; slot < 20; slot += 1) {
    await ask({ type: FrameType.V2Write, body: treePut(`/tree/${slot}`, MEGABYTE) });
  }
}

/** The sessions of the last load that has opened some. */
const sessions: number[] = [];

async function endSessions(ask: Ask): Promise<void> {
  for (const session of sessions.splice(0)) {
    await ask({ type: FrameType.SessionEnd, body: { session } });
  }
}

let deletedRoleCount = 0;

/** Deletes roles until a lease fits: a burst of permissions can exceed its part of their memory. */
async function makeRoomForLease(ask: Ask): Promise<void> {
  const body = { id: 3n, ttlSeconds: 600 };
  for (;;) {
    const error = await ask({ type: FrameType.LeaseGrant, body }).then(
      () => undefined,
      (cause) => cause,
    );
    if (error === undefined) break;
    if (error.code !== ErrorCode.QuotaExceeded) throw error;
    const role = `role-${deletedRoleCount++}`.padEnd(200);
    await ask({ type: FrameType.Auth, body: { action: AuthAction.RoleDelete, role } });
  }
  await ask({ type: FrameType.LeaseRevoke, body: { id: body.id } });
}

/** Returns writes whose client never acknowledges their responses. */
function unacknowledged(name: string, command: Requests[typeof FrameType.Txn]): Load {
  const open = { type: FrameType.SessionOpen, body: { ttlSeconds: 600 } } as const;
  return {
    api: 'native',
    name,
    // A session belongs to the user who has opened it.
    user: 'root',
    count: 16 * SESSION_RESPONSES_MAX,
    prepare: async (ask) => {
      await endSessions(ask);
      while (sessions.length < 16) sessions.push((await ask(open)).session as number);
    },
    request: (slot) => {
      const sequence = 1 + (Math.floor(slot / 16) % SESSION_RESPONSES_MAX);
      const sessionHeader = { session: sessions[slot % 16] ?? 1, sequence, acknowledged: 0 };
      return { type: FrameType.Once, sessionHeader, command };
    },
  };
}

const F = FrameType;

/**
 * The rows run in this order on one member. The state that a row leaves stays, so later ones run
 * beside full sessions and leases. Those that read the whole store come before it grows.
 */
export const LOADS: ReadonlyMap<RequestType, readonly Load[]> = new Map([
  [
    F.HashKv,
    [
      native(F.HashKv, 'all', { revision: 0 }),
      etcd(MaintenanceService.HashKV, 'all', {}),
      etcd(MaintenanceService.Hash, 'all', {}),
    ],
  ],
  [
    F.SnapshotSave,
    [native(F.SnapshotSave, 'all', {}), etcd(MaintenanceService.Snapshot, 'all', {})],
  ],
  [F.Defragment, [native(F.Defragment, 'all'), etcd(MaintenanceService.Defragment, 'all', {})]],
  [
    F.Range,
    [
      native(F.Range, 'a list', rangeOf('list/', 'list0')),
      native(F.Range, 'a large value', rangeOf('large')),
      native(F.Range, 'a value that never waits', rangeOf('medium')),
      native(F.Range, 'a long key', rangeOf(MEGABYTE)),
      etcd(KVService.Range, 'a list', LIST),
      etcd(KVService.Range, 'a large value', LARGE),
      etcd(KVService.Range, 'a long key', { key: base64(MEGABYTE) }),
      etcd(KVService.RangeStream, 'a list', LIST),
      etcd(ElectionService.Leader, 'a large value', { name: LEADER.name }),
      etcd(HealthService.Check, 'the member', {}),
      http('GET', '/health'),
    ],
  ],
  [
    F.V2Read,
    [
      native(F.V2Read, 'a tree', treeGet('/tree', true)),
      http('GET', '/v2/keys/tree?recursive=true'),
      http('GET', '/v2/keys/tree/0'),
    ],
  ],
  [
    F.WatchCreate,
    [
      native(F.WatchCreate, 'the history', (slot) => ({
        ...watchOf('list/', 'list0', { startRevision: 1 }),
        watchId: slot + 1,
      })),
      native(F.WatchCreate, 'a quiet key', (slot) => ({ ...watchOf('quiet'), watchId: slot + 1 }), {
        count: STREAM_WATCHES_MAX,
      }),
      etcd(WatchService.Watch, 'the history', { create_request: { ...LIST, start_revision: 1 } }),
      etcd(
        WatchService.Watch,
        'a quiet key',
        { create_request: { key: base64('quiet') } },
        { count: STREAM_WATCHES_MAX },
      ),
      native(F.WatchCreate, 'a large event', { ...watchOf('event'), watchId: 1 }, EVENT),
      etcd(
        WatchService.Watch,
        'a large event',
        { create_request: { key: base64('event') } },
        EVENT,
      ),
      etcd(ElectionService.Observe, 'a large value', { name: LEADER.name }),
      etcd(HealthService.Watch, 'the member', {}),
      etcd(HealthService.Watch, 'a long name', { service: MEGABYTE }),
    ],
  ],
  [F.WatchCancel, [native(F.WatchCancel, 'no watch', { watchId: 1 })]],
  [F.WatchProgress, [native(F.WatchProgress, 'all')]],
  [
    F.V2Wait,
    [
      native(F.V2Wait, 'the history', (slot) => {
        return {
          watchId: slot + 1,
          path: '/tree',
          isRecursive: true,
          fromIndex: 1,
          eventsMax: 100,
        };
      }),
      native(
        F.V2Wait,
        'a quiet key',
        (slot) => ({
          watchId: slot + 1,
          path: '/quiet',
          isRecursive: false,
          fromIndex: 0,
          eventsMax: 1,
        }),
        { count: V2_WAITS_MAX },
      ),
      http('GET', '/v2/keys/tree?wait=true&recursive=true&waitIndex=1', '', COSTLY),
      http('GET', '/v2/keys/quiet?wait=true', '', { count: V2_WAITS_MAX }),
    ],
  ],
  [
    F.Txn,
    [
      native(F.Txn, 'a put and a list', txnOf([], [putOp('small'), rangeOp('list/', 'list0')])),
      native(F.Txn, 'a put and a large value', txnOf([], [putOp('small'), rangeOp('large')])),
      native(F.Txn, 'a list', txnOf([], [rangeOp('list/', 'list0')])),
      native(F.Txn, 'many parts', MANY_PARTS, COSTLY),
      etcd(KVService.Txn, 'a put and a list', { success: [SMALL_PUT, { request_range: LIST }] }),
      etcd(KVService.Txn, 'a put and a large value', {
        success: [SMALL_PUT, { request_range: LARGE }],
      }),
      etcd(KVService.Txn, 'a list', { success: [{ request_range: LIST }] }),
      etcd(
        KVService.Txn,
        'many parts',
        {
          success: times(64, () => ({
            request_txn: { compare: times(64, () => SMALL_PUT.request_put) },
          })),
        },
        COSTLY,
      ),
      etcd(LockService.Lock, 'one name', { name: base64('lock'), lease: 1 }),
      etcd(ElectionService.Campaign, 'one name', { name: base64('campaign'), lease: 1 }),
      etcd(ElectionService.Campaign, 'a large value', {
        name: base64('large-campaign'),
        value: base64(MEGABYTE),
      }),
      etcd(ElectionService.Proclaim, 'a lost election', { leader: LEADER }, REJECTED),
      etcd(ElectionService.Resign, 'a lost election', { leader: LEADER }),
      unacknowledged('small cached responses', { type: F.Txn, body: txnOf([], [putOp('small')]) }),
      unacknowledged('large cached responses', {
        type: F.Txn,
        body: txnOf([], [rangeOp('medium')]),
      }),
    ],
  ],
  [
    F.SessionOpen,
    [
      native(
        F.SessionOpen,
        'one more',
        { ttlSeconds: 600 },
        { count: SESSIONS_MAX, prepare: endSessions },
      ),
    ],
  ],
  [F.SessionList, [native(F.SessionList, 'a page', { from: 0 })]],
  [F.SessionEnd, [native(F.SessionEnd, 'no session', { session: 1 })]],
  [
    F.Auth,
    [
      native(F.Auth, 'a user', (slot) => userOf(`user-${slot}`), { count: USERS_MAX }),
      native(F.Auth, 'a role', (slot) => roleOf(`role-${slot}`), { count: ROLES_MAX }),
      native(
        F.Auth,
        'a permission',
        (slot) => grant(`role-${slot % 5_000}`.padEnd(200), MEGABYTE),
        {
          count: ROLES_MAX,
        },
      ),
      etcd(AuthService.UserAdd, 'a password', { name: 'root', password: 'secret' }, REJECTED),
      etcd(AuthService.UserChangePassword, 'no user', { name: 'a', password: 'secret' }, REJECTED),
      etcd(AuthService.UserDelete, 'a long name', { name: MEGABYTE }, REJECTED),
      etcd(AuthService.UserGrantRole, 'no user', { user: 'a', role: 'a' }, REJECTED),
      etcd(AuthService.UserRevokeRole, 'no user', { name: 'a', role: 'a' }, REJECTED),
      etcd(AuthService.RoleAdd, 'a known role', { name: 'large' }, REJECTED),
      etcd(AuthService.RoleDelete, 'no role', { role: 'a' }, REJECTED),
      etcd(
        AuthService.RoleGrantPermission,
        'a long key',
        { name: 'a', perm: { key: base64(MEGABYTE) } },
        REJECTED,
      ),
      etcd(AuthService.RoleRevokePermission, 'no role', { role: 'a', key: 'YQ==' }, REJECTED),
      etcd(AuthService.AuthEnable, 'the cluster', {}),
      etcd(AuthService.AuthDisable, 'no permission', {}, { ...REJECTED, user: 'app' }),
    ],
  ],
  [
    F.AuthQuery,
    [
      native(F.AuthQuery, 'a large role', { question: AuthQueryKind.RoleGet, name: 'large' }),
      native(F.AuthQuery, 'all users', { question: AuthQueryKind.UserList, name: '' }, COSTLY),
      etcd(AuthService.RoleGet, 'a large role', { role: 'large' }, COSTLY),
      etcd(AuthService.RoleList, 'all', {}, COSTLY),
      etcd(AuthService.UserList, 'all', {}, COSTLY),
      etcd(AuthService.UserGet, 'no user', { name: 'a' }, REJECTED),
      etcd(AuthService.AuthStatus, 'the cluster', {}),
      http('GET', '/v2/auth/roles/large', '', COSTLY),
    ],
  ],
  [
    F.Login,
    [
      native(F.Login, 'a password', loginOf('a', true).body, REJECTED),
      etcd(AuthService.Authenticate, 'a password', { name: 'a', password: 'a' }, REJECTED),
    ],
  ],
  [
    F.LeaseGrant,
    [
      etcd(LeaseService.LeaseGrant, 'one more', { TTL: 36_000 }, { prepare: makeRoomForLease }),
      native(
        F.LeaseGrant,
        'one more',
        { id: 0n, ttlSeconds: 36_000 },
        { count: LEASES_MAX, prepare: makeRoomForLease },
      ),
    ],
  ],
  [
    F.LeaseList,
    [
      native(F.LeaseList, 'all', undefined, COSTLY),
      etcd(LeaseService.LeaseLeases, 'all', {}, COSTLY),
    ],
  ],
  [
    F.LeaseKeepAlive,
    [
      native(F.LeaseKeepAlive, 'one lease', { id: LEASE }),
      etcd(LeaseService.LeaseKeepAlive, 'one lease', { ID: 1 }),
    ],
  ],
  [
    F.LeaseTimeToLive,
    [
      native(F.LeaseTimeToLive, 'long keys', { id: LEASE, keys: true }),
      etcd(LeaseService.LeaseTimeToLive, 'long keys', { ID: 1, keys: true }),
    ],
  ],
  [
    F.LeaseRevoke,
    [
      native(F.LeaseRevoke, 'no lease', { id: 2n }, REJECTED),
      etcd(LeaseService.LeaseRevoke, 'no lease', { ID: 2 }, REJECTED),
    ],
  ],
  // The previous release could not hold the quotas of the next load.
  [
    F.Downgrade,
    [
      native(F.Downgrade, 'a check', {
        action: DowngradeAction.Validate,
        version: PROTOCOL_VERSION - 1,
      }),
      etcd(MaintenanceService.Downgrade, 'no version', { version: '1.0' }, REJECTED),
    ],
  ],
  [
    F.QuotaChange,
    [
      native(
        F.QuotaChange,
        'a quota',
        (slot) => quotaOn(`${slot % (PREFIX_QUOTAS_MAX + 1)}`.padEnd(1_000, 'q')),
        {
          count: PREFIX_QUOTAS_MAX + 1,
        },
      ),
    ],
  ],
  [F.QuotaList, [native(F.QuotaList, 'all')]],
  [
    F.Usage,
    [
      native(F.Usage, 'a row per key', {
        ...{ prefix: EMPTY, depth: 3, separator: 0x2f },
        ...{ largestCount: 100, cursor: EMPTY },
      }),
    ],
  ],
  [F.Times, [native(F.Times, 'many', { revisions: times(TIMES_REVISIONS_MAX, () => 2), atMs: 1 })]],
  [
    F.Clients,
    [
      native(F.Clients, 'everything', {
        ...{ user: '', address: '', prefix: EMPTY, depth: 3, limit: 1_000, isLocal: true },
        parts: { load: true, connections: true, watches: true, slowRequests: true, blocks: true },
      }),
    ],
  ],
  [
    F.ClientControl,
    [
      native(F.ClientControl, 'a disconnection', {
        ...{ action: 'disconnect', by: 'user', name: 'nobody', seconds: 0, isLocal: true },
      }),
    ],
  ],
  [
    F.Status,
    [
      native(F.Status, 'all'),
      etcd(MaintenanceService.Status, 'all', {}),
      etcd(ServerReflectionService.ServerReflectionInfo, 'a file', {
        file_containing_symbol: 'etcdserverpb.KV',
      }),
    ],
  ],
  [F.Standing, [native(F.Standing, 'all')]],
  [F.Observe, [native(F.Observe, 'all')]],
  [F.Metrics, [native(F.Metrics, 'all', undefined, COSTLY), http('GET', '/metrics', '', COSTLY)]],
  [F.Activity, [native(F.Activity, 'all')]],
  [F.LogTail, [native(F.LogTail, 'all')]],
  [
    F.Debug,
    [
      native(F.Debug, 'settings', { profileMs: 0 }),
      native(F.Debug, 'profiles', { profileMs: 1_000 }, COSTLY),
    ],
  ],
  [F.LogLevel, [native(F.LogLevel, 'the same', { level: 'info' })]],
  [F.AlarmList, [native(F.AlarmList, 'all'), etcd(MaintenanceService.Alarm, 'all', {})]],
  [
    F.AlarmSet,
    [
      native(F.AlarmSet, 'none', {
        action: AlarmAction.Disarm,
        kind: AlarmKind.NoSpace,
        nodeId: 0,
      }),
    ],
  ],
  [
    F.MemberList,
    [
      native(F.MemberList, 'all', { serializable: false }),
      etcd(ClusterService.MemberList, 'all', {}),
    ],
  ],
  [
    F.MemberChange,
    [
      native(F.MemberChange, 'no member', { force: false, steps: [removalOf(9)] }, REJECTED),
      etcd(ClusterService.MemberAdd, 'a long URL', { peerURLs: [MEGABYTE] }, REJECTED),
      etcd(ClusterService.MemberRemove, 'no member', { ID: 9 }, REJECTED),
      etcd(ClusterService.MemberUpdate, 'no member', { ID: 9 }, REJECTED),
      etcd(ClusterService.MemberPromote, 'no member', { ID: 9 }, REJECTED),
    ],
  ],
  [
    F.MoveLeader,
    [
      native(F.MoveLeader, 'no member', { target: 9 }, REJECTED),
      etcd(MaintenanceService.MoveLeader, 'no member', { targetID: 9 }, REJECTED),
    ],
  ],
  [F.Copy, [native(F.Copy, 'no copy', { action: CopyAction.Claim, epoch: 0 })]],
  [
    F.DeleteRange,
    [
      native(F.DeleteRange, 'a long key', deleteOf(MEGABYTE, '', true)),
      etcd(KVService.DeleteRange, 'a long key', { key: base64(MEGABYTE), prev_kv: true }),
      etcd(LockService.Unlock, 'no lock', { key: base64('none') }),
    ],
  ],
  [
    F.Put,
    [
      native(F.Put, 'a large value', putOf('large', MEGABYTE)),
      native(F.Put, 'the previous value', putOf('large', '', { ignoreValue: true, prevKv: true })),
      etcd(KVService.Put, 'a large value', { ...LARGE, value: base64(MEGABYTE) }),
      etcd(KVService.Put, 'the previous value', { ...LARGE, ignore_value: true, prev_kv: true }),
    ],
  ],
  [
    F.V2Write,
    [
      native(F.V2Write, 'a large value', treePut('/tree/0', MEGABYTE)),
      http('PUT', '/v2/keys/tree/0', `value=${MEGABYTE}`),
      http('PUT', '/v2/keys/tree/1', 'refresh=true&ttl=36000'),
    ],
  ],
  [
    F.Compact,
    [
      native(F.Compact, 'the history', (slot) => ({ revision: 2 + (slot % 500), physical: true })),
      etcd(KVService.Compact, 'a future revision', { revision: 2 ** 50 }, REJECTED),
    ],
  ],
]);

/** Returns the user that sends a load. It is root only where no other user is permitted. */
export function userOfLoad(row: RequestType, { user }: Load): User {
  const needsRoot = REQUESTS[row].permission === 'root' || row === F.Auth || row === F.AuthQuery;
  return user ?? (needsRoot ? 'root' : 'app');
}

/** Names are long, and padded with spaces. */
function userOf(name: string): Body<typeof FrameType.Auth> {
  return { action: AuthAction.UserAdd, user: name.padEnd(200), passwordHash: '' };
}

function roleOf(name: string): Body<typeof FrameType.Auth> {
  return { action: AuthAction.RoleAdd, role: name.padEnd(200) };
}

function removalOf(id: number): Body<typeof FrameType.MemberChange>['steps'][number] {
  const unused = { name: '', isLearner: false, address: '', port: 0, clientPort: 0 };
  return { kind: MemberStepKind.Remove, id, ...unused };
}
