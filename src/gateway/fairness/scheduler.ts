/**
 * Decides when each client's request goes to the node (docs/internals/architecture.md).
 *
 *   submit --> queued --> in flight --> done
 *                            ^   |  the node reports a rate limit
 *                            |   v
 *                          throttled
 *
 * A throttled request waits apart from its connection's other requests, which may name keys that
 * have another limit or none. One per connection and limit is tried again at each tick, and two
 * after each success.
 *
 * Limit: beyond `queuedWorkMax`, the connection with the most queued work loses its newest request.
 */

import { Kind, REQUEST_WORK, THROTTLE_MS_MAX } from '../../../include/fairness.ts';
import type { WatchEvent } from '../../../include/kvstore.ts';
import { ErrorCode, KvorumError, type OwnRequest, type Reply } from '../../../include/rpc.ts';
import type { Clock, Timer } from '../../base/clock.ts';
import { FairQueue, Flow } from '../../base/fair-queue.ts';
import type { ProtectedKeys } from '../../rpc/codecs/protected-keys.ts';
import { Account, Lane } from './lane.ts';
import { kindOf, pairWork, replyWork, requestWork } from './work.ts';

/** Milliseconds between checks of the waiting requests. */
const TICK_MS = 25;

/** Ticks in a period of the lanes. */
const PERIOD_TICKS = 10;

/** The work that a connection's first list is expected to be. */
const FIRST_LIST_WORK = 16 * REQUEST_WORK;

/** Sends a request to the node. Returns a function that cancels it without a callback. */
export type Send<Caller> = (
  request: OwnRequest,
  caller: Caller,
  resolve: (reply: Reply) => void,
  reject: (error: KvorumError) => void,
  timeoutMs: number,
) => () => void;

/** What a scheduler keeps for one connection. */
export class Share {
  readonly accounts: (Account<Ticket> | undefined)[] = Object.values(Kind).map(() => undefined);
  /** The throttled requests by their error message, which names the limit. */
  #throttled: Map<string, Flow<Ticket>> | undefined = undefined;

  accountOf(kind: Kind): Account<Ticket> {
    this.accounts[kind] ??= new Account(kind === Kind.List ? FIRST_LIST_WORK : 0);
    return this.accounts[kind];
  }

  /** Returns the flow of the requests that wait for the limit which an error names. */
  throttledBy({ message }: KvorumError): Flow<Ticket> {
    this.#throttled ??= new Map();
    const known = this.#throttled.get(message);
    if (known !== undefined) return known;
    for (const [name, { oldest }] of this.#throttled) {
      if (oldest === undefined) this.#throttled.delete(name);
    }
    const flow = new Flow<Ticket>();
    this.#throttled.set(message, flow);
    return flow;
  }
}

const State = { Queued: 0, InFlight: 1, Throttled: 2, Done: 3 } as const;

/** A request from its submission to its outcome. */
type Ticket = {
  readonly work: number;
  older: Ticket | undefined;
  newer: Ticket | undefined;
  readonly account: Account<Ticket>;
  occupied: number;
  period: number;
  readonly start: () => void;
  readonly lane: Lane<Ticket>;
  readonly share: Share;
  readonly reject: (error: KvorumError) => void;
  readonly timeoutMs: number;
  state: (typeof State)[keyof typeof State];
  /** When it first had to wait; undefined if it never did. */
  sinceMs: number | undefined;
  /** The rate limit that it has met. */
  limitError: KvorumError | undefined;
  cancel: (() => void) | undefined;
};

/** What a Scheduler needs. */
export type SchedulerOptions<Caller> = {
  readonly clock: Pick<Clock, 'nowMs' | 'every'>;
  readonly protectedKeys: ProtectedKeys;
  readonly queuedWorkMax: number;
  readonly send: Send<Caller>;
};

/** The queues of one gateway thread. Requests of a caller without a share never wait. */
export class Scheduler<
  Caller extends { readonly outbox?: { readonly share?: Share } | undefined },
> {
  readonly #options: SchedulerOptions<Caller>;
  readonly #lanes: readonly Lane<Ticket>[];
  readonly #throttled: FairQueue<Ticket> = new FairQueue();
  readonly #queues: readonly FairQueue<Ticket>[];
  /** Runs only while requests wait. */
  #ticker: Timer | undefined = undefined;
  #tickCount = 0;

  constructor(options: SchedulerOptions<Caller>) {
    this.#options = options;
    this.#lanes = Object.values(Kind).map(() => new Lane(options.clock));
    this.#queues = [...this.#lanes.map(({ queue }) => queue), this.#throttled];
  }

  /** The number of requests that wait. */
  get queuedCount(): number {
    return this.#queues.reduce((sum, { count }) => sum + count, 0);
  }

  /** Sends a request now, or when its connection has its turn. */
  readonly submit: Send<Caller> = (request, caller, resolve, reject, timeoutMs) => {
    const { send, protectedKeys, clock } = this.#options;
    const share = caller.outbox?.share;
    const kind = kindOf(request, protectedKeys);
    if (share === undefined || kind === undefined) {
      return send(request, caller, resolve, reject, timeoutMs);
    }
    const lane = this.#lanes[kind]!;
    const onReply = (reply: Reply): void => {
      ticket.state = State.Done;
      lane.finish(ticket, replyWork(request, reply));
      resolve(reply);
      if (ticket.limitError !== undefined) this.#retry(share.throttledBy(ticket.limitError), 2);
      lane.run();
    };
    const start = (): void => {
      const waitedMs = ticket.sinceMs === undefined ? 0 : clock.nowMs() - ticket.sinceMs;
      const onError = (error: KvorumError): void => this.#onError(ticket, error);
      ticket.state = State.InFlight;
      ticket.cancel = send(request, caller, onReply, onError, Math.max(1, timeoutMs - waitedMs));
    };
    const ticket: Ticket = {
      work: requestWork(request),
      older: undefined,
      newer: undefined,
      account: share.accountOf(kind),
      occupied: 0,
      period: 0,
      start,
      lane,
      share,
      reject,
      timeoutMs,
      state: State.Queued,
      sinceMs: undefined,
      limitError: undefined,
      cancel: undefined,
    };
    this.#admit(ticket);
    return () => this.#drop(ticket);
  };

  /** Charges a connection's reads for the events that its watches receive. */
  chargeEvents(share: Share, events: readonly WatchEvent[]): void {
    for (const kind of [Kind.Get, Kind.List]) {
      const { queue } = this.#lanes[kind]!;
      if (queue.count === 0) continue;
      const work = events.reduce((sum, { kv }) => sum + pairWork(kv), 0);
      queue.charge(share.accountOf(kind), work);
    }
  }

  /** Rejects the newest request of the heaviest caller. Returns false if no request waits. */
  shed(): boolean {
    let heaviest: Flow<Ticket> | undefined;
    for (const queue of this.#queues) {
      const flow = queue.heaviest();
      if (flow !== undefined && flow.queuedWork > (heaviest?.queuedWork ?? 0)) heaviest = flow;
    }
    if (heaviest !== undefined) this.#fail(heaviest.newest!, ErrorCode.TooManyRequests);
    return heaviest !== undefined;
  }

  /** Fails the waiting requests. */
  close(): void {
    this.#expire(Number.POSITIVE_INFINITY, ErrorCode.Stopped);
    this.#ticker?.cancel();
  }

  #admit(ticket: Ticket): void {
    if (ticket.lane.tryStart(ticket)) return;
    ticket.state = State.Queued;
    this.#hold(ticket.lane.queue, ticket.account, ticket);
  }

  #hold(queue: FairQueue<Ticket>, flow: Flow<Ticket>, ticket: Ticket): void {
    const { clock, queuedWorkMax } = this.#options;
    ticket.sinceMs ??= clock.nowMs();
    queue.push(flow, ticket);
    this.#ticker ??= clock.every(TICK_MS, () => this.#tick());
    while (this.#queues.reduce((sum, { work }) => sum + work, 0) > queuedWorkMax) this.shed();
  }

  #onError(ticket: Ticket, error: KvorumError): void {
    const { lane, share } = ticket;
    lane.finish(ticket, undefined);
    if (error.code === ErrorCode.RateLimited) ticket.limitError = error;
    if (ticket.limitError === error && !isOverdue(ticket, this.#options.clock.nowMs())) {
      ticket.state = State.Throttled;
      this.#hold(this.#throttled, share.throttledBy(error), ticket);
    } else {
      ticket.state = State.Done;
      ticket.reject(error);
    }
    lane.run();
  }

  #retry(flow: Flow<Ticket>, count: number): void {
    for (let left = count; left > 0 && flow.oldest !== undefined; left -= 1) {
      const ticket = flow.oldest;
      this.#throttled.remove(flow, ticket);
      this.#admit(ticket);
    }
  }

  #drop(ticket: Ticket): void {
    const { state, lane } = ticket;
    ticket.state = State.Done;
    if (state === State.Queued) lane.queue.remove(ticket.account, ticket);
    else if (state === State.Throttled)
      this.#throttled.remove(ticket.share.throttledBy(ticket.limitError!), ticket);
    else if (state === State.InFlight) {
      // The next reply or tick uses the room. A connection that is closing cancels its requests one
      // by one, and each would otherwise start the next.
      ticket.cancel?.();
      lane.finish(ticket, undefined);
    }
  }

  #fail(ticket: Ticket, code: ErrorCode): void {
    this.#drop(ticket);
    ticket.reject(ticket.limitError ?? new KvorumError(code));
  }

  #expire(nowMs: number, code: ErrorCode): void {
    for (const flow of this.#queues.flatMap((queue) => queue.flows())) {
      while (flow.oldest !== undefined && isOverdue(flow.oldest, nowMs)) {
        this.#fail(flow.oldest, code);
      }
    }
  }

  #tick(): void {
    this.#tickCount += 1;
    if (this.#tickCount % PERIOD_TICKS === 0) {
      this.#expire(this.#options.clock.nowMs(), ErrorCode.TimedOut);
      for (const lane of this.#lanes) lane.age();
    }
    for (const lane of this.#lanes) lane.run();
    for (const flow of this.#throttled.flows()) this.#retry(flow, 1);
    if (this.queuedCount > 0) return;
    this.#ticker?.cancel();
    this.#ticker = undefined;
  }
}

function isOverdue({ sinceMs, limitError, timeoutMs }: Ticket, nowMs: number): boolean {
  return nowMs - (sinceMs ?? nowMs) >= (limitError === undefined ? timeoutMs : THROTTLE_MS_MAX);
}
