/**
 * The responder for a native client: it writes responses as frames to the request's connection.
 *
 * Invariant: a request id stays marked as cancelled from its CANCEL until its response is sent or
 * the id is reused. A CANCEL that crosses the response therefore has no effect.
 */

import { type Identity, type Principal, STALLED_ALARM_VERSION } from '../../../include/kvstore.ts';
import {
  CLIENT_INFLIGHT_MAX,
  CLIENT_QUEUED_BYTES_PAUSE,
  ErrorCode,
  FrameType,
  KvorumError,
  type Redirect,
  type Reply,
} from '../../../include/rpc.ts';
import { writeError, writeRedirect } from '../../rpc/codecs/connection.ts';
import { writeReply } from '../../rpc/codecs/reply.ts';
import type { Connection } from '../../rpc/connections/connection.ts';
import { isLargeReply, LargeReply } from '../../rpc/connections/large-reply.ts';
import { type AuditTrail, ConnectionAudit } from '../audit/connection-audit.ts';
import type { Member } from '../member/member.ts';
import type { Responder } from '../respond/responder.ts';
import type { Joiner } from './joiner.ts';

/** The responder and login state of one client connection. */
export class ClientResponder implements Responder {
  readonly #member: Member;
  readonly connection: Connection;
  readonly #cancelled: Set<number> = new Set();
  /** The user that has logged in. */
  identity: Identity | undefined;
  /** Returns whether the login is still valid. A token login ends when its token does. */
  isLoginValid: () => boolean = () => true;
  /**
   * The client tried to log in while this member had authentication disabled, perhaps only because
   * it was lagging. The client must log in again, instead of becoming its certificate's user.
   */
  mustLogInAgain = false;
  /** The client is a gateway and may act on behalf of users. */
  isGateway = false;
  /** Set after a login as a joining server. */
  joiner: Joiner | undefined;
  /** The connection's requests for the audit log. Undefined if there is no audit log. */
  readonly audit: ConnectionAudit | undefined;

  constructor(member: Member, connection: Connection, trail: AuditTrail | undefined) {
    this.#member = member;
    this.connection = connection;
    this.audit = trail && new ConnectionAudit(trail, connection.remote);
  }

  /** The principal: the logged-in user, else the client certificate's CN, else undefined. */
  get principal(): Principal {
    if (this.identity !== undefined) return this.identity;
    if (this.mustLogInAgain) return undefined;
    const { accepted } = this.connection;
    // A peer certificate names no user. The members' gateways log in instead.
    const user = accepted?.isPeer === true ? '' : (accepted?.certificate?.commonName ?? '');
    const { isEnabled, revision } = this.#member.store.auth.status();
    if (user === '' || !isEnabled) return undefined;
    return { user, authRevision: revision, isVouchedFor: false };
  }

  /** The client's address without the port. */
  get origin(): string {
    const { remote } = this.connection;
    return remote.slice(0, Math.max(0, remote.lastIndexOf(':')));
  }

  /** Returns the responder for a request that a gateway makes on behalf of a principal. */
  onBehalfOf(principal: Principal, from: string | undefined): Responder {
    return {
      principal,
      from,
      isGone: (id) => this.isGone(id),
      isFull: () => this.isFull(),
      respond: (id, reply) => this.respond(id, reply),
      reject: (id, code, detail) => this.reject(id, code, detail),
      redirect: (id, to) => this.redirect(id, to),
    };
  }

  /** Clears the cancellation mark of a request id. */
  begin(id: number): void {
    if (this.#cancelled.size > 0) this.#cancelled.delete(id);
  }

  /** Marks a request as cancelled. */
  cancel(id: number): void {
    if (this.#cancelled.size >= CLIENT_INFLIGHT_MAX) this.#cancelled.clear();
    this.#cancelled.add(id);
    this.#member.schedulePump();
  }

  isGone(id: number): boolean {
    return this.connection.isClosed || this.#cancelled.has(id);
  }

  isFull(): boolean {
    return this.connection.queuedBytes >= CLIENT_QUEUED_BYTES_PAUSE;
  }

  /** Sends a response. Safe to call after the connection has closed. */
  respond(id: number, reply: Reply): void {
    this.audit?.responded(id, reply);
    if (reply.type === FrameType.Range && isLargeReply(reply.body)) {
      const isGone = (): boolean => this.isGone(id);
      const large = new LargeReply(this.connection, id, reply.body, isGone);
      return this.#member.readServer.addSteps(this, id, () => large.step());
    }
    this.begin(id);
    const { writer } = this.connection;
    try {
      writeReply(writer, id, decodableBy(this.connection, reply));
    } catch (error) {
      if (!(error instanceof KvorumError)) throw error;
      writeError(writer, id, error.code, error.message);
    }
  }

  reject(id: number, code: ErrorCode, detail: string | undefined): void {
    this.audit?.rejected(id, code);
    this.begin(id);
    if (code === ErrorCode.TooManyRequests) this.#member.metrics.rejectedRequests += 1;
    const text = detail ?? new KvorumError(code).message;
    writeError(this.connection.writer, id, code, text);
  }

  redirect(id: number, to: Redirect): void {
    this.audit?.redirected(id);
    this.begin(id);
    writeRedirect(this.connection.writer, id, to);
  }
}

/** Leaves out the alarms that a client of an older release would reject as malformed. */
function decodableBy({ hello }: Connection, reply: Reply): Reply {
  if (reply.type !== FrameType.Status && reply.type !== FrameType.AlarmList) return reply;
  if ((hello?.version ?? 0) >= STALLED_ALARM_VERSION) return reply;
  return { ...reply, body: { ...reply.body, stalled: [] } } as Reply;
}
