/**
 * A link to one node: a lazily opened connection and the requests on it.
 *
 *   idle --send()--> connecting --HELLO, login--> ready --lost--> idle, backing off
 *                         '----- failed ---------------------------^
 *
 * Each request in flight occupies a table slot, so a reply finds its call by index. The frame ID is
 * the slot number plus one; an error with ID 0 applies to the connection.
 *
 * Invariants: the table holds at most INFLIGHT_MAX calls and RENEWAL_SLOTS further renewals, which
 * is below the count at which a node stops reading the connection. A slot is free, a call, or
 * ABANDONED (timed out, with its reply still to come). A queued call has not been sent.
 *
 * Writes: beyond `writeBytesMax` they wait in a queue of their own, which other calls pass.
 *
 * Renewals: they pass all queued calls. They cannot pass what has been sent, and a node may stop
 * reading a connection that holds more than a small message. While this one does, they therefore
 * take a side link: a second connection to the node, which stays open as long as the first.
 *
 * Watches: frames that the node pushes are dispatched by watch ID, and dropped if the watch has no
 * listener.
 *
 * Keepalive: while requests are in flight or watches are open, the link pings the node on every
 * tick. The connection is considered lost after PEER_SILENCE_MAX_MS without a byte, or after
 * SNAPSHOT_SILENCE_MAX_MS if that would lose a hash or a defragmentation and nothing else on it
 * could move to another node.
 */

import { REQUEST_WORK } from '../../../include/fairness.ts';
import { REQUEST_HELD_BYTES, SMALL_MESSAGE_BYTES } from '../../../include/memory.ts';
import { NO_NODE, type NodeId, type NodeStatus } from '../../../include/node.ts';
import {
  CLIENT_INFLIGHT_MAX,
  CloseReason,
  ConnectionRole,
  ErrorCode,
  FrameType,
  KvorumError,
  type Lineage,
  PROTOCOL_VERSION,
  type Redirect,
  type Reply,
  Retry,
} from '../../../include/rpc.ts';
import { assert } from '../../base/assert.ts';
import type { Clock } from '../../base/clock.ts';
import { Ring } from '../../base/ring.ts';
import {
  decodeError,
  decodeRedirect,
  writeCancel,
  writeForward,
  writePing,
} from '../../rpc/codecs/connection.ts';
import { decodeReply } from '../../rpc/codecs/reply.ts';
import { writeRequest } from '../../rpc/codecs/request.ts';
import { requestWork } from '../../rpc/codecs/request-work.ts';
import type { Connection } from '../../rpc/connections/connection.ts';
import { dial, type OpenStream } from '../../rpc/connections/dial.ts';
import {
  type ConnectionLimits,
  clientSideLimits,
  SNAPSHOT_TICKS_MAX,
} from '../../rpc/connections/limits.ts';
import type { FlushQueue } from '../../rpc/frames/flush-queue.ts';
import { type Call, CallKind, CallState, isKeepAlive, replyTypeOf } from './call.ts';
import { beginLogin, type Credentials, endLogin, LOGIN_ID } from './credentials.ts';
import { type Endpoint, formatEndpoint } from './endpoint.ts';
import { type WatchListener, WatchListeners } from './watch-listeners.ts';

/** Maximum requests in flight per connection. A node stops reading at CLIENT_INFLIGHT_MAX. */
const INFLIGHT_MAX = CLIENT_INFLIGHT_MAX - 64;

/** Slots beyond INFLIGHT_MAX that only renewals may take. */
const RENEWAL_SLOTS = 32;

/** Milliseconds for which a side link is not used after it has failed. */
const SIDE_PAUSE_MS = 1_000;

/** Number of consecutive status responses without a leader after which watches leave a node. */
const LEADERLESS_COUNT_MIN = 2;

/** Milliseconds for which a node forwards a client's requests before it redirects them again. */
const FORWARDING_MS = 1_000;

/** Marks the slot of a call that timed out. The slot stays occupied until the reply arrives. */
const ABANDONED = Symbol('abandoned');

/** A call that is routed over links. */
export type LinkCall = Call<Link>;

/** How a member connects to other nodes in the Member role, over the peer transport. */
export type MemberRole = {
  /** NO_NODE for a joining server. */
  readonly nodeId: NodeId;
  readonly openStream: OpenStream;
};

/** How a link connects. */
export type DialOptions = {
  readonly openStream: OpenStream;
  /** How a member connects to other nodes, if not as a client. */
  readonly memberRole?: MemberRole | undefined;
  readonly dialTimeoutMs: number;
  /** Bytes of unanswered writes at which further ones wait. Default: no limit. */
  readonly writeBytesMax?: number | undefined;
  /** Whether renewals may take a second connection. Default: false. */
  readonly opensSideLink?: boolean | undefined;
  /** Called once per connection, after any login and before the first request. */
  readonly onConnection?: ((connection: Connection) => void) | undefined;
};

/** The settings and callbacks that a link gets from its channel. */
export type LinkOwner = {
  readonly options: DialOptions;
  readonly clock: Clock;
  readonly flushQueue: FlushQueue;
  /** Login credentials; undefined for an anonymous client. */
  readonly credentials: Credentials | undefined;
  /** The cluster's ID; 0n before its first response. */
  readonly clusterId: bigint;
  /** Judges each node's history, and throws to refuse it. Without it, the cluster ID decides. */
  readonly guard?:
    | { readonly admit: (link: Link, lineage: Lineage | undefined, hasSameId: boolean) => void }
    | undefined;
  /** False if calls have no other node to go to. */
  readonly canFailOver: boolean;
  readonly onReady: (link: Link) => void;
  /** The connection failed or ended. Each of its calls then goes to `onUnsent` or `onLost`. */
  readonly onDown: (link: Link, reason: string) => void;
  /** The call was not sent. */
  readonly onUnsent: (link: Link, call: LinkCall) => void;
  /** The call was sent, but no response will arrive. */
  readonly onLost: (link: Link, call: LinkCall) => void;
  readonly onReply: (link: Link, call: LinkCall, reply: Reply) => void;
  readonly onRejected: (link: Link, call: LinkCall, error: KvorumError) => void;
  /** The node rejected the client's login, so the call was not sent. */
  readonly onLoginRejected: (call: LinkCall, error: KvorumError) => void;
  /** @param call undefined if the node is shutting down and names the node to use next */
  readonly onRedirect: (link: Link, call: LinkCall | undefined, redirect: Redirect) => void;
};

/** The connection to one node, with its queued and in-flight calls. */
export class Link {
  readonly endpoint: Endpoint;
  /** The node's ID, once its HELLO has arrived. */
  nodeId: NodeId = NO_NODE;
  /** Backoff: the link is not dialled before this time, except by calls restricted to it. */
  notBeforeMs = 0;
  /** Number of consecutive failed connection attempts. */
  failedCount = 0;
  /** The node's most recent failure; empty if it has never failed. */
  failure = '';
  failureMs = Number.NEGATIVE_INFINITY;
  /** The members that the node's last status reported as unreachable; empty if none. */
  unreachable = '';
  unreachableMs = Number.NEGATIVE_INFINITY;
  /** A status probe is in flight. */
  isProbing = false;
  /** When the node last sent HELLO or rejected a request. */
  lastResponseMs = Number.NEGATIVE_INFINITY;

  /** Number of consecutive status responses without a leader. */
  #leaderlessCount = 0;
  readonly #owner: LinkOwner;
  readonly #limits: ConnectionLimits;
  #connection: Connection | undefined = undefined;
  #isReady = false;
  /** `onConnection` has been called for this connection. */
  #isAnnounced = false;
  readonly #queue: Ring<LinkCall> = new Ring();
  readonly #renewals: Ring<LinkCall> = new Ring();
  #side: Link | undefined = undefined;
  readonly #table: (LinkCall | typeof ABANDONED | undefined)[] = [];
  readonly #freeSlots: number[] = [];
  /** The writes that wait for `#writeBytes` to fall. They are older than the calls in `#queue`. */
  readonly #deferredWrites: Ring<LinkCall> = new Ring();
  /** The bytes of the write in each slot of the table, and their sum. */
  readonly #slotBytes: number[] = [];
  #writeBytes = 0;
  readonly #listeners: WatchListeners<Link> = new WatchListeners();
  #isLoggingIn = false;
  /** When to turn forwarding off; undefined while it is off. */
  #forwardsUntilMs: number | undefined = undefined;
  /** The error of the last rejected login. The next call retries the login. */
  #loginError: KvorumError | undefined = undefined;

  /** @param requestBytesMax largest write that the node accepts; defaults to REQUEST_BYTES_MAX */
  constructor(endpoint: Endpoint, owner: LinkOwner, requestBytesMax?: number) {
    this.#limits = clientSideLimits(requestBytesMax);
    this.endpoint = endpoint;
    this.#owner = owner;
  }

  /** True once the node has sent HELLO. It may still require a login, even after serving calls. */
  get isConnected(): boolean {
    return this.#connection?.hello !== undefined;
  }

  /** True once the link sends its calls at once, instead of holding them for the login. */
  get isReady(): boolean {
    return this.#isReady;
  }

  /** True if the link has no calls and no watches. */
  get isIdle(): boolean {
    const isSideIdle = this.#side?.isIdle ?? true;
    return this.inflightCount === 0 && !this.#hasQueued && !this.isWatched && isSideIdle;
  }

  /** True if the node has rejected the last login on this connection. */
  get isLoginRejected(): boolean {
    return this.#loginError !== undefined;
  }

  /** True if the link has watch listeners. */
  get isWatched(): boolean {
    return this.#listeners.size > 0;
  }

  /** Requests sent but not yet answered, including those that timed out. */
  get inflightCount(): number {
    return this.#table.length - this.#freeSlots.length;
  }

  /** Records why the node failed, for use in error messages. */
  recordFailure(reason: string, nowMs: number): void {
    this.failure = reason;
    this.failureMs = nowMs;
  }

  /** Records the node's unreachable peers and whether it knows a leader. */
  recordStatus(status: NodeStatus, nowMs: number): void {
    this.unreachable = describeUnreachablePeers(status);
    this.unreachableMs = nowMs;
    this.#leaderlessCount = status.leader === NO_NODE ? this.#leaderlessCount + 1 : 0;
  }

  /** True if the node has reported no leader several times in a row. */
  get isLeaderless(): boolean {
    return this.#leaderlessCount >= LEADERLESS_COUNT_MIN;
  }

  /** Sends a call, or queues it until the connection is ready. */
  send(call: LinkCall): void {
    call.link = this;
    const isRenewal = isKeepAlive(call.request);
    const isNext = this.#isReady && this.#queue.count === 0 && this.inflightCount < INFLIGHT_MAX;
    if (isNext && !isRenewal) return this.#writeOrDefer(call);
    call.state = CallState.Queued;
    (isRenewal ? this.#renewals : this.#queue).push(call);
    if (this.#connection === undefined) this.#connect();
    else if (this.#loginError !== undefined) this.logIn();
    else this.#sendRenewals();
  }

  /** True if the last attempt to connect failed. */
  get isUnreachable(): boolean {
    return this.failedCount > 0 && !this.isConnected;
  }

  /** Starts to connect without a call, to find out whether the node has become reachable. */
  reconnect(): void {
    if (this.#connection === undefined) this.#connect();
  }

  /** Asks the node to forward requests to the leader for a while. Returns false if it cannot. */
  requestForwarding(nowMs: number): boolean {
    const connection = this.#connection;
    if (connection === undefined) return false;
    if (this.#side?.isConnected) this.#side.requestForwarding(nowMs);
    if (this.#forwardsUntilMs === undefined) writeForward(connection.writer, true);
    this.#forwardsUntilMs = nowMs + FORWARDING_MS;
    return true;
  }

  /** Logs in if the client has credentials. Calls are queued until the login completes. */
  logIn(): void {
    const { credentials } = this.#owner;
    if (this.#side?.isConnected) this.#side.logIn();
    if (this.#connection === undefined || this.#isLoggingIn) return;
    this.#loginError = undefined;
    this.#isLoggingIn = beginLogin(this.#connection, credentials, this.endpoint);
    this.#isReady = !this.#isLoggingIn;
  }

  /** Cancels a call that was sent. Its reply is discarded. */
  abandon(call: LinkCall): void {
    const slot = this.#table.indexOf(call);
    assert(slot >= 0, 'a call that was sent is in the table', this.endpoint.name);
    this.#table[slot] = ABANDONED;
    if (this.#connection !== undefined) writeCancel(this.#connection.writer, slot + 1);
  }

  /** Listens to a watch that the node has accepted on this connection. */
  listen(watchId: number, listener: WatchListener<Link>): void {
    assert(this.isConnected, 'an accepted watch has a connection', this.endpoint.name);
    this.#listeners.set(watchId, listener);
  }

  /** Removes a watch's listener. */
  unlisten(watchId: number): void {
    this.#listeners.delete(watchId);
  }

  /** Notifies all watch listeners that they should move to another node. */
  moveWatches(): void {
    this.#leaderlessCount = 0;
    for (const listener of [...this.#listeners.values()]) listener.onStale();
  }

  /** Pings the node while responses or events are expected, and disconnects if it stays silent. */
  tick(): void {
    this.#side?.tick();
    const connection = this.#connection;
    if (connection === undefined || !(this.#isReady || this.#isLoggingIn)) return;
    if (this.#forwardsUntilMs !== undefined && this.#owner.clock.nowMs() >= this.#forwardsUntilMs) {
      this.#forwardsUntilMs = undefined;
      writeForward(connection.writer, false);
    }
    if (this.inflightCount === 0 && !this.isWatched && !this.#isLoggingIn) return;
    writePing(connection.writer, 0);
    connection.tick(this.#outwaitsStall() ? SNAPSHOT_TICKS_MAX : undefined);
  }

  /** Closes the connection; its calls go back to the owner. */
  close(): void {
    this.#connection?.end();
  }

  #outwaitsStall(): boolean {
    if (!this.#table.some(isLongTask)) return false;
    const mayMove = (call: LinkCall | typeof ABANDONED | undefined): boolean =>
      typeof call === 'object' && call.only !== this && !isLongTask(call);
    return !this.#owner.canFailOver || !(this.isWatched || this.#table.some(mayMove));
  }

  /**
   * @param isAsClient the node requires TLS of its peers, but may still accept a client
   * @param hasSameId false if the node has rejected the cluster ID, as it does after a restore
   */
  #connect(isAsClient = false, hasSameId = true): void {
    const { host: address, port } = this.endpoint;
    const { clock, flushQueue, guard, options } = this.#owner;
    const { memberRole, dialTimeoutMs: timeoutMs } = options;
    const member = isAsClient ? undefined : memberRole;
    const hello = {
      version: PROTOCOL_VERSION,
      role: member === undefined ? ConnectionRole.Client : ConnectionRole.Member,
      clusterId: hasSameId ? this.#owner.clusterId : 0n,
      nodeId: member?.nodeId ?? NO_NODE,
      targetId: NO_NODE,
    };
    const { openStream } = member ?? options;
    this.#connection = dial(
      { address, port, hello, limits: this.#limits, timeoutMs, clock, flushQueue, openStream },
      {
        onReady: (connection) => this.#onReady(connection),
        onHello: ({ lineage }) => guard?.admit(this, lineage, hasSameId),
        onFailed: (reason, error) => {
          const isOtherId =
            reason === CloseReason.Refused && error.code === ErrorCode.ClusterMismatch;
          if (member && error.code === ErrorCode.TlsExpected) this.#connect(true);
          else if (guard && isOtherId && hasSameId) this.#connect(isAsClient, false);
          else this.#onEnd(reason, error);
        },
      },
    );
  }

  #onReady(connection: Connection): void {
    connection.onFrame = this.#onFrame;
    connection.onClose = (_connection, reason, error) => this.#onEnd(reason, error);
    this.failedCount = 0;
    this.lastResponseMs = this.#owner.clock.nowMs();
    this.nodeId = connection.hello?.nodeId ?? NO_NODE;
    this.#owner.onReady(this);
    this.logIn();
    if (this.#isReady) this.#beginSending();
  }

  #onLoggedIn(type: number, buffer: Buffer, start: number, end: number): void {
    const { credentials } = this.#owner;
    this.#isLoggingIn = false;
    this.#loginError = endLogin(credentials, this.endpoint, type, buffer, start, end);
    if (this.#loginError === undefined) {
      this.#isReady = true;
      return this.#beginSending();
    }
    const isFinal = this.#loginError.retry === Retry.Never;
    for (const call of this.takeQueued()) {
      if (call.state === CallState.Done) continue; // the callback of an earlier call ended it
      if (isFinal) this.#owner.onLoginRejected(call, this.#loginError);
      else this.#owner.onRejected(this, call, this.#loginError);
    }
  }

  #beginSending(): void {
    if (!this.#isAnnounced) this.#owner.options.onConnection?.(this.#connection!);
    this.#isAnnounced = true;
    this.#sendQueued();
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
      this.#listeners.dispatch(this, type, id, buffer, start, end);
      return;
    }
    if (id === LOGIN_ID) return this.#onLoggedIn(type, buffer, start, end);
    const slot = id - 1;
    const call = this.#table[slot];
    if (call === undefined) {
      if (id !== 0 || type !== FrameType.Redirect) return; // a PONG, or unsolicited
      this.#owner.onRedirect(this, undefined, decodeRedirect(buffer, start, end));
    } else if (call === ABANDONED) {
      this.#release(slot);
    } else {
      this.#onResponse(slot, call, type, buffer, start, end);
    }
    if (this.#hasQueued) this.#sendQueued();
  };

  /** Decodes a response. A malformed one throws, which closes the connection and loses the call. */
  #onResponse(
    slot: number,
    call: LinkCall,
    type: number,
    buffer: Buffer,
    start: number,
    end: number,
  ): void {
    if (type === FrameType.Reply) {
      const { request } = call;
      const reply = decodeReply(replyTypeOf(request), buffer, start, end);
      this.#release(slot);
      this.#owner.onReply(this, call, reply);
    } else if (type === FrameType.Error) {
      const error = decodeError(buffer, start, end);
      this.lastResponseMs = this.#owner.clock.nowMs();
      this.#release(slot);
      this.#owner.onRejected(this, call, error);
    } else if (type === FrameType.Redirect) {
      const redirect = decodeRedirect(buffer, start, end);
      this.#release(slot);
      this.#owner.onRedirect(this, call, redirect);
    }
  }

  get #hasQueued(): boolean {
    return this.#queue.count > 0 || this.#deferredWrites.count > 0 || this.#renewals.count > 0;
  }

  get #hasRoomForWrite(): boolean {
    return this.#writeBytes < (this.#owner.options.writeBytesMax ?? Number.POSITIVE_INFINITY);
  }

  #writeOrDefer(call: LinkCall): void {
    const mayWrite = this.#deferredWrites.count === 0 && this.#hasRoomForWrite;
    if (mayWrite || call.kind !== CallKind.Write) return this.#write(call);
    call.state = CallState.Queued;
    this.#deferredWrites.push(call);
  }

  #write(call: LinkCall): void {
    const connection = this.#connection;
    assert(connection !== undefined, 'a ready link has a connection', this.endpoint.name);
    const slot = this.#freeSlots.pop() ?? this.#table.length;
    this.#table[slot] = call;
    const sizeBytes = writeBytesOf(call);
    this.#slotBytes[slot] = sizeBytes;
    this.#writeBytes += sizeBytes;
    call.state = CallState.Sent;
    try {
      writeRequest(connection.writer, slot + 1, call.request);
    } catch (error) {
      if (!(error instanceof KvorumError)) throw error;
      this.#release(slot);
      this.#owner.onRejected(this, call, error);
    }
  }

  #sendRenewals(): void {
    while (this.#renewals.count > 0) {
      const side = this.#chooseSide();
      const hasSlot = this.#isReady && this.inflightCount < INFLIGHT_MAX + RENEWAL_SLOTS;
      if (side === undefined && !hasSlot) return;
      const call = this.#renewals.shift()!;
      if (call.state !== CallState.Queued) continue;
      if (side === undefined) this.#write(call);
      else side.send(call);
    }
  }

  /** Returns the side link, if a renewal should take it now. */
  #chooseSide(): Link | undefined {
    const owner = this.#owner;
    const heldBytes = this.#writeBytes + this.inflightCount * REQUEST_HELD_BYTES;
    if (!owner.options.opensSideLink || heldBytes < SMALL_MESSAGE_BYTES) return undefined;
    this.#side ??= new Link(this.endpoint, sideOwner(this, owner));
    return owner.clock.nowMs() >= this.#side.notBeforeMs ? this.#side : undefined;
  }

  #sendQueued(): void {
    this.#sendRenewals();
    while (this.#isReady && this.inflightCount < INFLIGHT_MAX) {
      const deferred = this.#hasRoomForWrite ? this.#deferredWrites.shift() : undefined;
      const call = deferred ?? this.#queue.shift();
      if (call === undefined) return;
      if (call.state !== CallState.Queued) continue;
      if (call === deferred) this.#write(call);
      else this.#writeOrDefer(call);
    }
  }

  /** Removes and returns the calls that have not been sent. */
  takeQueued(): LinkCall[] {
    const queued: LinkCall[] = [];
    for (const queue of [this.#renewals, this.#deferredWrites, this.#queue]) {
      for (let call = queue.shift(); call !== undefined; call = queue.shift()) {
        if (call.state === CallState.Queued) queued.push(call);
      }
    }
    return queued;
  }

  #release(slot: number): void {
    this.#table[slot] = undefined;
    this.#writeBytes -= this.#slotBytes[slot]!;
    this.#freeSlots.push(slot);
  }

  /** Handles a failed or closed connection by returning all calls to the owner. */
  #onEnd(reason: CloseReason, error: KvorumError | undefined): void {
    const wasReady = this.#isReady;
    this.#isReady = false;
    this.#isAnnounced = false;
    this.#isLoggingIn = false;
    this.#loginError = undefined;
    this.#forwardsUntilMs = undefined;
    this.#connection = undefined;
    if (!wasReady) this.failedCount += 1;
    const sent = this.#table.filter((call) => typeof call === 'object');
    this.#table.length = 0;
    this.#freeSlots.length = 0;
    this.#writeBytes = 0;
    const unsent = this.takeQueued();
    const listeners = [...this.#listeners.values()];
    this.#listeners.clear();
    const side = this.#side;
    this.#side = undefined;

    this.#owner.onDown(this, describeEnd(reason, error));
    side?.close();
    for (const call of sent) this.#owner.onLost(this, call);
    for (const call of unsent) this.#owner.onUnsent(this, call);
    for (const listener of listeners) listener.onLost();
  }
}

/**
 * Returns the owner of a side link, whose responses count as those of `main`. Its failure says
 * nothing about the node, which may only be short of connections or busy with logins. Its renewals
 * then return to `main`.
 */
function sideOwner(main: Link, owner: LinkOwner): LinkOwner {
  const { options, clock, flushQueue, credentials, guard, canFailOver } = owner;
  const pause = (side: Link): void => {
    side.notBeforeMs = clock.nowMs() + SIDE_PAUSE_MS;
  };
  const giveBack = (side: Link, call: LinkCall): void => {
    pause(side);
    owner.onUnsent(main, call);
  };
  return {
    options: { ...options, opensSideLink: false },
    clock,
    flushQueue,
    credentials,
    guard,
    canFailOver,
    get clusterId(): bigint {
      return owner.clusterId;
    },
    onReady: () => {},
    onDown: pause,
    onUnsent: (_side, call) => owner.onUnsent(main, call),
    onLost: (_side, call) => owner.onLost(main, call),
    onReply: (_side, call, reply) => owner.onReply(main, call, reply),
    onRejected: (side, call, error) =>
      side.isLoginRejected ? giveBack(side, call) : owner.onRejected(main, call, error),
    onLoginRejected: (call) => giveBack(call.link!, call),
    onRedirect: (_side, call, redirect) => owner.onRedirect(main, call, redirect),
  };
}

/** Returns about the size of a client's own write, or 0 for any other call. */
function writeBytesOf({ kind, request }: LinkCall): number {
  if (kind !== CallKind.Write || request.type === FrameType.As) return 0;
  return requestWork(request.type === FrameType.Once ? request.command : request) - REQUEST_WORK;
}

function isLongTask(call: LinkCall | typeof ABANDONED | undefined): boolean {
  const type = typeof call === 'object' ? replyTypeOf(call.request) : undefined;
  return type === FrameType.HashKv || type === FrameType.Defragment || type === FrameType.Debug;
}

function describeEnd(reason: CloseReason, error: KvorumError | undefined): string {
  if (reason === CloseReason.Local) return 'closed by this client';
  if (reason === CloseReason.Remote) return 'the node closed the connection';
  return error?.message ?? 'the connection broke';
}

/** Lists the offline peers, as in `node 1 at 127.0.0.1:7002 and node 2 at …`; empty if none. */
function describeUnreachablePeers(status: NodeStatus): string {
  return status.peers
    .filter((peer) => !peer.isOnline)
    .map((peer) => `node ${peer.id} at ${formatEndpoint(peer.address, peer.port)}`)
    .join(' and ');
}
