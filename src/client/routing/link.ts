/**
 * The way to one node: one connection, made when first needed, and the requests on it.
 *
 *   idle --send()--> connecting --HELLO, login--> ready --lost--> idle, cooling for a while
 *                         '----- failed -----------------------------^
 *
 * A request in flight is a slot in a table: the frame's id is the slot's number plus one (an error
 * of id 0 is about the connection), so that a reply finds its call by an index.
 *
 * Invariants: at most INFLIGHT_MAX calls are in the table, below the number at which a node stops
 * to read a connection; a slot is free, a call, or ABANDONED (timed out, its reply still to come).
 * A call in the queue was not sent.
 *
 * Watches: what a node tells unasked finds its watch by the watch's number. One that nobody
 * listens to any more is dropped.
 *
 * Silence: while requests are in flight or watches are listened to, the node is pinged every tick;
 * without a byte for PEER_SILENCE_MAX_MS the connection is lost.
 */

import { NO_NODE, type NodeId, type NodeStatus } from '../../../include/node.ts';
import {
  CLIENT_INFLIGHT_MAX,
  CloseReason,
  ConnectionRole,
  FrameType,
  KvorumError,
  PROTOCOL_VERSION,
  type Redirect,
  type Reply,
  Retry,
} from '../../../include/rpc.ts';
import { assert } from '../../assert.ts';
import type { Clock } from '../../clock.ts';
import { Ring } from '../../ring.ts';
import {
  decodeError,
  decodeRedirect,
  writeCancel,
  writePing,
} from '../../rpc/codecs/connection.ts';
import { decodeReply } from '../../rpc/codecs/reply.ts';
import { writeRequest } from '../../rpc/codecs/request.ts';
import type { Connection } from '../../rpc/connections/connection.ts';
import { dial, type OpenStream } from '../../rpc/connections/dial.ts';
import { type ConnectionLimits, makingRequests } from '../../rpc/connections/limits.ts';
import type { FlushQueue } from '../../rpc/frames/flush-queue.ts';
import { answeredAs, type Call, CallState } from './call.ts';
import { beginLogin, type Credentials, endLogin, LOGIN_ID } from './credentials.ts';
import type { Endpoint } from './endpoint.ts';
import { adaptRequest, knows } from './older-nodes.ts';
import { unreachedPeers } from './unreached-peers.ts';
import { type WatchListener, WatchListeners } from './watch-listeners.ts';

/**
 * Most requests in flight on one connection: a node that has CLIENT_INFLIGHT_MAX reads no further.
 */
const INFLIGHT_MAX = CLIENT_INFLIGHT_MAX - 64;

/** Times in a row that a node says it knows no leader before its watches leave it. */
const LEADERLESS_COUNT_MIN = 2;

/** Stands in the table for a call that timed out: the slot is taken until its reply comes. */
const ABANDONED = Symbol('abandoned');

/** A request under way, on links. */
export type LinkCall = Call<Link>;

/** What a link does not decide by itself. */
export type LinkOwner = {
  readonly clock: Clock;
  readonly flushQueue: FlushQueue;
  readonly openStream: OpenStream;
  readonly dialTimeoutMs: number;
  /** What it logs in with; undefined: it asks as nobody. */
  readonly credentials: Credentials | undefined;
  /** The cluster that is talked to; 0n before its first answer. */
  readonly clusterId: bigint;
  readonly onReady: (link: Link) => void;
  /**
   * The connection could not be made or has ended. Its calls follow, each by one of the next two.
   */
  readonly onDown: (link: Link, reason: string) => void;
  /** The call was not sent. */
  readonly onUnsent: (link: Link, call: LinkCall) => void;
  /** The call was sent, and its answer will not come. */
  readonly onLost: (link: Link, call: LinkCall) => void;
  readonly onReply: (link: Link, call: LinkCall, reply: Reply) => void;
  readonly onRefused: (link: Link, call: LinkCall, error: KvorumError) => void;
  /** The node does not take the client's login: the call was not sent. */
  readonly onDenied: (call: LinkCall, error: KvorumError) => void;
  /** @param call undefined: the node stops, and says whom to ask then */
  readonly onRedirect: (link: Link, call: LinkCall | undefined, redirect: Redirect) => void;
};

/** The way to one node. */
export class Link {
  readonly endpoint: Endpoint;
  /** The node's id, once it has said HELLO. */
  nodeId: NodeId = NO_NODE;
  /** Not dialled before this moment, unless it is the only node asked for. */
  notBeforeMs = 0;
  /** Attempts to connect that failed in a row. */
  failedCount = 0;
  /** Why the node did not serve, last time; empty when it never refused. */
  failure = '';
  failureMs = Number.NEGATIVE_INFINITY;
  /** Which members the node said it cannot reach, when it was last asked; empty for none. */
  unreached = '';
  unreachedMs = Number.NEGATIVE_INFINITY;
  /** It is being asked how it is. */
  isProbing = false;
  /** When it last said HELLO or refused a request. */
  heardMs = Number.NEGATIVE_INFINITY;

  /** Times in a row that it said it knows no leader. */
  #leaderlessCount = 0;
  readonly #owner: LinkOwner;
  readonly #limits: ConnectionLimits;
  #connection: Connection | undefined = undefined;
  #isReady = false;
  readonly #queue: Ring<LinkCall> = new Ring();
  readonly #table: (LinkCall | typeof ABANDONED | undefined)[] = [];
  readonly #freeSlots: number[] = [];
  readonly #listeners: WatchListeners<Link> = new WatchListeners();
  #isLoggingIn = false;
  /** Why the last login was refused: the next call that comes tries again. */
  #denial: KvorumError | undefined = undefined;

  /** @param requestBytesMax of a write that the node takes; REQUEST_BYTES_MAX when left out */
  constructor(endpoint: Endpoint, owner: LinkOwner, requestBytesMax?: number) {
    this.#limits = makingRequests(requestBytesMax);
    this.endpoint = endpoint;
    this.#owner = owner;
  }

  /** Whether the node has said HELLO. It may want a login first, also after it has served. */
  get isConnected(): boolean {
    return this.#connection?.hello !== undefined;
  }

  /** Whether nothing is under way here. */
  get isIdle(): boolean {
    return this.inflightCount === 0 && this.#queue.count === 0 && !this.isWatched;
  }

  /** Whether watches are listened to here. */
  get isWatched(): boolean {
    return this.#listeners.size > 0;
  }

  /** Requests sent and not answered, those that timed out included. */
  get inflightCount(): number {
    return this.#table.length - this.#freeSlots.length;
  }

  /** Remembers why the node does not serve, for errors to name it. */
  noteFailure(reason: string, nowMs: number): void {
    this.failure = reason;
    this.failureMs = nowMs;
  }

  /** Remembers what the node says of itself. */
  noteStatus(status: NodeStatus, nowMs: number): void {
    this.unreached = unreachedPeers(status);
    this.unreachedMs = nowMs;
    this.#leaderlessCount = status.leader === NO_NODE ? this.#leaderlessCount + 1 : 0;
  }

  /** Whether it knows no leader, and not for a moment only. */
  get isLeaderless(): boolean {
    return this.#leaderlessCount >= LEADERLESS_COUNT_MIN;
  }

  /** Sends a call, now or once the connection is there. */
  send(call: LinkCall): void {
    call.link = this;
    if (this.#isReady && this.#queue.count === 0 && this.inflightCount < INFLIGHT_MAX) {
      this.#write(call);
      return;
    }
    call.state = CallState.Queued;
    this.#queue.push(call);
    if (this.#connection === undefined) this.#connect();
    else if (this.#denial !== undefined) this.logIn();
  }

  /** Proves who asks, if there is anything to prove it with; what is asked meanwhile waits. */
  logIn(): void {
    const { credentials } = this.#owner;
    if (this.#connection === undefined || this.#isLoggingIn) return;
    this.#denial = undefined;
    this.#isLoggingIn = beginLogin(this.#connection, credentials, this.endpoint);
    this.#isReady = !this.#isLoggingIn;
  }

  /** Takes back a call that was sent: its reply goes nowhere. */
  abandon(call: LinkCall): void {
    const slot = this.#table.indexOf(call);
    assert(slot >= 0, 'a call that was sent is in the table', this.endpoint.name);
    this.#table[slot] = ABANDONED;
    const connection = this.#connection;
    if (connection && knows(connection, FrameType.Cancel)) writeCancel(connection.writer, slot + 1);
  }

  /** Listens to a watch that the node has accepted on this connection. */
  listen(watchId: number, listener: WatchListener<Link>): void {
    assert(this.isConnected, 'a watch is accepted on a connection', this.endpoint.name);
    this.#listeners.set(watchId, listener);
  }

  /** Listens no more. */
  unlisten(watchId: number): void {
    this.#listeners.delete(watchId);
  }

  /** Tells all that listen to go elsewhere. */
  disperse(): void {
    this.#leaderlessCount = 0;
    for (const listener of [...this.#listeners.values()]) listener.onStale();
  }

  /** Counts one tick: a node that owes us something is pinged, and given up when it is silent. */
  tick(): void {
    const connection = this.#connection;
    if (connection === undefined || !(this.#isReady || this.#isLoggingIn)) return;
    if (this.inflightCount === 0 && !this.isWatched && !this.#isLoggingIn) return;
    writePing(connection.writer, 0);
    connection.tick();
  }

  /** Closes the connection; its calls go back to the owner. */
  close(): void {
    this.#connection?.end();
  }

  /** @param redirect what the port of etcd's clients says of the node's own: followed once */
  #connect(redirect?: Redirect): void {
    const { address, port } = redirect ?? { ...this.endpoint, address: this.endpoint.host };
    const hello = {
      version: PROTOCOL_VERSION,
      role: ConnectionRole.Client,
      clusterId: this.#owner.clusterId,
      nodeId: NO_NODE,
      targetId: NO_NODE,
    };
    const { clock, flushQueue, openStream, dialTimeoutMs: timeoutMs } = this.#owner;
    this.#connection = dial(
      { address, port, hello, limits: this.#limits, timeoutMs, clock, flushQueue, openStream },
      {
        onReady: (connection) => this.#onReady(connection),
        onFailed: (reason, error) => this.#onEnd(reason, error),
        onRedirect: redirect === undefined ? (place) => this.#connect(place) : undefined,
      },
    );
  }

  #onReady(connection: Connection): void {
    connection.onFrame = this.#onFrame;
    connection.onClose = (_connection, reason, error) => this.#onEnd(reason, error);
    this.failedCount = 0;
    this.heardMs = this.#owner.clock.nowMs();
    this.nodeId = connection.hello?.nodeId ?? NO_NODE;
    this.#owner.onReady(this);
    this.logIn();
    this.#sendQueued();
  }

  #onLoggedIn(type: number, buffer: Buffer, start: number, end: number): void {
    const { credentials } = this.#owner;
    this.#isLoggingIn = false;
    this.#denial = endLogin(credentials, this.endpoint, type, buffer, start, end);
    if (this.#denial === undefined) {
      this.#isReady = true;
      return this.#sendQueued();
    }
    const isFinal = this.#denial.retry === Retry.Never;
    for (const call of this.#takeQueued()) {
      if (isFinal) this.#owner.onDenied(call, this.#denial);
      else this.#owner.onRefused(this, call, this.#denial);
    }
  }

  readonly #onFrame = (
    _connection: Connection,
    type: number,
    id: number,
    buffer: Buffer,
    start: number,
    end: number,
  ): void => {
    if (type >= FrameType.WatchEvents) {
      this.#listeners.tell(this, type, id, buffer, start, end);
      return;
    }
    if (id === LOGIN_ID) return this.#onLoggedIn(type, buffer, start, end);
    const slot = id - 1;
    const call = this.#table[slot];
    if (call === undefined) {
      if (id !== 0 || type !== FrameType.Redirect) return; // a PONG, or nobody asked
      this.#owner.onRedirect(this, undefined, decodeRedirect(buffer, start, end));
    } else if (call === ABANDONED) {
      this.#release(slot);
    } else {
      this.#answer(slot, call, type, buffer, start, end);
    }
    if (this.#queue.count > 0) this.#sendQueued();
  };

  /** Reads an answer; what is malformed throws, which ends the connection and loses the call. */
  #answer(
    slot: number,
    call: LinkCall,
    type: number,
    buffer: Buffer,
    start: number,
    end: number,
  ): void {
    if (type === FrameType.Reply) {
      const { request } = call;
      const reply = decodeReply(answeredAs(request), buffer, start, end);
      this.#release(slot);
      this.#owner.onReply(this, call, reply);
    } else if (type === FrameType.Error) {
      const error = decodeError(buffer, start, end);
      this.heardMs = this.#owner.clock.nowMs();
      this.#release(slot);
      this.#owner.onRefused(this, call, error);
    } else if (type === FrameType.Redirect) {
      const redirect = decodeRedirect(buffer, start, end);
      this.#release(slot);
      this.#owner.onRedirect(this, call, redirect);
    }
  }

  #write(call: LinkCall): void {
    const connection = this.#connection;
    assert(connection !== undefined, 'a ready link has a connection', this.endpoint.name);
    const slot = this.#freeSlots.pop() ?? this.#table.length;
    this.#table[slot] = call;
    call.state = CallState.Sent;
    try {
      writeRequest(connection.writer, slot + 1, adaptRequest(connection, call.request));
    } catch (error) {
      if (!(error instanceof KvorumError)) throw error;
      this.#release(slot);
      this.#owner.onRefused(this, call, error);
    }
  }

  #sendQueued(): void {
    while (this.#isReady && this.inflightCount < INFLIGHT_MAX) {
      const call = this.#queue.shift();
      if (call === undefined) return;
      if (call.state === CallState.Queued) this.#write(call);
    }
  }

  #takeQueued(): LinkCall[] {
    const queued: LinkCall[] = [];
    for (let call = this.#queue.shift(); call !== undefined; call = this.#queue.shift()) {
      if (call.state === CallState.Queued) queued.push(call);
    }
    return queued;
  }

  #release(slot: number): void {
    this.#table[slot] = undefined;
    this.#freeSlots.push(slot);
  }

  /** The connection could not be made, or has ended: all calls go back to the owner. */
  #onEnd(reason: CloseReason, error: KvorumError | undefined): void {
    const wasReady = this.#isReady;
    this.#isReady = false;
    this.#isLoggingIn = false;
    this.#denial = undefined;
    this.#connection = undefined;
    if (!wasReady) this.failedCount += 1;
    const sent = this.#table.filter((call) => typeof call === 'object');
    this.#table.length = 0;
    this.#freeSlots.length = 0;
    const unsent = this.#takeQueued();
    const listeners = [...this.#listeners.values()];
    this.#listeners.clear();

    this.#owner.onDown(this, describeEnd(reason, error));
    for (const call of sent) this.#owner.onLost(this, call);
    for (const call of unsent) this.#owner.onUnsent(this, call);
    for (const listener of listeners) listener.onLost();
  }
}

function describeEnd(reason: CloseReason, error: KvorumError | undefined): string {
  if (reason === CloseReason.Local) return 'closed by this client';
  if (reason === CloseReason.Remote) return 'the node closed the connection';
  return error?.message ?? 'the connection broke';
}
