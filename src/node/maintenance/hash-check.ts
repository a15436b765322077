/**
 * Detects diverged stores. The leader proposes a HashCheck periodically, and after a member
 * reconnects. Each member hashes its store as of that entry, in steps, and reports to the leader. A
 * member whose hash differs (maintenance/diverged-members.ts) gets a Corrupt alarm.
 *
 *   due --propose--> entry applied: begin --steps--> hash --report--> leader: judge --> alarm
 *
 * If a report or the leader is lost, the next check makes up for it. A new check cancels the
 * previous one.
 */

import { AlarmKind, type HashResult, type Store } from '../../../include/kvstore.ts';
import type { Log } from '../../../include/log.ts';
import {
  CORRUPT_CHECK_MS,
  type LogIndex,
  NO_NODE,
  type NodeId,
  Role,
} from '../../../include/node.ts';
import { FrameType, type HashReport } from '../../../include/rpc.ts';
import { assert } from '../../base/assert.ts';
import type { Clock } from '../../base/clock.ts';
import type { NodeMetrics } from '../metrics/node-metrics.ts';
import type { Transport } from '../peers/transport.ts';
import type { Proposer } from '../propose/proposer.ts';
import { committedBound } from '../raft/follower-commit.ts';
import type { Raft } from '../raft/raft.ts';
import type { Alarms } from './alarms.ts';
import type { BackgroundHash } from './background-hash.ts';
import { divergedMembers } from './diverged-members.ts';

/**
 * The fraction of the check interval that applies after a member reconnects or a new leader is
 * elected.
 */
const EARLY_FRACTION = 0.1;

/** With the default interval, checks take at most this share of a member's time. */
const CHECK_SHARE_MAX = 0.02;

/**
 * Requested checks are this many milliseconds apart, plus REQUESTED_GAP_FACTOR times the duration
 * of the last local hash, because a new check cancels the hash of a slower member.
 */
const REQUESTED_GAP_MS = 1_000;
const REQUESTED_GAP_FACTOR = 10;

/** What a HashCheck needs from its member. */
export type HashCheckOptions = {
  readonly raft: Pick<Raft, 'id' | 'role' | 'leader' | 'log' | 'announcedIndex'>;
  readonly store: Pick<Store, 'applied' | 'revision' | 'compactRevision'>;
  readonly clock: Pick<Clock, 'nowMs'>;
  readonly log: Log;
  readonly proposer: Pick<Proposer, 'propose'>;
  readonly transport: Pick<Transport, 'report'>;
  readonly hash: Pick<BackgroundHash, 'begin' | 'isRunning'>;
  readonly alarms: Pick<Alarms, 'raise'>;
  readonly metrics: Pick<NodeMetrics, 'hashes'>;
  /** Called on the leader for each hash, with the reports so far and the diverged members. */
  readonly onReport: (
    index: LogIndex,
    reports: ReadonlyMap<NodeId, HashResult>,
    diverged: readonly NodeId[],
  ) => void;
  /** Milliseconds between checks; 0 for none. */
  readonly corruptCheckMs: number;
  readonly schedulePump: () => void;
};

/** The newest check and its reports. */
type Round = {
  readonly index: LogIndex;
  /** This member's, at that index. */
  readonly compactRevision: number;
  readonly reports: Map<NodeId, HashResult>;
};

/** Runs hash checks on one member. */
export class HashCheck {
  readonly #options: HashCheckOptions;
  #round: Round | undefined;
  /** When this member last proposed a check, or last was not the leader. */
  #proposedMs = Number.NEGATIVE_INFINITY;
  #isEarly = true;
  #isRequested = false;
  /** Milliseconds of work that the last local hash took. */
  #tookMs = 0;

  constructor(options: HashCheckOptions) {
    this.#options = options;
  }

  /** Proposes a check when one is due. */
  tick(): void {
    const { raft, clock, proposer, hash } = this.#options;
    if (raft.role !== Role.Leader) {
      this.#isEarly = true;
      this.#proposedMs = clock.nowMs();
      return;
    }
    if (clock.nowMs() - this.#proposedMs < this.#dueMs || hash.isRunning) return;
    if (!proposer.propose({ type: FrameType.HashCheck })) return;
    this.#proposedMs = clock.nowMs();
    this.#isEarly = false;
    this.#isRequested = false;
  }

  /** Requests a check soon, even if periodic checks are disabled. */
  request(): void {
    this.#isRequested = true;
  }

  get #dueMs(): number {
    const { corruptCheckMs } = this.#options;
    if (this.#isRequested) return REQUESTED_GAP_MS + REQUESTED_GAP_FACTOR * this.#tookMs;
    if (corruptCheckMs === 0) return Number.POSITIVE_INFINITY;
    const intervalMs = this.#isEarly ? corruptCheckMs * EARLY_FRACTION : corruptCheckMs;
    if (corruptCheckMs !== CORRUPT_CHECK_MS) return intervalMs;
    return Math.max(intervalMs, this.#tookMs / CHECK_SHARE_MAX);
  }

  /** Brings the next check forward, because a member has reconnected, possibly after a restart. */
  peerReconnected(): void {
    this.#isEarly = true;
  }

  /** Starts hashing the store when a HashCheck entry is applied. */
  begin(index: LogIndex): void {
    const { hash, raft, store, clock, metrics, schedulePump } = this.#options;
    const beganMs = clock.nowMs();
    const revision = store.revision();
    this.#round = { index, compactRevision: store.compactRevision(), reports: new Map() };
    hash.begin((result, busyMs) => {
      this.#tookMs = busyMs;
      metrics.hashes.observe((clock.nowMs() - beganMs) / 1_000);
      if (result === undefined) return;
      assert(result.revision === revision, 'a hash describes the index of its check', index);
      this.#report(raft.id, { ...result, index });
      schedulePump();
    });
  }

  /** Handles a member's hash on the leader, and raises alarms for diverged members. */
  handleReport(from: NodeId, { index, ...result }: HashReport): void {
    const { raft, store, log, alarms, onReport } = this.#options;
    const round = this.#round;
    if (raft.role !== Role.Leader || round === undefined || round.index !== index) return;
    round.reports.set(from, result);
    const { index: applied, configuration } = store.applied();
    const compacted = [...round.reports.values()].map(({ compactRevision }) => compactRevision);
    // A follower may have applied a compaction that this member has only committed or announced.
    const mayBePending =
      applied < committedBound(raft) && Math.max(...compacted) > round.compactRevision;
    const isOvertaken = mayBePending || store.compactRevision() !== round.compactRevision;
    // Members that could not be compared have not passed.
    if (isOvertaken && new Set(compacted).size > 1) this.#isEarly = true;
    const diverged = divergedMembers(configuration, round.reports, isOvertaken);
    for (const nodeId of diverged) {
      const { revision, compactRevision, hash } = round.reports.get(nodeId)!;
      log.error('store differs from the others', { nodeId, revision, compactRevision, hash });
      alarms.raise({ nodeId, kind: AlarmKind.Corrupt });
    }
    onReport(index, round.reports, diverged);
  }

  #report(self: NodeId, body: HashReport): void {
    const { raft, transport } = this.#options;
    if (raft.role === Role.Leader) this.handleReport(self, body);
    else if (raft.leader !== NO_NODE) {
      transport.report(raft.leader, { type: FrameType.HashReport, body });
    }
  }
}
