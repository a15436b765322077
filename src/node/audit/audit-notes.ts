/**
 * Remembers a connection's in-flight requests for the audit log, because a response alone does not
 * identify what was requested.
 *
 * Limit: a connection has at most CLIENT_INFLIGHT_MAX requests in flight, and each gets one
 * response.
 */

import { CLUSTER, type Asker as Who } from '../../../include/kvstore.ts';
import type { AuditLevel } from '../../../include/node.ts';
import {
  ERRORS,
  type ErrorCode,
  FrameType,
  type OwnRequest,
  type Reply,
} from '../../../include/rpc.ts';
import { describeRequest, isChange } from './audit-line.ts';
import type { AuditText } from './audit-text.ts';

/** The destination of audit lines. */
export type AuditTrail = {
  readonly level: AuditLevel;
  /** Starts a line; append JSON members, each after a comma. Undefined if the line is dropped. */
  readonly begin: () => AuditText | undefined;
  /** Lines dropped since start-up. */
  readonly droppedCount: number;
  readonly end: () => void;
  /** Writes the buffered lines and closes the log. */
  readonly close: () => Promise<void>;
};

/** An in-flight request. `request` is undefined if it was rejected before it was decoded. */
type Note = { readonly request: OwnRequest | undefined; readonly who: Who; readonly from: string };

/** The in-flight requests of one connection. */
export class AuditNotes {
  readonly #trail: AuditTrail;
  readonly #remote: string;
  readonly #notes: Map<number, Note> = new Map();
  /** The session that the connection opened most recently. */
  #session = 0;
  /** The user and origin of the previous line, and their cached JSON encoding. */
  #user: string | undefined = '';
  #from = '';
  #asker = askerMembers('', '');

  /** @param remote the connection's remote address */
  constructor(trail: AuditTrail, remote: string) {
    this.#trail = trail;
    this.#remote = remote;
  }

  /** Records a new request. @param from the client's address, if it is not the connection's */
  begin(id: number, request: OwnRequest, who: Who, from = this.#remote): void {
    this.#notes.set(id, { request, who, from });
  }

  answered(id: number, reply: Reply): void {
    const { level } = this.#trail;
    const note = this.#take(id);
    if (reply.type === FrameType.SessionOpen) this.#session = reply.body.session;
    if (note?.request === undefined || level === 'refusals') return;
    if (level === 'writes' && !this.#isChange(note.request, reply)) return;
    this.#add(note, reply, 'ok');
  }

  /** Logs a rejected request, even if it was rejected before it was decoded. */
  refused(id: number, code: ErrorCode): void {
    const outcome = ERRORS.get(code)?.name ?? String(code);
    const note = this.#take(id) ?? { request: undefined, who: undefined, from: this.#remote };
    this.#add(note, undefined, outcome);
  }

  /** Forgets a redirected request. The member that serves it logs it. */
  redirected(id: number): void {
    this.#notes.delete(id);
  }

  /** Like isChange, but ignores the automatic end of the connection's own session. */
  #isChange(request: OwnRequest, reply: Reply): boolean {
    if (request.type === FrameType.SessionEnd && request.body.session === this.#session) {
      return false;
    }
    return isChange(request, reply);
  }

  #take(id: number): Note | undefined {
    const note = this.#notes.get(id);
    if (note !== undefined) this.#notes.delete(id);
    return note;
  }

  #add({ request, who, from }: Note, reply: Reply | undefined, outcome: string): void {
    const out = this.#trail.begin();
    if (out === undefined) return;
    const user = userOf(request, who);
    if (from !== this.#from || user !== this.#user) {
      this.#from = from;
      this.#user = user;
      this.#asker = askerMembers(user, from);
    }
    out.copy(this.#asker);
    if (request !== undefined) describeRequest(out, request, reply);
    if (reply !== undefined) {
      out.ascii(',"revision":');
      out.count(reply.body.revision);
    }
    out.ascii(',"outcome":"');
    out.ascii(outcome);
    out.ascii('"');
    this.#trail.end();
  }
}

/** Returns the user (for a login, the claimed one): '' if anonymous, undefined for the cluster. */
function userOf(request: OwnRequest | undefined, who: Who): string | undefined {
  if (request?.type === FrameType.Login) return 'user' in request.body ? request.body.user : '';
  return who === CLUSTER ? undefined : (who?.user ?? '');
}

function askerMembers(user: string | undefined, from: string): Buffer {
  const named = user === '' ? '' : `,"user":${JSON.stringify(user)}`;
  const who = user === undefined ? ',"cluster":true' : named;
  return Buffer.from(`${who},"from":${JSON.stringify(from)}`);
}
