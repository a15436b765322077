/**
 * Decides when each client's request goes to the node (docs/internals/architecture.md).
 *
 * A request is a Ticket. Each kind of request has a Window, which limits the work in flight, and a
 * fair queue for the tickets that do not fit. A connection has an Account in each queue.
 *
 *   submit --> queued --> in flight --> done
 *                ^           |  the node reports a rate limit
 *                |           v
 *                '------ throttled
 *
 * A throttled ticket waits in one further queue, apart from its connection's other requests, which
 * may name keys that have another limit or none. One per connection and limit is tried again at
 * each tick, or less often if it is large, and two after each success.
 *
 * Invariants: a ticket waits in one queue, is in flight, or is done. The ticker runs while a ticket
 * waits. Beyond `queuedWorkMax`, the account with the most queued work loses its newest ticket.
 */

import { Kind, REQUEST_WORK, THROTTLE_MS_MAX } from '../../../include/fairness.ts';
import type { WatchEvent } from '../../../include/kvstore.ts';
import { ErrorCode, KvorumError, type OwnRequest, type Reply } from '../../../include/rpc.ts';
import { assert } from '../../base/assert.ts';
import type { Clock, Timer } from '../../base/clock.ts';
import { FairQueue, Flow } from '../../base/fair-queue.ts';
import type { LimitError } from '../../rpc/codecs/connection.ts';
import type { ProtectedKeys } from '../../rpc/codecs/protected-keys.ts';
import { requestWork } from '../../rpc/codecs/request-work.ts';
import { Window } from './window.ts';
import { kindOf, pairWork, replyWork } from './work.ts';

/** Milliseconds between checks of the waiting requests. */
const TICK_MS = 25;

/** Ticks in a generation of the windows. */
const GENERATION_TICKS = 10;

/** The work that a throttled account may send again per tick. Each attempt copies its request. */
const RETRIED_WORK = 64 * 1024;

/** The most ticks between two attempts. A limit saves up a second's worth, so no rate is lost. */
const RETRY_TICKS_MAX = 20;

/** The most work of a request that counts as small. */
const SMALL_WORK = 4 * REQUEST_WORK;

/** The work that a connection's first list is expected to be. */
const FIRST_LIST_WORK = 16 * REQUEST_WORK;

/** The factor by which each small reply lowers what the next is expected to cost. */
const FORGET_FACTOR = 4;

/** Sends a request to the node. Returns a function that cancels it without a callback. */
export type Send<Caller> = (
  request: OwnRequest,
  caller: Caller,
  resolve: (reply: Reply) => void,
  reject: (error: KvorumError) => void,
  timeoutMs: number,
) => () => void;

/** How a write that has a turn for its response is sent (response-turns.ts). */
export type Paced<Caller> = {
  /** Replaces the scheduler's own, for each attempt. */
  readonly send: Send<Caller>;
  /** It holds memory that others wait for, so it does not queue behind its connection's backlog. */
  readonly isReserved: boolean;
};

/** The name of a connection's account for writes that have reserved memory. */
const RESERVED = 'reserved';

/** One connection's tickets in one queue. */
class Account extends Flow<Ticket> {
  readonly queue: FairQueue<Ticket>;
  inFlightCount = 0;
  /** The work that its next reply is expected to show. */
  expectedWork: number;

  constructor(queue: FairQueue<Ticket>, expectedWork: number) {
    super();
    this.queue = queue;
    this.expectedWork = expectedWork;
  }
}

/** A connection's accounts: by kind, RESERVED, and for each rate limit that it has met. */
export type Accounts = Map<Kind | string, Account>;

/** A request from its submission to its outcome. */
type Ticket = {
  readonly work: number;
  older: Ticket | undefined;
  newer: Ticket | undefined;
  occupied: number;
  generation: number;
  readonly window: Window;
  /** The account of its kind, among those of its connection. */
  readonly account: Account;
  readonly accounts: Accounts;
  /** Sends it, and returns the function that cancels it. */
  readonly send: (timeoutMs: number) => () => void;
  cancel: (() => void) | undefined;
  readonly reject: (error: KvorumError) => void;
  readonly timeoutMs: number;
  /** Where it is queued or throttled, if it is. */
  waitsIn: Account | undefined;
  /** When it first had to wait; undefined if it never did. */
  sinceMs: number | undefined;
  /** The rate limit that it has met. */
  limitError: LimitError | undefined;
};

/** What a Scheduler needs. */
export type SchedulerOptions<Caller> = {
  readonly clock: Pick<Clock, 'nowMs' | 'every'>;
  readonly protectedKeys: ProtectedKeys;
  readonly queuedWorkMax: number;
  readonly send: Send<Caller>;
};

/** The queues of one gateway thread. Requests of a caller without accounts never wait. */
export class Scheduler<
  Caller extends { readonly outbox?: { readonly accounts?: Accounts } | undefined },
> {
  readonly #options: SchedulerOptions<Caller>;
  readonly #throttled: FairQueue<Ticket> = new FairQueue();
  /** Both are indexed by kind. The last queue is that of the throttled tickets. */
  readonly #windows: readonly Window[];
  readonly #queues: readonly FairQueue<Ticket>[];
  #ticker: Timer | undefined = undefined;
  #tickCount = 0;
  #isFilling = false;

  constructor(options: SchedulerOptions<Caller>) {
    this.#options = options;
    this.#windows = Object.values(Kind).map(() => new Window(options.clock));
    this.#queues = [...this.#windows.map(() => new FairQueue<Ticket>()), this.#throttled];
  }

  /** The number of requests that wait. */
  get queuedCount(): number {
    return this.#queues.reduce((sum, { count }) => sum + count, 0);
  }

  /** The work of the requests that wait. */
  get queuedWork(): number {
    return this.#queues.reduce((sum, { work }) => sum + work, 0);
  }

  /** Sends a request now, or when its connection has its turn. */
  submit(
    request: OwnRequest,
    caller: Caller,
    resolve: (reply: Reply) => void,
    reject: (error: KvorumError) => void,
    timeoutMs: number,
    paced?: Paced<Caller>,
  ): () => void {
    const { protectedKeys } = this.#options;
    const { send } = paced ?? this.#options;
    const accounts = caller.outbox?.accounts;
    const kind = kindOf(request, protectedKeys);
    if (accounts === undefined || kind === undefined) {
      return send(request, caller, resolve, reject, timeoutMs);
    }
    const onReply = (reply: Reply): void => {
      this.#charge(ticket, replyWork(request, reply));
      this.#finish(ticket);
      resolve(reply);
      if (ticket.limitError) this.#retry(accounts.get(limitNameOf(ticket.limitError)), 2);
      this.#fill(ticket.window, ticket.account.queue);
    };
    const onError = (error: KvorumError): void => this.#onError(ticket, error);
    const ticket: Ticket = {
      work: requestWork(request),
      older: undefined,
      newer: undefined,
      occupied: 0,
      generation: 0,
      window: this.#windows[kind]!,
      account: this.#accountOf(accounts, kind, paced?.isReserved ? RESERVED : kind),
      accounts,
      send: (leftMs) => send(request, caller, onReply, onError, leftMs),
      cancel: undefined,
      reject,
      timeoutMs,
      waitsIn: undefined,
      sinceMs: undefined,
      limitError: undefined,
    };
    this.#admit(ticket);
    return () => this.#drop(ticket);
  }

  /** Charges a connection's reads for the events that its watches receive. */
  chargeEvents(accounts: Accounts, events: readonly WatchEvent[]): void {
    for (const kind of [Kind.Get, Kind.List]) {
      const queue = this.#queues[kind]!;
      if (queue.count === 0) continue;
      const work = events.reduce((sum, { kv }) => sum + pairWork(kv), 0);
      queue.charge(this.#accountOf(accounts, kind), work);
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

  #accountOf(accounts: Accounts, kind: Kind, name: Kind | string = kind): Account {
    const known = accounts.get(name);
    if (known !== undefined) return known;
    const account = new Account(this.#queues[kind]!, kind === Kind.List ? FIRST_LIST_WORK : 0);
    accounts.set(name, account);
    return account;
  }

  /**
   * Starts a ticket while its window has free space, and otherwise queues it. A small request of a
   * connection with nothing else pending may fill a second window, so a quiet client does not wait.
   */
  #admit(ticket: Ticket): void {
    const { account, window, work } = ticket;
    if (account.queue.count > 0 || window.load >= 1) {
      const isQuiet = account.inFlightCount === 0 && account.oldest === undefined;
      const isSmall = work + account.expectedWork <= SMALL_WORK;
      if (!isQuiet || !isSmall || window.load >= 2) return this.#wait(ticket, account);
      account.queue.charge(account, work);
    }
    this.#start(ticket);
  }

  #wait(ticket: Ticket, account: Account): void {
    const { clock, queuedWorkMax } = this.#options;
    assert(ticket.waitsIn === undefined && ticket.occupied === 0, 'a ticket is in one place');
    ticket.waitsIn = account;
    ticket.sinceMs ??= clock.nowMs();
    account.queue.push(account, ticket);
    this.#ticker ??= clock.every(TICK_MS, () => this.#tick());
    while (this.queuedWork > queuedWorkMax) {
      assert(this.shed(), 'queued work belongs to a ticket that can be rejected');
    }
  }

  /** Starts queued tickets while their window has free space. */
  #fill(window: Window, queue: FairQueue<Ticket>): void {
    assert(queue.count === 0 || this.#ticker !== undefined, 'the ticker runs while tickets wait');
    if (this.#isFilling) return; // a request can fail as it starts
    this.#isFilling = true;
    while (queue.count > 0 && window.load < 1) {
      const ticket = queue.shift()!;
      assert(ticket.waitsIn === ticket.account, 'a queued ticket waits in the account of its kind');
      ticket.waitsIn = undefined;
      this.#start(ticket);
    }
    this.#isFilling = false;
  }

  #start(ticket: Ticket): void {
    const { account, sinceMs } = ticket;
    account.inFlightCount += 1;
    ticket.window.enter(ticket, ticket.work + account.expectedWork);
    const waitedMs = sinceMs === undefined ? 0 : this.#options.clock.nowMs() - sinceMs;
    ticket.cancel = ticket.send(Math.max(1, ticket.timeoutMs - waitedMs));
  }

  /** Accounts for the work that a reply shows. */
  #charge(ticket: Ticket, work: number): void {
    const { account } = ticket;
    account.expectedWork = Math.max(work, Math.floor(account.expectedWork / FORGET_FACTOR));
    account.queue.charge(account, work);
    ticket.window.replied(ticket, account.queue.count > 0);
  }

  #finish(ticket: Ticket): void {
    assert(ticket.account.inFlightCount > 0, 'an account counts its tickets in flight');
    ticket.account.inFlightCount -= 1;
    ticket.window.leave(ticket);
  }

  #onError(ticket: Ticket, error: KvorumError): void {
    this.#finish(ticket);
    const isLimited = error.code === ErrorCode.RateLimited;
    if (isLimited) ticket.limitError = error;
    if (isLimited && !isOverdue(ticket, this.#options.clock.nowMs())) this.#throttle(ticket, error);
    else ticket.reject(error);
    this.#fill(ticket.window, ticket.account.queue);
  }

  /** Makes a ticket wait for the rate limit that an error names. */
  #throttle(ticket: Ticket, error: LimitError): void {
    const { accounts } = ticket;
    const limitName = limitNameOf(error);
    if (!accounts.has(limitName)) {
      for (const [name, { queue, oldest }] of accounts) {
        if (queue === this.#throttled && oldest === undefined) accounts.delete(name);
      }
      accounts.set(limitName, new Account(this.#throttled, 0));
    }
    this.#wait(ticket, accounts.get(limitName)!);
  }

  /** Tries the oldest throttled tickets of an account again. */
  #retry(account: Flow<Ticket> | undefined, count: number): void {
    for (let left = count; left > 0 && account?.oldest !== undefined; left -= 1) {
      const ticket = account.oldest;
      this.#drop(ticket);
      this.#admit(ticket);
    }
  }

  /** Takes a ticket out of its queue, or cancels it at the node. Does nothing if it is done. */
  #drop(ticket: Ticket): void {
    ticket.waitsIn?.queue.remove(ticket.waitsIn, ticket);
    ticket.waitsIn = undefined;
    if (ticket.occupied === 0) return;
    // The next reply or tick fills the window. A connection that is closing cancels its requests
    // one by one, and each would otherwise start the next.
    ticket.cancel?.();
    this.#finish(ticket);
  }

  #fail(ticket: Ticket, code: ErrorCode): void {
    assert(ticket.waitsIn !== undefined, 'only a waiting ticket is shed or expires');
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
    if (this.#tickCount % GENERATION_TICKS === 0) {
      this.#expire(this.#options.clock.nowMs(), ErrorCode.TimedOut);
      for (const window of this.#windows) window.age();
    }
    for (const [kind, window] of this.#windows.entries()) this.#fill(window, this.#queues[kind]!);
    for (const account of this.#throttled.flows()) {
      const ticks = Math.ceil((account.oldest?.work ?? 1) / RETRIED_WORK);
      if (this.#tickCount % Math.min(ticks, RETRY_TICKS_MAX) === 0) this.#retry(account, 1);
    }
    if (this.queuedCount > 0) return;
    this.#ticker?.cancel();
    this.#ticker = undefined;
  }
}

/** Returns the name of a rate limit's account. */
function limitNameOf({ limitId }: LimitError): string {
  return `limit ${limitId}`;
}

function isOverdue({ sinceMs, limitError, timeoutMs }: Ticket, nowMs: number): boolean {
  return nowMs - (sinceMs ?? nowMs) >= (limitError === undefined ? timeoutMs : THROTTLE_MS_MAX);
}
