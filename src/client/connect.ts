/**
 * The client library. `connect` creates a client for a cluster; see include/client.ts.
 *
 * This file builds each request and wraps it in a promise. The router chooses the node and handles
 * retries and failover.
 */

import {
  type Bytes,
  type CallOptions,
  type Client,
  type ClientEvent,
  type ClientOptions,
  DIAL_TIMEOUT_MS,
  ENDPOINTS_MAX,
  type WatchOptions,
} from '../../include/client.ts';
import { AlarmAction, OpKind, type TxnRequest } from '../../include/kvstore.ts';
import {
  ErrorCode,
  FrameType,
  KvorumError,
  type LeaseKeepAliveRequest,
  type LeaseRevokeReply,
  LoginMethod,
  REQUEST_TIMEOUT_MS,
} from '../../include/rpc.ts';
import { type Clock, createSystemClock } from '../clock.ts';
import { checkPassword } from '../passwords/check-password.ts';
import { createRandom, drawSeed, type Random } from '../random.ts';
import type { OpenStream } from '../rpc/connections/dial.ts';
import type { FileSettings } from '../tls/server-side.ts';
import { authRequests } from './operations/auth.ts';
import { readHistory } from './operations/history.ts';
import { LeaseKeeper, RENEWALS_IN_TTL } from './operations/lease-keeper.ts';
import { memberRequests } from './operations/members.ts';
import { readPages } from './operations/pages.ts';
import { v2Requests } from './operations/v2.ts';
import { WatchTask } from './operations/watcher.ts';
import {
  compactRequest,
  deleteRequest,
  grantRequest,
  integer,
  leaseOf,
  moveRequest,
  putRequest,
  rangeRequest,
  watchRequest,
} from './requests/key-requests.ts';
import { swapReply, swapRequest, txnRequest } from './requests/transactions.ts';
import {
  type Ask,
  createAsk,
  pickAlarms,
  pickCompact,
  pickDelete,
  pickDowngrade,
  pickGrant,
  pickHash,
  pickKeepAlive,
  pickLeases,
  pickLogLevel,
  pickLogTail,
  pickMetrics,
  pickMoveLeader,
  pickPair,
  pickPut,
  pickRange,
  pickRevoke,
  pickSessionEnd,
  pickSessions,
  pickStatus,
  pickTimeToLive,
  pickTxn,
} from './routing/ask.ts';
import { type Credentials, credentialsOf } from './routing/credentials.ts';
import { type Endpoint, parseEndpoint } from './routing/endpoint.ts';
import { Router } from './routing/router.ts';
import { openWay } from './routing/way.ts';

export * from '../../include/client.ts';
export {
  EventKind,
  type KeyValue,
  OpKind,
  SortOrder,
  SortTarget,
  type WatchEvent,
} from '../../include/kvstore.ts';
export { ERRORS, ErrorCode, KvorumError, Retry } from '../../include/rpc.ts';

/** The clock, random source and transport. Tests and programs that embed a node replace them. */
export type Machine = {
  readonly clock: Clock;
  readonly random: Random;
  readonly openStream: OpenStream;
  /** Names of the `tls` file settings in error messages. Defaults to the library's names. */
  readonly fileSettings?: FileSettings;
};

/** The client components that requests use. */
type Parts = {
  readonly clock: Clock;
  readonly router: Router;
  readonly ask: Ask;
  readonly keeper: LeaseKeeper;
  /** Returns a watch ID that is unique within this client. */
  readonly drawWatchId: () => number;
};

/** Watch IDs range from 1 to this value. */
const WATCH_ID_MAX = 0xffff_ffff;

const ignoreEvent = (_event: ClientEvent): void => {};

/**
 * Creates a client for a cluster. The client connects on first use. Close it when done, because it
 * keeps the process alive.
 *
 * @param machine defaults to the real clock and random source
 * @throws KvorumError BadEndpoint, AuthFailed, PasswordTooLong, BadCredentials
 */
export function connect(options: ClientOptions, machine: Partial<Machine> = {}): Client {
  const endpoints = parseEndpoints(options.endpoints);
  const clock = machine.clock ?? createSystemClock();
  const { dialTimeoutMs = DIAL_TIMEOUT_MS } = options;
  const credentials = credentialsIn(options);
  const within = machine.openStream && { open: machine.openStream, close: () => {} };
  const way = within ?? openWay(options, clock, machine.fileSettings);
  const openStream = way.open;
  const router = new Router({
    endpoints,
    credentials,
    dialTimeoutMs,
    requestBytesMax: options.requestBytesMax,
    hasSessions: options.sessions ?? true,
    // A program that embeds a node talks only to that node.
    learnsMembers: within === undefined,
    clock,
    random: machine.random ?? createRandom(drawSeed()),
    openStream,
    onEvent: options.onEvent ?? ignoreEvent,
  });
  const ask = createAsk(router, options.requestTimeoutMs ?? REQUEST_TIMEOUT_MS);
  const keeper = new LeaseKeeper(router, clock, (id) => revoke(ask, id, {}));
  const parts: Parts = { clock, router, ask, keeper, drawWatchId: numberWatches() };

  return {
    endpoints: endpoints.map((endpoint) => endpoint.name),
    ...keyRequests(parts),
    ...txnRequests(parts),
    ...watchRequests(parts),
    v2: v2Requests(ask, router, parts.drawWatchId),
    ...leaseRequests(parts),
    ...clusterRequests(parts),
    snapshot: async (take, how = {}) => {
      const endpoint = how.endpoint === undefined ? endpoints[0]! : parseEndpoint(how.endpoint);
      const { downloadSnapshot } = await import('./operations/snapshot-download.ts');
      const from = { endpoint, dialTimeoutMs, clock, openStream, credentials };
      return downloadSnapshot(from, take, how);
    },
    ...memberRequests(ask),
    ...authRequests(ask),
    close: async () => {
      keeper.close();
      router.close();
      way.close();
    },
  };
}

type KeyRequests = Pick<Client, 'put' | 'get' | 'range' | 'delete' | 'pages'>;

function keyRequests({ ask }: Parts): KeyRequests {
  return {
    put: (key, value, how = {}) =>
      ask(how, () => ({ type: FrameType.Put, body: putRequest(key, value, how) }), pickPut),
    get: (key, how = {}) =>
      ask(how, () => ({ type: FrameType.Range, body: rangeRequest(key, how) }), pickPair),
    range: (key, how = {}) =>
      ask(how, () => ({ type: FrameType.Range, body: rangeRequest(key, how) }), pickRange),
    delete: (key, how = {}) =>
      ask(how, () => ({ type: FrameType.DeleteRange, body: deleteRequest(key, how) }), pickDelete),
    pages: (key, how = {}) => readPages(ask, key, how),
  };
}

type TxnRequests = Pick<Client, 'txn' | 'compareAndSwap' | 'compareAndDelete'>;

function txnRequests({ ask }: Parts): TxnRequests {
  const asTxn = (body: TxnRequest) => ({ type: FrameType.Txn, body });
  return {
    txn: (transaction, how = {}) => ask(how, () => asTxn(txnRequest(transaction)), pickTxn),
    compareAndSwap: async (key, expected, value, how = {}) => {
      const shape = () => {
        const request = putRequest(key, value, how);
        return asTxn(swapRequest(key, expected, { kind: OpKind.Put, request }));
      };
      return swapReply(await ask(how, shape, pickTxn));
    },
    compareAndDelete: async (key, expected, how = {}) => {
      const shape = () => {
        const request = deleteRequest(key, {});
        return asTxn(swapRequest(key, expected, { kind: OpKind.DeleteRange, request }));
      };
      return swapReply(await ask(how, shape, pickTxn));
    },
  };
}

type WatchRequests = Pick<Client, 'watch' | 'history'>;

function watchRequests({ clock, router, ask, drawWatchId }: Parts): WatchRequests {
  const watch = (key: Bytes, how: WatchOptions = {}) => {
    const only = how.endpoint === undefined ? undefined : parseEndpoint(how.endpoint);
    return new WatchTask({ router, request: watchRequest(key, how), only, drawWatchId });
  };
  return {
    watch,
    history: (key, how = {}) => readHistory({ ask, watch, clock }, key, how),
  };
}

function numberWatches(): () => number {
  let watchId = 0;
  return () => {
    watchId = (watchId % WATCH_ID_MAX) + 1;
    return watchId;
  };
}

type LeaseRequests = Pick<
  Client,
  | 'grantLease'
  | 'revokeLease'
  | 'keepAliveLease'
  | 'leaseTimeToLive'
  | 'leases'
  | 'holdLease'
  | 'keepLease'
>;

function leaseRequests({ clock, ask, keeper }: Parts): LeaseRequests {
  const grantLease: Client['grantLease'] = (ttlSeconds, how = {}) =>
    ask(
      how,
      () => ({ type: FrameType.LeaseGrant, body: grantRequest(ttlSeconds, how) }),
      pickGrant,
    );
  const keepAliveLease: Client['keepAliveLease'] = (id, how = {}) =>
    ask(how, () => ({ type: FrameType.LeaseKeepAlive, body: leaseNamed(id) }), pickKeepAlive);
  const keepLease: Client['keepLease'] = async (id, how = {}) => {
    const askedMs = clock.nowMs();
    const { ttlSeconds } = await keepAliveLease(id, how);
    if (ttlSeconds <= 0) throw new KvorumError(ErrorCode.LeaseNotFound);
    return keeper.keep(id, ttlSeconds, askedMs);
  };
  return {
    grantLease,
    revokeLease: (id, how = {}) => revoke(ask, id, how),
    keepAliveLease,
    leaseTimeToLive: (id, how = {}) => {
      const shape = () => ({ ...leaseNamed(id), keys: how.keys ?? false });
      return ask(how, () => ({ type: FrameType.LeaseTimeToLive, body: shape() }), pickTimeToLive);
    },
    leases: (how = {}) => ask(how, () => ({ type: FrameType.LeaseList }), pickLeases),
    holdLease: async (ttlSeconds, how = {}) => {
      const askedMs = clock.nowMs();
      const granted = await grantLease(ttlSeconds, how);
      // After a slow grant the local estimate of the remaining TTL is too low, so renew at once.
      const isLate = clock.nowMs() - askedMs > (granted.ttlSeconds * 1_000) / RENEWALS_IN_TTL;
      if (isLate) return keepLease(granted.id, how);
      return keeper.keep(granted.id, granted.ttlSeconds, askedMs);
    },
    keepLease,
  };
}

type ClusterRequests = Pick<
  Client,
  | 'compact'
  | 'status'
  | 'hashKv'
  | 'metrics'
  | 'setLogLevel'
  | 'logTail'
  | 'alarms'
  | 'disarmAlarm'
  | 'downgrade'
  | 'sessions'
  | 'endSession'
  | 'moveLeader'
>;

function clusterRequests({ ask }: Parts): ClusterRequests {
  return {
    compact: (revision, how = {}) =>
      ask(
        how,
        () => ({ type: FrameType.Compact, body: compactRequest(revision, how) }),
        pickCompact,
      ),
    status: (how = {}) => ask(how, () => ({ type: FrameType.Status }), pickStatus, how.endpoint),
    metrics: (how = {}) => ask(how, () => ({ type: FrameType.Metrics }), pickMetrics, how.endpoint),
    setLogLevel: (level, how = {}) => {
      const body = { level };
      return ask(how, () => ({ type: FrameType.LogLevel, body }), pickLogLevel, how.endpoint);
    },
    logTail: (how = {}) => ask(how, () => ({ type: FrameType.LogTail }), pickLogTail, how.endpoint),
    hashKv: (how = {}) => {
      const shape = () => ({ revision: integer('revision', how.revision) });
      const request = () => ({ type: FrameType.HashKv, body: shape() }) as const;
      return ask(how, request, pickHash, how.endpoint);
    },
    alarms: (how = {}) => ask(how, () => ({ type: FrameType.AlarmList }), pickAlarms),
    disarmAlarm: (alarm, how = {}) => {
      const body = { ...alarm, action: AlarmAction.Disarm };
      return ask(how, () => ({ type: FrameType.AlarmSet, body }), pickAlarms);
    },
    downgrade: (body, how = {}) =>
      ask(how, () => ({ type: FrameType.Downgrade, body }), pickDowngrade),
    sessions: (how = {}) => {
      const shape = () => ({ from: integer('from', how.from) });
      const request = () => ({ type: FrameType.SessionList, body: shape() }) as const;
      return ask(how, request, pickSessions, how.endpoint);
    },
    endSession: (id, how = {}) => {
      const shape = () => ({ session: integer('session', id) });
      return ask(how, () => ({ type: FrameType.SessionEnd, body: shape() }), pickSessionEnd);
    },
    moveLeader: (target, how = {}) =>
      ask(how, () => ({ type: FrameType.MoveLeader, body: moveRequest(target) }), pickMoveLeader),
  };
}

function revoke(ask: Ask, id: bigint, how: CallOptions): Promise<LeaseRevokeReply> {
  return ask(how, () => ({ type: FrameType.LeaseRevoke, body: leaseNamed(id) }), pickRevoke);
}

function leaseNamed(id: bigint): LeaseKeepAliveRequest {
  return { id: leaseOf(id) };
}

function credentialsIn({ user, password, token }: ClientOptions): Credentials | undefined {
  if (token !== undefined) return credentialsOf({ method: LoginMethod.Token, token });
  if (user === undefined) return undefined;
  if (password === undefined) {
    throw new KvorumError(ErrorCode.AuthFailed, `no password is given for the user ${user}`);
  }
  checkPassword(password);
  return credentialsOf({
    method: LoginMethod.Password,
    user,
    password,
    origin: '',
    wantsToken: false,
  });
}

function parseEndpoints(texts: readonly string[]): readonly Endpoint[] {
  if (texts.length === 0) throw new KvorumError(ErrorCode.BadEndpoint, 'no endpoints are given');
  if (texts.length > ENDPOINTS_MAX) {
    const why = `${texts.length} endpoints are given, at most ${ENDPOINTS_MAX} are allowed`;
    throw new KvorumError(ErrorCode.BadEndpoint, why);
  }
  const byName = new Map<string, Endpoint>();
  for (const endpoint of texts.map(parseEndpoint)) byName.set(endpoint.name, endpoint);
  return [...byName.values()];
}
