/**
 * Remembers a connection's in-flight requests for the audit log, because a response alone does not
 * identify what was requested.
 *
 * Limit: a connection has at most CLIENT_INFLIGHT_MAX requests in flight, and each gets one
 * response.
 */

import { CLUSTER, type Principal } from '../../../include/kvstore.ts';
import type { AuditLevel } from '../../../include/node.ts';
import {
  ERRORS,
  type ErrorCode,
  FrameType,
  type OwnRequest,
  type Reply,
} from '../../../include/rpc.ts';
import type { AuditBuffer } from './audit-buffer.ts';
import { describeRequest, isChange } from './audit-line.ts';

/** The destination of audit lines. */
export type AuditTrail = {
  readonly level: AuditLevel;
  /** Starts a line; append JSON members, each after a comma. Undefined if the line is dropped. */
  readonly begin: () => AuditBuffer | undefined;
  /** Lines dropped since start-up. */
  readonly droppedCount: number;
  readonly end: () => void;
  /** Writes the buffered lines and closes the log. */
  readonly close: () => Promise<void>;
};

/** An in-flight request. `request` is undefined if it was rejected before it was decoded. */
type PendingRequest = {
  readonly request: OwnRequest | undefined;
  readonly principal: Principal;
  readonly from: string;
};

/** The in-flight requests of one connection. */
export class ConnectionAudit {
  readonly #trail: AuditTrail;
  readonly #remote: string;
  readonly #pending: Map<number, PendingRequest> = new Map();
  /** The session that the connection opened most recently. */
  #session = 0;
  #hasLoggedStatus = false;
  /** The user and origin of the previous line, and their cached JSON encoding. */
  #user: string | undefined = '';
  #from = '';
  #principalJson = encodePrincipal('', '');

  /** @param remote the connection's remote address */
  constructor(trail: AuditTrail, remote: string) {
    this.#trail = trail;
    this.#remote = remote;
  }

  /** Records a new request. @param from the client's address, if it is not the connection's */
  begin(id: number, request: OwnRequest, principal: Principal, from = this.#remote): void {
    this.#pending.set(id, { request, principal, from });
  }

  responded(id: number, reply: Reply): void {
    const { level } = this.#trail;
    const pending = this.#take(id);
    if (reply.type === FrameType.SessionOpen) this.#session = reply.body.session;
    if (pending?.request === undefined || level === 'refusals') return;
    if (level === 'writes' && !this.#isChange(pending.request, reply)) return;
    if (reply.type === FrameType.Status && pending.from === this.#remote) {
      // Watching commands and mirrors poll the status. A gateway's clients have their own `from`.
      if (this.#hasLoggedStatus) return;
      this.#hasLoggedStatus = true;
    }
    this.#add(pending, reply, 'ok');
  }

  /** Logs a rejected request, even if it was rejected before it was decoded. */
  rejected(id: number, code: ErrorCode): void {
    const outcome = ERRORS.get(code)?.name ?? String(code);
    const pending = this.#take(id) ?? {
      request: undefined,
      principal: undefined,
      from: this.#remote,
    };
    this.#add(pending, undefined, outcome);
  }

  /** Forgets a redirected request. The member that serves it logs it. */
  redirected(id: number): void {
    this.#pending.delete(id);
  }

  /** Like isChange, but ignores the automatic end of the connection's own session. */
  #isChange(request: OwnRequest, reply: Reply): boolean {
    if (request.type === FrameType.SessionEnd && request.body.session === this.#session) {
      return false;
    }
    return isChange(request, reply);
  }

  #take(id: number): PendingRequest | undefined {
    const pending = this.#pending.get(id);
    if (pending !== undefined) this.#pending.delete(id);
    return pending;
  }

  #add(
    { request, principal, from }: PendingRequest,
    reply: Reply | undefined,
    outcome: string,
  ): void {
    const out = this.#trail.begin();
    if (out === undefined) return;
    const user = userOf(request, principal);
    if (from !== this.#from || user !== this.#user) {
      this.#from = from;
      this.#user = user;
      this.#principalJson = encodePrincipal(user, from);
    }
    out.copy(this.#principalJson);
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
function userOf(request: OwnRequest | undefined, principal: Principal): string | undefined {
  if (request?.type === FrameType.Login) return 'user' in request.body ? request.body.user : '';
  return principal === CLUSTER ? undefined : (principal?.user ?? '');
}

function encodePrincipal(user: string | undefined, from: string): Buffer {
  const named = user === '' ? '' : `,"user":${JSON.stringify(user)}`;
  const principal = user === undefined ? ',"cluster":true' : named;
  return Buffer.from(`${principal},"from":${JSON.stringify(from)}`);
}
