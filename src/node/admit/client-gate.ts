/**
 * Applies an operator's blocks and rate limits to the requests of one native connection, and
 * accounts for those that pass.
 *
 * A native client's request waits here for its rate limit. A gateway's is rejected at once, because
 * all of its clients share one connection; the gateway delays that client and sends it again.
 */

import { ROOT } from '../../../include/kvstore.ts';
import { ErrorCode, FrameType, type OwnRequest } from '../../../include/rpc.ts';
import { isHealthCheck } from '../../base/health-probe.ts';
import type { Caller } from '../clients/caller.ts';
import type { Limiter } from '../clients/limiter.ts';
import { NO_LIMITERS } from '../clients/rate-limits.ts';
import { firstRange } from '../clients/request-keys.ts';
import type { Member } from '../member/member.ts';
import { type Responder, withFixedPrincipal } from '../respond/responder.ts';
import { authorize } from '../state-machine/authorize.ts';
import type { ClientResponder } from './client-responder.ts';

/** A decoded request of a client. */
export type Arrival = {
  readonly id: number;
  readonly caller: Caller;
  /** Without its session header. */
  readonly request: OwnRequest;
  readonly kind: 'writes' | 'reads';
  readonly sizeBytes: number;
};

/** What may stop a type of request. Administration is not even counted as load. */
function restrictionOf({ type }: OwnRequest): 'block-and-rate' | 'block' | 'none' | undefined {
  switch (type) {
    case FrameType.Put:
    case FrameType.Range:
    case FrameType.Txn:
    case FrameType.DeleteRange:
    case FrameType.LeaseGrant:
    case FrameType.LeaseTimeToLive:
    case FrameType.LeaseList:
    case FrameType.V2Read:
    case FrameType.V2Write:
      return 'block-and-rate';
    case FrameType.LeaseKeepAlive:
    case FrameType.WatchCreate:
    case FrameType.V2Wait:
      return 'block';
    case FrameType.LeaseRevoke:
      return 'none';
    default:
      return undefined;
  }
}

/** Returns whether authentication is enabled and a user has the root role. */
export function hasRootRole({ store: { auth } }: Member, user: string): boolean {
  return auth.status().isEnabled && auth.user(user)?.roles.includes(ROOT) === true;
}

/** The gate of one connection. */
export class ClientGate {
  readonly #member: Member;
  readonly #client: ClientResponder;
  /** The message of the limit that last held this connection back. */
  #reason: string | undefined;

  constructor(member: Member, client: ClientResponder) {
    this.#member = member;
    this.#client = client;
  }

  /** Admits a request if nothing is restricted. Otherwise it must go through `restrict`. */
  admitFreely(arrival: Arrival): boolean {
    const restriction = restrictionOf(arrival.request);
    if (restriction === undefined) return true;
    const { blocks, limits, delayed } = this.#member.clients;
    const isRestricted = blocks.count > 0 || limits.all.length > 0 || delayed.has(this);
    if (isRestricted && restriction !== 'none' && !isHealthCheck(arrival.request)) return false;
    this.#account(arrival, NO_LIMITERS);
    return true;
  }

  /** Serves a request now or later, or rejects it. */
  restrict(responder: Responder, arrival: Arrival, serve: (responder: Responder) => void): void {
    const { clients, options } = this.#member;
    const { id, caller, request, sizeBytes } = arrival;
    // This keeps the response out of the gateways' caches, whose hits would bypass the gate.
    if (request.type === FrameType.V2Read) options.stateVersion.increment();
    const block = clients.blocks.check(caller, options.clock);
    if (block !== undefined && !hasRootRole(this.#member, caller.user)) {
      clients.blockedCount += 1;
      return this.#reject(arrival, ErrorCode.ClientBlocked, block);
    }
    if (restrictionOf(request) === 'block') {
      this.#account(arrival, NO_LIMITERS);
      return serve(responder);
    }
    const limiters = this.#limitersOf(responder, arrival);
    const isBehindOthers = clients.delayed.has(this);
    if (!isBehindOthers && this.#take(arrival, limiters, true)) return serve(responder);
    if (this.#client.isGateway) return this.#reject(arrival, ErrorCode.RateLimited, this.#reason);
    const fixed = withFixedPrincipal(responder);
    let isFirst = isBehindOthers;
    const attempt = (isOverdue: boolean): boolean => {
      const isCounted = isFirst;
      isFirst = false;
      if (fixed.isGone(id)) fixed.reject(id, ErrorCode.Cancelled, undefined);
      else if (this.#take(arrival, this.#limitersOf(fixed, arrival), isCounted)) serve(fixed);
      else if (isOverdue) this.#reject(arrival, ErrorCode.RateLimited, this.#reason);
      else return false;
      return true;
    };
    if (clients.delayed.add(this, sizeBytes, attempt)) return;
    this.#reject(arrival, ErrorCode.RateLimited, this.#reason);
  }

  /** Rejects a watch or v2 wait that exceeds a limit on open watches. Returns whether it did. */
  rejectIfTooManyWatches(id: number, caller: Caller, request: OwnRequest): boolean {
    const { limits } = this.#member.clients;
    const reason = limits.limitsWatches
      ? limits.checkWatch(caller, firstRange(request))
      : undefined;
    if (reason !== undefined)
      this.#reject({ id, caller, request }, ErrorCode.TooManyWatches, reason);
    return reason !== undefined;
  }

  /** A client without permission for a prefix must not use up the rate of those who have it. */
  #limitersOf({ principal }: Responder, { caller, request }: Arrival): readonly Limiter[] {
    const { clients, store, isStoreOpen } = this.#member;
    const limiters = clients.limits.forRequest(caller, request);
    if (limiters.every(({ user }) => user !== undefined)) return limiters;
    if (!isStoreOpen() || authorize(store.auth, principal, request) === 0) return limiters;
    return limiters.filter(({ user }) => user !== undefined);
  }

  #take(arrival: Arrival, limiters: readonly Limiter[], isFirstAttempt: boolean): boolean {
    const { caller, sizeBytes } = arrival;
    const reason = this.#member.clients.limits.take(limiters, caller, sizeBytes, isFirstAttempt);
    if (reason === undefined) this.#account(arrival, limiters);
    else this.#reason = reason;
    return reason === undefined;
  }

  #account({ id, caller, request, kind, sizeBytes }: Arrival, limiters: readonly Limiter[]): void {
    caller.connection.requestCount += 1;
    this.#member.clients.load.record(caller, kind, request, sizeBytes);
    this.#client.account.expectResponse(id, request, limiters);
  }

  #reject(
    { id, caller, request }: Pick<Arrival, 'id' | 'caller' | 'request'>,
    code: ErrorCode,
    reason: string | undefined,
  ): void {
    this.#member.clients.load.record(caller, 'rejected', request, 0);
    this.#client.reject(id, code, reason);
  }
}
