/**
 * Keeps the replicated state that lives on the heap within the leader's memory (include/memory.ts).
 *
 * The leader rejects a write that would add to a full part, before it reaches the log. Apply knows
 * nothing of these limits, so it stays deterministic, and members may differ in memory and release.
 * The writes in the pipeline may exceed a limit, and so may the state of an earlier leader.
 *
 * Sessions can be replaced, so their rejections are safe to retry: the leader makes room by
 * expiring idle sessions early. A session that is used before its expiry is applied survives it.
 * An idle client never acknowledges its last responses, so cached responses keep no session from
 * opening, and their payloads delay no write. Apply limits those (ALL_RESPONSES_BYTES_MAX).
 */

import { AuthAction, EXPIRE_BATCH_MAX, type SessionHeader } from '../../../include/kvstore.ts';
import { type MemoryBudget, SESSION_BYTES, SESSION_IDLE_MS } from '../../../include/memory.ts';
import type { LogIndex } from '../../../include/node.ts';
import {
  type Command,
  ErrorCode,
  FrameType,
  KvorumError,
  type OnceCommand,
} from '../../../include/rpc.ts';
import type { Clock } from '../../base/clock.ts';
import type { Store } from '../../kvstore/store.ts';
import { leaseCountMax } from '../../model/capacity.ts';
import type { Proposer } from '../propose/proposer.ts';
import { lastIndex, type Raft } from '../raft/raft.ts';
import { type Lessor, NO_TERM } from './lessor.ts';

/** The part of the sessions' limit above which idle ones end, so that few writes meet the limit. */
const CROWDED_FRACTION = 3 / 4;

/** Sessions that are checked per tick. */
const SWEEP_SESSIONS_MAX = 4 * EXPIRE_BATCH_MAX;

/** The changes of users and roles that take more memory. A token replaces the oldest one. */
const GROWING_ACTIONS: readonly AuthAction[] = [
  AuthAction.UserAdd,
  AuthAction.UserGrantRole,
  AuthAction.RoleAdd,
  AuthAction.RoleGrantPermission,
];

/** What a StateBudget needs from its member. */
export type StateBudgetOptions = {
  readonly raft: Raft;
  readonly store: Store;
  readonly clock: Pick<Clock, 'nowMs'>;
  readonly memory: MemoryBudget;
  readonly lessor: Pick<Lessor, 'term' | 'leaseCount'>;
  readonly proposer: Pick<Proposer, 'propose'>;
};

/** One member's limits on sessions, leases, users and roles. They apply while it leads. */
export class StateBudget {
  readonly #options: StateBudgetOptions;
  readonly #leasesFull: KvorumError;
  readonly #authFull: KvorumError;
  /** A session whose last write is not after this index has been idle for SESSION_IDLE_MS. */
  #idleIndex: LogIndex = 0;
  /** The next value of `#idleIndex`, and when it was the applied index. */
  #mark: { readonly index: LogIndex; readonly atMs: number } | undefined;
  /** The rest of the sweep that follows each change of `#idleIndex`. */
  #sweep: Iterator<number, undefined> | undefined;
  #proposedIndex: LogIndex = 0;

  constructor(options: StateBudgetOptions) {
    this.#options = options;
    const { memoryBytes, leasesBytesMax } = options.memory;
    const reason = `the leader's limit with ${memoryBytes} bytes of memory`;
    const remedy = 'or add memory (--memory-limit-bytes)';
    this.#leasesFull = new KvorumError(
      ErrorCode.QuotaExceeded,
      `kvorum: too many leases: leases, users and roles take ${leasesBytesMax} bytes, ${reason}; ` +
        `revoke leases, attach several keys to one, ${remedy}`,
    );
    this.#authFull = new KvorumError(
      ErrorCode.AuthFull,
      `kvorum: too many users, roles or permissions: they take ${leasesBytesMax >> 1} bytes, ` +
        `${reason}; delete some, ${remedy}`,
    );
  }

  /** Returns the error for a write that would add to a full part of the memory, or 0. */
  check(command: Command | OnceCommand): ErrorCode | KvorumError | 0 {
    const { store, lessor, memory } = this.#options;
    switch (command.type) {
      case FrameType.Once: {
        const { sessionHeader } = command;
        const error = this.check(command.command);
        if (error !== 0 && !this.#wasApplied(sessionHeader)) return error;
        const isDelayed = this.#areSessionsFull && this.#addsResponse(sessionHeader);
        return isDelayed ? ErrorCode.TooManyRequests : 0;
      }
      case FrameType.SessionOpen: {
        const isFull = store.sessionCount() * SESSION_BYTES >= memory.sessionsBytesMax;
        return isFull ? ErrorCode.TooManySessions : 0;
      }
      case FrameType.LeaseGrant: {
        const isFull = lessor.leaseCount >= leaseCountMax(memory, store.auth.sizeBytes());
        return isFull ? this.#leasesFull : 0;
      }
      case FrameType.Auth: {
        // Leases do not count here, so that a flood of them cannot keep an operator out.
        const isFull = store.auth.sizeBytes() >= memory.leasesBytesMax >> 1;
        return isFull && GROWING_ACTIONS.includes(command.body.action) ? this.#authFull : 0;
      }
      default:
        return 0;
    }
  }

  /** Returns the ticks up to and including the next one that has work. */
  ticksToDue(): number {
    return this.#sweep === undefined ? Number.POSITIVE_INFINITY : 1;
  }

  /** Proposes the expiry of some idle sessions, if sessions take too much memory. */
  tick(): void {
    const { raft, store, clock, memory, lessor, proposer } = this.#options;
    const isCrowded = store.sessionsBytes() > CROWDED_FRACTION * memory.sessionsBytesMax;
    if (!isCrowded || lessor.term === NO_TERM) {
      this.#mark = undefined;
      this.#sweep = undefined;
      this.#proposedIndex = 0;
      return;
    }
    const { index } = store.applied();
    const nowMs = clock.nowMs();
    this.#mark ??= { index, atMs: nowMs };
    if (nowMs - this.#mark.atMs >= SESSION_IDLE_MS) {
      this.#idleIndex = this.#mark.index;
      this.#mark = { index, atMs: nowMs };
      this.#sweep ??= store.sessionIds();
    }
    if (index < this.#proposedIndex) return;
    const sessions = this.#takeIdle();
    if (sessions.length === 0) return;
    proposer.propose({ type: FrameType.Expire, body: { leases: [], sessions } });
    this.#proposedIndex = lastIndex(raft);
  }

  get #areSessionsFull(): boolean {
    const { store, memory } = this.#options;
    return store.sessionsBytes() - store.sessionPayloadBytes() >= memory.sessionsBytesMax;
  }

  /**
   * Returns whether a write could leave its session with more cached responses than it has. The
   * oldest write in flight never does, so a client that resends in order always makes progress.
   */
  #addsResponse({ session, sequence, acknowledged }: SessionHeader): boolean {
    return sequence - acknowledged > Math.max(1, this.#options.store.responseCount(session));
  }

  /** A retry must get the response of the attempt that took effect. */
  #wasApplied(header: SessionHeader): boolean {
    const { deletions, lastSequence } = this.#options.store;
    return header.sequence <= lastSequence(header.session) && deletions.hasCachedResponse(header);
  }

  /** Continues the sweep, and returns the idle sessions that it finds. */
  #takeIdle(): { session: number; lastIndex: LogIndex }[] {
    const idle = [];
    for (let count = 0; count < SWEEP_SESSIONS_MAX && idle.length < EXPIRE_BATCH_MAX; count += 1) {
      const id = this.#sweep?.next().value;
      if (id === undefined) {
        this.#sweep = undefined;
        break;
      }
      const usedIndex = this.#options.store.session(id)?.lastIndex ?? Number.POSITIVE_INFINITY;
      if (usedIndex <= this.#idleIndex) idle.push({ session: id, lastIndex: usedIndex });
    }
    return idle;
  }
}
