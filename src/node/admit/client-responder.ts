/**
 * The responder for a native client: it writes responses as frames to the request's connection.
 *
 * Invariant: a request id stays marked as cancelled from its CANCEL until its response is sent or
 * the id is reused. A CANCEL that crosses the response therefore has no effect.
 */

import { CERTIFICATE_REVISION, type Identity, type Principal } from '../../../include/kvstore.ts';
import { NO_NODE, Role } from '../../../include/node.ts';
import {
  ANONYMOUS,
  CLIENT_INFLIGHT_MAX,
  CLIENT_QUEUED_BYTES_PAUSE,
  ConnectionRole,
  ErrorCode,
  type ForwardedPrincipal,
  FrameType,
  KvorumError,
  type Redirect,
  type Reply,
  type RequestType,
  supports,
} from '../../../include/rpc.ts';
import { isWriteType } from '../../rpc/codecs/command.ts';
import { writeError, writeRedirect } from '../../rpc/codecs/connection.ts';
import { beginReply } from '../../rpc/codecs/reply.ts';
import type { Connection } from '../../rpc/connections/connection.ts';
import { isLargeReply, LargeReply } from '../../rpc/connections/large-reply.ts';
import type { FrameWriter } from '../../rpc/frames/writer.ts';
import { type AuditTrail, ConnectionAudit } from '../audit/connection-audit.ts';
import type { Clients } from '../clients/clients.ts';
import type { StoreRoom } from '../maintenance/store-room.ts';
import type { MemberLoop } from '../member/options.ts';
import type { ReadServer } from '../read/read-server.ts';
import { type Responder, withFixedPrincipal } from '../respond/responder.ts';
import { describeRejection } from '../standing/conflicts.ts';
import type { Standing } from '../standing/standing.ts';
import { ClientAccounting } from './client-accounting.ts';
import { ClientMemory } from './client-memory.ts';
import { FollowerConnection } from './follower-connection.ts';
import type { Forwarder } from './forwarder.ts';
import type { Joiner } from './joiner.ts';
import type { Forwarded } from './leader-connection.ts';

const NO_ROOM_DETAIL =
  'kvorum: this write took effect, but its response was dropped because too many are unread';

/** The parts of a member that a response may involve. */
type Parts = {
  readonly clients: Clients;
  readonly readServer: ReadServer;
  readonly standing: Standing;
  readonly room: Pick<StoreRoom, 'reject'>;
};

/** The responder and login state of one client connection. */
export class ClientResponder implements Responder {
  readonly #member: MemberLoop;
  readonly #parts: Parts;
  readonly connection: Connection;
  readonly accounting: ClientAccounting;
  readonly memory: ClientMemory;
  readonly hasRoom: (sizeBytes: number) => boolean;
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
  /** The client has sent FORWARD. An in-process connection is forwarded without it. */
  wantsForwarding = false;
  /** False for an older client, which lists the alarms to wait for all writes before a snapshot. */
  readonly listsAlarmsEarly: boolean;
  readonly #knowsLimitIds: boolean;
  readonly #forwarder: Forwarder | undefined;
  /** Passes on the leader's responses. They bypass the audit log, because the leader logs them. */
  readonly #relay: Forwarded['responder'] = {
    isGone: (id) => this.isGone(id),
    respond: (id, reply) => this.#writeReply(id, reply, isWriteType(reply.type)),
    reject: (id, code, detail) => this.#writeError(id, code, detail),
  };
  /** The member at the other end; undefined for a client. */
  readonly follower: FollowerConnection | undefined;
  readonly onProposed: Responder['onProposed'];

  constructor(
    member: MemberLoop,
    parts: Parts,
    connection: Connection,
    trail: AuditTrail | undefined,
    forwarder?: Forwarder,
  ) {
    const { hello } = connection;
    this.#member = member;
    this.#parts = parts;
    this.#forwarder = forwarder;
    this.listsAlarmsEarly = supports(hello?.version ?? 0, 'early-alarm-list');
    this.#knowsLimitIds = supports(hello?.version ?? 0, 'limit-ids');
    const isMember = hello?.role === ConnectionRole.Member && hello.nodeId !== NO_NODE;
    this.follower = isMember ? new FollowerConnection(member, connection, hello) : undefined;
    this.onProposed = this.follower?.onProposed;
    this.connection = connection;
    this.accounting = new ClientAccounting(parts.clients, connection);
    this.memory = new ClientMemory(parts.clients, member.options.clock, connection);
    this.hasRoom = this.memory.hasRoom;
    if (isMember) this.memory.release();
    this.audit = trail && new ConnectionAudit(trail, connection.remote);
  }

  /**
   * The principal: the logged-in user, else the client certificate's CN, else undefined. The CN
   * counts while authentication is disabled too, because a request or a watch can outlast that.
   */
  get principal(): Principal {
    if (this.identity !== undefined) return this.identity;
    if (this.mustLogInAgain) return undefined;
    const user = this.#certificateUser;
    if (user === '') return undefined;
    return { user, authRevision: CERTIFICATE_REVISION, isVouchedFor: false };
  }

  /** The user for accounting. */
  get user(): string {
    return this.identity?.user ?? this.#certificateUser;
  }

  get #certificateUser(): string {
    const { accepted, local } = this.connection;
    // A peer certificate names no user. The members' gateways log in instead.
    const certificate = accepted?.isPeer === true ? undefined : accepted?.certificate;
    return local?.user ?? certificate?.commonName ?? '';
  }

  /** The client's address without the port. */
  get origin(): string {
    const { remote } = this.connection;
    return remote.slice(0, Math.max(0, remote.lastIndexOf(':')));
  }

  /** Returns the responder for a request that a gateway makes on behalf of a principal. */
  onBehalfOf(
    principal: Principal,
    from: string | undefined,
    claimed?: ForwardedPrincipal,
  ): Responder {
    // The leader forwards nothing, and uses an unverified claim only to name a slow request's user.
    const keepsClaim =
      this.isGateway || (this.follower !== undefined && this.#member.raft.role === Role.Leader);
    const caller = { principal, claimed: keepsClaim ? claimed : undefined, from };
    return withFixedPrincipal(this, caller);
  }

  /** Returns the forwarder, unless this client is to be redirected to the leader. */
  forwarderToLeader(): Forwarder | undefined {
    const isWanted = this.wantsForwarding || this.connection.local !== undefined;
    return isWanted ? this.#forwarder : undefined;
  }

  /**
   * Sends a request to the leader in the name of its principal, and passes on the response.
   *
   * @param data the request's type and body; retained until it is answered
   */
  forward(responder: Responder, id: number, replyType: RequestType, data: Buffer): void {
    const { raft, store } = this.#member;
    this.audit?.redirected(id);
    // A member without data knows no users, so it cannot name the principal.
    if (store.applied().index === 0) return this.#writeError(id, ErrorCode.NoLeader, undefined);
    const principal = responder.claimed ?? responder.principal ?? ANONYMOUS;
    const origin = responder.from ?? this.accounting.callerOf(id)?.connection.address ?? '';
    const envelope = origin === '' ? { principal } : { principal, origin };
    const forwarded = { responder: this.#relay, id, envelope, replyType, data };
    this.#forwarder!.forward(raft.leader, forwarded);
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
    return this.connection.queuedBytes >= CLIENT_QUEUED_BYTES_PAUSE || this.memory.hasBacklog();
  }

  readonly sideWriter = (): FrameWriter => this.connection.sideWriter();

  /** Sends a response. Safe to call after the connection has closed. */
  respond(id: number, reply: Reply, isWrite = false): void {
    this.audit?.responded(id, reply);
    this.follower?.sendCommit();
    const dropsIds = reply.type === FrameType.QuotaList && !this.#knowsLimitIds;
    this.#writeReply(
      id,
      dropsIds ? { ...reply, body: { ...reply.body, ids: [] } } : reply,
      isWrite,
    );
  }

  #writeReply(id: number, reply: Reply, isWrite: boolean): void {
    const bytesMax = this.memory.responseBytesMax(id, reply);
    if (isLargeReply(reply)) {
      return bytesMax === Infinity ? this.#writeLarge(id, reply) : this.#drop(id, isWrite);
    }
    this.begin(id);
    const { writer } = this.connection;
    const beforeBytes = writer.pendingBytes;
    try {
      beginReply(writer, id, reply);
      if (writer.pendingBytes - beforeBytes > bytesMax) {
        writer.abandon();
        return this.#drop(id, isWrite);
      }
      writer.end();
    } catch (error) {
      if (!(error instanceof KvorumError)) throw error;
      writeError(writer, id, error.code, error.message);
    }
    this.accounting.chargeResponse(id, writer.pendingBytes - beforeBytes);
    this.memory.countUnread();
  }

  /** Sends an error instead of a response for which there is no memory. */
  #drop(id: number, isWrite: boolean): void {
    this.memory.hasDropped = true;
    if (isWrite) this.#writeError(id, ErrorCode.AnswerForgotten, NO_ROOM_DETAIL);
    else this.#writeError(id, ErrorCode.TooManyRequests, undefined);
  }

  #writeLarge(id: number, reply: Reply): void {
    const large = new LargeReply(this.connection, id, reply, () => this.isGone(id));
    const step = (): boolean => {
      if (!large.step()) return false;
      this.accounting.chargeResponse(id, large.sizeBytes);
      this.memory.countUnread();
      return true;
    };
    if (!isWriteType(reply.type)) return this.#parts.readServer.addSteps(this, id, step);
    // A write cannot be held back like a read. Its reply must not wait for the client or for reads,
    // where no limit on unread output would count it.
    const run = (): void => {
      if (!step()) this.#member.options.clock.soon(run);
    };
    run();
  }

  /** @param limitId the rate limit that a gateway's request has met */
  reject(id: number, code: ErrorCode, detail: string | undefined, limitId?: number): void {
    this.audit?.rejected(id, code);
    this.follower?.sendCommit();
    this.#writeError(id, code, detail, limitId);
  }

  #writeError(id: number, code: ErrorCode, detail: string | undefined, limitId?: number): void {
    this.begin(id);
    this.accounting.chargeResponse(id, 0);
    if (code === ErrorCode.TooManyRequests) this.#member.metrics.rejectedRequests += 1;
    const { room, standing } = this.#parts;
    const own = code === ErrorCode.NoSpace ? room.reject() : undefined;
    const text = detail ?? own ?? describeRejection(code, standing.conflict);
    writeError(this.connection.writer, id, code, text, limitId);
  }

  redirect(id: number, to: Redirect): void {
    this.audit?.redirected(id);
    // Only an arriving request is forwarded (dispatch.ts), so this client must send it again.
    if (this.forwarderToLeader()) return this.#writeError(id, ErrorCode.NoLeader, undefined);
    this.begin(id);
    this.accounting.chargeResponse(id, 0);
    writeRedirect(this.connection.writer, id, to);
  }
}
