/**
 * Decides what follows each event on a link: a call is resolved, retried or failed, and the client
 * stays with the node or fails over. The dispatcher holds the calls and sends them.
 *
 * Writes go to the leader once a redirect has identified it, and reads are pinned to one endpoint.
 * Both move to the next endpoint when theirs is down. After a failure that had no effect, a request
 * is retried with backoff until its deadline. `Retry` in include/rpc.ts defines which errors are
 * retried. Reads and writes with a sequence number are safe to repeat whatever their outcome.
 */

import { ErrorCode, KvorumError, type Redirect, type Reply, Retry } from '../../../include/rpc.ts';
import { jitteredBackoffMs, RECONNECT } from '../../base/backoff.ts';
import type { Clock } from '../../base/clock.ts';
import { FlushQueue } from '../../rpc/frames/flush-queue.ts';
import type { PagePool } from '../../rpc/frames/page-pool.ts';
import { isOnlyFor, isRepeatable, mayRetry } from './call.ts';
import { lostError, rejectedError } from './call-errors.ts';
import type { Credentials } from './credentials.ts';
import { Dispatcher } from './dispatcher.ts';
import type { Endpoint } from './endpoint.ts';
import { HistoryGuard } from './history-guard.ts';
import { KnownNodes } from './known-nodes.ts';
import { Link, type LinkCall, type LinkOwner, type NoticeChannel } from './link.ts';
import { retryAfterLogin, retryWithNewToken } from './logins.ts';
import { discoverMembers, probe } from './probe.ts';
import { followRedirect } from './redirects.ts';
import { leaveHistory } from './restores.ts';
import type { RouterOptions } from './router-options.ts';
import { ZonePreference } from './zone-preference.ts';

/** Ticks between checks that a node with watches knows a leader (3 s). */
const LEADER_CHECK_TICKS = 6;

/** Watch IDs range from 1 to this value. */
const WATCH_ID_MAX = 0xffff_ffff;

/** Sends requests to the nodes of a cluster. */
export class Router implements LinkOwner {
  readonly options: RouterOptions;
  readonly clock: Clock;
  readonly flushQueue: FlushQueue;
  readonly credentials: Credentials | undefined;
  readonly guard: HistoryGuard | undefined;
  readonly start: Dispatcher['start'];
  readonly cancel: Dispatcher['cancel'];
  clusterId: bigint;

  readonly #nodes: KnownNodes;
  readonly #dispatcher: Dispatcher;
  readonly #zone: ZonePreference | undefined;
  #history = new AbortController();
  #tickCount = 0;
  #watchId = 0;

  constructor(options: RouterOptions) {
    this.options = options;
    this.clock = options.clock;
    this.clusterId = options.clusterId ?? 0n;
    this.flushQueue = new FlushQueue(options.clock);
    this.credentials = options.credentials;
    this.#nodes = new KnownNodes(options, (at) => new Link(at, this, options.requestBytesMax));
    const dispatcher = new Dispatcher(options, this.#nodes, () => this.#tick());
    this.#dispatcher = dispatcher;
    this.start = dispatcher.start.bind(dispatcher);
    this.cancel = dispatcher.cancel.bind(dispatcher);
    if (options.zone) this.#zone = new ZonePreference(options.zone, dispatcher);
    if (options.followsRestores) this.guard = new HistoryGuard(dispatcher, () => this.#onRestore());
  }

  /** Aborts with ClusterRestored when the client leaves the history that it is in now. */
  get history(): AbortSignal {
    return this.#history.signal;
  }

  /** True if the client has a connection to any node. */
  get isConnected(): boolean {
    return this.#nodes.all.some((link) => link.isConnected);
  }

  /** Returns an ID that is unique among this client's watches and v2 waits. */
  nextWatchId(): number {
    this.#watchId = (this.#watchId % WATCH_ID_MAX) + 1;
    return this.#watchId;
  }

  /** Attaches a gateway's notices to the link to its own node. */
  attachNotices(own: Endpoint, notices: NoticeChannel): void {
    this.#nodes.linkTo(own).notices = notices;
  }

  /** Receives a node's large replies in the buffers of a pool. */
  attachPages(own: Endpoint, pages: PagePool): void {
    this.#nodes.linkTo(own).pages = pages;
  }

  /** Records a node's failure and fails over from it. */
  failOverFrom(link: Link, reason: string): void {
    link.recordFailure(reason, this.clock.nowMs());
    this.#nodes.failOverFrom(link);
  }

  /** Fails every request and closes every connection. */
  close(): void {
    this.#dispatcher.close();
  }

  onReady(link: Link): void {
    this.options.onEvent({ kind: 'connected', endpoint: link.endpoint.name, nodeId: link.nodeId });
    if (link === this.#nodes.local) this.#nodes.leader = undefined;
    discoverMembers(this.#dispatcher, link);
    this.#zone?.check();
  }

  onDown(link: Link, reason: string): void {
    if (this.#dispatcher.isClosed) return;
    const pauseMs = jitteredBackoffMs(RECONNECT, link.failedCount, this.options.random);
    link.notBeforeMs = this.clock.nowMs() + pauseMs;
    this.failOverFrom(link, reason);
    this.options.onEvent({ kind: 'disconnected', endpoint: link.endpoint.name, reason });
    const mismatch = this.guard?.takeMismatch();
    if (mismatch !== undefined) this.#dispatcher.failAll(this.#dispatcher.allCalls(), mismatch);
  }

  onUnsent(link: Link, call: LinkCall): void {
    if (!isOnlyFor(call, link)) return this.#dispatcher.dispatch(call);
    this.#dispatcher.fail(call, new KvorumError(ErrorCode.Unreachable, link.failure));
  }

  onLost(link: Link, call: LinkCall): void {
    if (!isRepeatable(call) || isOnlyFor(call, link)) {
      return this.#dispatcher.fail(call, lostError(call, link.failure));
    }
    call.isOutcomeUnknown = true;
    this.#dispatcher.dispatch(call);
  }

  onReply(link: Link, call: LinkCall, reply: Reply): void {
    if (this.clusterId === 0n) this.clusterId = reply.body.clusterId;
    this.#dispatcher.end(call, true);
    call.resolve(reply, link);
    this.guard?.poll(link);
  }

  onRejected(link: Link, call: LinkCall, error: KvorumError): void {
    const dispatcher = this.#dispatcher;
    if (dispatcher.sessions.retryInNewSession(call, error)) return;
    if (retryAfterLogin(dispatcher, link, call, error)) return;
    // A gateway has no other node. As in etcd, its reads wait for a snapshot however long it takes.
    const awaitsSnapshot = error.code === ErrorCode.SnapshotFailed && this.options.awaitsReads;
    const isFinal = isOnlyFor(call, link) || this.#nodes.isFinal(error.code);
    if (isFinal || !mayRetry(call, error)) {
      return dispatcher.fail(call, rejectedError(call, error), true);
    }
    if (error.retry === Retry.Unknown) call.isOutcomeUnknown = true;
    link.recordFailure(error.message, this.clock.nowMs());
    if (awaitsSnapshot) call.startedMs = this.clock.nowMs();
    // Stay with a node that is only busy; fail over from one that cannot serve.
    const isBusy = error.code === ErrorCode.TooManyRequests || error.code === ErrorCode.RateLimited;
    if (!isBusy) this.#nodes.failOverFrom(link);
    this.options.onEvent({ kind: 'retry', endpoint: link.endpoint.name, reason: error.message });
    dispatcher.backOff(call);
  }

  onLoginRejected(call: LinkCall, error: KvorumError): void {
    retryWithNewToken(this.#dispatcher, call, error);
  }

  onRedirect(link: Link, call: LinkCall | undefined, redirect: Redirect): void {
    const target = this.#nodes.named(redirect);
    if (call === undefined) {
      this.#nodes.leader = target;
      return;
    }
    const { leaderId } = redirect;
    const leader = target.endpoint.name;
    this.options.onEvent({ kind: 'redirect', endpoint: link.endpoint.name, leaderId, leader });
    followRedirect(this.#dispatcher, call, link, target, leaderId);
  }

  #onRestore(): void {
    const left = this.#history;
    this.#history = new AbortController();
    this.clusterId = 0n;
    leaveHistory(this.#dispatcher, left);
  }

  #tick(): void {
    const dispatcher = this.#dispatcher;
    this.#tickCount += 1;
    const isCheckDue = this.#tickCount % LEADER_CHECK_TICKS === 0;
    let isWatched = false;
    for (const link of this.#nodes.all) {
      link.tick();
      if (!dispatcher.hasUserCalls && this.clusterId !== 0n) this.guard?.poll(link);
      if (!link.isWatched) continue;
      isWatched = true;
      if (isCheckDue) probe(dispatcher, link);
    }
    if (!isWatched) dispatcher.sleepIfIdle();
    this.#zone?.check();
  }
}
