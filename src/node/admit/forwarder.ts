/**
 * Forwards the requests that only the leader serves, for clients that do not follow redirects: the
 * node's own threads, clients of the client port, and clients that cannot reach the leader.
 *
 * The response to a write is held until this member has applied the commit index that the leader
 * sent with it. A member therefore serves every write that it has acknowledged, also to
 * serializable reads and to watches that start at the current revision.
 *
 * If this member can commit a write by itself (raft/follower-commit.ts), the leader first names its
 * entry. A successful apply of that entry then answers the client, unless the leader's response has
 * come first. That response remains the outcome in every other case: a rejection, an entry that is
 * lost or arrives in a snapshot, or one that is applied before the leader has named it.
 *
 * The two results must be equal. If they differ, one of the stores is corrupt, and this member
 * answers no write by itself until two results agree again.
 *
 * Keep-alives have a lane of their own, because they could not pass the writes on a connection.
 *
 * Limits, per lane: WRITES_WAITING_MAX requests and `heldWritesBytesMax`, beyond which the heaviest
 * client gets TooManyRequests. A response that is held for MEMBER_TIMEOUT_MS becomes TimedOut.
 */

import {
  type LogIndex,
  MEMBER_TIMEOUT_MS,
  type NodeId,
  type Term,
  WRITES_WAITING_MAX,
} from '../../../include/node.ts';
import { CLOSE_LINGER_MS, ERRORS, ErrorCode, FrameType, Retry } from '../../../include/rpc.ts';
import type { Timer } from '../../base/clock.ts';
import { heldWritesBytesMax } from '../../base/memory.ts';
import { Ring } from '../../base/ring.ts';
import { isWriteType } from '../../rpc/codecs/command.ts';
import { CONNECTION_TICK_MS } from '../../rpc/connections/limits.ts';
import type { PlacedWrites } from '../apply/write-replies.ts';
import type { MemberLoop } from '../member/options.ts';
import {
  type Forwarded,
  LeaderConnection,
  type LeaderConnectionOwner,
  type Outcome,
  type Placed,
} from './leader-connection.ts';
import { digestOf } from './result-digest.ts';

/** What a Forwarder needs apart from its member's loop. */
export type ForwarderOptions = {
  readonly placed: PlacedWrites;
  readonly dial: LeaderConnectionOwner['dial'];
  /** Called when this member's result of an entry differs from the leader's. */
  readonly onMismatch: (leader: NodeId, index: LogIndex) => void;
};

/** A response that waits until this member has applied `index`. */
type Held = {
  readonly forwarded: Forwarded;
  readonly outcome: Outcome;
  readonly index: LogIndex;
  readonly deadlineMs: number;
};

/** Requests that share their connections and their limits. */
type Lane = {
  /** A former leader's connection stays open until it has answered its requests. */
  readonly connections: Map<NodeId, LeaderConnection>;
  count: number;
  sizeBytes: number;
};

/** Forwards one member's requests to the leader. */
export class Forwarder {
  /** Dials any member in the Member role. */
  readonly dial: LeaderConnectionOwner['dial'];
  readonly #member: MemberLoop;
  readonly #keepAlives: Lane = { connections: new Map(), count: 0, sizeBytes: 0 };
  readonly #others: Lane = { connections: new Map(), count: 0, sizeBytes: 0 };
  readonly #held = new Ring<Held>();
  readonly #placed: PlacedWrites;
  readonly #onMismatch: ForwarderOptions['onMismatch'];
  readonly #bytesMax: number;
  /** The last two results that were compared differed. */
  #isInDoubt = false;
  /** Runs only while there are requests. */
  #ticker: Timer | undefined;
  #onIdle: (() => void) | undefined;

  constructor(member: MemberLoop, { placed, dial, onMismatch }: ForwarderOptions) {
    this.#member = member;
    this.#onMismatch = onMismatch;
    this.#placed = placed;
    this.#bytesMax = heldWritesBytesMax(member.options.limits);
    this.dial = dial;
  }

  /** Sends a request to the leader, and passes its response on. */
  forward(leader: NodeId, forwarded: Forwarded): void {
    const { responder, id } = forwarded;
    if (this.#member.isStopped) return responder.reject(id, ErrorCode.Stopped, undefined);
    const lane = this.#laneOf(forwarded);
    while (lane.count >= WRITES_WAITING_MAX || lane.sizeBytes >= this.#bytesMax) {
      if (lane.connections.get(leader)?.shed() === true) continue;
      return responder.reject(id, ErrorCode.TooManyRequests, undefined);
    }
    this.#member.forwardedCount += 1;
    lane.count += 1;
    lane.sizeBytes += forwarded.data.length;
    this.#ticker ??= this.#member.options.clock.every(CONNECTION_TICK_MS, () => this.#tick());
    const connection = lane.connections.get(leader) ?? this.#connect(lane, leader);
    connection.send(forwarded);
  }

  /**
   * Closes the connections of a stopped member. It first waits briefly for outstanding responses,
   * one of which may confirm this member's own removal.
   */
  async close(): Promise<void> {
    this.release();
    if (this.#count > 0) {
      let timer: Timer | undefined;
      await new Promise<void>((resolve) => {
        this.#onIdle = resolve;
        timer = this.#member.options.clock.after(CLOSE_LINGER_MS, resolve);
      });
      timer?.cancel();
    }
    this.#ticker?.cancel();
    for (const [, connection] of this.#connections) connection.close();
  }

  get #count(): number {
    return this.#keepAlives.count + this.#others.count;
  }

  get #connections(): [NodeId, LeaderConnection][] {
    return [...this.#keepAlives.connections, ...this.#others.connections];
  }

  #laneOf({ replyType }: Forwarded): Lane {
    return replyType === FrameType.LeaseKeepAlive ? this.#keepAlives : this.#others;
  }

  #connect({ connections }: Lane, leader: NodeId): LeaderConnection {
    const { raft, store } = this.#member;
    const connection = new LeaderConnection(leader, {
      dial: this.dial,
      secret: () => store.auth.secret(),
      onOutcome: (forwarded, outcome, index) => this.#receive(forwarded, outcome, index),
      onEnded: () => void connections.delete(leader),
      termUnder: () => (raft.leader === leader ? raft.term : 0),
      onProposed: (...proposed) => this.#place(...proposed),
    });
    connections.set(leader, connection);
    return connection;
  }

  #place(forwarded: Forwarded, leader: NodeId, index: LogIndex, term: Term): void {
    if (forwarded.placed !== undefined) return;
    const placed: Placed = {
      leader,
      index,
      term,
      source: undefined,
      digest: undefined,
      onApplied: (result) => {
        if (this.#member.isCorrupt) return;
        placed.digest = digestOf(result);
        if (placed.source !== undefined || this.#isInDoubt) return;
        if ('code' in result || result.type !== forwarded.replyType) return;
        placed.source = 'own';
        forwarded.responder.respond(forwarded.id, result);
      },
    };
    forwarded.placed = placed;
    this.#placed.set(index, placed);
  }

  /** Compares a write's two results. Returns whether its apply has answered the client. */
  #unplace({ placed }: Forwarded, outcome: Outcome): boolean {
    if (placed === undefined) return false;
    // A later leader may have given the index to another write.
    if (this.#placed.get(placed.index) === placed) this.#placed.delete(placed.index);
    const expected = placed.digest === undefined ? undefined : digestOf(outcome);
    if (expected !== undefined) {
      this.#isInDoubt = expected !== placed.digest;
      if (this.#isInDoubt) this.#onMismatch(placed.leader, placed.index);
    }
    return placed.source === 'own';
  }

  #receive(forwarded: Forwarded, outcome: Outcome, index: LogIndex): void {
    if (!mayChangeState(forwarded, outcome) || this.#hasReached(index)) {
      return this.#respond(forwarded, outcome);
    }
    if (forwarded.placed !== undefined) forwarded.placed.source ??= 'leader';
    const deadlineMs = this.#member.options.clock.nowMs() + MEMBER_TIMEOUT_MS;
    this.#held.push({ forwarded, outcome, index, deadlineMs });
  }

  /** A stopped or corrupt member serves no reads, so it need not wait for its store. */
  #hasReached(index: LogIndex): boolean {
    const { isStopped, isCorrupt, isInstalling, store } = this.#member;
    return isStopped || isCorrupt || (!isInstalling && store.applied().index >= index);
  }

  /** Passes on the held responses that this member has caught up with. Call it after apply. */
  release(): void {
    for (let next = this.#held.peek(); next !== undefined; next = this.#held.peek()) {
      if (!this.#hasReached(next.index)) return;
      this.#held.shift();
      this.#respond(next.forwarded, next.outcome);
    }
  }

  #respond(forwarded: Forwarded, outcome: Outcome): void {
    const { responder, id, data } = forwarded;
    const lane = this.#laneOf(forwarded);
    lane.count -= 1;
    lane.sizeBytes -= data.length;
    if (!this.#unplace(forwarded, outcome)) {
      if ('code' in outcome) responder.reject(id, outcome.code, outcome.detail);
      else responder.respond(id, outcome);
    }
    if (this.#count === 0) this.#onIdle?.();
  }

  #tick(): void {
    const { raft, options } = this.#member;
    const nowMs = options.clock.nowMs();
    this.release();
    while ((this.#held.peek()?.deadlineMs ?? Number.POSITIVE_INFINITY) <= nowMs) {
      const detail = 'etcdserver: request timed out: this member has not applied the write yet';
      this.#respond(this.#held.shift()!.forwarded, { code: ErrorCode.TimedOut, detail });
    }
    for (const [leader, connection] of this.#connections) {
      if (leader === raft.leader || connection.isAwaitingResponse) connection.tick();
      else connection.close();
    }
    if (this.#count > 0) return;
    this.#ticker?.cancel();
    this.#ticker = undefined;
  }
}

/** Returns whether an outcome may come from applying an entry. A final rejection may, too. */
function mayChangeState({ replyType }: Forwarded, outcome: Outcome): boolean {
  if (!isWriteType(replyType) && replyType !== FrameType.MemberChange) return false;
  return !('code' in outcome) || ERRORS.get(outcome.code)?.retry === Retry.Never;
}
