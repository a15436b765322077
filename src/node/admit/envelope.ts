/** Finds the principal of a request that arrives in an As envelope, or rejects the request. */

import { CLUSTER } from '../../../include/kvstore.ts';
import { Role } from '../../../include/node.ts';
import {
  ANONYMOUS,
  ErrorCode,
  FrameType,
  KvorumError,
  type OwnRequest,
  type TokenBearer,
} from '../../../include/rpc.ts';
import { commandFromFrame, decodeWrite, isWriteType } from '../../rpc/codecs/command.ts';
import { type Envelope, openEnvelope } from '../../rpc/codecs/login.ts';
import { decodeRequest } from '../../rpc/codecs/request.ts';
import type { ClientResponder } from './client-responder.ts';
import type { Client } from './direct-handlers.ts';
import { serveFrame } from './dispatch.ts';

/** Serves an As envelope: a request that a gateway makes on behalf of a principal. */
export function serveEnvelope(
  client: Client,
  id: number,
  buffer: Buffer,
  start: number,
  end: number,
): void {
  const { member, responder, authenticator } = client;
  const envelope = openEnvelope(buffer, start, end);
  const { principal: claimed, origin, connectionId, type, start: bodyStart } = envelope;
  const isAllowedType = type !== FrameType.As && type !== FrameType.Login;
  if (!isAllowedType)
    throw new KvorumError(
      ErrorCode.FrameUnknown,
      'kvorum: an As frame cannot contain an As or Login frame',
    );
  const isEnabled = member.store.auth.status().isEnabled;
  if (isEnabled && responder.isGateway && claimed !== CLUSTER && 'token' in claimed) {
    return serveTokenBearer(client, id, envelope, claimed, buffer, end);
  }
  const named = claimed === CLUSTER || 'token' in claimed ? undefined : claimed;
  const user = responder.isGateway ? (named?.user ?? '') : responder.user;
  responder.accounting.setCaller(id, user, connectionId);
  // Until the member knows its users, it must distinguish the server's own requests from clients'.
  const isOwn = claimed === CLUSTER && responder.isGateway && !client.standing.knowsUsers;
  if (!isEnabled && !isOwn) {
    // A request or a watch keeps its user, because authentication may be enabled before it ends.
    const kept = responder.isGateway && named ? authenticator.resolvePrincipal(named) : undefined;
    // A follower keeps the claim, because the leader may have enabled authentication already.
    const isPlain =
      origin === undefined && (claimed === ANONYMOUS || member.raft.role === Role.Leader);
    const as = isPlain && !kept ? responder : responder.onBehalfOf(kept, origin, claimed);
    return serveFrame(client, as, type, id, buffer, bodyStart, end);
  }
  // The gateway must log in first, whatever principal and origin the envelope claims.
  if (!responder.isGateway) {
    const raw = { type, buffer, start: bodyStart, end };
    return rejectUnauthenticated(responder, id, ErrorCode.UserEmpty, raw, undefined);
  }
  const principal = claimed === CLUSTER ? CLUSTER : named && authenticator.resolvePrincipal(named);
  const as = responder.onBehalfOf(principal, origin, claimed);
  serveFrame(client, as, type, id, buffer, bodyStart, end);
}

/** Serves a gateway's request on behalf of a token's owner, once the token is resolved. */
function serveTokenBearer(
  client: Client,
  id: number,
  { origin, connectionId, type, start: bodyStart }: Envelope,
  claimed: TokenBearer,
  buffer: Buffer,
  end: number,
): void {
  const { responder, authenticator } = client;
  let body: Buffer | undefined;
  let isKnown = false;
  authenticator.resolveToken(
    claimed.token,
    (identity) => {
      isKnown = true;
      responder.accounting.setCaller(id, identity.user, connectionId);
      const as = responder.onBehalfOf({ ...identity, isVouchedFor: true }, origin, claimed);
      if (body === undefined) serveFrame(client, as, type, id, buffer, bodyStart, end);
      else serveFrame(client, as, type, id, body, 0, body.length);
    },
    (code) => {
      const kept = body && { type, buffer: body, start: 0, end: body.length };
      const raw = kept ?? { type, buffer, start: bodyStart, end };
      rejectUnauthenticated(responder, id, code, raw, origin);
    },
  );
  // Copy the body, because the frame's buffer is invalid by the time this member has caught up.
  if (!isKnown) body = Buffer.from(buffer.subarray(bodyStart, end));
}

/** A request that has not been decoded. */
type RawRequest = {
  readonly type: number;
  readonly buffer: Buffer;
  readonly start: number;
  readonly end: number;
};

/** Rejects a request that failed authentication. Decodes it only for the audit log. */
export function rejectUnauthenticated(
  responder: ClientResponder,
  id: number,
  code: ErrorCode,
  { type, buffer, start, end }: RawRequest,
  from: string | undefined,
): void {
  const request = responder.audit && decodeForAudit(type, buffer, start, end);
  if (request !== undefined) responder.audit?.begin(id, request, responder.principal, from);
  responder.reject(id, code, undefined);
}

/** Decodes a rejected request for the audit log. Returns undefined if it is malformed. */
function decodeForAudit(
  type: number,
  buffer: Buffer,
  start: number,
  end: number,
): OwnRequest | undefined {
  try {
    if (isWriteType(type)) return decodeWrite(commandFromFrame(type, buffer, start, end));
    const request = decodeRequest(type, buffer, start, end);
    return request.type === FrameType.As ? undefined : request;
  } catch (error) {
    if (error instanceof KvorumError) return undefined;
    throw error;
  }
}
