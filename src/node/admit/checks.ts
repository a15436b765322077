/**
 * The admission checks, which reject a request before it costs anything. Their order decides which
 * error a client sees. A write's permissions are checked when it is applied, and a read's when it
 * is served, because they may change while it waits.
 */

import { CLUSTER } from '../../../include/kvstore.ts';
import { APPLY_BACKLOG_MAX, Role } from '../../../include/node.ts';
import {
  type Command,
  ErrorCode,
  FrameType,
  type OnceCommand,
  type Request,
  type Requests,
  type RequestType,
} from '../../../include/rpc.ts';
import { checkRequest } from '../../kvstore/writes/check-request.ts';
import { REQUESTS } from '../../rpc/codecs/request-table.ts';
import type { Member } from '../member/member.ts';
import type { ReadRequest } from '../read/read-index-queue.ts';
import type { Responder } from '../respond/responder.ts';
import { authorize } from '../state-machine/authorize.ts';

/** Checks a write that the member's state admits. A follower leaves most checks to the leader. */
export function checkWrite(
  member: Member,
  responder: Responder,
  command: Command | OnceCommand,
): ErrorCode | 0 {
  if (member.raft.role !== Role.Leader) return 0;
  const conflict =
    command.type === FrameType.Downgrade ? member.writes.versions.checkDowngrade(command.body) : 0;
  // Checking the user here keeps invalid users from filling the log.
  const denial = conflict || member.store.auth.checkUser(responder.principal);
  if (denial !== 0 || !isOverloaded(member)) return denial;
  // A full disk causes overload, and its error names the remedy.
  return member.background.fitness.admit(command, 0) || ErrorCode.TooManyRequests;
}

/** The checks of every write and read. */
export function checkCommon(member: Member, responder: Responder, request: Request): ErrorCode | 0 {
  return (
    checkRequest(request, member.options.limits) ||
    (isAnonymous(member, responder) ? ErrorCode.UserEmpty : 0)
  );
}

/** A request that goes straight to its handler, without the log or a ReadIndex round. */
export type DirectRequest = Exclude<Requests[RequestType], Command | ReadRequest>;

/**
 * Returns true if authentication is enabled and the caller is anonymous or an unknown user. Such a
 * caller learns nothing, not even the leader. A user that a gateway vouches for is exempt, because
 * another member may already know that user.
 */
export function isAnonymous({ store: { auth } }: Member, { principal }: Responder): boolean {
  if (!auth.status().isEnabled || principal === CLUSTER) return false;
  return (
    principal === undefined || (!principal.isVouchedFor && auth.user(principal.user) === undefined)
  );
}

/** Checks a direct request against the locally known permissions. */
export function checkDirect(
  member: Member,
  responder: Responder,
  request: DirectRequest,
): ErrorCode | 0 {
  const { auth } = member.store;
  if (!auth.status().isEnabled || REQUESTS[request.type].permission === 'none') return 0;
  if (isAnonymous(member, responder)) return ErrorCode.UserEmpty;
  return authorize(auth, responder.principal, request);
}

/** Returns whether the member is so overloaded that another write would only time out. */
function isOverloaded({ applying, isWriteOverdue }: Member): boolean {
  return isWriteOverdue || applying.applier.backlog >= APPLY_BACKLOG_MAX;
}
