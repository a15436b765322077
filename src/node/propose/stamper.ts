/**
 * Gives writes a time, for `kvorum history`, reads at a past time and point-in-time restores.
 *
 * Log entries carry no time. Instead, the leader appends a *stamp*: an entry that holds only a
 * reading of its wall clock. Each write has the time of the last stamp before it, which is thus the
 * same on all members (include/revision-times.ts).
 *
 *   stamp 12:00:00.000 | put | put | txn | stamp 12:00:00.100 | put | stamp 12:07:31.520 | put
 *
 * A stamp is appended only for a write or a jump of the clock, so an idle log does not grow.
 * The first entry of a restored cluster is a stamp too. Its stores skip ahead by that time
 * (kvstore/writes/skip-revisions.ts), before any read or write can see their revision.
 *
 * Invariant: every write that needs a time (isDated) follows a stamp of its own term by less than
 * STAMP_INTERVAL_MS.
 */

import { STAMP_INTERVAL_MS, STAMP_SKEW_MS } from '../../../include/kvstore.ts';
import { EntryType, ProposeResult, Role } from '../../../include/node.ts';
import { FrameType, type LoggedCommand } from '../../../include/rpc.ts';
import type { Clock } from '../../base/clock.ts';
import * as core from '../raft/raft.ts';
import { encodeStamp, isDated } from '../state-machine/stamp.ts';

/** What a Stamper needs from its member. */
export type StamperOptions = {
  readonly raft: core.Raft;
  /** `nowMs` is the monotonic clock. `wallMs` is the wall clock, which can jump. */
  readonly clock: Pick<Clock, 'nowMs' | 'wallMs'>;
  /** Returns whether the store waits for a stamp to skip ahead. */
  readonly isSkipPending: () => boolean;
};

/** Appends stamps while this member leads. */
export class Stamper {
  readonly #options: StamperOptions;
  /** The term in which this member appended its last stamp. */
  #stampTerm = 0;
  /** The monotonic time at which the last stamp becomes too old for a write. */
  #stampExpiresMs = 0;
  /** Wall clock minus monotonic clock at the last stamp. It changes if the wall clock jumps. */
  #wallOffsetMs = 0;

  constructor(options: StamperOptions) {
    this.#options = options;
    const { raft, clock, isSkipPending } = options;
    raft.termStartData = () => (isSkipPending() ? encodeStamp(clock.wallMs()) : undefined);
  }

  /**
   * Appends a stamp if the command needs a time and the last stamp is too old. Call it just before
   * proposing the command.
   *
   * @returns Accepted if the command may be proposed; otherwise why Raft rejected the stamp
   */
  stampBefore(command: LoggedCommand): ProposeResult {
    const { raft, clock } = this.#options;
    // The store ignores stamps until the cluster version supports them, so the first write after a
    // change of that version cannot rely on an earlier stamp.
    if (command.type === FrameType.ClusterVersion) this.#stampExpiresMs = 0;
    const hasFreshStamp = raft.term === this.#stampTerm && clock.nowMs() < this.#stampExpiresMs;
    if (hasFreshStamp || !isDated(command)) return ProposeResult.Accepted;
    // The new stamp resets the offset, which would hide a jump since the last one.
    this.recordClockJump();
    return this.#appendStamp(clock.wallMs());
  }

  /**
   * Records in the log if the wall clock has jumped since the last stamp. Call it periodically.
   *
   * Readers of the log recognize a jump by a stamp that is earlier than the one before it, and then
   * distrust the times around it. So a jump in either direction must leave such a pair:
   *
   *   back from 12:00 to 11:00      stamps 12:00, 11:00
   *   forward from 12:00 to 13:00   stamps 13:00, 12:00, 13:00
   *
   * Without its first stamp, the jump forward would look like an hour without writes.
   */
  recordClockJump(): void {
    const { raft, clock } = this.#options;
    if (raft.role !== Role.Leader || raft.term !== this.#stampTerm) return;
    const withoutJumpMs = clock.nowMs() + this.#wallOffsetMs;
    const wallMs = clock.wallMs();
    if (Math.abs(wallMs - withoutJumpMs) <= STAMP_SKEW_MS) return;
    if (wallMs > withoutJumpMs) this.#appendStamp(wallMs);
    this.#appendStamp(withoutJumpMs);
    this.#appendStamp(wallMs);
  }

  #appendStamp(wallMs: number): ProposeResult {
    const { raft, clock } = this.#options;
    const nowMs = clock.nowMs();
    const result = core.propose(raft, EntryType.Empty, encodeStamp(wallMs));
    if (result !== ProposeResult.Accepted) return result;
    this.#stampTerm = raft.term;
    this.#stampExpiresMs = nowMs + STAMP_INTERVAL_MS;
    this.#wallOffsetMs = wallMs - nowMs;
    return result;
  }
}
