/**
 * The gateway's client for its node. Sends native protocol requests and builds etcd response
 * headers.
 *
 * Requests go to the local node and follow its redirects to the leader. Writes carry sequence
 * numbers in the gateway's session, so a write with an unknown outcome is retried until it times
 * out.
 */

import type { Duplex } from 'node:stream';
import { DIAL_TIMEOUT_MS } from '../../../include/client.ts';
import { GATEWAY_TIMEOUT_MS } from '../../../include/gateway.ts';
import { LIMITS, type Limits } from '../../../include/limits.ts';
import type { Log } from '../../../include/log.ts';
import type { MemoryBudget } from '../../../include/memory.ts';
import type { NodeId, NodeStatus } from '../../../include/node.ts';
import {
  ErrorCode,
  type ForwardedPrincipal,
  FrameType,
  KvorumError,
  type OwnRequest,
  type Reply,
  type ReplyHeader,
  type Request,
} from '../../../include/rpc.ts';
import type { TlsNodeSettings } from '../../../include/tls.ts';
import { assert } from '../../base/assert.ts';
import { NOT_IN_BAG } from '../../base/bag.ts';
import type { Clock } from '../../base/clock.ts';
import { memoryBudget } from '../../base/memory.ts';
import type { Random } from '../../base/random.ts';
import { gatewayCredentials, withPrincipal } from '../../client/routing/credentials.ts';
import { type Endpoint, parseEndpoint } from '../../client/routing/endpoint.ts';
import { openMemberTransport } from '../../client/routing/member-transport.ts';
import { Router } from '../../client/routing/router.ts';
import type { ClientTransport } from '../../client/routing/transport.ts';
import type { ResponseHeader } from '../../etcd/schema/header.ts';
import type { OpenStream } from '../../rpc/connections/dial.ts';
import { StateVersion, type StateVersionMemory } from '../../rpc/connections/state-version.ts';
import type { Call } from './call.ts';
import { memberIdOf } from './member-id.ts';
import { type Caller, GATEWAY_CALLER } from './principal.ts';

/** Watch IDs range from 1 to this value. */
const WATCH_ID_MAX = 0xffff_ffff;

/** Options for connecting a gateway to its node. */
export type NodeClientOptions = {
  /** `host:port` of the node's native port. */
  readonly endpoint: string;
  readonly clusterId: bigint;
  readonly nodeId: NodeId;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Log;
  /** The node's TLS settings. Plaintext if omitted. */
  readonly tls?: TlsNodeSettings | undefined;
  /** Secret that authenticates the gateway to its node. The gateway is anonymous if omitted. */
  readonly secret?: string | undefined;
  /** Whether to forward client addresses to nodes, for their audit log. */
  readonly forwardsOrigins?: boolean | undefined;
  /** Shared memory in which the node signals state changes. Responses are not cached if omitted. */
  readonly mark?: StateVersionMemory | undefined;
  /** Defaults to LIMITS. */
  readonly limits?: Limits | undefined;
  /** Opens an in-process connection to the node. If omitted, the node's port is used. */
  readonly openOwn?: (() => Duplex) | undefined;
  /** Opens a plaintext connection to a node. Defaults to TCP. */
  readonly openStream?: OpenStream;
};

/** Reply bodies by frame type. */
type Replies = { readonly [Each in Reply as Each['type']]: Each['body'] };

/** Requests by frame type. */
type Requests = { readonly [Each in Request as Each['type']]: Each };

/** Request types whose reply has the same frame type. */
type RequestType = keyof Replies & keyof Requests;

/** A client for one node. */
export class NodeClient {
  readonly clock: Clock;
  /** Opens a connection to a node. */
  readonly openStream: OpenStream;
  readonly router: Router;
  readonly clusterId: bigint;
  readonly nodeId: NodeId;
  /** The node's etcd member ID. */
  readonly memberId: bigint;
  /** URL scheme for peers: `https` if this member uses peer TLS, otherwise `http`. */
  readonly peerScheme: string;
  readonly clientScheme: string;
  /** The local node's endpoint, regardless of which node is the leader. */
  readonly endpoint: Endpoint;
  /** The node's configured limits. */
  readonly limits: Limits;
  readonly memory: MemoryBudget;
  /** Indicates whether a cached response is still valid; undefined if caching is off. */
  readonly mark: StateVersion | undefined;
  /** The highest revision seen in a reply. */
  revision = 0;
  readonly #dialer: ClientTransport;
  #term = 0;
  #watchId = 0;

  readonly #forwardsOrigins: boolean;

  constructor(options: NodeClientOptions) {
    this.clock = options.clock;
    this.clusterId = options.clusterId;
    this.nodeId = options.nodeId;
    this.memberId = memberIdOf(options.clusterId, options.nodeId);
    const { tls, limits = LIMITS } = options;
    this.limits = limits;
    this.memory = memoryBudget(limits);
    this.peerScheme = tls?.peer === undefined ? 'http' : 'https';
    this.clientScheme = tls?.client === undefined ? 'http' : 'https';
    this.endpoint = parseEndpoint(options.endpoint);
    this.#dialer = openMemberTransport(this.endpoint, options);
    this.openStream = this.#dialer.open;
    const { secret } = options;
    this.#forwardsOrigins = options.forwardsOrigins ?? false;
    // Auditing disables caching, because the audit log needs a line per response.
    const isCached = options.mark !== undefined && !this.#forwardsOrigins;
    this.mark = isCached ? new StateVersion(options.mark) : undefined;
    this.router = new Router({
      endpoints: [this.endpoint],
      dialTimeoutMs: DIAL_TIMEOUT_MS,
      hasSessions: true,
      requestBytesMax: limits.requestBytesMax,
      clock: options.clock,
      random: options.random,
      openStream: this.openStream,
      credentials:
        secret === undefined ? undefined : gatewayCredentials(this.endpoint, Buffer.from(secret)),
      onEvent: () => {},
    });
  }

  /**
   * Sends a request. The kind of request determines which node serves it.
   *
   * @param caller the caller; if its call ends, the request is cancelled and `reject` is called
   */
  send<Type extends RequestType>(
    request: { readonly type: Type } & Requests[Type],
    resolve: (reply: Replies[Type]) => void,
    reject: (error: KvorumError) => void,
    caller: Caller,
    timeoutMs = GATEWAY_TIMEOUT_MS,
  ): void {
    const { pendingRequests } = caller;
    const settle = (reply: Replies[Type]): void => {
      pendingRequests?.delete(abort);
      resolve(reply);
    };
    const fail = (error: KvorumError): void => {
      pendingRequests?.delete(abort);
      reject(error);
    };
    if (pendingRequests?.isEnded === true) return reject(new KvorumError(ErrorCode.Cancelled));
    let cancel = (): void => {};
    const abort = (): void => {
      cancel();
      reject(new KvorumError(ErrorCode.Cancelled));
    };
    pendingRequests?.add(abort);
    cancel = this.#start<Type>(request, caller, settle, fail, timeoutMs);
  }

  /** Like `ask`, but returns a promise. */
  request<Type extends RequestType>(
    request: { readonly type: Type } & Requests[Type],
    caller: Caller,
    timeoutMs = GATEWAY_TIMEOUT_MS,
  ): Promise<Replies[Type]> {
    return new Promise((resolve, reject) => {
      this.send<Type>(request, resolve, reject, caller, timeoutMs);
    });
  }

  /**
   * Sends a read whose response may be large, with backpressure. The read starts once the client
   * has consumed earlier responses, and restarts if too many unread bytes accumulate meanwhile. If
   * the call ends, neither callback is called.
   */
  read<Type extends RequestType>(
    request: { readonly type: Type } & Requests[Type],
    resolve: (reply: Replies[Type]) => void,
    reject: (error: KvorumError) => void,
    caller: Pick<Call, 'outbox' | 'pendingRequests' | 'principal' | 'origin'>,
  ): void {
    const { outbox, pendingRequests } = caller;
    if (pendingRequests.isEnded) return;
    const settled = (deliver: () => void): void => {
      pendingRequests.delete(drop);
      outbox.settled(read, deliver);
    };
    const begin = (): (() => void) =>
      this.#start<Type>(
        request,
        caller,
        (reply) => settled(() => resolve(reply)),
        (error) => settled(() => reject(error)),
        GATEWAY_TIMEOUT_MS,
      );
    const read = { place: NOT_IN_BAG, begin, abort: () => {} };
    const drop = (): void => outbox.drop(read);
    pendingRequests.add(drop);
    outbox.add(read);
  }

  /** Starts a request. Returns a function that cancels it without calling either callback. */
  #start<Type extends RequestType>(
    request: { readonly type: Type } & Requests[Type],
    caller: Caller,
    resolve: (reply: Replies[Type]) => void,
    reject: (error: KvorumError) => void,
    timeoutMs: number,
  ): () => void {
    const settle = (reply: Reply): void => {
      assert(reply.type === request.type, 'an answer is that of its request', reply.type);
      this.recordHeader(reply.body);
      resolve(reply.body as Replies[Type]);
    };
    const pending = this.router.start(
      withCaller(caller, request, this.#forwardsOrigins),
      undefined,
      timeoutMs,
      settle,
      reject,
    );
    return () => {
      if (pending !== undefined) this.router.cancel(pending);
    };
  }

  /**
   * Sends a request to the local node without following redirects. Rejects on timeout.
   * @param caller defaults to the gateway's own identity
   */
  requestLocal<Type extends RequestType>(
    request: { readonly type: Type } & Requests[Type],
    timeoutMs: number = GATEWAY_TIMEOUT_MS,
    caller: Caller = GATEWAY_CALLER,
  ): Promise<Replies[Type]> {
    return this.requestAt<Type>(this.endpoint, request, timeoutMs, caller);
  }

  /** Sends a request to one member without following redirects. Rejects on timeout. */
  requestAt<Type extends RequestType>(
    endpoint: Endpoint,
    request: { readonly type: Type } & Requests[Type],
    timeoutMs: number,
    caller: Caller = GATEWAY_CALLER,
  ): Promise<Replies[Type]> {
    return new Promise((resolve, reject) => {
      const settle = (reply: Reply): void => {
        assert(reply.type === request.type, 'an answer is that of its request', reply.type);
        resolve(reply.body as Replies[Type]);
      };
      this.router.start(
        withCaller(caller, request, this.#forwardsOrigins),
        endpoint,
        timeoutMs,
        settle,
        reject,
      );
    });
  }

  /** Returns the local node's status. @param caller defaults to the gateway's own identity */
  status(caller: Caller = GATEWAY_CALLER): Promise<NodeStatus> {
    return this.request({ type: FrameType.Status }, caller);
  }

  /**
   * Requests the revision that the gateway's watches have reached on the node. The request is
   * ordered after earlier requests, and its reply after the events up to that revision.
   * @param hasWatches if false, the result is the node's current revision
   */
  progress(
    hasWatches: boolean,
    resolve: (revision: number) => void,
    reject: (error: KvorumError) => void,
  ): void {
    const type = hasWatches ? FrameType.WatchProgress : FrameType.Status;
    this.router.start(
      withCaller(GATEWAY_CALLER, { type }, false),
      this.endpoint,
      hasWatches ? Number.POSITIVE_INFINITY : GATEWAY_TIMEOUT_MS,
      ({ body }) => resolve(body.revision),
      reject,
    );
  }

  /** Records the highest revision and term seen. */
  recordHeader({ revision, term }: Pick<ReplyHeader, 'revision' | 'term'>): void {
    this.revision = Math.max(this.revision, revision);
    this.#term = Math.max(this.#term, term);
  }

  /** Returns a watch ID unique in this gateway. Bound, so that watches can share the function. */
  readonly nextWatchId = (): number => {
    this.#watchId = (this.#watchId % WATCH_ID_MAX) + 1;
    return this.#watchId;
  };

  /** Builds an etcd response header. */
  header({ revision, term }: Pick<ReplyHeader, 'revision' | 'term'>): ResponseHeader {
    return { cluster_id: this.clusterId, member_id: this.memberId, revision, raft_term: term };
  }

  /** Builds the header of an unsolicited response, using the latest known term. */
  headerAt(revision: number): ResponseHeader {
    return this.header({ revision, term: this.#term });
  }

  /** Fails in-flight requests and closes the connections. */
  close(): void {
    this.router.close();
    this.#dialer.close();
  }
}

const ANONYMOUS: ForwardedPrincipal = { user: '', authRevision: 0, isVouchedFor: true };

/** Wraps a request with its principal and origin. A login carries its own identity. */
function withCaller(caller: Caller, request: OwnRequest, forwardsOrigins: boolean): Request {
  const { principal } = caller;
  if (request.type === FrameType.Login) return request;
  const origin = forwardsOrigins ? caller.origin : undefined;
  if (origin !== undefined) {
    return { type: FrameType.As, principal: principal ?? ANONYMOUS, origin, request };
  }
  return withPrincipal(principal, request);
}
