/**
 * A follower's connection to one leader, on which it forwards its clients' requests. It uses the
 * peer transport in the Member role, separately from the Raft link, so that a large response cannot
 * delay a heartbeat.
 *
 *   dialling --HELLO--> ready --lost, silent or closed--> ended; a new one is made when needed
 *
 * Invariants: every request gets exactly one outcome. A request that was never sent is rejected
 * with NoLeader, which is safe to retry, and one that was sent with LeaderChanged, which is not.
 */

import { PIPELINE_WORK_MAX, REQUEST_WORK } from '../../../include/fairness.ts';
import type { LogIndex, NodeId, Term } from '../../../include/node.ts';
import {
  type AsRequest,
  CLIENT_INFLIGHT_MAX,
  ErrorCode,
  FrameType,
  KvorumError,
  LoginMethod,
  type Reply,
  type RequestType,
} from '../../../include/rpc.ts';
import { FairQueue, Flow } from '../../base/fair-queue.ts';
import {
  decodeCommitted,
  decodeError,
  decodeProposed,
  writeFollowing,
  writePing,
} from '../../rpc/codecs/connection.ts';
import { putEnvelopeHeader } from '../../rpc/codecs/login.ts';
import { decodeReply } from '../../rpc/codecs/reply.ts';
import { writeRequest } from '../../rpc/codecs/request.ts';
import type { Connection, OnFrame } from '../../rpc/connections/connection.ts';
import type { DialCallbacks } from '../../rpc/connections/dial.ts';
import type { PlacedWrite } from '../apply/write-replies.ts';
import type { Responder } from '../respond/responder.ts';

/** Maximum requests in flight. At CLIENT_INFLIGHT_MAX the leader would stop reading pings too. */
const INFLIGHT_MAX = CLIENT_INFLIGHT_MAX - 64;

/** Bytes in flight at which requests wait here, where a light client can pass a heavy one. */
const SENT_BYTES_MAX = 2 * PIPELINE_WORK_MAX;

const LOGIN_ID = 0xffff_ffff;

/** A client's request that is being forwarded. */
export type Forwarded = {
  readonly responder: Pick<Responder, 'respond' | 'reject' | 'isGone'>;
  readonly id: number;
  readonly envelope: Pick<AsRequest, 'principal' | 'origin'>;
  /** The request's type. For a write in a session, that of the write. */
  readonly replyType: RequestType;
  /** The request's type and body, which are sent unchanged. */
  readonly data: Buffer;
  /** Set by the forwarder once the leader has named the write's entry. */
  placed?: Placed;
};

/** The entry of a forwarded write. */
export type Placed = PlacedWrite & {
  readonly index: LogIndex;
  /** The response that the client gets: whichever came first, or undefined before either. */
  source: 'own' | 'leader' | undefined;
  /** That of this member's own result, once it has one (result-digest.ts). */
  digest: number | undefined;
};

/** The result of a forwarded request. */
export type Outcome = Reply | { readonly code: ErrorCode; readonly detail: string };

/** What a LeaderConnection needs from its forwarder. */
export type LeaderConnectionOwner = {
  /** Dials a member in the Member role. */
  readonly dial: (leader: NodeId, callbacks: DialCallbacks) => Connection;
  /** Returns the cluster secret, if this member has one. */
  readonly secret: () => Buffer | undefined;
  /** Receives an outcome, and the index that includes its effects; 0 if it had none. */
  readonly onOutcome: (forwarded: Forwarded, outcome: Outcome, index: LogIndex) => void;
  readonly onEnded: (leader: NodeId) => void;
  /** Returns the term in which this member follows `leader` now, or 0 if it does not. */
  readonly termUnder?: (leader: NodeId) => Term;
  /** Receives the entry of a write, before its outcome. */
  readonly onProposed?: (forwarded: Forwarded, leader: NodeId, index: LogIndex, term: Term) => void;
};

/** A request that waits for the connection. Clients take turns. */
type Unsent = {
  readonly forwarded: Forwarded;
  readonly work: number;
  older: Unsent | undefined;
  newer: Unsent | undefined;
};

/** A request in flight, and whether a login preceded it. */
type Sent = { readonly forwarded: Forwarded; readonly followsLogin: boolean };

/** One connection to a leader, with its queued and in-flight requests. */
export class LeaderConnection {
  readonly #leader: NodeId;
  readonly #owner: LeaderConnectionOwner;
  readonly #connection: Connection;
  readonly #queue = new FairQueue<Unsent>();
  readonly #flows = new WeakMap<Forwarded['responder'], Flow<Unsent>>();
  readonly #sent = new Map<number, Sent>();
  #sentBytes = 0;
  #lastId = 0;
  #login: 'none' | 'sent' | 'accepted' = 'none';
  #commitIndex: LogIndex = 0;
  #termSent: Term = 0;

  constructor(leader: NodeId, owner: LeaderConnectionOwner) {
    this.#leader = leader;
    this.#owner = owner;
    this.#connection = owner.dial(leader, {
      onReady: (connection) => {
        connection.onFrame = this.#onFrame;
        connection.onClose = (_connection, _reason, error) => this.#end(error);
        this.#sendQueued();
      },
      onFailed: (_reason, error) => this.#end(error),
    });
  }

  /** Whether any request has been sent and awaits its response. */
  get isAwaitingResponse(): boolean {
    return this.#sent.size > 0;
  }

  /** Sends a request, or queues it until the connection is ready and has capacity. */
  send(forwarded: Forwarded): void {
    if (this.#queue.count === 0 && this.#hasRoom) return this.#write(forwarded);
    const flow = this.#flows.getOrInsertComputed(forwarded.responder, () => new Flow());
    const work = REQUEST_WORK + forwarded.data.length;
    this.#queue.push(flow, { forwarded, work, older: undefined, newer: undefined });
  }

  /** Rejects the heaviest client's newest unsent request. Returns false if all have been sent. */
  shed(): boolean {
    const flow = this.#queue.heaviest();
    const newest = flow?.newest;
    if (flow === undefined || newest === undefined) return false;
    this.#queue.remove(flow, newest);
    this.#fail(newest.forwarded, new KvorumError(ErrorCode.TooManyRequests));
    return true;
  }

  /** Pings the leader while responses are expected, and disconnects if it stays silent. */
  tick(): void {
    if (!this.isAwaitingResponse) return;
    writePing(this.#connection.writer, 0);
    this.#connection.tick();
  }

  /** Closes the connection and fails its requests. */
  close(): void {
    this.#connection.close();
  }

  get #hasRoom(): boolean {
    const isFull = this.#sent.size >= INFLIGHT_MAX || this.#sentBytes >= SENT_BYTES_MAX;
    return this.#connection.hello !== undefined && !isFull;
  }

  #sendQueued(): void {
    while (this.#hasRoom) {
      const forwarded = this.#queue.shift()?.forwarded;
      if (forwarded === undefined) return;
      if (forwarded.responder.isGone(forwarded.id)) {
        this.#fail(forwarded, new KvorumError(ErrorCode.Cancelled));
      } else this.#write(forwarded);
    }
  }

  #write(forwarded: Forwarded): void {
    const { writer } = this.#connection;
    const secret = this.#login === 'none' ? this.#owner.secret() : undefined;
    if (secret !== undefined) {
      // The leader handles this login synchronously, so requests can follow it at once.
      const body = { method: LoginMethod.Gateway, secret } as const;
      writeRequest(writer, LOGIN_ID, { type: FrameType.Login, body });
      this.#login = 'sent';
    }
    this.#sendTerm();
    this.#lastId = (this.#lastId % (LOGIN_ID - 1)) + 1;
    try {
      writer.begin(FrameType.As, this.#lastId);
      putEnvelopeHeader(writer, forwarded.envelope);
      writer.bytes(forwarded.data);
      writer.end();
      this.#sentBytes += forwarded.data.length;
      this.#sent.set(this.#lastId, { forwarded, followsLogin: this.#login !== 'none' });
    } catch (error) {
      if (!(error instanceof KvorumError)) throw error;
      this.#fail(forwarded, error);
    }
  }

  /** The next request has arrived by now, so this term confirms the leader for it. */
  #sendTerm(): void {
    const term = this.#owner.termUnder?.(this.#leader) ?? 0;
    if (term === this.#termSent) return;
    this.#termSent = term;
    writeFollowing(this.#connection.writer, term);
  }

  readonly #onFrame: OnFrame = (_connection, type, id, buffer, start, end) => {
    if (type === FrameType.Committed) this.#commitIndex = decodeCommitted(buffer, start, end);
    if (id === LOGIN_ID) this.#login = type === FrameType.Reply ? 'accepted' : 'none';
    const sent = this.#sent.get(id);
    if (sent === undefined) return;
    if (type === FrameType.Proposed) {
      const { index, term } = decodeProposed(buffer, start, end);
      return this.#owner.onProposed?.(sent.forwarded, this.#leader, index, term);
    }
    // Decode first: a malformed response closes the connection, which then fails the request.
    const outcome = this.#outcomeOf(sent, type, buffer, start, end);
    this.#sentBytes -= sent.forwarded.data.length;
    this.#sent.delete(id);
    this.#owner.onOutcome(sent.forwarded, outcome, this.#commitIndex);
    this.#sendQueued();
  };

  #outcomeOf(sent: Sent, type: number, buffer: Buffer, start: number, end: number): Outcome {
    if (type === FrameType.Reply) return decodeReply(sent.forwarded.replyType, buffer, start, end);
    if (type === FrameType.Redirect) return this.#noLeader('it is no longer the leader');
    const { code, message } = decodeError(buffer, start, end);
    const wasLoggedIn = sent.followsLogin && this.#login === 'accepted';
    if (code !== ErrorCode.UserEmpty || wasLoggedIn) return { code, detail: message };
    return this.#noLeader('this member has not received the cluster secret yet');
  }

  #noLeader(reason: string): Outcome {
    const detail = `etcdserver: no leader: cannot forward to node ${this.#leader}: ${reason}`;
    return { code: ErrorCode.NoLeader, detail };
  }

  #fail(forwarded: Forwarded, { code, message }: KvorumError): void {
    this.#owner.onOutcome(forwarded, { code, detail: message }, 0);
  }

  #end(error: KvorumError | undefined): void {
    this.#owner.onEnded(this.#leader);
    const lost = new KvorumError(ErrorCode.LeaderChanged);
    for (const { forwarded } of this.#sent.values()) this.#fail(forwarded, lost);
    this.#sent.clear();
    const unsent = this.#noLeader(error?.message ?? 'the connection was closed');
    for (let next = this.#queue.shift(); next !== undefined; next = this.#queue.shift()) {
      this.#owner.onOutcome(next.forwarded, unsent, 0);
    }
  }
}
