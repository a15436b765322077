/**
 * The gateway's way to its node: native requests, as they travel, and the head of etcd's answers.
 *
 * The node is asked, and followed where it redirects to its leader. Writes are numbered in a
 * session of the gateway: one whose outcome is unknown is sent again until its time is over.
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
  FrameType,
  KvorumError,
  type OwnRequest,
  type Reply,
  type ReplyHeader,
  type Request,
  type SpokenFor,
} from '../../../include/rpc.ts';
import type { TlsNodeSettings } from '../../../include/tls.ts';
import { assert } from '../../assert.ts';
import { NOWHERE } from '../../bag.ts';
import { gatewayCredentials, madeFor } from '../../client/routing/credentials.ts';
import { type Endpoint, parseEndpoint } from '../../client/routing/endpoint.ts';
import { openMemberWay } from '../../client/routing/member-way.ts';
import { Router } from '../../client/routing/router.ts';
import type { Way } from '../../client/routing/way.ts';
import type { Clock } from '../../clock.ts';
import { memoryBudget } from '../../memory.ts';
import type { Random } from '../../random.ts';
import type { OpenStream } from '../../rpc/connections/dial.ts';
import { type MarkMemory, StateMark } from '../../rpc/connections/state-mark.ts';
import type { ResponseHeader } from '../schema/header.ts';
import { type Behalf, GATEWAY } from './asker.ts';
import type { Call } from './call.ts';
import { memberIdOf } from './member-id.ts';

/** The numbers of watches are 1 to this. */
const WATCH_ID_MAX = 0xffff_ffff;

/** What a gateway needs to reach its node. */
export type NodeClientOptions = {
  /** `host:port` of the node's native port. */
  readonly endpoint: string;
  readonly clusterId: bigint;
  readonly nodeId: NodeId;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Log;
  /** TLS of the node. Plain when left out. */
  readonly tls?: TlsNodeSettings | undefined;
  /** What it proves to its node that it is its gateway with; it is nobody when left out. */
  readonly secret?: string | undefined;
  /** Whether nodes are told where a client comes from: they keep an audit log. */
  readonly tellsOrigins?: boolean | undefined;
  /** Where the node says that its state has changed; unknown when left out. */
  readonly mark?: MarkMemory | undefined;
  /** LIMITS when left out. */
  readonly limits?: Limits | undefined;
  /** The way to the node within the process; by its port when left out. */
  readonly openOwn?: (() => Duplex) | undefined;
  /** The way to nodes, in clear; TCP when left out. */
  readonly openStream?: OpenStream;
};

/** What answers a request of each type. */
type Replies = { readonly [Each in Reply as Each['type']]: Each['body'] };

/** What a request of each type says. */
type Requests = { readonly [Each in Request as Each['type']]: Each };

/** Types of requests that are answered by their own. */
type Answered = keyof Replies & keyof Requests;

/** The way to one node. */
export class NodeClient {
  readonly clock: Clock;
  /** The way to the node. */
  readonly openStream: OpenStream;
  readonly router: Router;
  readonly clusterId: bigint;
  readonly nodeId: NodeId;
  /** The node as a member of etcd. */
  readonly memberId: bigint;
  /** What members are reached by: `http`, or `https` where this one has TLS. */
  readonly peerScheme: string;
  readonly clientScheme: string;
  /** Where the node itself is asked, whoever leads. */
  readonly endpoint: Endpoint;
  /** What it takes. */
  readonly limits: Limits;
  readonly memory: MemoryBudget;
  /** By what an answer of the node may be kept; undefined where it is to be asked each time. */
  readonly mark: StateMark | undefined;
  /** As of the last answer. */
  revision = 0;
  readonly #way: Way;
  #term = 0;
  #watchId = 0;

  readonly #tellsOrigins: boolean;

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
    this.#way = openMemberWay(this.endpoint, options);
    this.openStream = this.#way.open;
    const { secret } = options;
    this.#tellsOrigins = options.tellsOrigins ?? false;
    // The audit log has a line for each answer.
    const isKept = options.mark !== undefined && !this.#tellsOrigins;
    this.mark = isKept ? new StateMark(options.mark) : undefined;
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
   * Asks. Which node answers is the request's own matter.
   *
   * @param by on whose behalf: when his call ends, what was asked is taken back, and rejected
   */
  ask<Type extends Answered>(
    request: { readonly type: Type } & Requests[Type],
    resolve: (reply: Replies[Type]) => void,
    reject: (error: KvorumError) => void,
    by: Behalf,
    timeoutMs = GATEWAY_TIMEOUT_MS,
  ): void {
    const { asks } = by;
    const settle = (reply: Replies[Type]): void => {
      asks?.delete(takeBack);
      resolve(reply);
    };
    const fail = (error: KvorumError): void => {
      asks?.delete(takeBack);
      reject(error);
    };
    if (asks?.isEnded === true) return reject(new KvorumError(ErrorCode.Cancelled));
    let cancel = (): void => {};
    const takeBack = (): void => {
      cancel();
      reject(new KvorumError(ErrorCode.Cancelled));
    };
    asks?.add(takeBack);
    cancel = this.#start<Type>(request, by, settle, fail, timeoutMs);
  }

  /** Asks, as a promise. @param by as of `ask` */
  request<Type extends Answered>(
    request: { readonly type: Type } & Requests[Type],
    by: Behalf,
    timeoutMs = GATEWAY_TIMEOUT_MS,
  ): Promise<Replies[Type]> {
    return new Promise((resolve, reject) => {
      this.ask<Type>(request, resolve, reject, by, timeoutMs);
    });
  }

  /**
   * Asks for what may be long, when the client of the call reads what it was answered before; anew
   * if it left too much unread meanwhile. When the call ends, nobody is told anything.
   */
  read<Type extends Answered>(
    request: { readonly type: Type } & Requests[Type],
    resolve: (reply: Replies[Type]) => void,
    reject: (error: KvorumError) => void,
    by: Pick<Call, 'outbox' | 'asks' | 'asker' | 'origin'>,
  ): void {
    const { outbox, asks } = by;
    if (asks.isEnded) return;
    const settled = (tell: () => void): void => {
      asks.delete(drop);
      outbox.settled(read, tell);
    };
    const begin = (): (() => void) =>
      this.#start<Type>(
        request,
        by,
        (reply) => settled(() => resolve(reply)),
        (error) => settled(() => reject(error)),
        GATEWAY_TIMEOUT_MS,
      );
    const read = { place: NOWHERE, begin, takeBack: () => {} };
    const drop = (): void => outbox.drop(read);
    asks.add(drop);
    outbox.add(read);
  }

  /** Returns what takes it back: then neither is called. */
  #start<Type extends Answered>(
    request: { readonly type: Type } & Requests[Type],
    by: Behalf,
    resolve: (reply: Replies[Type]) => void,
    reject: (error: KvorumError) => void,
    timeoutMs: number,
  ): () => void {
    const settle = (reply: Reply): void => {
      assert(reply.type === request.type, 'an answer is that of its request', reply.type);
      this.note(reply.body);
      resolve(reply.body as Replies[Type]);
    };
    const asked = this.router.start(
      madeBy(by, request, this.#tellsOrigins),
      undefined,
      timeoutMs,
      settle,
      reject,
    );
    return () => {
      if (asked !== undefined) this.router.cancel(asked);
    };
  }

  /**
   * Asks the node itself, never another one. Rejects when it has not answered in time.
   * @param by the gateway when left out
   */
  askOwn<Type extends Answered>(
    request: { readonly type: Type } & Requests[Type],
    timeoutMs: number = GATEWAY_TIMEOUT_MS,
    by: Behalf = GATEWAY,
  ): Promise<Replies[Type]> {
    return this.askAt<Type>(this.endpoint, request, timeoutMs, by);
  }

  /** Asks one member, never another one. Rejects when it has not answered in time. */
  askAt<Type extends Answered>(
    endpoint: Endpoint,
    request: { readonly type: Type } & Requests[Type],
    timeoutMs: number,
    by: Behalf = GATEWAY,
  ): Promise<Replies[Type]> {
    return new Promise((resolve, reject) => {
      const settle = (reply: Reply): void => {
        assert(reply.type === request.type, 'an answer is that of its request', reply.type);
        resolve(reply.body as Replies[Type]);
      };
      this.router.start(
        madeBy(by, request, this.#tellsOrigins),
        endpoint,
        timeoutMs,
        settle,
        reject,
      );
    });
  }

  /** How the node itself is. @param by the gateway when left out */
  status(by: Behalf = GATEWAY): Promise<NodeStatus> {
    return this.request({ type: FrameType.Status }, by);
  }

  /**
   * How far the watches of the gateway at the node are: asked behind what was asked before, and
   * answered behind what they are told.
   * @param hasWatches without any it is how far the node is
   */
  progress(
    hasWatches: boolean,
    resolve: (revision: number) => void,
    reject: (error: KvorumError) => void,
  ): void {
    const type = hasWatches ? FrameType.WatchProgress : FrameType.Status;
    this.router.start(
      madeBy(GATEWAY, { type }, false),
      this.endpoint,
      hasWatches ? Number.POSITIVE_INFINITY : GATEWAY_TIMEOUT_MS,
      ({ body }) => resolve(body.revision),
      reject,
    );
  }

  /** Remembers how far the cluster is. */
  note({ revision, term }: Pick<ReplyHeader, 'revision' | 'term'>): void {
    this.revision = Math.max(this.revision, revision);
    this.#term = Math.max(this.#term, term);
  }

  /** A number that no other watch of the gateway has. Bound, so that watches can share it. */
  readonly drawWatchId = (): number => {
    this.#watchId = (this.#watchId % WATCH_ID_MAX) + 1;
    return this.#watchId;
  };

  /** The head of an answer. */
  header({ revision, term }: Pick<ReplyHeader, 'revision' | 'term'>): ResponseHeader {
    return { cluster_id: this.clusterId, member_id: this.memberId, revision, raft_term: term };
  }

  /** The head of what is told unasked. */
  headerAt(revision: number): ResponseHeader {
    return this.header({ revision, term: this.#term });
  }

  /** Fails what is under way and closes the connections. */
  close(): void {
    this.router.close();
    this.#way.close();
  }
}

const NOBODY: SpokenFor = { user: '', authRevision: 0, isVouchedFor: true };

/** A request, with for whom it is; a login says that itself. */
function madeBy(by: Behalf, request: OwnRequest, tellsOrigins: boolean): Request {
  const { asker } = by;
  if (request.type === FrameType.Login) return request;
  const origin = tellsOrigins ? by.origin : undefined;
  if (origin !== undefined) {
    return { type: FrameType.As, asker: asker ?? NOBODY, origin, request };
  }
  return madeFor(asker, request);
}
