/**
 * A native client as the member sees it: answers become frames on the connection that the request
 * came by.
 *
 * Invariant: an id is marked as taken back from its CANCEL until its answer, or until the id is
 * used again: a CANCEL that crosses the answer concerns nobody.
 */

import {
  AlarmKind,
  type Identity,
  STALLED_ALARM_VERSION,
  type Asker as Who,
} from '../../../include/kvstore.ts';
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
import { AuditNotes, type AuditTrail } from '../audit/audit-notes.ts';
import type { Member } from '../member/member.ts';
import type { Asker } from '../requests/asker.ts';
import type { Joiner } from './joiner.ts';

/** The client of one connection. */
export class ClientAsker implements Asker {
  readonly #member: Member;
  readonly connection: Connection;
  readonly #cancelled: Set<number> = new Set();
  /** Who has logged in. */
  identity: Identity | undefined;
  /** Whether what he has logged in with still holds: a token ends, and who came by it with it. */
  holds: () => boolean = () => true;
  /** It may speak for others. */
  isGateway = false;
  /** Set after a login as a joining server. */
  joiner: Joiner | undefined;
  /** What of it the audit log is to tell; undefined when there is none. */
  readonly notes: AuditNotes | undefined;

  constructor(member: Member, connection: Connection, trail: AuditTrail | undefined) {
    this.#member = member;
    this.connection = connection;
    this.notes = trail && new AuditNotes(trail, connection.remote);
  }

  /** Who has logged in; else whom the client's certificate names, as of now; else nobody. */
  get who(): Who {
    if (this.identity !== undefined) return this.identity;
    const { guest } = this.connection;
    // What members show names no user: their gateways log in.
    const user = guest?.isPeer === true ? '' : (guest?.certificate?.commonName ?? '');
    const { isEnabled, revision } = this.#member.store.auth.status();
    if (user === '' || !isEnabled) return undefined;
    return { user, authRevision: revision, isVouchedFor: false };
  }

  /** Where the client comes from, without its port. */
  get origin(): string {
    const { remote } = this.connection;
    return remote.slice(0, Math.max(0, remote.lastIndexOf(':')));
  }

  /** The client of a request that a gateway makes for somebody. */
  as(who: Who, from: string | undefined): Asker {
    return {
      ...{ who, from },
      isGone: (id) => this.isGone(id),
      isFull: () => this.isFull(),
      answer: (id, reply) => this.answer(id, reply),
      refuse: (id, code, detail) => this.refuse(id, code, detail),
      redirect: (id, to) => this.redirect(id, to),
    };
  }

  /** A request begins. */
  begin(id: number): void {
    if (this.#cancelled.size > 0) this.#cancelled.delete(id);
  }

  /** A request is taken back. */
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

  /** Answers; harmless when the connection is gone. */
  answer(id: number, reply: Reply): void {
    this.notes?.answered(id, reply);
    if (reply.type === FrameType.Range && isLargeReply(reply.body)) {
      const isGone = (): boolean => this.isGone(id);
      const large = new LargeReply(this.connection, id, reply.body, isGone);
      return this.#member.serving.addSteps(this, id, () => large.step());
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

  refuse(id: number, code: ErrorCode, detail: string | undefined): void {
    this.notes?.refused(id, code);
    this.begin(id);
    if (code === ErrorCode.TooManyRequests) this.#member.metrics.refusedRequests += 1;
    const text = detail ?? new KvorumError(code).message;
    writeError(this.connection.writer, id, code, text);
  }

  redirect(id: number, to: Redirect): void {
    this.notes?.redirected(id);
    this.begin(id);
    writeRedirect(this.connection.writer, id, to);
  }
}

/** Leaves out the alarms that a client of an older release would reject as malformed. */
function decodableBy({ hello }: Connection, reply: Reply): Reply {
  if (reply.type !== FrameType.Status && reply.type !== FrameType.AlarmList) return reply;
  if ((hello?.version ?? 0) >= STALLED_ALARM_VERSION) return reply;
  const alarms = reply.body.alarms.filter(({ kind }) => kind !== AlarmKind.Stalled);
  return { ...reply, body: { ...reply.body, alarms } } as Reply;
}
