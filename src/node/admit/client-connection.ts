/**
 * Serves one connection of a native client. A frame passes through these steps:
 *
 *   this file     what the connection may send, frames that are not requests, and its login
 *   envelope.ts   the user on whose behalf a gateway or a member sends a request
 *   dispatch.ts   decoding, blocks and rate limits, and the choice of a handler
 *
 * Bad input can at worst close the sender's own connection. The connection turns a KvorumError
 * thrown here into an error response or a disconnect.
 */

import { NO_NODE } from '../../../include/node.ts';
import { ConnectionRole, ErrorCode, FrameType, KvorumError } from '../../../include/rpc.ts';
import { decodeClientNotice } from '../../rpc/codecs/clients.ts';
import { decodeCancel, decodeFollowing, decodeForward } from '../../rpc/codecs/connection.ts';
import { bypassesClientTls } from '../../rpc/connections/check-tls-role.ts';
import type { Connection } from '../../rpc/connections/connection.ts';
import type { Member } from '../member/member.ts';
import { Authenticator } from './authenticator.ts';
import { ClientGate } from './client-gate.ts';
import { ClientResponder } from './client-responder.ts';
import { ClientStreams } from './client-streams.ts';
import { serveFrame } from './dispatch.ts';
import { rejectUnauthenticated, serveEnvelope } from './envelope.ts';
import type { Forwarder } from './forwarder.ts';
import { checkAtPeerUrl, isFromMember } from './peer-port.ts';

/**
 * Starts serving a client connection. Without a forwarder, the client is always redirected.
 *
 * @param isAtPeerUrl a URL that is only for peers has accepted it (peer-port.ts)
 */
export function serveClient(
  member: Member,
  connection: Connection,
  authenticator = new Authenticator(member),
  forwarder?: Forwarder,
  isAtPeerUrl = false,
): void {
  const { clients, readServer } = member;
  const { room } = member.background.maintenance;
  const parts = { clients, readServer, standing: member.cluster.standing, room };
  const responder = new ClientResponder(member, parts, connection, authenticator.audit, forwarder);
  const streams = new ClientStreams(member, clients, member.applying.watchNotifier, responder);
  const gate = new ClientGate(member, clients, responder);
  const client = {
    ...parts,
    member,
    authenticator,
    responder,
    streams,
    gate,
    dial: forwarder?.dial,
  };
  // Long reads resume when the connection drains, and end when it closes.
  const resumeReads = (): void => {
    if (readServer.longReadCount > 0) member.schedulePump();
  };
  connection.onDrain = () => {
    clients.unread.track(connection);
    streams.drained();
    resumeReads();
  };
  connection.onClose = () => {
    clients.unread.track(connection);
    responder.memory.release();
    responder.accounting.close();
    streams.close();
    resumeReads();
  };
  const isPeerRestricted = isAtPeerUrl && !isFromMember(connection);
  const isUnverified = isUnverifiedJoiner(connection);
  connection.onFrame = (_connection, type, id, buffer, start, end) => {
    if (isPeerRestricted) checkAtPeerUrl(type, buffer, start, end);
    if (isUnverified) checkFromUnverifiedJoiner(type);
    if (type === FrameType.Cancel) {
      decodeCancel(buffer, start, end);
      return responder.cancel(id);
    }
    if (type === FrameType.Forward) {
      responder.wantsForwarding = decodeForward(buffer, start, end);
      return;
    }
    if (type === FrameType.Following && responder.follower !== undefined) {
      responder.follower.term = decodeFollowing(buffer, start, end);
      return;
    }
    if (type === FrameType.ClientNotice) {
      if (responder.accounting.handleNotice(id, decodeClientNotice(buffer, start, end))) return;
      throw new KvorumError(ErrorCode.FrameUnknown, 'only a gateway can send a client notice');
    }
    responder.begin(id);
    responder.memory.arrived();
    if (type !== FrameType.Login && !authenticator.isLoginValid(responder)) {
      const raw = { type, buffer, start, end };
      return rejectUnauthenticated(responder, id, ErrorCode.InvalidAuthToken, raw, undefined);
    }
    if (type === FrameType.As) return serveEnvelope(client, id, buffer, start, end);
    responder.accounting.setCaller(id, responder.user, undefined);
    serveFrame(client, responder, type, id, buffer, start, end);
  };
}

/** Returns whether a joining server has avoided the port's client TLS. */
function isUnverifiedJoiner({ hello, accepted, portTls }: Connection): boolean {
  const isJoiner = hello?.role === ConnectionRole.Member && hello.nodeId === NO_NODE;
  return isJoiner && bypassesClientTls(accepted, portTls);
}

/** Lets such a server do nothing but list the members. */
function checkFromUnverifiedJoiner(type: number): void {
  if (type === FrameType.Login || type === FrameType.MemberList || type === FrameType.Cancel)
    return;
  const reason = 'kvorum: a joining server without a peer certificate can only list the members';
  throw new KvorumError(ErrorCode.PermissionDenied, reason);
}
