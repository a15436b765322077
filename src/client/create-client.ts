/**
 * The requests of a client; see include/client.ts. kvorum's own programs use them directly, and
 * connect.ts builds the library's ConnectedClient on them.
 *
 * This file builds each request and wraps it in a promise. The router chooses the node and handles
 * retries and failover.
 */

import {
  type Bytes,
  type CallOptions,
  CLIENT_WRITE_BYTES_MAX,
  type Client,
  type ClientEvent,
  type ClientOptions,
  DEFRAG_TIMEOUT_MS,
  DIAL_TIMEOUT_MS,
  ENDPOINTS_MAX,
  type OperatorClient,
  type WatchOptions,
} from '../../include/client.ts';
import { AlarmAction, type KeyValue, OpKind, type TxnRequest } from '../../include/kvstore.ts';
import {
  ErrorCode,
  FrameType,
  KvorumError,
  type LeaseKeepAliveRequest,
  type LeaseRevokeReply,
  LoginMethod,
  type RangeReply,
  REQUEST_TIMEOUT_MS,
} from '../../include/rpc.ts';
import { unlessAborted } from '../base/abort.ts';
import { type Clock, createSystemClock } from '../base/clock.ts';
import { checkPassword } from '../base/passwords/check-password.ts';
import { createRandom, generateSeed, type Random } from '../base/random.ts';
import { placementProblem } from '../model/placement.ts';
import type { OpenStream } from '../rpc/connections/dial.ts';
import type { FileSettings } from '../tls/server-side.ts';
import { authRequests } from './operations/auth.ts';
import { awaitCleanUps, cleanUp, LEFT_TO_EXPIRE, reversibly } from './operations/clean-up.ts';
import { readHistory } from './operations/history.ts';
import { LeaseKeeper, RENEWALS_PER_TTL } from './operations/lease-keeper.ts';
import { memberRequests } from './operations/members.ts';
import { readPages, readRange } from './operations/pages.ts';
import { quotaRequests } from './operations/quotas.ts';
import { RUNTIME, type Runtime } from './operations/runtime.ts';
import { v2Requests } from './operations/v2.ts';
import { IterableWatch } from './operations/watcher.ts';
import { invalidArgument } from './requests/argument-checks.ts';
import { clientsRequest, controlRequest } from './requests/client-requests.ts';
import {
  compactRequest,
  deleteRequest,
  grantRequest,
  integer,
  leaseOf,
  moveLeaderRequest,
  putRequest,
  rangeRequest,
  watchRequest,
} from './requests/key-requests.ts';
import { swapReply, swapRequest, txnRequest } from './requests/transactions.ts';
import { type Credentials, credentialsOf, tokenCredentials } from './routing/credentials.ts';
import { type Endpoint, parseEndpoint } from './routing/endpoint.ts';
import { Router } from './routing/router.ts';
import { createSendRequest, type SendRequest } from './routing/send-request.ts';
import { openTransport } from './routing/transport.ts';

/** The clock, random source and transport. Tests and programs that embed a node replace them. */
export type ClientEnvironment = {
  readonly clock: Clock;
  readonly random: Random;
  readonly openStream: OpenStream;
  /** Names of the `tls` file settings in error messages. Defaults to the library's names. */
  readonly fileSettings?: FileSettings;
};

/** The client components that requests use. */
type ClientParts = {
  readonly [RUNTIME]: Runtime;
  readonly clock: Clock;
  readonly router: Router;
  readonly send: SendRequest;
  readonly keeper: LeaseKeeper;
};

const ignoreEvent = (_event: ClientEvent): void => {};

/**
 * Creates a client for a cluster. The client connects on first use. Close it when done, because it
 * keeps the process alive.
 *
 * @param environment defaults to the real clock and random source
 * @param followsRestores false for tools that inspect members of several histories
 * @throws KvorumError BadEndpoint, AuthFailed, PasswordTooLong, BadCredentials
 */
export function createClient(
  options: ClientOptions,
  environment: Partial<ClientEnvironment> = {},
  followsRestores = false,
): OperatorClient {
  const endpoints = parseEndpoints(options.endpoints);
  const problem = placementProblem({ zone: options.zone ?? '' });
  if (problem !== false) throw invalidArgument(`connect: ${problem}`);
  const clock = environment.clock ?? createSystemClock();
  const { dialTimeoutMs = DIAL_TIMEOUT_MS } = options;
  const credentials = credentialsFromOptions(options);
  const injected = environment.openStream && { open: environment.openStream, close: () => {} };
  const transport = injected ?? openTransport(options, clock, environment.fileSettings);
  const openStream = transport.open;
  const random = environment.random ?? createRandom(generateSeed());
  const router = new Router({
    endpoints,
    credentials,
    dialTimeoutMs,
    requestBytesMax: options.requestBytesMax,
    writeBytesMax: CLIENT_WRITE_BYTES_MAX,
    opensSideLink: true,
    hasSessions: options.sessions ?? true,
    ordersWrites: options.sessions ?? true,
    // A program that embeds a node talks only to that node.
    discoversMembers: injected === undefined,
    clock,
    followsRestores,
    zone: options.zone,
    random,
    openStream,
    onEvent: options.onEvent ?? ignoreEvent,
  });
  const requestTimeoutMs = options.requestTimeoutMs ?? REQUEST_TIMEOUT_MS;
  const send = createSendRequest(router, requestTimeoutMs);
  const keeper = new LeaseKeeper(router, clock, (id) => revoke(send, id, {}));
  const lifetime = createLifetime(router, random, requestTimeoutMs, () => {
    keeper.close();
    router.close();
    transport.close();
  });
  const parts: ClientParts = { ...lifetime, clock, router, send, keeper };

  return {
    ...lifetime,
    endpoints: endpoints.map((endpoint) => endpoint.name),
    ...keyRequests(parts),
    ...txnRequests(parts),
    ...watchRequests(parts),
    v2: v2Requests(send, router),
    ...leaseRequests(parts),
    ...quotaRequests(parts),
    ...clusterRequests(parts),
    ...clientRequests(parts),
    snapshot: async (onChunk, callOptions = {}) => {
      const endpoint =
        callOptions.endpoint === undefined ? endpoints[0]! : parseEndpoint(callOptions.endpoint);
      // The download has a connection of its own, which cannot replace an expired token.
      if (credentials?.refresh) await unlessAborted(callOptions.signal, credentials.refresh());
      const { downloadSnapshot } = await import('./operations/snapshot-download.ts');
      const guard = callOptions.endpoint === undefined ? router.guard : undefined;
      const from = { endpoint, dialTimeoutMs, clock, openStream, credentials, guard };
      return downloadSnapshot(from, onChunk, callOptions);
    },
    ...memberRequests(send),
    ...authRequests(send, lifetime),
  };
}

/** Returns a client's runtime, and the `close` method that ends it. */
function createLifetime(
  router: Router,
  random: Random,
  requestTimeoutMs: number,
  disconnect: () => void,
): Pick<ClientParts, typeof RUNTIME> & Pick<Client, 'close'> {
  const closing = new AbortController();
  const closed = new AbortController();
  const runtime: Runtime = {
    clock: router.clock,
    random,
    restoredSignal: () => router.history,
    lostClusterId: () => (router.isConnected ? 0n : router.clusterId),
    closing: closing.signal,
    closed: closed.signal,
    cleanUps: new Set(),
    ordersWrites: router.options.ordersWrites === true,
    reserve: router.reserve,
    requestTimeoutMs,
    prefix: '',
  };
  const close = async (): Promise<void> => {
    const stopped = new KvorumError(ErrorCode.Stopped, 'the client is closed');
    closing.abort(stopped);
    if (runtime.cleanUps.size > 0 && router.isConnected) await awaitCleanUps(lifetime);
    disconnect();
    closed.abort(stopped);
  };
  const lifetime = { [RUNTIME]: runtime, close };
  return lifetime;
}

function keyRequests(parts: ClientParts) {
  const { send } = parts;
  return {
    put: (key, value, callOptions = {}) =>
      send(callOptions, () => ({ type: FrameType.Put, body: putRequest(key, value, callOptions) })),
    get: (key, callOptions = {}) =>
      send(
        callOptions,
        () => ({ type: FrameType.Range, body: rangeRequest(key, callOptions) }),
        undefined,
        firstPair,
      ),
    range: (key, callOptions = {}) => readRange({ send }, key, callOptions),
    delete: (key, callOptions = {}) =>
      send(callOptions, () => ({
        type: FrameType.DeleteRange,
        body: deleteRequest(key, callOptions),
      })),
    pages: (key, callOptions = {}) => readPages(parts, key, callOptions),
  } satisfies Partial<OperatorClient>;
}

function txnRequests({ send }: ClientParts) {
  const asTxn = (body: TxnRequest) => ({ type: FrameType.Txn, body });
  return {
    txn: (transaction, callOptions = {}) => send(callOptions, () => asTxn(txnRequest(transaction))),
    compareAndSwap: async (key, expected, value, callOptions = {}) => {
      const build = () => {
        const request = putRequest(key, value, callOptions);
        return asTxn(swapRequest(key, expected, { kind: OpKind.Put, request }));
      };
      return swapReply(await send(callOptions, build));
    },
    compareAndDelete: async (key, expected, callOptions = {}) => {
      const build = () => {
        const request = deleteRequest(key, {});
        return asTxn(swapRequest(key, expected, { kind: OpKind.DeleteRange, request }));
      };
      return swapReply(await send(callOptions, build));
    },
  } satisfies Partial<OperatorClient>;
}

function watchRequests({ clock, router, send }: ClientParts) {
  const watch = (key: Bytes, callOptions: WatchOptions = {}) => {
    const only =
      callOptions.endpoint === undefined ? undefined : parseEndpoint(callOptions.endpoint);
    return new IterableWatch({
      router,
      request: watchRequest(key, callOptions),
      only,
      signal: callOptions.signal,
    });
  };
  return {
    watch,
    history: (key, callOptions = {}) => readHistory({ send, watch, clock }, key, callOptions),
  } satisfies Partial<OperatorClient>;
}

function leaseRequests(parts: ClientParts) {
  const { clock, router, send, keeper } = parts;
  const grantLease: Client['grantLease'] = (ttlSeconds, callOptions = {}) => {
    const build = () => ({
      type: FrameType.LeaseGrant,
      body: grantRequest(ttlSeconds, callOptions),
    });
    if (LEFT_TO_EXPIRE in callOptions) return send(callOptions, build);
    return reversibly(
      parts,
      callOptions.signal,
      (signal) => send({ ...callOptions, signal }, build),
      ({ id }, call) => revoke(send, id, call),
    );
  };
  const keepAliveLease: Client['keepAliveLease'] = (id, callOptions = {}) =>
    send(callOptions, () => ({ type: FrameType.LeaseKeepAlive, body: leaseIdRequest(id) }));
  const adoptLease: Client['adoptLease'] = async (id, callOptions = {}) => {
    const sentMs = clock.nowMs();
    const { ttlSeconds } = await keepAliveLease(id, callOptions);
    if (ttlSeconds <= 0) throw new KvorumError(ErrorCode.LeaseNotFound);
    return keeper.keep(id, ttlSeconds, sentMs);
  };
  return {
    grantLease,
    revokeLease: (id, callOptions = {}) => revoke(send, id, callOptions),
    keepAliveLease,
    leaseTimeToLive: (id, callOptions = {}) => {
      const build = () => ({ ...leaseIdRequest(id), keys: callOptions.keys ?? false });
      return send(callOptions, () => ({ type: FrameType.LeaseTimeToLive, body: build() }));
    },
    leases: (callOptions = {}) => send(callOptions, () => ({ type: FrameType.LeaseList })),
    holdLease: async (ttlSeconds, callOptions = {}) => {
      const sentMs = clock.nowMs();
      const granted = await grantLease(ttlSeconds, callOptions);
      // After a slow grant the local estimate of the remaining TTL is too low, so renew at once.
      const isLate = clock.nowMs() - sentMs > (granted.ttlSeconds * 1_000) / RENEWALS_PER_TTL;
      if (!isLate) return keeper.keep(granted.id, granted.ttlSeconds, sentMs);
      const { history } = router;
      return adoptLease(granted.id, callOptions).catch((error: unknown) => {
        const isCancelled = callOptions.signal?.aborted === true;
        if (isCancelled) void cleanUp(parts, [history], (call) => revoke(send, granted.id, call));
        throw error;
      });
    },
    adoptLease,
  } satisfies Partial<OperatorClient>;
}

function clusterRequests({ send }: ClientParts) {
  return {
    compact: (revision, callOptions = {}) =>
      send(callOptions, () => ({
        type: FrameType.Compact,
        body: compactRequest(revision, callOptions),
      })),
    defragment: ({ endpoint, timeoutMs = DEFRAG_TIMEOUT_MS, signal } = {}) =>
      send({ timeoutMs, signal }, () => ({ type: FrameType.Defragment }), endpoint),
    status: (callOptions = {}) =>
      send(callOptions, () => ({ type: FrameType.Status }), callOptions.endpoint),
    standing: (callOptions = {}) =>
      send(callOptions, () => ({ type: FrameType.Standing }), callOptions.endpoint),
    debug: (body, callOptions = {}) =>
      send(callOptions, () => ({ type: FrameType.Debug, body }), callOptions.endpoint),
    times: (body, callOptions = {}) => send(callOptions, () => ({ type: FrameType.Times, body })),
    copy: (body, callOptions = {}) => send(callOptions, () => ({ type: FrameType.Copy, body })),
    metrics: (callOptions = {}) =>
      send(callOptions, () => ({ type: FrameType.Metrics }), callOptions.endpoint),
    setLogLevel: (level, callOptions = {}) => {
      const body = { level };
      return send(callOptions, () => ({ type: FrameType.LogLevel, body }), callOptions.endpoint);
    },
    logTail: (callOptions = {}) =>
      send(callOptions, () => ({ type: FrameType.LogTail }), callOptions.endpoint),
    hashKv: (callOptions = {}) => {
      const build = () => ({ revision: integer('revision', callOptions.revision) });
      const request = () => ({ type: FrameType.HashKv, body: build() }) as const;
      return send(callOptions, request, callOptions.endpoint);
    },
    alarms: (callOptions = {}) => send(callOptions, () => ({ type: FrameType.AlarmList })),
    disarmAlarm: (alarm, callOptions = {}) => {
      const body = { ...alarm, action: AlarmAction.Disarm };
      return send(callOptions, () => ({ type: FrameType.AlarmSet, body }));
    },
    downgrade: (body, callOptions = {}) =>
      send(callOptions, () => ({ type: FrameType.Downgrade, body })),
    sessions: (callOptions = {}) => {
      const build = () => ({ from: integer('from', callOptions.from) });
      const request = () => ({ type: FrameType.SessionList, body: build() }) as const;
      return send(callOptions, request, callOptions.endpoint);
    },
    endSession: (id, callOptions = {}) => {
      const build = () => ({ session: integer('session', id) });
      return send(callOptions, () => ({ type: FrameType.SessionEnd, body: build() }));
    },
    moveLeader: (target, callOptions = {}) =>
      send(callOptions, () => ({ type: FrameType.MoveLeader, body: moveLeaderRequest(target) })),
  } satisfies Partial<OperatorClient>;
}

function clientRequests({ send }: ClientParts) {
  return {
    clients: (callOptions = {}) => send(callOptions, () => clientsRequest(callOptions)),
    disconnectClients: (selector, callOptions = {}) =>
      send(callOptions, () => controlRequest('disconnect', selector)),
    blockClients: (selector, seconds, callOptions = {}) =>
      send(callOptions, () => controlRequest('block', selector, seconds)),
    unblockClients: (selector, callOptions = {}) =>
      send(callOptions, () => controlRequest('unblock', selector)),
  } satisfies Partial<OperatorClient>;
}

function revoke(
  send: SendRequest,
  id: bigint,
  callOptions: CallOptions,
): Promise<LeaseRevokeReply> {
  return send(callOptions, () => ({ type: FrameType.LeaseRevoke, body: leaseIdRequest(id) }));
}

function leaseIdRequest(id: bigint): LeaseKeepAliveRequest {
  return { id: leaseOf(id) };
}

function credentialsFromOptions(options: ClientOptions): Credentials | undefined {
  const { user, password, token, refreshToken } = options;
  if (token !== undefined) return tokenCredentials(token, refreshToken);
  if (refreshToken) {
    throw new KvorumError(
      ErrorCode.AuthFailed,
      'refreshToken needs the option token to start with',
    );
  }
  if (user === undefined) return undefined;
  if (password === undefined) {
    throw new KvorumError(ErrorCode.AuthFailed, `a password is required for user ${user}`);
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
  if (texts.length === 0)
    throw new KvorumError(ErrorCode.BadEndpoint, 'at least one endpoint is required');
  if (texts.length > ENDPOINTS_MAX) {
    const reason = `${texts.length} endpoints exceed the limit of ${ENDPOINTS_MAX}`;
    throw new KvorumError(ErrorCode.BadEndpoint, reason);
  }
  const byName = new Map<string, Endpoint>();
  for (const endpoint of texts.map(parseEndpoint)) byName.set(endpoint.name, endpoint);
  return [...byName.values()];
}

function firstPair({ kvs }: RangeReply): KeyValue | undefined {
  return kvs[0];
}
