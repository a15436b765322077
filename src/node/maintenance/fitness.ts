/**
 * Decides whether a member is fit to lead, and acts on it. Only it calls `setCampaignDisabled`.
 *
 * A member is unfit if it is corrupt, or if its disk is stalled, full or low on space. It reports
 * that to all peers for as long as it lasts. A member that reports nothing counts as fit.
 *
 * - An unfit leader transfers leadership to a fitter voter, if the voters that can write form a
 *   majority. Otherwise it keeps leading, because it can still serve reads.
 * - A corrupt member never campaigns while the other voters, reachable or not, include a healthy
 *   majority. That majority can elect a leader without it, even if its log is the longest. Without
 *   one, waiting cannot help, and disarming an alarm or readmitting a member needs a leader. The
 *   next rule then applies.
 * - An unfit member does not campaign while a fitter voter exists. Its log may be the only one that
 *   can win, so it does campaign once a reachable majority has failed to elect a leader for
 *   LAST_RESORT_ELECTIONS timeouts. If it wins, it replicates its log and then hands over.
 * - A stalled leader yields only to a voter whose disk has recently been SLOWER_FACTOR times as
 *   fast, so leadership does not circle among disks that are all slow.
 * - Writes that grow the store fail with NoSpace only if no majority has space for them. They
 *   get TooManyRequests at first if `--when-full=compact` may make room.
 *
 * Disk alarms are derived from this state and never enter the log. A full disk could not write
 * them, and a replicated NOSPACE would stop a healthy majority. They end when their cause does.
 */

import { AlarmKind, type ReportedAlarm, STALLED, type Store } from '../../../include/kvstore.ts';
import type { Log } from '../../../include/log.ts';
import {
  DEADLINE_CHECK_MS,
  DISK_STALL_MS_MIN,
  type LogIndex,
  NO_NODE,
  type NodeId,
  Role,
  TICK_MS,
  TICKS_SLEPT_MAX,
} from '../../../include/node.ts';
import { MAKING_ROOM_MS_MAX } from '../../../include/room.ts';
import {
  type Command,
  ErrorCode,
  type FitnessReport,
  FrameType,
  type OnceCommand,
} from '../../../include/rpc.ts';
import { assert } from '../../base/assert.ts';
import type { Clock } from '../../base/clock.ts';
import { type DiskSpace, LOW_SETTLED_MS } from '../disk/disk-space.ts';
import { Successors } from '../peers/successors.ts';
import type { Transport } from '../peers/transport.ts';
import { isMajorityIn } from '../raft/quorum.ts';
import * as core from '../raft/raft.ts';
import { handlerOf } from '../state-machine/command-handlers.ts';
import { StallMeter } from './stall-meter.ts';

/** Election timeouts without a leader after which an unfit member campaigns. */
export const LAST_RESORT_ELECTIONS = 5;

/** A stalled leader's wait must be this many times its successor's longest recent wait. */
const SLOWER_FACTOR = 2;

/** Milliseconds between repetitions of a report, and until a report is forgotten. */
const REPORT_EVERY_MS = 500;
const REPORT_EXPIRY_MS = 4 * REPORT_EVERY_MS;

/** A longer gap between ticks means that the process was paused, which is not the disk's fault. */
const TICK_GAP_MS_MAX = TICKS_SLEPT_MAX * TICK_MS + DEADLINE_CHECK_MS;

/** Election timeouts for which a leader without space tells clients to retry. */
const HANDOVER_ELECTIONS_MAX = 5;

/** What to do if a corrupt member has no leader. */
export const CORRUPT_WAIT_REMEDY =
  'start the other members. If one has lost its data, start it with an empty data directory';

const FIT: FitnessReport = {
  isCorrupt: false,
  isStalled: false,
  isFull: false,
  isLow: false,
  hasQuorum: false,
  latencyMs: 0,
};

/** What Fitness needs from its member. */
export type FitnessOptions = {
  readonly raft: core.Raft;
  readonly store: Pick<Store, 'alarms' | 'unflushedBytes' | 'durableApplied'>;
  readonly clock: Pick<Clock, 'nowMs'>;
  readonly log: Log;
  readonly transport: Pick<Transport, 'report' | 'peers'>;
  readonly space: Pick<DiskSpace, 'isLow' | 'reserve' | 'tick'>;
  /** Whether a flush is far too late and delays writes. */
  readonly flushPacer: { readonly isOverdue: boolean };
  /** Whether a write has failed for lack of space and is being retried. */
  readonly isDiskFull: () => boolean;
  readonly isCorrupt: () => boolean;
  /** Returns whether history is being discarded that may end a shortage of disk space. */
  readonly isMakingRoom: () => boolean;
  /** Called for a write that its client is to retry, because space is short for the moment. */
  readonly onDeferred: () => void;
  readonly schedulePump: () => void;
};

/** An unfit leader's search for a successor. */
type Handover = {
  /** A voter proves that its disk works by acknowledging this entry. */
  proofIndex: LogIndex;
  notBeforeMs: number;
  /** The target of the previous transfer, which did not take over. */
  failedTarget: NodeId;
  readonly beganMs: number;
};

/** The fitness of one member, and what it knows about the fitness of its peers. */
export class Fitness {
  readonly successors: Successors;
  readonly #options: FitnessOptions;
  readonly #meter: StallMeter;
  readonly #electionMs: number;
  readonly #stallMs: number;
  readonly #peers = new Map<NodeId, { readonly report: FitnessReport; ageMs: number }>();
  #own = FIT;
  #tickedMs = Number.NEGATIVE_INFINITY;
  #reportedMs = Number.NEGATIVE_INFINITY;
  #leaderlessMs = 0;
  #handover: Handover | undefined;
  /** Cached until the next tick, because every write checks it while any member lacks space. */
  #shortage: { readonly isLow: boolean; readonly isShort: boolean } | undefined;
  /** The last tick at which a majority had space. */
  #hadSpaceMs = 0;
  #isStallLogged = false;
  #isCorruptWaitLogged = false;

  constructor(options: FitnessOptions) {
    this.#options = options;
    const { raft, transport } = options;
    this.successors = new Successors({ raft, transport, isHealthy: (id) => this.isHealthy(id) });
    this.#meter = new StallMeter(options);
    this.#electionMs = raft.settings.electionTicks * TICK_MS;
    this.#stallMs = Math.max(DISK_STALL_MS_MIN, 1.5 * this.#electionMs);
  }

  /** The disk alarms that affect this member: its own, and those that make it reject writes. */
  get alarms(): readonly ReportedAlarm[] {
    const { raft } = this.#options;
    const isShort = this.#isShortOfSpace();
    return this.clusterAlarms.filter(
      ({ nodeId, kind }) => nodeId === raft.id || (isShort && kind === AlarmKind.NoSpace),
    );
  }

  /** The disk alarms of all members that this member hears from. */
  get clusterAlarms(): readonly ReportedAlarm[] {
    return [this.#options.raft.id, ...this.#peers.keys()].flatMap((nodeId) => {
      const report = this.#reportOf(nodeId);
      return [
        ...(lacksSpace(report) ? [{ nodeId, kind: AlarmKind.NoSpace }] : []),
        ...(report.isStalled ? [{ nodeId, kind: STALLED } as const] : []),
      ];
    });
  }

  /** Returns whether a member is fit to lead, as far as this member knows. */
  isFit(id: NodeId): boolean {
    return severityOf(this.#reportOf(id)) === Severity.Fit;
  }

  /** Returns whether a member is fit, has no alarm, and has had no slow write recently. */
  isHealthy(id: NodeId): boolean {
    const hasAlarm = this.#options.store.alarms().some(({ nodeId }) => nodeId === id);
    return !hasAlarm && this.isFit(id) && this.#reportOf(id).latencyMs === 0;
  }

  /** Returns the error with which a leader rejects a write, or 0 if there is space for it. */
  admit(command: Command | OnceCommand, sizeBytes: number): ErrorCode | 0 {
    const { space, isDiskFull, isMakingRoom, onDeferred } = this.#options;
    if (isDiskFull()) return this.#expectsSuccessor() ? ErrorCode.NoLeader : ErrorCode.NoSpace;
    const isShort = this.#isShortOfSpace();
    const write = command.type === FrameType.Once ? command.command : command;
    if ((isShort || space.isLow) && handlerOf(write).growsStore(write)) {
      const isRecent = this.#tickedMs - this.#hadSpaceMs < MAKING_ROOM_MS_MAX;
      if (isShort && !(isRecent && isMakingRoom())) return ErrorCode.NoSpace;
      // Protect the reserve until a flush, a compaction or a successor ends the shortage.
      if (isShort || this.#expectsSuccessor()) {
        onDeferred();
        return ErrorCode.TooManyRequests;
      }
    }
    space.reserve(sizeBytes);
    return 0;
  }

  /** Records a peer's report. Tells a leader that cannot write whether this member could lead. */
  handleReport(from: NodeId, report: FitnessReport): void {
    this.#shortage = undefined;
    if (isNoteworthy(report)) this.#peers.set(from, { report, ageMs: 0 });
    else this.#peers.delete(from);
    const { raft, transport } = this.#options;
    if (from === raft.leader && !canWrite(report) && this.#reachesWritableMajority()) {
      transport.report(from, { type: FrameType.Fitness, body: { ...this.#own, hasQuorum: true } });
    }
  }

  /** Assesses this member, reports the result, and keeps it out of leadership if it is unfit. */
  tick(): void {
    const { raft, clock, space } = this.#options;
    const nowMs = clock.nowMs();
    if (nowMs - this.#tickedMs < DEADLINE_CHECK_MS / 2) return;
    const elapsedMs = Math.min(nowMs - this.#tickedMs, TICK_GAP_MS_MAX);
    this.#tickedMs = nowMs;
    this.#shortage = undefined;
    for (const [id, peer] of this.#peers) {
      peer.ageMs += elapsedMs;
      if (peer.ageMs > REPORT_EXPIRY_MS || !raft.progress.has(id)) this.#peers.delete(id);
    }
    // This logs the previous tick's finding. If the log file is on the hung disk, writing to it
    // blocks the event loop, so the transfer has to leave first.
    this.#logStall();
    space.tick();
    this.#meter.sample(elapsedMs);
    this.#assess(nowMs);
    if (!this.#isShortOfSpace()) this.#hadSpaceMs = nowMs;

    const isFit = severityOf(this.#own) === Severity.Fit;
    this.#abstain(isFit, elapsedMs);
    if (isFit || raft.role !== Role.Leader) this.#handover = undefined;
    else this.#handOver(nowMs);
  }

  /** Stops a member from campaigning as soon as it is corrupt, instead of at the next tick. */
  checkCorruption(): void {
    const { raft } = this.#options;
    if (!raft.isAbstaining && this.isBarred()) core.setCampaignDisabled(raft, true);
  }

  #assess(nowMs: number): void {
    const { raft, transport, space, isCorrupt, isDiskFull } = this.#options;
    const { waitMs, latencyMs } = this.#meter;
    const before = this.#own;
    const own: FitnessReport = {
      isCorrupt: isCorrupt(),
      isStalled: waitMs >= this.#stallMs,
      isFull: isDiskFull(),
      isLow: space.isLow,
      hasQuorum: false,
      // A shorter wait cannot affect the choice of a successor.
      latencyMs: latencyMs * SLOWER_FACTOR > this.#stallMs ? Math.ceil(latencyMs) : 0,
    };
    this.#own = own;
    const isRepeatDue = isNoteworthy(own) && nowMs - this.#reportedMs >= REPORT_EVERY_MS;
    if (!isRepeatDue && isSameState(own, before)) return;
    this.#reportedMs = nowMs;
    for (const { id } of raft.others) transport.report(id, { type: FrameType.Fitness, body: own });
  }

  #abstain(isFit: boolean, elapsedMs: number): void {
    const { raft, log } = this.#options;
    const isBarred = this.isBarred();
    if (isFit || isBarred || raft.leader !== NO_NODE) this.#leaderlessMs = 0;
    const waitMsMax = LAST_RESORT_ELECTIONS * this.#electionMs;
    const hasFitter = !isFit && voterIds(raft).some((id) => this.#isFitter(id));
    if (hasFitter && raft.leader === NO_NODE && this.#leaderlessMs < waitMsMax) {
      // Without a reachable majority, the lack of a leader says nothing about the others' logs.
      const online = this.#onlineIds();
      if (isMajority(raft, (id) => online.has(id))) this.#leaderlessMs += elapsedMs;
      if (this.#leaderlessMs >= waitMsMax) {
        log.warn('campaigning although unfit', { reason: causeOf(this.#own) });
      }
    }
    const isAbstaining = isBarred || (hasFitter && this.#leaderlessMs < waitMsMax);
    if (isAbstaining !== raft.isAbstaining) core.setCampaignDisabled(raft, isAbstaining);

    // A member with a conflict has logged its own cause and remedy.
    const isLeaderless = raft.leader === NO_NODE && raft.silentTicks * TICK_MS >= waitMsMax;
    const isWaiting = isBarred && isLeaderless && !raft.isDiverged;
    if (isWaiting && !this.#isCorruptWaitLogged) {
      log.error('corrupt member cannot lead', { remedy: CORRUPT_WAIT_REMEDY });
    }
    this.#isCorruptWaitLogged = isWaiting;
  }

  /** Returns whether this member is corrupt, and the others could elect a leader without it. */
  isBarred(): boolean {
    const { raft, isCorrupt } = this.#options;
    if (!isCorrupt()) return false;
    // The others may lack an uncommitted configuration, and then still vote under the previous one.
    return [core.configurationAt(raft, raft.log.commitIndex), raft.configuration].every((each) =>
      isMajorityIn(
        each,
        (id) =>
          id !== raft.id &&
          !this.#reportOf(id).isCorrupt &&
          core.isAdmitted(each, id, raft.progress.get(id)?.claim),
      ),
    );
  }

  #handOver(nowMs: number): void {
    const { raft, log, schedulePump } = this.#options;
    this.#handover ??= {
      proofIndex: raft.log.commitIndex,
      notBeforeMs: nowMs,
      failedTarget: NO_NODE,
      beganMs: nowMs,
    };
    const handover = this.#handover;
    if (nowMs < handover.notBeforeMs || raft.transferTarget !== NO_NODE) return;
    if (severityOf(this.#own) === Severity.Low) {
      // Disks of equal size fill up together, and a successor would reject the same writes.
      if (nowMs - handover.beganMs < LOW_SETTLED_MS || this.#isShortOfSpace()) return;
    }
    const online = this.#onlineIds();
    const isWorking = (id: NodeId): boolean =>
      online.has(id) &&
      canWrite(this.#reportOf(id)) &&
      (id === raft.id || (raft.progress.get(id)?.match ?? 0) >= handover.proofIndex);
    const hasMajority = isMajority(raft, isWorking);
    // A follower may reach voters that this leader is partitioned from.
    const isPartitioned = voterIds(raft).some((id) => !online.has(id));
    const canWin = (id: NodeId): boolean =>
      hasMajority || (isPartitioned && this.#reportOf(id).hasQuorum);
    const isWanted = (id: NodeId): boolean => isWorking(id) && canWin(id) && this.#isSuccessor(id);
    const failed = handover.failedTarget;
    const target =
      this.successors.choose((id) => id !== failed && isWanted(id) && this.isFit(id)) ??
      this.successors.choose((id) => id !== failed && isWanted(id)) ??
      this.successors.choose(isWanted);
    if (target === undefined) return;
    assert(hasVote(raft, target), 'leadership moves only to an admitted voter', target);
    core.transferLeader(raft, target);
    schedulePump();
    if (failed === NO_NODE && !this.#own.isStalled) {
      log.warn('leader is unfit', { reason: causeOf(this.#own), successor: target });
    }
    handover.failedTarget = target;
    handover.proofIndex = core.lastIndex(raft);
    // A transfer blocks proposals for up to one election timeout. Leave as long for them.
    handover.notBeforeMs = nowMs + 2 * this.#electionMs;
  }

  #isFitter(id: NodeId): boolean {
    const { raft } = this.#options;
    if (id === raft.id || !hasVote(raft, id)) return false;
    return severityOf(this.#reportOf(id)) < severityOf(this.#own);
  }

  #isSuccessor(id: NodeId): boolean {
    if (!this.#isFitter(id)) return false;
    const { isStalled, isCorrupt, isFull } = this.#own;
    if (!isStalled || isCorrupt || isFull) return true;
    return SLOWER_FACTOR * this.#reportOf(id).latencyMs <= this.#meter.waitMs;
  }

  /** Returns whether this leader, which lacks space, is likely to be replaced soon. */
  #expectsSuccessor(): boolean {
    const triedMs = this.#handover === undefined ? 0 : this.#tickedMs - this.#handover.beganMs;
    return triedMs <= HANDOVER_ELECTIONS_MAX * this.#electionMs && this.#reachesWritableMajority();
  }

  #reachesWritableMajority(): boolean {
    const { raft } = this.#options;
    const online = this.#onlineIds();
    return isMajority(raft, (id) => online.has(id) && canWrite(this.#reportOf(id)));
  }

  /** Returns whether every reachable majority includes a voter that lacks space. */
  #isShortOfSpace(): boolean {
    const { raft, space } = this.#options;
    const { isLow } = space;
    if (!isLow && this.#peers.size === 0) return false;
    if (this.#shortage?.isLow !== isLow) {
      const online = this.#onlineIds();
      const hasSpace = (id: NodeId): boolean => !lacksSpace(this.#reportOf(id));
      const isShort =
        !voterIds(raft).every(hasSpace) &&
        !isMajority(raft, (id) => online.has(id) && hasSpace(id));
      this.#shortage = { isLow, isShort };
    }
    return this.#shortage.isShort;
  }

  #reportOf(id: NodeId): FitnessReport {
    const { raft, store, space, isDiskFull } = this.#options;
    if (id === raft.id) return { ...this.#own, isFull: isDiskFull(), isLow: space.isLow };
    const report = this.#peers.get(id)?.report ?? FIT;
    const isAlarmed = store
      .alarms()
      .some(({ nodeId, kind }) => nodeId === id && kind === AlarmKind.Corrupt);
    return isAlarmed ? { ...report, isCorrupt: true } : report;
  }

  /** Returns the ids of this member and the peers that it can reach. */
  #onlineIds(): ReadonlySet<NodeId> {
    const { raft, transport } = this.#options;
    const online = transport.peers().filter(({ isOnline }) => isOnline);
    return new Set([raft.id, ...online.map(({ id }) => id)]);
  }

  /** Logs once per episode: a disk that stalls on every write has not recovered in between. */
  #logStall(): void {
    const { log } = this.#options;
    const { isStalled, isFull, latencyMs } = this.#own;
    if (isStalled && !isFull && !this.#isStallLogged) {
      this.#isStallLogged = true;
      const remedy =
        'check the disk that holds the data directory; this member avoids leadership ' +
        'until the disk recovers';
      log.warn('disk stalled', { waitedMs: Math.round(this.#meter.waitMs), remedy });
    } else if (this.#isStallLogged && latencyMs === 0) {
      this.#isStallLogged = false;
      log.info('disk no longer stalls', {});
    }
  }
}

/** How unfit a member is. Leadership moves only to a lower value. */
const Severity = { Fit: 0, Low: 1, Unwritable: 2, Corrupt: 3 } as const;
type Severity = (typeof Severity)[keyof typeof Severity];

function severityOf(report: FitnessReport): Severity {
  if (report.isCorrupt) return Severity.Corrupt;
  if (!canWrite(report)) return Severity.Unwritable;
  return report.isLow ? Severity.Low : Severity.Fit;
}

function causeOf({ isCorrupt, isFull, isStalled }: FitnessReport): string {
  if (isCorrupt) return 'its data is corrupt';
  if (isFull) return 'its disk is full';
  return isStalled ? 'its disk is stalled' : 'its disk is low on space';
}

/** Returns whether a member can persist a vote and entries. A corrupt member can. */
function canWrite({ isStalled, isFull }: FitnessReport): boolean {
  return !isStalled && !isFull;
}

function lacksSpace({ isFull, isLow }: FitnessReport): boolean {
  return isFull || isLow;
}

function isNoteworthy(report: FitnessReport): boolean {
  return severityOf(report) !== Severity.Fit || report.latencyMs > 0 || report.hasQuorum;
}

function isSameState(a: FitnessReport, b: FitnessReport): boolean {
  return (
    a.isCorrupt === b.isCorrupt &&
    a.isStalled === b.isStalled &&
    a.isFull === b.isFull &&
    a.isLow === b.isLow &&
    a.latencyMs > 0 === b.latencyMs > 0
  );
}

function voterIds({ configuration: { voters, outgoing } }: core.Raft): readonly NodeId[] {
  return [...voters, ...outgoing];
}

/** A voter has no vote while its data directory is not admitted. */
function hasVote({ progress }: core.Raft, id: NodeId): boolean {
  return progress.get(id)?.isLearner === false;
}

/** Returns whether the members that count and have a vote are a majority. */
function isMajority(raft: core.Raft, counts: (id: NodeId) => boolean): boolean {
  return isMajorityIn(raft.configuration, (id) => hasVote(raft, id) && counts(id));
}
