/**
 * Measures for how long a member's cluster has kept working, and how old its history is (Tenure in
 * include/standing.ts). Only monotonic clocks take part. Members of one history tell each other
 * both durations in every handshake, so they survive a rolling restart.
 *
 * Invariant: `workedMs` errs on the long side and `ageMs` on the short side, because a restore
 * replaces a cluster only if the first is below the second (verdict.ts).
 */

import {
  DOWN_AFTER_ELECTIONS,
  type Introduction,
  type Tenure,
  TICK_MS,
} from '../../../include/node.ts';
import type { Clock } from '../../base/clock.ts';
import type { Transport } from '../peers/transport.ts';
import type { Raft } from '../raft/raft.ts';
import { hasMajority } from './evidence.ts';
import { historyRecordOf, isRestored, tenureOf } from './origin.ts';
import type { HistoryRecord, IncarnationStorage } from './own-incarnation.ts';

/** Milliseconds between two checks for a majority. */
const SAMPLE_MS = 100;

/** The age is saved when it has changed by half, and by this much. That is 40 writes in a year. */
const SAVE_STEP_MS_MIN = 2_000;

/** What a TenureClock needs from its member. */
export type TenureClockOptions = {
  readonly raft: Raft;
  readonly transport: Pick<Transport, 'peers'>;
  readonly directory: IncarnationStorage;
  readonly clock: Pick<Clock, 'nowMs'>;
};

/** When a cluster began to work, and when it was last known to. */
type Work = { readonly sinceMs: number; readonly lastMs: number };

/** The tenure of one member's history. */
export class TenureClock {
  readonly #options: TenureClockOptions;
  #saved: HistoryRecord;
  /** Negative while the member has waited beside another majority for longer than it has served. */
  #ageMs: number;
  #work: Work | undefined;
  #sampledMs: number;

  constructor(options: TenureClockOptions) {
    this.#options = options;
    this.#saved = historyRecordOf(options.directory);
    this.#ageMs = this.#saved.ageMs;
    this.#sampledMs = options.clock.nowMs();
  }

  /** The tenure as of now. */
  get current(): Tenure {
    const nowMs = this.#options.clock.nowMs();
    return {
      origin: this.#saved.origin,
      workedMs: Math.ceil(nowMs - (this.#workAt(nowMs)?.sinceMs ?? nowMs)),
      ageMs: Math.max(0, Math.floor(this.#ageMs)),
    };
  }

  /** @param isHeldBack the member waits because another cluster's majority dials it */
  tick(nowMs: number, isHeldBack: boolean): void {
    const previousMs = this.#sampledMs;
    if (nowMs - previousMs < SAMPLE_MS) return;
    this.#sampledMs = nowMs;
    const { raft, transport } = this.#options;
    const work = this.#workAt(nowMs);
    if (hasMajority(raft, transport.peers())) {
      if (work?.lastMs === previousMs) this.#ageMs += nowMs - previousMs;
      this.#work = { sinceMs: work?.sinceMs ?? nowMs - SAMPLE_MS, lastMs: nowMs };
    }
    // A member that was restored by mistake may wait for weeks, and begin during a short outage of
    // the majority. It must not replace that majority when it returns.
    if (isHeldBack) this.#ageMs -= nowMs - previousMs;
    const { origin, ageMs } = this.#saved;
    const stepMs = Math.max(SAVE_STEP_MS_MIN, Math.abs(ageMs) / 2);
    if (isRestored(origin) && Math.abs(this.#ageMs - ageMs) >= stepMs) this.#save(origin);
  }

  /**
   * Takes over what a peer of this history knows. The origin and the ancestors are not in the log,
   * and without them a member that was added later would not recognize the old cluster.
   */
  learn(peer: Introduction): void {
    const { directory, clock } = this.#options;
    const { origin, workedMs, ageMs } = tenureOf(peer);
    const nowMs = clock.nowMs();
    if (workedMs > 0) {
      const { sinceMs = nowMs, lastMs = nowMs } = this.#workAt(nowMs) ?? {};
      this.#work = { sinceMs: Math.min(sinceMs, nowMs - workedMs), lastMs };
    }
    if (ageMs > 0) this.#ageMs = Math.max(this.#ageMs, ageMs);
    // A wiped member has only the born id, from which it has derived an origin.
    const { ancestors } = peer.evidence;
    const isNews =
      ancestors.length > 0 || (origin !== 'bootstrapped' && this.#saved.origin === 'bootstrapped');
    if (isNews && directory.ancestors().length === 0) this.#save(origin, ancestors);
  }

  /** Returns undefined if the cluster is down, which includes a process that was frozen. */
  #workAt(nowMs: number): Work | undefined {
    const downAfterMs = DOWN_AFTER_ELECTIONS * this.#options.raft.settings.electionTicks * TICK_MS;
    return this.#work && nowMs - this.#work.lastMs <= downAfterMs ? this.#work : undefined;
  }

  #save(origin: Tenure['origin'], ancestors = this.#options.directory.ancestors()): void {
    this.#saved = { origin, ageMs: Math.floor(this.#ageMs) };
    try {
      this.#options.directory.saveHistory(this.#saved, ancestors);
    } catch {
      // A full disk must not stop the member. A later step or handshake saves it again.
    }
  }
}
