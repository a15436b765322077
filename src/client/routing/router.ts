/**
 * Chooses the node for each request, and handles retries and failover.
 *
 * Writes go to the leader once a redirect has identified it, and reads are pinned to one endpoint.
 * Both move to the next endpoint when theirs is down. If the leader is unreachable, the node that
 * redirected a write is asked to forward it. After a failure that had no effect, a request is
 * retried with backoff until its deadline. `Retry` in include/rpc.ts defines which errors are
 * retried. Reads and writes with a sequence number are safe to repeat whatever their outcome.
 *
 * Limits: CLIENT_CALLS_MAX user calls and REDIRECT_HOPS_MAX consecutive redirects. Calls without a
 * deadline are internal (sessions, watches). They do not count towards the limit, and are retried
 * until they get a response, even when restricted to one node.
 */

import { CLIENT_CALLS_MAX, type ClientEvent, REDIRECT_HOPS_MAX } from '../../../include/client.ts';
import {
  ErrorCode,
  FrameType,
  KvorumError,
  type Redirect,
  type Reply,
  type Request,
  Retry,
} from '../../../include/rpc.ts';
import { Bag } from '../../base/bag.ts';
import type { Clock, Timer } from '../../base/clock.ts';
import type { Random } from '../../base/random.ts';
import type { OpenStream } from '../../rpc/connections/dial.ts';
import { CONNECTION_TICK_MS } from '../../rpc/connections/limits.ts';
import { FlushQueue } from '../../rpc/frames/flush-queue.ts';
import { jitteredBackoffMs, RECONNECT, RETRY } from '../../base/backoff.ts';
import {
  CallKind,
  CallState,
  createCall,
  isOnlyFor,
  isRepeatable,
  isWatchCancel,
  mayHaveTakenEffect,
  mayLogInAgain,
  mayRetry,
  overdueMs,
  survivesRestore,
  writeOf,
} from './call.ts';
import { deadlineError, lostError, rejectedError, withOutcome } from './call-errors.ts';
import { type Credentials, internalRequest } from './credentials.ts';
import { DeadlineTimer } from './deadline-timer.ts';
import type { Endpoint } from './endpoint.ts';
import { HistoryGuard } from './history-guard.ts';
import { KnownNodes } from './known-nodes.ts';
import {
  Link,
  type LinkCall,
  type LinkOwner,
  type MemberRole,
  type NoticeChannel,
} from './link.ts';
import { discoverMembers, type ProbeOptions, probe } from './probe.ts';
import type { RouterOptions } from './router-options.ts';
import { Sessions } from './sessions.ts';
import { ZonePreference } from './zone-preference.ts';

/** Ticks between checks that a node with watches knows a leader (3 s). */
const LEADER_CHECK_TICKS = 6;

/** Sends requests to the nodes of a cluster. */
export class Router implements LinkOwner {
  readonly clock: Clock;
  readonly flushQueue: FlushQueue;
  readonly dialTimeoutMs: number;
  readonly openStream: OpenStream;
  readonly memberRole: MemberRole | undefined;
  readonly credentials: Credentials | undefined;
  readonly guard: HistoryGuard | undefined;

  readonly #random: Random;
  readonly #onEvent: (event: ClientEvent) => void;
  readonly #nodes: KnownNodes;
  /** The user's calls. */
  readonly #calls: Bag<LinkCall> = new Bag();
  /** Internal calls, which have no deadline. */
  readonly #internalCalls: Bag<LinkCall> = new Bag();
  readonly #hasSessions: boolean;
  readonly #sessions: Sessions;
  readonly #timer: DeadlineTimer;
  readonly #probing: ProbeOptions;
  readonly #zone: ZonePreference | undefined;
  #ticker: Timer | undefined = undefined;
  #tickCount = 0;
  #clusterId: bigint;
  #history = new AbortController();
  #isClosed = false;

  constructor(options: RouterOptions) {
    this.clock = options.clock;
    this.#clusterId = options.clusterId ?? 0n;
    this.flushQueue = new FlushQueue(options.clock);
    this.dialTimeoutMs = options.dialTimeoutMs;
    this.openStream = options.openStream;
    this.memberRole = options.memberRole;
    this.credentials = options.credentials;
    this.#random = options.random;
    this.#onEvent = options.onEvent;
    this.#nodes = new KnownNodes(options, (at) => new Link(at, this, options.requestBytesMax));
    this.#hasSessions = options.hasSessions;
    this.#sessions = new Sessions({
      send: (request, ...rest) =>
        this.start(
          internalRequest(this.credentials, request),
          undefined,
          Number.POSITIVE_INFINITY,
          ...rest,
        ),
      cancel: (call) => this.cancel(call),
      proceed: (call) => this.#dispatch(call, this.clock.nowMs()),
      fail: (call, error) => this.#fail(call, error),
    });
    this.#timer = new DeadlineTimer(options.clock, (nowMs) => this.#onTimer(nowMs));
    const send: ProbeOptions['send'] = (request, ...rest) =>
      this.start(internalRequest(this.credentials, request), ...rest);
    this.#probing = { clock: this.clock, nodes: this.#nodes, send };
    this.#zone = options.zone ? new ZonePreference(options.zone, this.#probing) : undefined;
    const onMove = (): void => this.#leaveHistory();
    this.guard = options.followsRestores ? new HistoryGuard(this.#probing, onMove) : undefined;
  }

  /** Aborts with ClusterRestored when the client leaves the history that it is in now. */
  get history(): AbortSignal {
    return this.#history.signal;
  }

  /** True if the client has a connection to any node. */
  get isConnected(): boolean {
    return this.#nodes.all.some((link) => link.isConnected);
  }

  /** The cluster's ID; 0n before its first response. */
  get clusterId(): bigint {
    return this.#clusterId;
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
    resolve: (reply: Reply, link: Link) => void,
    reject: (error: KvorumError) => void,
    failedCount = 0,
  ): LinkCall | undefined {
    const isInternal = timeoutMs === Number.POSITIVE_INFINITY || isWatchCancel(request);
    const rejection = this.#admissionError(isInternal);
    if (rejection !== undefined) {
      reject(rejection);
      return undefined;
    }
    const startedMs = this.clock.nowMs();
    const call: LinkCall = createCall({
      request,
      write: this.#hasSessions ? writeOf(request) : undefined,
      only: only === undefined ? undefined : this.#nodes.linkTo(only),
      startedMs,
      timeoutMs,
      resolve,
      reject,
      failedCount,
    });
    if (isInternal) this.#internalCalls.add(call);
    else this.#calls.add(call);
    this.#ticker ??= this.clock.every(CONNECTION_TICK_MS, this.#tick);
    if (failedCount > 0) this.#backOff(call, startedMs);
    else this.#dispatch(call, startedMs);
    return call;
  }

  /** Cancels a request. Its promise never settles. */
  cancel(call: LinkCall): void {
    if (call.state === CallState.Done) return;
    if (call.state === CallState.Sent) call.link?.abandon(call);
    this.#end(call);
  }

  /** Attaches a gateway's notices to the link to its own node. */
  attachNotices(own: Endpoint, notices: NoticeChannel): void {
    this.#nodes.linkTo(own).notices = notices;
  }

  /** Records a node's failure and fails over from it. */
  failOverFrom(link: Link, reason: string): void {
    link.recordFailure(reason, this.clock.nowMs());
    this.#nodes.failOverFrom(link);
  }

  /** Fails every request and closes every connection. */
  close(): void {
    this.#sessions.end();
    this.#isClosed = true;
    for (const call of this.#allCalls()) {
      const reason = 'the client was closed';
      const isLost = mayHaveTakenEffect(call);
      this.#fail(
        call,
        isLost ? lostError(call, reason) : new KvorumError(ErrorCode.Stopped, reason),
      );
    }
    for (const link of this.#nodes.all) link.close();
    this.#sleep();
  }

  onReady(link: Link): void {
    this.#onEvent({ kind: 'connected', endpoint: link.endpoint.name, nodeId: link.nodeId });
    if (link === this.#nodes.local) this.#nodes.leader = undefined;
    discoverMembers(this.#probing, link);
    this.#zone?.check();
  }

  onDown(link: Link, reason: string): void {
    if (this.#isClosed) return;
    const nowMs = this.clock.nowMs();
    link.recordFailure(reason, nowMs);
    const pauseMs = jitteredBackoffMs(RECONNECT, link.failedCount, this.#random);
    link.notBeforeMs = nowMs + pauseMs;
    this.#nodes.failOverFrom(link);
    this.#onEvent({ kind: 'disconnected', endpoint: link.endpoint.name, reason });
    const mismatch = this.guard?.takeMismatch();
    if (mismatch !== undefined) this.#failAll(this.#allCalls(), mismatch);
  }

  onUnsent(link: Link, call: LinkCall): void {
    if (call.state === CallState.Done) return;
    if (isOnlyFor(call, link)) {
      this.#fail(call, new KvorumError(ErrorCode.Unreachable, link.failure));
      return;
    }
    this.#dispatch(call, this.clock.nowMs());
  }

  onLost(link: Link, call: LinkCall): void {
    if (call.state === CallState.Done) return;
    if (!isRepeatable(call) || isOnlyFor(call, link)) {
      this.#fail(call, lostError(call, link.failure));
      return;
    }
    call.isOutcomeUnknown = true;
    this.#dispatch(call, this.clock.nowMs());
  }

  onReply(link: Link, call: LinkCall, reply: Reply): void {
    if (this.#clusterId === 0n) this.#clusterId = reply.body.clusterId;
    this.#end(call);
    call.resolve(reply, link);
    this.guard?.poll(link);
  }

  onRejected(link: Link, call: LinkCall, error: KvorumError): void {
    const nowMs = this.clock.nowMs();
    if (this.#sessions.isOver(call, error)) {
      this.#renumber(call, nowMs);
      return;
    }
    if (this.#logsInAgain(link, call, error)) return this.#backOff(call, nowMs);
    const isFinal = isOnlyFor(call, link) || this.#nodes.isFinal(error.code);
    if (isFinal || !mayRetry(call, error)) {
      this.#fail(call, rejectedError(call, error));
      return;
    }
    if (error.retry === Retry.Unknown) call.isOutcomeUnknown = true;
    link.recordFailure(error.message, nowMs);
    // Stay with a node that is only busy; fail over from one that cannot serve.
    const isBusy = error.code === ErrorCode.TooManyRequests || error.code === ErrorCode.RateLimited;
    if (!isBusy) this.#nodes.failOverFrom(link);
    this.#onEvent({ kind: 'retry', endpoint: link.endpoint.name, reason: error.message });
    this.#backOff(call, nowMs);
  }

  onLoginRejected(call: LinkCall, error: KvorumError): void {
    const refresh = this.credentials?.refresh;
    if (refresh === undefined || !mayLogInAgain(call, error.code)) return this.#fail(call, error);
    call.loginCount += 1;
    this.#parkUntil(call, Number.POSITIVE_INFINITY);
    refresh().then(
      () => call.state === CallState.Parked && this.#backOff(call, this.clock.nowMs()),
      (failure: KvorumError) => this.#failAll([call], failure),
    );
  }

  onRedirect(link: Link, call: LinkCall | undefined, redirect: Redirect): void {
    const target = this.#nodes.named(redirect);
    if (call === undefined) {
      this.#nodes.leader = target;
      return;
    }
    const nowMs = this.clock.nowMs();
    const { leaderId } = redirect;
    const leader = target.endpoint.name;
    this.#onEvent({ kind: 'redirect', endpoint: link.endpoint.name, leaderId, leader });
    call.redirectCount += 1;
    const isRedirectLoop = target === link || call.redirectCount > REDIRECT_HOPS_MAX;
    const next = isRedirectLoop ? undefined : this.#nodes.afterRedirect(link, target, nowMs);
    if (next === undefined) {
      const reason = `it redirects to node ${leaderId} at ${leader}, which is not serving requests`;
      link.recordFailure(reason, nowMs);
      this.#nodes.failOverFrom(target);
      call.redirectCount = 0;
      this.#backOff(call, nowMs);
      return;
    }
    this.#nodes.leader = next;
    this.#send(call, next);
  }

  /**
   * Logs in again if that may resolve the error, and returns true if the call should be retried. A
   * write that was rejected during apply needs a new sequence number, because the old one would
   * return the cached response.
   */
  #logsInAgain(link: Link, call: LinkCall, { code }: KvorumError): boolean {
    const mayRetryLogin = this.credentials?.mayRetryLogin(link.endpoint) === true;
    if (!mayRetryLogin || !mayLogInAgain(call, code)) return false;
    call.loginCount += 1;
    if (call.loginCount > 1 && !call.isOutcomeUnknown) this.#sessions.renumber(call);
    // A gateway gets its secret for the other nodes from its own node.
    for (const each of this.#nodes.all) if (each.isConnected) each.logIn();
    return true;
  }

  /** Drops everything that belongs to the old history. No link is connected at this point. */
  #leaveHistory(): void {
    const left = this.#history;
    const error = new KvorumError(ErrorCode.ClusterRestored);
    const calls = this.#allCalls();
    const queued = this.#nodes.all.flatMap((link) => link.takeQueued());
    this.#history = new AbortController();
    this.#clusterId = 0n;
    this.#sessions.forget();
    left.abort(error);
    this.#failAll(
      calls.filter((call) => !survivesRestore(call)),
      error,
    );
    for (const call of calls) {
      if (call.state !== CallState.Done && call.session) this.#sessions.renumber(call);
    }
    for (const call of queued) {
      if (call.state === CallState.Queued) this.#parkUntil(call, this.clock.nowMs());
    }
  }

  #allCalls(): LinkCall[] {
    return [...this.#calls.all(), ...this.#internalCalls.all()];
  }

  #failAll(calls: readonly LinkCall[], error: KvorumError): void {
    for (const call of calls) {
      if (call.state !== CallState.Done) this.#fail(call, withOutcome(call, error));
    }
  }

  /** Returns the error to reject a new request with, or undefined to accept it. */
  #admissionError(isInternal: boolean): KvorumError | undefined {
    if (this.#isClosed) return new KvorumError(ErrorCode.Stopped, 'the client is closed');
    if (isInternal || this.#calls.size < CLIENT_CALLS_MAX) return undefined;
    const reason =
      `${CLIENT_CALLS_MAX} requests are in flight, which is this client's limit: ` +
      'wait for some to finish';
    return new KvorumError(ErrorCode.TooManyRequests, reason);
  }

  /** Resends a write in a new session: immediately the first time, then with backoff. */
  #renumber(call: LinkCall, nowMs: number): void {
    this.#sessions.renumber(call);
    if (call.failedCount > 0) {
      this.#backOff(call, nowMs);
      return;
    }
    call.failedCount = 1;
    this.#dispatch(call, nowMs);
  }

  /** Sends a call to its node. Defers it while all nodes are backing off or no session is open. */
  #dispatch(call: LinkCall, nowMs: number): void {
    if (!this.#sessions.assignSequence(call)) {
      this.#scheduleOverdue(call);
      this.#sessions.open();
      return;
    }
    const link = call.only ?? this.#nodes.choose(call.kind === CallKind.Read, nowMs);
    if (link === undefined) this.#parkUntil(call, this.#nodes.soonestMs());
    else if (nowMs < link.notBeforeMs && !isOnlyFor(call, link)) {
      this.#parkUntil(call, link.notBeforeMs);
    } else this.#send(call, link);
  }

  #send(call: LinkCall, link: Link): void {
    this.#scheduleOverdue(call);
    link.send(call);
  }

  /** Schedules the time at which the response is overdue. */
  #scheduleOverdue(call: LinkCall): void {
    call.dueMs = overdueMs(call);
    this.#timer.scheduleAt(call.dueMs);
  }

  /** Parks a call for a backoff that grows with its failures. */
  #backOff(call: LinkCall, nowMs: number): void {
    call.failedCount += 1;
    const pauseMs = jitteredBackoffMs(RETRY, call.failedCount, this.#random);
    this.#parkUntil(call, nowMs + pauseMs);
  }

  #parkUntil(call: LinkCall, wakeMs: number): void {
    call.state = CallState.Parked;
    call.link = undefined;
    call.dueMs = Math.min(wakeMs, call.startedMs + call.timeoutMs);
    this.#timer.scheduleAt(call.dueMs);
  }

  #onTimer(nowMs: number): void {
    let nextMs = Number.POSITIVE_INFINITY;
    for (const call of this.#allCalls()) {
      if (call.state !== CallState.Done && call.dueMs <= nowMs) this.#handleDue(call, nowMs);
      if (call.state !== CallState.Done) nextMs = Math.min(nextMs, call.dueMs);
    }
    if (nextMs < Number.POSITIVE_INFINITY) this.#timer.scheduleAt(nextMs);
  }

  /** Handles a due call: fails it at its deadline, retries it, or probes the node's status. */
  #handleDue(call: LinkCall, nowMs: number): void {
    const deadlineMs = call.startedMs + call.timeoutMs;
    const isWaiting = call.state === CallState.Waiting;
    const inFlight = isWaiting ? (this.#sessions.opening ?? call) : call;
    if (nowMs >= deadlineMs) {
      const error = deadlineError(call, inFlight, this.#nodes.all);
      if (call.state === CallState.Sent) call.link?.abandon(call);
      this.#fail(call, error);
    } else if (call.state === CallState.Parked) {
      this.#dispatch(call, nowMs);
    } else {
      call.isProbed = true;
      call.dueMs = deadlineMs;
      const { link, state, request } = inFlight;
      if (link === undefined || state !== CallState.Sent) return;
      if (request.type !== FrameType.Status) probe(this.#probing, link);
    }
  }

  #fail(call: LinkCall, error: KvorumError): void {
    this.#end(call);
    call.reject(error);
  }

  #end(call: LinkCall): void {
    this.#sessions.settle(call);
    call.state = CallState.Done;
    if (!this.#calls.delete(call)) this.#internalCalls.delete(call);
  }

  readonly #tick = (): void => {
    this.#tickCount += 1;
    const isCheckDue = this.#tickCount % LEADER_CHECK_TICKS === 0;
    let isWatched = false;
    for (const link of this.#nodes.all) {
      link.tick();
      if (this.#calls.size === 0 && this.#clusterId !== 0n) this.guard?.poll(link);
      if (!link.isWatched) continue;
      isWatched = true;
      if (isCheckDue) probe(this.#probing, link);
    }
    if (this.#calls.size === 0 && this.#internalCalls.size === 0 && !isWatched) this.#sleep();
    this.#zone?.check();
  };

  #sleep(): void {
    this.#ticker?.cancel();
    this.#ticker = undefined;
    this.#timer.stop();
  }
}
