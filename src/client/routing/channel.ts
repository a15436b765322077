/**
 * Decides what follows each event on a link: a call is resolved, retried or failed. The dispatcher
 * holds the calls and sends them.
 *
 * After a failure that had no effect, a request is retried with backoff until its deadline. `Retry`
 * in include/rpc.ts defines which errors are retried. Reads and writes with a sequence number are
 * safe to repeat whatever their outcome.
 *
 * A channel follows no redirect, and one from `openChannel` never leaves its node. The library's
 * Router extends it to a cluster.
 */

import { ErrorCode, KvorumError, type Redirect, type Reply, Retry } from '../../../include/rpc.ts';
import { jitteredBackoffMs, RECONNECT } from '../../base/backoff.ts';
import type { Clock } from '../../base/clock.ts';
import { FlushQueue } from '../../rpc/frames/flush-queue.ts';
import {
  CallState,
  isOnlyFor,
  isPipelined,
  isRepeatable,
  mayRetry,
  requiresLogin,
} from './call.ts';
import { lostError, rejectedError } from './call-errors.ts';
import type { Credentials } from './credentials.ts';
import { type ChannelOptions, Dispatcher } from './dispatcher.ts';
import type { Endpoint } from './endpoint.ts';
import type { Nodes } from './known-nodes.ts';
import { Link, type LinkCall, type LinkOwner } from './link.ts';
import { type Reservation, UNORDERED } from './write-order.ts';

/** Watch IDs range from 1 to this value. */
const WATCH_ID_MAX = 0xffff_ffff;

/** Maximum number of retries after a new login. Permissions may keep changing between them. */
const LOGINS_MAX = 8;

/** Milliseconds for which an ordered write of unknown outcome is retried after NoSpace. */
const NO_SPACE_RETRY_MS = 1_000;

/** Returns a channel that sends every request to one node. It connects on first use. */
export function openChannel(endpoint: Endpoint, options: ChannelOptions): Channel {
  return new Channel(options, (createLink) => {
    const link = createLink(endpoint);
    const itself = (): Link => link;
    return { all: [link], isSole: true, linkTo: itself, choose: itself, failOverFrom: () => {} };
  });
}

/** Sends requests and retries them. */
export class Channel<Known extends Nodes = Nodes> implements LinkOwner {
  readonly options: ChannelOptions;
  readonly clock: Clock;
  readonly flushQueue: FlushQueue;
  readonly credentials: Credentials | undefined;
  readonly canFailOver: boolean = false;
  readonly start: Dispatcher['start'];
  readonly cancel: Dispatcher['cancel'];
  clusterId: bigint;
  /** Aborts with ClusterRestored when the client leaves the history that it is in now. */
  history: AbortSignal = new AbortController().signal;

  protected readonly nodes: Known;
  protected readonly dispatcher: Dispatcher<Known>;
  #watchId = 0;

  constructor(options: ChannelOptions, createNodes: (createLink: (at: Endpoint) => Link) => Known) {
    this.options = options;
    this.clock = options.clock;
    this.clusterId = options.clusterId ?? 0n;
    this.flushQueue = new FlushQueue(options.clock);
    this.credentials = options.credentials;
    this.nodes = createNodes((at) => new Link(at, this, options.requestBytesMax));
    const dispatcher = new Dispatcher(options, this.nodes, () => this.tick());
    this.dispatcher = dispatcher;
    this.start = dispatcher.start.bind(dispatcher);
    this.cancel = dispatcher.cancel.bind(dispatcher);
  }

  /** Returns an ID that is unique among this client's watches and v2 waits. */
  nextWatchId(): number {
    this.#watchId = (this.#watchId % WATCH_ID_MAX) + 1;
    return this.#watchId;
  }

  /** Keeps a place in the order of writes. */
  readonly reserve = (keys: readonly Buffer[]): Reservation =>
    this.options.ordersWrites ? this.dispatcher.order.reserve(keys) : UNORDERED;

  /** Repeats the login on every connection. Requests wait for it. */
  logIn(): void {
    for (const link of this.nodes.all) if (link.isConnected) link.logIn();
  }

  /** Records a node's failure and fails over from it, if there is another. */
  failOverFrom(link: Link, reason: string): void {
    link.recordFailure(reason, this.clock.nowMs());
    this.nodes.failOverFrom(link);
  }

  /** Fails every request and closes every connection. */
  close(): void {
    this.dispatcher.close();
  }

  onReady(link: Link): void {
    this.options.onEvent({ kind: 'connected', endpoint: link.endpoint.name, nodeId: link.nodeId });
  }

  onDown(link: Link, reason: string): void {
    if (this.dispatcher.isClosed) return;
    const pauseMs = jitteredBackoffMs(RECONNECT, link.failedCount, this.options.random);
    link.notBeforeMs = this.clock.nowMs() + pauseMs;
    this.failOverFrom(link, reason);
    this.options.onEvent({ kind: 'disconnected', endpoint: link.endpoint.name, reason });
  }

  onUnsent(link: Link, call: LinkCall): void {
    if (!isOnlyFor(call, link)) return this.dispatcher.dispatch(call);
    this.dispatcher.fail(call, new KvorumError(ErrorCode.Unreachable, link.failure));
  }

  onLost(link: Link, call: LinkCall): void {
    if (!isRepeatable(call) || isOnlyFor(call, link)) {
      return this.dispatcher.fail(call, lostError(call, link.failure));
    }
    call.isOutcomeUnknown = true;
    this.dispatcher.dispatch(call);
  }

  onReply(link: Link, call: LinkCall, reply: Reply): void {
    if (this.clusterId === 0n) this.clusterId = reply.body.clusterId;
    this.dispatcher.end(call, true);
    call.resolve(reply, link);
  }

  onRejected(link: Link, call: LinkCall, error: KvorumError): void {
    const dispatcher = this.dispatcher;
    if (dispatcher.sessionsOf(call).retryInNewSession(call, error)) return;
    // The cause is the failure of an earlier write, which has been recorded by itself.
    if (error.code === ErrorCode.OutOfOrder) return dispatcher.backOff(call);
    // A member of 0.11 that is catching up accepts only the oldest write, which this one becomes.
    if (error.code === ErrorCode.ClusterTooOld && isPipelined(call.request)) {
      return dispatcher.backOff(call);
    }
    if (this.credentials?.mayRetryLogin(link.endpoint) && mayLogInAgain(call, error)) {
      return this.#retryAfterLogin(call);
    }
    // A gateway has no other node. As in etcd, its reads wait for a snapshot however long it takes.
    const awaitsSnapshot = error.code === ErrorCode.SnapshotFailed && this.options.awaitsReads;
    const isCorrupt = error.code === ErrorCode.CorruptCluster || error.code === ErrorCode.DataLoss;
    // A redirect may lead to a peer URL too, and the client then returns to its own endpoint.
    const isPeerUrl = error.code === ErrorCode.LearnerRefused && link === this.nodes.all[0];
    const isFinal = isOnlyFor(call, link) || ((isCorrupt || isPeerUrl) && this.nodes.isSole);
    if (isFinal || !mayRetry(call, error)) {
      return dispatcher.fail(call, rejectedError(call, error), true);
    }
    if (error.retry === Retry.Unknown) call.isOutcomeUnknown = true;
    link.recordFailure(error.message, this.clock.nowMs());
    if (error.code === ErrorCode.NoSpace && call.turn !== undefined) {
      // The deletions that would free space may be waiting behind it.
      const spentMs = this.clock.nowMs() - call.startedMs;
      call.timeoutMs = Math.min(call.timeoutMs, spentMs + NO_SPACE_RETRY_MS);
    }
    if (awaitsSnapshot) call.startedMs = this.clock.nowMs();
    // Stay with a node that is only busy; fail over from one that cannot serve.
    const isBusy = error.code === ErrorCode.TooManyRequests || error.code === ErrorCode.RateLimited;
    if (!isBusy) this.nodes.failOverFrom(link);
    this.options.onEvent({ kind: 'retry', endpoint: link.endpoint.name, reason: error.message });
    dispatcher.backOff(call);
  }

  /** Retries the call once the token is replaced, or else fails it. */
  onLoginRejected(call: LinkCall, error: KvorumError): void {
    const dispatcher = this.dispatcher;
    const refresh = this.credentials?.refresh;
    if (refresh === undefined || !mayLogInAgain(call, error)) return dispatcher.fail(call, error);
    call.loginCount += 1;
    dispatcher.parkUntil(call, Number.POSITIVE_INFINITY);
    refresh().then(
      () => call.state === CallState.Parked && dispatcher.backOff(call),
      (failure: KvorumError) =>
        call.state === CallState.Parked && dispatcher.failAll([call], failure),
    );
  }

  /** A node forwards the requests of its own threads, so a redirect only means "not now". */
  onRedirect(link: Link, call: LinkCall | undefined, _redirect: Redirect): void {
    if (call !== undefined) this.onRejected(link, call, new KvorumError(ErrorCode.NoLeader));
  }

  /** Runs every CONNECTION_TICK_MS while there are calls or watches. */
  protected tick(): void {
    const links = this.nodes.all;
    for (const link of links) link.tick();
    if (!links.some((link) => link.isWatched)) this.dispatcher.sleepIfIdle();
  }

  /** A write keeps its sequence number, because the store checks the login before the session. */
  #retryAfterLogin(call: LinkCall): void {
    call.loginCount += 1;
    this.credentials?.renew?.();
    this.logIn();
    this.dispatcher.backOff(call);
  }
}

function mayLogInAgain({ loginCount }: LinkCall, { code }: KvorumError): boolean {
  return requiresLogin(code) && loginCount < LOGINS_MAX;
}
