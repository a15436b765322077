/**
 * Holds a client's calls, sends each to a node when it is due, and fails it at its deadline.
 *
 * Invariant: a call that is done is never sent, parked or rejected again, although the callback of
 * one call may end another that is about to be handled.
 *
 * Limit: CLIENT_CALLS_MAX user calls. Calls without a deadline are internal (sessions, watches).
 * They do not count towards the limit, and are retried until they get a response, even when
 * restricted to one node. Renewals may reach twice the limit, so other calls cannot shut them out.
 */

import { CLIENT_CALLS_MAX, type ClientEvent } from '../../../include/client.ts';
import {
  type AsRequest,
  ErrorCode,
  FrameType,
  KvorumError,
  type Request,
} from '../../../include/rpc.ts';
import { jitteredBackoffMs, RETRY } from '../../base/backoff.ts';
import { Bag } from '../../base/bag.ts';
import type { Clock, Timer } from '../../base/clock.ts';
import type { Random } from '../../base/random.ts';
import { isOrdered } from '../../rpc/codecs/request-columns.ts';
import { CONNECTION_TICK_MS } from '../../rpc/connections/limits.ts';
import {
  CallKind,
  CallState,
  createCall,
  isBeingRead,
  isKeepAlive,
  isOnlyFor,
  isWatchCancel,
  mayHaveTakenEffect,
  overdueMs,
  writeOf,
} from './call.ts';
import { deadlineError, lostError, unpreparedError, withOutcome } from './call-errors.ts';
import { type Credentials, internalRequest } from './credentials.ts';
import { DeadlineTimer } from './deadline-timer.ts';
import type { Endpoint } from './endpoint.ts';
import type { Nodes } from './known-nodes.ts';
import type { DialOptions, Link, LinkCall } from './link.ts';
import { probe } from './probe.ts';
import { Sessions } from './sessions.ts';
import { WriteOrder } from './write-order.ts';

/** Options for creating a channel. */
export type ChannelOptions = DialOptions & {
  readonly clock: Clock;
  /** The cluster to accept. Defaults to that of the first response. */
  readonly clusterId?: bigint | undefined;
  /** Wait beyond the deadline for keys that the node is reading, as etcd does; see isBeingRead. */
  readonly awaitsReads?: boolean;
  /** Give writes session sequence numbers, so that retries are deduplicated. */
  readonly hasSessions: boolean;
  /** Keep the order of writes, which needs sessions. Not for many unrelated callers. */
  readonly ordersWrites?: boolean;
  /** Login credentials. The client is anonymous if omitted. */
  readonly credentials?: Credentials | undefined;
  /** Largest write that the nodes accept. Defaults to REQUEST_BYTES_MAX. */
  readonly requestBytesMax?: number | undefined;
  readonly random: Random;
  readonly onEvent: (event: ClientEvent) => void;
};

/** The calls of one client. */
export class Dispatcher<Known extends Nodes = Nodes> {
  readonly clock: Clock;
  readonly nodes: Known;
  readonly credentials: Credentials | undefined;
  readonly order: WriteOrder = new WriteOrder(this);
  isClosed = false;

  readonly #options: ChannelOptions;
  readonly #userCalls: Bag<LinkCall> = new Bag();
  readonly #internalCalls: Bag<LinkCall> = new Bag();
  readonly #ordered: Sessions = new Sessions(this);
  /** An unordered write would pass the ordered ones of its session, so it has another. */
  readonly #unordered: Sessions = new Sessions(this);
  readonly #timer: DeadlineTimer;
  readonly #onTick: () => void;
  #ticker: Timer | undefined = undefined;

  /** @param onTick called every CONNECTION_TICK_MS, from the start of a call until `sleepIfIdle` */
  constructor(options: ChannelOptions, nodes: Known, onTick: () => void) {
    this.clock = options.clock;
    this.nodes = nodes;
    this.credentials = options.credentials;
    this.#options = options;
    this.#onTick = onTick;
    this.#timer = new DeadlineTimer(options.clock, (nowMs) => this.#onTimer(nowMs));
  }

  /** True while a call of the user is in progress. */
  get hasUserCalls(): boolean {
    return this.#userCalls.size > 0;
  }

  /** Returns the sessions that number a call. */
  sessionsOf({ turn }: LinkCall): Sessions {
    return turn === undefined ? this.#unordered : this.#ordered;
  }

  /** Drops all sessions and sequence numbers, which mean nothing in a restored cluster. */
  forgetSessions(): void {
    this.#ordered.forget();
    this.#unordered.forget();
    for (const call of this.allCalls()) if (call.session) this.sessionsOf(call).renumber(call);
  }

  /** Returns the calls in progress. */
  allCalls(): LinkCall[] {
    return [...this.#userCalls.all(), ...this.#internalCalls.all()];
  }

  /**
   * Starts a request.
   *
   * @param only the only node to use; undefined for any node
   * @param timeoutMs Infinity for internal calls
   * @param failedCount earlier failed attempts, which determine the initial backoff
   * @returns undefined if the request was rejected immediately
   */
  start(
    request: Request,
    only: Endpoint | undefined,
    timeoutMs: number,
    resolve: LinkCall['resolve'],
    reject: LinkCall['reject'],
    failedCount = 0,
  ): LinkCall | undefined {
    const isInternal = timeoutMs === Number.POSITIVE_INFINITY || isWatchCancel(request);
    const rejection = this.#admissionError(request, isInternal);
    if (rejection !== undefined) {
      reject(rejection);
      return undefined;
    }
    const startedMs = this.clock.nowMs();
    const call: LinkCall = createCall({
      request,
      write: this.#options.hasSessions ? writeOf(request) : undefined,
      only: only === undefined ? undefined : this.nodes.linkTo(only),
      startedMs,
      timeoutMs,
      resolve,
      reject,
      failedCount,
    });
    (isInternal ? this.#internalCalls : this.#userCalls).add(call);
    this.#ticker ??= this.clock.every(CONNECTION_TICK_MS, this.#onTick);
    const keepsOrder = this.#options.ordersWrites && only === undefined && isOrdered(call.write);
    if (keepsOrder) this.order.add(call, startedMs);
    else if (failedCount > 0) this.backOff(call);
    else this.dispatch(call, startedMs);
    return call;
  }

  /** Starts a request that the client makes by itself, such as a probe. */
  readonly send = (
    request: AsRequest['request'],
    only: Endpoint | undefined,
    timeoutMs: number,
    resolve: LinkCall['resolve'],
    reject: LinkCall['reject'],
  ): LinkCall | undefined =>
    this.start(internalRequest(this.credentials, request), only, timeoutMs, resolve, reject);

  /** Sends a call to its node. An ordered write waits for its turn. */
  dispatch(call: LinkCall, nowMs: number = this.clock.nowMs()): void {
    if (call.state === CallState.Done) return;
    if (call.turn === undefined) this.transmit(call, nowMs);
    else this.order.resend(call, call.turn, nowMs);
  }

  /** Sends a call now, unless all nodes are backing off or no session is open. */
  transmit(call: LinkCall, nowMs: number): void {
    const sessions = this.sessionsOf(call);
    if (!sessions.assignSequence(call)) {
      this.#scheduleAt(call, overdueMs(call));
      return sessions.open();
    }
    const link = call.only ?? this.nodes.choose(call.kind === CallKind.Read, nowMs);
    if (nowMs < link.notBeforeMs && !isOnlyFor(call, link)) this.parkUntil(call, link.notBeforeMs);
    else this.sendTo(link, call);
  }

  /** Sends a call to this node. */
  sendTo(link: Link, call: LinkCall): void {
    this.#scheduleAt(call, overdueMs(call));
    link.send(call);
  }

  /** Keeps a write back until the order transmits it, or its deadline comes. */
  hold(call: LinkCall): void {
    call.state = CallState.Held;
    call.link = undefined;
    this.#scheduleAt(call, call.startedMs + call.timeoutMs);
  }

  /** Parks a call for a backoff that grows with its failures. */
  backOff(call: LinkCall): void {
    call.failedCount += 1;
    const pauseMs = jitteredBackoffMs(RETRY, call.failedCount, this.#options.random);
    this.parkUntil(call, this.clock.nowMs() + pauseMs);
  }

  /** Dispatches a call again at `wakeMs`, unless its deadline comes first. */
  parkUntil(call: LinkCall, wakeMs: number): void {
    if (call.state === CallState.Done) return;
    if (call.turn !== undefined && !this.order.pauseAt(call.turn)) return this.hold(call);
    call.state = CallState.Parked;
    call.link = undefined;
    this.#scheduleAt(call, Math.min(wakeMs, call.startedMs + call.timeoutMs));
  }

  /** Ends a call without a callback. The reply to a call that was sent is discarded. */
  cancel(call: LinkCall): void {
    if (call.state === CallState.Done) return;
    if (call.state === CallState.Sent) call.link?.abandon(call);
    this.end(call);
  }

  /** Ends a call that is no longer in flight. @param isAnswered a node gave its final response */
  end(call: LinkCall, isAnswered = false): void {
    this.sessionsOf(call).settle(call);
    call.state = CallState.Done;
    if (!this.#userCalls.delete(call)) this.#internalCalls.delete(call);
    if (call.turn === undefined) return;
    this.order.remove(call.turn);
    if (isAnswered) this.order.advance();
    // The next write is not sent from here, because it may be about to fail for the same reason.
    else if (this.order.isHolding) this.#timer.scheduleAt(this.clock.nowMs());
  }

  /** Ends a call with an error. */
  fail(call: LinkCall, error: KvorumError, isAnswered = false): void {
    if (call.state === CallState.Done) return;
    this.end(call, isAnswered);
    call.reject(error);
  }

  /** Fails calls with an error that also states whether each took effect. */
  failAll(calls: readonly LinkCall[], error: KvorumError): void {
    for (const call of calls) this.fail(call, withOutcome(call, error));
  }

  /** Stops the timers until the next call starts, unless one is in progress. */
  sleepIfIdle(): void {
    if (this.hasUserCalls || this.#internalCalls.size > 0) return;
    this.#ticker?.cancel();
    this.#ticker = undefined;
    this.#timer.stop();
  }

  /** Fails every call and closes every connection. */
  close(): void {
    this.#ordered.end();
    this.#unordered.end();
    this.isClosed = true;
    const reason = 'the client was closed';
    for (const call of this.allCalls()) {
      if (mayHaveTakenEffect(call)) this.fail(call, lostError(call, reason));
      else this.fail(call, new KvorumError(ErrorCode.Stopped, reason));
    }
    for (const link of this.nodes.all) link.close();
    this.sleepIfIdle();
  }

  /** Returns the error to reject a new request with, or undefined to accept it. */
  #admissionError(request: Request, isInternal: boolean): KvorumError | undefined {
    if (this.isClosed) return new KvorumError(ErrorCode.Stopped, 'the client is closed');
    if (isInternal || this.#userCalls.size < CLIENT_CALLS_MAX) return undefined;
    if (isKeepAlive(request) && this.#userCalls.size < 2 * CLIENT_CALLS_MAX) return undefined;
    const reason =
      `${CLIENT_CALLS_MAX} requests are in flight, which is this client's limit: ` +
      'wait for some to finish';
    return new KvorumError(ErrorCode.TooManyRequests, reason);
  }

  #scheduleAt(call: LinkCall, dueMs: number): void {
    call.dueMs = dueMs;
    this.#timer.scheduleAt(dueMs);
  }

  #onTimer(nowMs: number): void {
    let nextMs = Number.POSITIVE_INFINITY;
    for (const call of this.allCalls()) {
      if (call.state !== CallState.Done && call.dueMs <= nowMs) this.#handleDue(call, nowMs);
      if (call.state !== CallState.Done) nextMs = Math.min(nextMs, call.dueMs);
    }
    this.#timer.scheduleAt(nextMs);
    this.order.advance(nowMs);
  }

  /** Handles a due call: fails it at its deadline, retries it, or probes the node's status. */
  #handleDue(call: LinkCall, nowMs: number): void {
    this.order.restartTimeout(call);
    const deadlineMs = call.startedMs + call.timeoutMs;
    const awaited = call.state === CallState.Held ? (this.order.oldest ?? call) : call;
    const isWaiting = awaited.state === CallState.Waiting;
    const inFlight = isWaiting ? (this.sessionsOf(awaited).opening ?? awaited) : awaited;
    if (nowMs >= deadlineMs && this.#options.awaitsReads && isBeingRead(call)) {
      call.dueMs = Number.POSITIVE_INFINITY;
    } else if (nowMs >= deadlineMs) {
      const isUnprepared = call.state === CallState.Held && this.order.oldest === undefined;
      const error = isUnprepared
        ? unpreparedError()
        : deadlineError(call, inFlight, this.nodes.all);
      this.cancel(call);
      call.reject(error);
    } else if (call.state === CallState.Parked) {
      this.dispatch(call, nowMs);
    } else if (call.state === CallState.Held) {
      call.dueMs = deadlineMs;
    } else {
      call.isProbed = true;
      call.dueMs = deadlineMs;
      const { link, state, request } = inFlight;
      if (link === undefined || state !== CallState.Sent) return;
      if (request.type !== FrameType.Status) probe(this, link);
    }
  }
}
