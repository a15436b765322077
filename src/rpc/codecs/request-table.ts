/**
 * The table of native requests. Every request has a row and every property is required, so an
 * omission is a compile error. Clients load this file, so it must not import server code.
 *
 * ONCE and AS have no rows: they are envelopes, and the row of the wrapped request applies.
 * docs/internals/node.md lists the steps to add a request.
 */

import { Kind } from '../../../include/fairness.ts';
import {
  type Command,
  FrameType,
  type Replies,
  type Requests,
  type RequestType,
} from '../../../include/rpc.ts';
import { AUTH, AUTH_QUERY, AUTH_QUERY_REPLY } from './auth.ts';
import * as clients from './clients.ts';
import { COPY, COPY_REPLY } from './copy.ts';
import type { Codec } from './fields.ts';
import {
  putDeleteRangeRequest,
  putPutRequest,
  putRangeRequest,
  readDeleteRangeRequest,
  readPutRequest,
  readStandaloneRange,
} from './key-value.ts';
import * as lease from './lease.ts';
import { LOGIN, LOGIN_REPLY } from './login.ts';
import * as maintenance from './maintenance.ts';
import * as member from './member.ts';
import { METRICS_REPLY } from './metrics.ts';
import * as quotas from './quotas.ts';
import {
  DELETE_RANGE_REPLY,
  HEADER,
  PUT_REPLY,
  RANGE_REPLY,
  TXN_REPLY,
  V2_REPLY,
  withHeader,
} from './reply-bodies.ts';
import {
  ADMINISTRATION,
  isReadTxn,
  type LoadColumns,
  oneKey,
  onePath,
  oneRange,
  rangeQueue,
  txnKeys,
} from './request-columns.ts';
import * as session from './session.ts';
import { SNAPSHOT_SAVE, SNAPSHOT_TOTALS } from './snapshot.ts';
import { OBSERVE_REPLY, STANDING_REPLY, STATUS_REPLY } from './status.ts';
import { putTxnRequest, readTxnRequest } from './txn.ts';
import { putV2Write, readV2Write, V2_READ, V2_WAIT } from './v2.ts';
import { WATCH_CANCEL, WATCH_CREATE } from './watch.ts';

/** The codec of a message's body, or undefined if it has no body. */
export type BodyCodec<Message> = Message extends { readonly body: infer Body }
  ? Codec<Body>
  : undefined;

/** Keeps a write from being declared as a read, and the reverse. */
type IfWrite<Type, Then, Else> = Type extends Command['type'] ? Then : Else;

type Row<Type extends RequestType> = LoadColumns<Requests[Type]> & {
  readonly request: BodyCodec<Requests[Type]>;
  readonly reply: Codec<Replies[Type]>;
  /**
   * How a client retries it when its outcome is unknown.
   *
   * - read: on any node.
   * - idempotent: on the leader.
   * - session: only with a session's sequence number. A Txn that only reads counts as a read.
   * - never: the caller gets the error.
   */
  readonly retry: 'idempotent' | 'never' | IfWrite<Type, 'session', 'read'>;
  /** Whether a follower serves it, or forwards or redirects it to the leader. */
  readonly servedBy: 'leader' | IfWrite<Type, never, 'any'>;
  /**
   * Its row in model/admission-table.ts, which node/admit/request-kind.ts may refine by its body.
   * A `write` becomes a log entry, and a `read` waits for a ReadIndex round unless it is
   * serializable. Any other request goes straight to its handler.
   */
  readonly admission: IfWrite<
    Type,
    'write',
    'read' | 'watch' | 'query' | 'maintenance' | 'control' | 'login' | 'status' | 'observe' | 'log'
  >;
  /**
   * What it needs while authentication is enabled: no login, any user, the root role, permission to
   * read or write its `keys`, or its own check of the body (node/state-machine/authorize.ts).
   */
  readonly permission: 'none' | 'user' | 'root' | 'keys' | 'body';
  readonly audit: {
    /** The audit log's `method`. Two requests are named after the action in their body instead. */
    readonly name: Type extends typeof FrameType.Auth | typeof FrameType.V2Write
      ? undefined
      : string;
    /** Whether the audit level `writes` includes it. */
    readonly isChange: boolean;
  };
  /**
   * Its label in kvorum's and etcd's latency metrics, or undefined if it is not measured. A write
   * without a `name` has only its apply time measured.
   */
  readonly metrics: { readonly name: string | undefined; readonly etcdName: string } | undefined;
};

/** A write that a session makes safe to retry. */
const WRITE = { retry: 'session', servedBy: 'leader', admission: 'write' } as const;

/** A write of keys, which their permissions, blocks and rate limits restrict. */
const KEY_WRITE = {
  ...WRITE,
  permission: 'keys',
  isBlocked: true,
  load: 'limited',
  queue: () => Kind.Write,
} as const;

/** A write that is safe to repeat, and so needs no session. */
const IDEMPOTENT_WRITE = { ...WRITE, retry: 'idempotent' } as const;

/** A read of keys, restricted like KEY_WRITE. */
const KEY_READ = {
  ...KEY_WRITE,
  retry: 'read',
  servedBy: 'any',
  admission: 'read',
  queue: () => Kind.Get,
} as const;

/** A request that any node serves whatever its load, and that is not measured. */
const NODE_REQUEST = {
  retry: 'read',
  servedBy: 'any',
  metrics: undefined,
  ...ADMINISTRATION,
} as const;

/** The properties of each request. */
export const REQUESTS = {
  [FrameType.Put]: {
    request: { put: putPutRequest, read: readPutRequest },
    reply: PUT_REPLY,
    ...KEY_WRITE,
    keys: oneKey,
    permission: 'body',
    audit: { name: 'put', isChange: true },
    metrics: { name: 'put', etcdName: 'Put' },
  },
  [FrameType.Range]: {
    request: { put: putRangeRequest, read: readStandaloneRange },
    reply: RANGE_REPLY,
    ...KEY_READ,
    keys: oneRange,
    permission: 'body',
    audit: { name: 'get', isChange: false },
    metrics: { name: 'range', etcdName: 'Range' },
    queue: rangeQueue,
  },
  [FrameType.DeleteRange]: {
    request: { put: putDeleteRangeRequest, read: readDeleteRangeRequest },
    reply: DELETE_RANGE_REPLY,
    ...KEY_WRITE,
    keys: oneRange,
    audit: { name: 'del', isChange: true },
    metrics: { name: 'delete_range', etcdName: 'DeleteRange' },
  },
  [FrameType.Txn]: {
    request: { put: putTxnRequest, read: readTxnRequest },
    reply: TXN_REPLY,
    ...KEY_WRITE,
    keys: txnKeys,
    permission: 'body',
    audit: { name: 'txn', isChange: true },
    metrics: { name: 'txn', etcdName: 'Txn' },
    queue: ({ body }) => (isReadTxn(body) ? Kind.List : Kind.Write),
  },
  [FrameType.Compact]: {
    request: maintenance.COMPACT,
    reply: HEADER,
    ...WRITE,
    permission: 'root',
    audit: { name: 'compaction', isChange: true },
    metrics: { name: 'compact', etcdName: 'Compaction' },
    ...ADMINISTRATION,
  },
  [FrameType.Times]: {
    request: maintenance.TIMES,
    reply: withHeader(maintenance.TIMES_REPLY),
    ...NODE_REQUEST,
    admission: 'read',
    permission: 'user',
    audit: { name: 'times', isChange: false },
  },
  [FrameType.WatchCreate]: {
    request: WATCH_CREATE,
    reply: HEADER,
    retry: 'read',
    servedBy: 'any',
    admission: 'watch',
    permission: 'body',
    audit: { name: 'watch', isChange: false },
    metrics: undefined,
    isBlocked: true,
    keys: oneRange,
    load: 'counted',
    queue: undefined,
  },
  [FrameType.WatchCancel]: {
    request: WATCH_CANCEL,
    reply: HEADER,
    ...NODE_REQUEST,
    admission: 'query',
    permission: 'user',
    audit: { name: 'watch-cancel', isChange: false },
  },
  [FrameType.WatchProgress]: {
    request: undefined,
    reply: HEADER,
    ...NODE_REQUEST,
    admission: 'query',
    permission: 'user',
    audit: { name: 'watch-progress', isChange: false },
  },
  [FrameType.LeaseGrant]: {
    request: lease.LEASE_GRANT,
    reply: withHeader(lease.LEASE_GRANT_REPLY),
    ...WRITE,
    permission: 'user',
    audit: { name: 'lease-grant', isChange: true },
    metrics: { name: 'lease_grant', etcdName: 'LeaseGrant' },
    isBlocked: true,
    keys: undefined,
    load: 'limited',
    queue: () => Kind.Write,
  },
  [FrameType.LeaseRevoke]: {
    request: lease.LEASE_ID,
    reply: HEADER,
    ...WRITE,
    permission: 'body',
    audit: { name: 'lease-revoke', isChange: true },
    metrics: { name: 'lease_revoke', etcdName: 'LeaseRevoke' },
    isBlocked: false,
    keys: undefined,
    load: 'counted',
    queue: undefined,
  },
  [FrameType.LeaseKeepAlive]: {
    request: lease.LEASE_ID,
    reply: withHeader(lease.LEASE_KEEP_ALIVE_REPLY),
    retry: 'idempotent',
    servedBy: 'leader',
    admission: 'read',
    permission: 'body',
    audit: { name: 'lease-keep-alive', isChange: false },
    metrics: { name: 'lease_keep_alive', etcdName: 'LeaseKeepAlive' },
    isBlocked: true,
    keys: undefined,
    load: 'counted',
    queue: undefined,
  },
  [FrameType.LeaseTimeToLive]: {
    request: lease.LEASE_TIME_TO_LIVE,
    reply: withHeader(lease.LEASE_TIME_TO_LIVE_REPLY),
    retry: 'idempotent',
    servedBy: 'leader',
    admission: 'read',
    permission: 'body',
    audit: { name: 'lease-timetolive', isChange: false },
    metrics: { name: 'lease_time_to_live', etcdName: 'LeaseTimeToLive' },
    isBlocked: true,
    keys: undefined,
    load: 'limited',
    queue: () => Kind.Get,
  },
  [FrameType.LeaseList]: {
    request: undefined,
    reply: withHeader(lease.LEASE_LIST_REPLY),
    retry: 'read',
    servedBy: 'any',
    admission: 'watch',
    permission: 'user',
    audit: { name: 'lease-list', isChange: false },
    metrics: undefined,
    isBlocked: true,
    keys: undefined,
    load: 'limited',
    queue: () => Kind.List,
  },
  // Clients send it automatically, and a session that was opened twice expires unused.
  [FrameType.SessionOpen]: {
    request: session.SESSION_OPEN,
    reply: withHeader(session.SESSION_OPEN_REPLY),
    ...IDEMPOTENT_WRITE,
    permission: 'user',
    audit: { name: 'session-open', isChange: false },
    metrics: { name: 'session_open', etcdName: 'SessionOpen' },
    isBlocked: true,
    keys: undefined,
    load: 'free',
    queue: undefined,
  },
  [FrameType.SessionEnd]: {
    request: session.SESSION_END,
    reply: withHeader(session.SESSION_END_REPLY),
    ...IDEMPOTENT_WRITE,
    permission: 'user',
    audit: { name: 'session-end', isChange: true },
    metrics: { name: 'session_end', etcdName: 'SessionEnd' },
    isBlocked: true,
    keys: undefined,
    load: 'free',
    queue: undefined,
  },
  [FrameType.SessionList]: {
    request: session.SESSION_LIST,
    reply: withHeader(session.SESSION_LIST_REPLY),
    ...NODE_REQUEST,
    admission: 'query',
    permission: 'root',
    audit: { name: 'session-list', isChange: false },
  },
  [FrameType.Login]: {
    request: LOGIN,
    reply: withHeader(LOGIN_REPLY),
    retry: 'idempotent',
    servedBy: 'any',
    admission: 'login',
    permission: 'none',
    audit: { name: 'login', isChange: true },
    metrics: undefined,
    ...ADMINISTRATION,
  },
  [FrameType.Auth]: {
    request: AUTH,
    reply: HEADER,
    ...WRITE,
    permission: 'body',
    audit: { name: undefined, isChange: true },
    metrics: { name: undefined, etcdName: 'Auth' },
    ...ADMINISTRATION,
  },
  [FrameType.AuthQuery]: {
    request: AUTH_QUERY,
    reply: withHeader(AUTH_QUERY_REPLY),
    ...NODE_REQUEST,
    admission: 'query',
    permission: 'body',
    audit: { name: 'auth-ask', isChange: false },
  },
  [FrameType.MemberList]: {
    request: member.MEMBER_LIST,
    reply: withHeader(member.MEMBER_LIST_REPLY),
    retry: 'read',
    servedBy: 'any',
    admission: 'read',
    permission: 'user',
    audit: { name: 'member-list', isChange: false },
    metrics: { name: 'member_list', etcdName: 'MemberList' },
    ...ADMINISTRATION,
  },
  [FrameType.MemberChange]: {
    request: member.MEMBER_CHANGE,
    reply: withHeader(member.MEMBER_CHANGE_REPLY),
    retry: 'never',
    servedBy: 'leader',
    admission: 'control',
    permission: 'root',
    audit: { name: 'member-change', isChange: true },
    metrics: undefined,
    ...ADMINISTRATION,
  },
  [FrameType.MoveLeader]: {
    request: member.MOVE_LEADER,
    reply: HEADER,
    retry: 'never',
    servedBy: 'leader',
    admission: 'control',
    permission: 'root',
    audit: { name: 'move-leader', isChange: true },
    metrics: undefined,
    ...ADMINISTRATION,
  },
  [FrameType.AlarmList]: {
    request: undefined,
    reply: withHeader(maintenance.ALARMS),
    ...NODE_REQUEST,
    admission: 'read',
    permission: 'user',
    audit: { name: 'alarm-list', isChange: false },
  },
  [FrameType.AlarmSet]: {
    request: maintenance.ALARM_SET,
    reply: withHeader(maintenance.ALARMS),
    ...IDEMPOTENT_WRITE,
    permission: 'root',
    audit: { name: 'alarm-set', isChange: true },
    metrics: { name: undefined, etcdName: 'Alarm' },
    ...ADMINISTRATION,
  },
  [FrameType.QuotaChange]: {
    request: quotas.QUOTA_CHANGE,
    reply: HEADER,
    ...WRITE,
    permission: 'root',
    audit: { name: 'quota-change', isChange: true },
    metrics: undefined,
    ...ADMINISTRATION,
  },
  [FrameType.QuotaList]: {
    request: undefined,
    reply: withHeader(quotas.QUOTA_LIST_REPLY),
    ...NODE_REQUEST,
    admission: 'read',
    permission: 'user',
    audit: { name: 'quota-list', isChange: false },
  },
  [FrameType.Usage]: {
    request: quotas.USAGE,
    reply: withHeader(quotas.USAGE_REPLY),
    ...NODE_REQUEST,
    admission: 'read',
    permission: 'root',
    audit: { name: 'usage', isChange: false },
  },
  [FrameType.Downgrade]: {
    request: maintenance.DOWNGRADE,
    reply: withHeader(maintenance.DOWNGRADE_REPLY),
    ...IDEMPOTENT_WRITE,
    permission: 'root',
    audit: { name: 'downgrade', isChange: true },
    metrics: undefined,
    ...ADMINISTRATION,
  },
  [FrameType.Copy]: {
    request: COPY,
    reply: withHeader(COPY_REPLY),
    ...IDEMPOTENT_WRITE,
    permission: 'root',
    audit: { name: 'migrate', isChange: true },
    metrics: undefined,
    ...ADMINISTRATION,
  },
  [FrameType.HashKv]: {
    request: maintenance.HASH_KV,
    reply: withHeader(maintenance.HASH_KV_REPLY),
    ...NODE_REQUEST,
    admission: 'maintenance',
    permission: 'root',
    audit: { name: 'endpoint-hashkv', isChange: false },
  },
  [FrameType.Defragment]: {
    request: undefined,
    reply: withHeader(maintenance.DEFRAGMENT_REPLY),
    ...NODE_REQUEST,
    admission: 'maintenance',
    permission: 'root',
    audit: { name: 'defrag', isChange: false },
  },
  // It must work without a quorum. A client sends a linearizable read first, to get every write.
  [FrameType.SnapshotSave]: {
    request: SNAPSHOT_SAVE,
    reply: withHeader(SNAPSHOT_TOTALS),
    ...NODE_REQUEST,
    admission: 'maintenance',
    permission: 'root',
    audit: { name: 'snapshot-save', isChange: false },
  },
  [FrameType.Status]: {
    request: undefined,
    reply: STATUS_REPLY,
    ...NODE_REQUEST,
    admission: 'status',
    permission: 'user',
    audit: { name: 'endpoint-status', isChange: false },
  },
  [FrameType.Standing]: {
    request: undefined,
    reply: withHeader(STANDING_REPLY),
    ...NODE_REQUEST,
    admission: 'status',
    permission: 'user',
    audit: { name: 'standing', isChange: false },
  },
  [FrameType.Observe]: {
    request: undefined,
    reply: withHeader(OBSERVE_REPLY),
    ...NODE_REQUEST,
    admission: 'observe',
    permission: 'root',
    audit: { name: 'observe', isChange: false },
  },
  [FrameType.Metrics]: {
    request: undefined,
    reply: withHeader(METRICS_REPLY),
    ...NODE_REQUEST,
    admission: 'status',
    permission: 'root',
    audit: { name: 'metrics', isChange: false },
  },
  [FrameType.Activity]: {
    request: undefined,
    reply: withHeader(METRICS_REPLY),
    ...NODE_REQUEST,
    admission: 'status',
    permission: 'root',
    audit: { name: 'activity', isChange: false },
  },
  [FrameType.LogLevel]: {
    request: maintenance.LOG_LEVEL,
    reply: HEADER,
    ...NODE_REQUEST,
    admission: 'log',
    permission: 'root',
    audit: { name: 'log-level', isChange: true },
  },
  [FrameType.Clients]: {
    request: clients.CLIENTS,
    reply: withHeader(clients.CLIENTS_REPLY),
    ...NODE_REQUEST,
    admission: 'maintenance',
    permission: 'root',
    audit: { name: 'clients', isChange: false },
  },
  [FrameType.ClientControl]: {
    request: clients.CLIENT_CONTROL,
    reply: withHeader(clients.CLIENT_CONTROL_REPLY),
    ...NODE_REQUEST,
    admission: 'maintenance',
    permission: 'root',
    audit: { name: 'clients-control', isChange: true },
  },
  [FrameType.LogTail]: {
    request: undefined,
    reply: withHeader(maintenance.LOG_TAIL_REPLY),
    ...NODE_REQUEST,
    admission: 'log',
    permission: 'root',
    audit: { name: 'log-tail', isChange: false },
  },
  [FrameType.Debug]: {
    request: maintenance.DEBUG,
    reply: withHeader(maintenance.DEBUG_REPLY),
    ...NODE_REQUEST,
    admission: 'log',
    permission: 'root',
    audit: { name: 'debug', isChange: false },
  },
  [FrameType.V2Write]: {
    request: { put: putV2Write, read: readV2Write },
    reply: V2_REPLY,
    ...KEY_WRITE,
    keys: onePath,
    permission: 'body',
    audit: { name: undefined, isChange: true },
    metrics: { name: undefined, etcdName: 'V2Write' },
  },
  [FrameType.V2Read]: {
    request: V2_READ,
    reply: V2_REPLY,
    ...KEY_READ,
    keys: onePath,
    permission: 'body',
    audit: { name: 'v2-get', isChange: false },
    metrics: undefined,
    queue: ({ body }) => (body.isRecursive ? Kind.List : Kind.Get),
  },
  [FrameType.V2Wait]: {
    request: V2_WAIT,
    reply: V2_REPLY,
    retry: 'read',
    servedBy: 'any',
    admission: 'watch',
    permission: 'body',
    audit: { name: 'v2-wait', isChange: false },
    metrics: undefined,
    isBlocked: true,
    keys: onePath,
    load: 'counted',
    queue: undefined,
  },
} satisfies { readonly [Type in RequestType]: Row<Type> };

/** The requests whose row has these properties. */
export type RequestWith<Properties> = {
  [Type in RequestType]: (typeof REQUESTS)[Type] extends Properties ? Requests[Type] : never;
}[RequestType];

/** All request types, in ascending order. */
export const REQUEST_TYPES = Object.keys(REQUESTS).map(Number) as readonly RequestType[];

/** Returns the row of any frame type, or undefined if it has none. */
export function rowOf(type: number): (typeof REQUESTS)[RequestType] | undefined {
  return REQUESTS[type as RequestType];
}
