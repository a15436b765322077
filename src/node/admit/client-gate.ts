/**
 * Applies an operator's blocks and rate limits to the requests of one native connection, and
 * accounts for those that pass.
 *
 * A native client's request waits here for its rate limit. A gateway's is rejected at once, and the
 * gateway delays that client and sends it again. All of its clients share one connection and one
 * session, whose requests in flight and unacknowledged writes a waiting request would use up.
 */

import { RATE_DELAY_MAX_MS } from '../../../include/clients.ts';
import { ROOT, type SessionHeader } from '../../../include/kvstore.ts';
import { type Command, ErrorCode, FrameType, type OwnRequest } from '../../../include/rpc.ts';
import { checkRequest } from '../../kvstore/writes/check-request.ts';
import { healthProbe, isHealthCheck } from '../../model/health-probe.ts';
import { isOrdered } from '../../rpc/codecs/request-columns.ts';
import { firstRange } from '../../rpc/codecs/request-keys.ts';
import { rowOf } from '../../rpc/codecs/request-table.ts';
import type { Caller } from '../clients/caller.ts';
import type { Clients } from '../clients/clients.ts';
import type { Place } from '../clients/delayed-requests.ts';
import type { Limiter } from '../clients/limiter.ts';
import { type Excess, NO_LIMITERS } from '../clients/rate-limits.ts';
import type { MemberLoop } from '../member/options.ts';
import { type Responder, withFixedPrincipal } from '../respond/responder.ts';
import { authorize } from '../state-machine/authorize.ts';
import type { ClientResponder } from './client-responder.ts';

const WRITE_ORDER =
  "a connection's writes stay in order, so the limit also delays its other writes, protected " +
  'keys included: give limited writers a client of their own';

/** A decoded request of a client. */
export type Arrival = {
  readonly id: number;
  readonly caller: Caller;
  /** Without its session header. */
  readonly request: OwnRequest;
  readonly sessionHeader: SessionHeader | undefined;
  readonly kind: 'writes' | 'reads';
  readonly sizeBytes: number;
};

/** Returns whether authentication is enabled and a user has the root role. */
export function hasRootRole({ store: { auth } }: MemberLoop, user: string): boolean {
  return auth.status().isEnabled && auth.user(user)?.roles.includes(ROOT) === true;
}

/**
 * Returns whether a gateway's read is a later page of a response, which its limits have admitted
 * as one request. An etcd client cannot set these fields.
 */
function continuesStream(request: OwnRequest): boolean {
  if (request.type !== FrameType.Range) return false;
  const { pageBytes, uncounted, revision, hold } = request.body;
  return hold !== undefined || (pageBytes > 0 && uncounted && revision > 0);
}

/** The gate of one connection. */
export class ClientGate {
  readonly #member: MemberLoop;
  readonly #clients: Clients;
  readonly #client: ClientResponder;
  /** The limit that last held this connection back. */
  #excess: Excess | undefined;
  /** The last ordered write that has passed. */
  #passed: SessionHeader | undefined;

  constructor(member: MemberLoop, clients: Clients, client: ClientResponder) {
    this.#member = member;
    this.#clients = clients;
    this.#client = client;
  }

  /** Returns whether a request may pass now. If so, it has been charged to its caller. */
  check(responder: Responder, arrival: Arrival): 'passed' | 'blocked' | 'limited' {
    const { caller, request } = arrival;
    const { blocks, limits, delayed } = this.#clients;
    const isRestricted = blocks.count > 0 || limits.all.length > 0 || delayed.has(this);
    if (!isRestricted || (request.type === FrameType.Range && isHealthCheck(request.body))) {
      this.#account(arrival, NO_LIMITERS);
      return 'passed';
    }
    const { clock, stateVersion } = this.#member.options;
    // This keeps the response out of the gateways' caches, whose hits would bypass the gate.
    if (request.type === FrameType.V2Read) stateVersion.increment();
    if (blocks.check(caller, clock) && !this.#passesBlock(responder, arrival)) return 'blocked';
    const isLimited = rowOf(request.type)?.load === 'limited';
    const limiters = isLimited ? this.#limitersOf(responder, arrival) : NO_LIMITERS;
    if (!isLimited || (this.#client.isGateway && continuesStream(request))) {
      this.#account(arrival, limiters);
      return 'passed';
    }
    if (delayed.has(this) && delayed.isBehindOthers(this.#placeOf(arrival, limiters)))
      return 'limited';
    return this.#take(responder, arrival, limiters, true) ? 'passed' : 'limited';
  }

  /** Rejects a request that `check` has found to be blocked. */
  rejectAsBlocked(arrival: Arrival): void {
    this.#clients.blockedCount += 1;
    const reason = this.#clients.blocks.check(arrival.caller, this.#member.options.clock);
    this.#reject(arrival, ErrorCode.ClientBlocked, reason);
  }

  /** Calls `serve` once the limits admit a request, or rejects it if it cannot wait so long. */
  delay(responder: Responder, arrival: Arrival, serve: (responder: Responder) => void): void {
    if (this.#client.isGateway) return this.#rejectAsLimited(arrival);
    const { delayed } = this.#clients;
    const { id, sizeBytes } = arrival;
    const limiters = this.#limitersOf(responder, arrival);
    const place = this.#placeOf(arrival, limiters);
    const fixed = withFixedPrincipal(responder);
    const { clock } = this.#member.options;
    const lateMs = clock.nowMs() + RATE_DELAY_MAX_MS / 2;
    let isFirst = delayed.isBehindOthers(place);
    const attempt = (isOverdue: boolean): boolean => {
      const isCounted = isFirst;
      isFirst = false;
      if (fixed.isGone(id)) fixed.reject(id, ErrorCode.Cancelled, undefined);
      else if (this.#followsDropped(arrival)) {
        // Its client resends it, unless a second wait would be likely to outlast the call.
        if (limiters.length > 0 && clock.nowMs() >= lateMs) this.#rejectAsLimited(arrival);
        else fixed.reject(id, ErrorCode.OutOfOrder, undefined);
      } else if (this.#take(fixed, arrival, this.#limitersOf(fixed, arrival), isCounted))
        serve(fixed);
      else if (isOverdue) this.#rejectAsLimited(arrival);
      else return false;
      return true;
    };
    if (!delayed.add(place, sizeBytes, attempt)) this.#rejectAsLimited(arrival);
  }

  /** Rejects a new watch or v2 wait beyond a limit on open watches. Returns whether it did. */
  rejectIfTooManyWatches(id: number, caller: Caller, request: OwnRequest): boolean {
    if (request.type === FrameType.WatchCreate && request.body.isResumed === true) return false;
    const { limits } = this.#clients;
    const reason = limits.limitsWatches
      ? limits.checkWatch(caller, firstRange(request))
      : undefined;
    if (reason !== undefined)
      this.#reject({ id, caller, request }, ErrorCode.TooManyWatches, reason);
    return reason !== undefined;
  }

  #placeOf(arrival: Arrival, limiters: readonly Limiter[]): Place {
    const isLarge = limiters.some((limiter) => limiter.isLarge(arrival));
    return { connection: this, limiters, isLarge, isWrite: arrival.kind === 'writes' };
  }

  /** A write whose predecessor has not passed cannot be applied, and must not use up the rate. */
  #followsDropped({ sessionHeader }: Arrival): boolean {
    if (sessionHeader?.after === undefined) return false;
    const passed = this.#passed;
    return passed?.session !== sessionHeader.session || passed.sequence < sessionHeader.after;
  }

  #rejectAsLimited(arrival: Arrival): void {
    const { limitId, reason } = this.#excess ?? {};
    // A gateway delays the request itself, in a queue for each limit.
    if (this.#client.isGateway)
      return this.#reject(arrival, ErrorCode.RateLimited, reason, limitId);
    const isInOrder = arrival.kind === 'writes' && reason !== undefined;
    this.#reject(arrival, ErrorCode.RateLimited, isInOrder ? `${reason}; ${WRITE_ORDER}` : reason);
  }

  /** A blocked client's write passes only if it can take effect, so that it cannot fill the log. */
  #passesBlock(responder: Responder, { caller, request, kind }: Arrival): boolean {
    const isBlocked = rowOf(request.type)?.isBlocked ?? true;
    if (!isBlocked && kind === 'reads') return true;
    if (hasRootRole(this.#member, caller.user)) return true;
    if (isBlocked) return false;
    if (request.type === FrameType.LeaseRevoke) return this.#freesSpace(responder, request);
    return !this.#member.store.auth.status().isEnabled;
  }

  /** Returns whether a request would remove a lease or a key, and return none of the data. */
  #freesSpace({ principal }: Responder, request: OwnRequest): boolean {
    const { store, isStoreOpen } = this.#member;
    if (request.type !== FrameType.LeaseRevoke && request.type !== FrameType.DeleteRange)
      return false;
    if (!isStoreOpen() || authorize(store.auth, principal, request) !== 0) return false;
    if (request.type === FrameType.LeaseRevoke) return store.lease(request.body.id) !== undefined;
    const { key, rangeEnd, prevKv } = request.body;
    if (prevKv || checkRequest(request) !== 0) return false;
    const found = store.range({ ...healthProbe(true), key, rangeEnd, limit: 1 });
    return typeof found !== 'number' && found.kvs.length > 0;
  }

  /**
   * A request without permission counts for its user alone. It must not use up the rate of those
   * who may use a prefix, nor escape its own limit by naming a protected key.
   */
  #limitersOf({ principal }: Responder, { caller, request }: Arrival): readonly Limiter[] {
    const { store, isStoreOpen } = this.#member;
    const { limits } = this.#clients;
    const [limiters, own] = [limits.forRequest(caller, request), limits.forUser(caller)];
    if (limiters.length === own.length && limiters[0] === own[0]) return limiters;
    return !isStoreOpen() || authorize(store.auth, principal, request) === 0 ? limiters : own;
  }

  #take(
    responder: Responder,
    arrival: Arrival,
    limiters: readonly Limiter[],
    isFirstAttempt: boolean,
  ): boolean {
    const { caller, request } = arrival;
    const charged =
      limiters.length > 0 && this.#freesSpace(responder, request) ? NO_LIMITERS : limiters;
    const excess = this.#clients.limits.take(charged, caller, arrival, isFirstAttempt);
    if (excess === undefined) this.#account(arrival, charged);
    else this.#excess = excess;
    return excess === undefined;
  }

  #account(arrival: Arrival, limiters: readonly Limiter[]): void {
    const { id, caller, request, sessionHeader, kind, sizeBytes } = arrival;
    if (sessionHeader !== undefined && isOrdered(request as Command)) this.#passed = sessionHeader;
    if (rowOf(request.type)?.load === 'free') return;
    const isRepeated = request.type === FrameType.Range && request.body.hold?.isRepeated === true;
    if (isRepeated && this.#client.isGateway) return;
    caller.connection.requestCount += 1;
    this.#clients.load.record(caller, kind, request, sizeBytes);
    this.#client.accounting.expectResponse(id, request, limiters);
  }

  #reject(
    { id, caller, request }: Pick<Arrival, 'id' | 'caller' | 'request'>,
    code: ErrorCode,
    reason: string | undefined,
    limitId?: number,
  ): void {
    this.#clients.load.record(caller, 'rejected', request, 0);
    this.#client.reject(id, code, reason, limitId);
  }
}
