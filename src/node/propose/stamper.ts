/**
 * Puts the leader's wall clock into the log (include/revision-times.ts).
 *
 * Invariant: every write follows a stamp of its own term by less than STAMP_INTERVAL_MS.
 */

import { STAMP_INTERVAL_MS, STAMP_SKEW_MS } from '../../../include/kvstore.ts';
import { EntryType, ProposeResult, Role } from '../../../include/node.ts';
import { FrameType, type LoggedCommand, supports } from '../../../include/rpc.ts';
import type { Clock } from '../../base/clock.ts';
import * as core from '../raft/raft.ts';
import { encodeStamp, isDated } from '../state-machine/stamp.ts';

/** What a Stamper needs from its member. */
export type StamperOptions = {
  readonly raft: core.Raft;
  readonly clock: Pick<Clock, 'nowMs' | 'wallMs'>;
  /** This member's protocol version. */
  readonly protocolVersion: number;
};

/** Appends stamps while this member leads. */
export class Stamper {
  readonly #options: StamperOptions;
  /** The term of the last stamp, and the monotonic time from which a write needs another. */
  #term = 0;
  #dueMs = 0;
  /** The last stamp's wall time minus its monotonic time. */
  #offsetMs = 0;

  constructor(options: StamperOptions) {
    this.#options = options;
  }

  /** Appends a stamp if a command needs one. The command may follow only if this is accepted. */
  stampBefore(command: LoggedCommand): ProposeResult {
    const { raft, clock, protocolVersion } = this.#options;
    // A store ignores the stamps before the entry that raises its version.
    if (command.type === FrameType.ClusterVersion) this.#dueMs = 0;
    const isDue = raft.term !== this.#term || clock.nowMs() >= this.#dueMs;
    if (!isDue || !supports(protocolVersion, 'stamps') || !isDated(command))
      return ProposeResult.Accepted;
    this.checkClock();
    return this.#stamp(clock.wallMs());
  }

  /**
   * If the wall clock has jumped since the last stamp, appends its old and its new reading, the
   * later one first. Stamps that are out of order mark a jump. Call it periodically.
   */
  checkClock(): void {
    const { raft, clock } = this.#options;
    if (raft.role !== Role.Leader || raft.term !== this.#term) return;
    const expectedMs = clock.nowMs() + this.#offsetMs;
    const wallMs = clock.wallMs();
    if (Math.abs(wallMs - expectedMs) <= STAMP_SKEW_MS) return;
    if (wallMs > expectedMs) this.#stamp(wallMs);
    this.#stamp(expectedMs);
    this.#stamp(wallMs);
  }

  #stamp(wallMs: number): ProposeResult {
    const { raft, clock } = this.#options;
    const nowMs = clock.nowMs();
    const result = core.propose(raft, EntryType.Empty, encodeStamp(wallMs));
    if (result !== ProposeResult.Accepted) return result;
    this.#term = raft.term;
    this.#dueMs = nowMs + STAMP_INTERVAL_MS;
    this.#offsetMs = wallMs - nowMs;
    return result;
  }
}
