/**
 * Measures request latency. Every request is counted, and a slow or timed-out one is logged with a
 * breakdown by phase, its client and its key range. The logged ones are also kept for reports.
 *
 *   write:  received --queue--> appended --sync--------> on this disk
 *                                  |----replication----> committed --apply--> answered
 *   read:   received --queue--> asked --confirmation--> granted ---apply--> answered
 *
 * A write's sync and replication run in parallel, both from the time of the append. An unfinished
 * phase is measured up to now, so a timed-out request shows what it was waiting for.
 *
 * Limit: SLOW_REQUESTS_LOGGED_MAX log lines per second. Further requests are only counted.
 */

import {
  type ClientName,
  SLOW_REQUESTS_KEPT_MAX,
  type SlowRequest,
} from '../../../include/clients.ts';
import { CLUSTER } from '../../../include/kvstore.ts';
import type { Log } from '../../../include/log.ts';
import {
  type Entry,
  LOCAL_READS_PER_SAMPLE,
  type LogIndex,
  MILESTONES_MAX,
  SLOW_REQUESTS_LOG_MS,
  SLOW_REQUESTS_LOGGED_MAX,
} from '../../../include/node.ts';
import { type Command, FrameType, type InternalCommand } from '../../../include/rpc.ts';
import type { Clock } from '../../base/clock.ts';
import { Ring } from '../../base/ring.ts';
import { firstRange, reportedRange } from '../../rpc/codecs/request-keys.ts';
import { rowOf } from '../../rpc/codecs/request-table.ts';
import { type NodeMetrics, REQUEST_NAMES } from '../metrics/node-metrics.ts';
import type { Proposal } from '../propose/proposals.ts';
import {
  type Read,
  type ReadRequest,
  type ReadStage,
  type Round,
  UNTIMED,
} from '../read/read-index-queue.ts';
import { unwrapCommand } from '../state-machine/unwrap-command.ts';

// Records when a member's log reached each index. It is written once per batch, and read only to
// explain a slow request.
//
// Invariant: indexes ascend. Those that a new leader overwrites are dropped first.
// Limit: keeps the last MILESTONES_MAX batches.

/** Times by index, in a ring of two preallocated arrays. */
export class IndexTimestamps {
  readonly #indexes = new Float64Array(MILESTONES_MAX);
  readonly #times = new Float64Array(MILESTONES_MAX);
  /** Batches recorded and not dropped. The newest is at position `#noted - 1` in the ring. */
  #count = 0;

  /** Records that the log has reached `index`. */
  record(index: LogIndex, nowMs: number): void {
    while (this.#count > 0 && this.#indexes[(this.#count - 1) % MILESTONES_MAX]! >= index) {
      this.#count -= 1;
    }
    const slot = this.#count % MILESTONES_MAX;
    this.#indexes[slot] = index;
    this.#times[slot] = nowMs;
    this.#count += 1;
  }

  /** Returns when the log reached or passed `index`; undefined if it has not, or if not known. */
  timeOf(index: LogIndex): number | undefined {
    let low = Math.max(0, this.#count - MILESTONES_MAX);
    let high = this.#count;
    while (low < high) {
      const middle = Math.floor((low + high) / 2);
      if (this.#indexes[middle % MILESTONES_MAX]! >= index) high = middle;
      else low = middle + 1;
    }
    return low === this.#count ? undefined : this.#times[low % MILESTONES_MAX];
  }
}

/** Maximum characters of a key or a name in a log line. */
const KEY_CHARACTERS_MAX = 64;

/** Milliseconds per phase. Undefined for a phase that has not begun. */
type Phases = Readonly<Record<string, number | undefined>>;

/** Where a request came from. */
type Origin = Pick<Read, 'responder' | 'id'>;

/** A logged command without its session and principal wrappers. */
type Write = Command | InternalCommand;

const NAMES: ReadonlyMap<FrameType, string> = new Map(REQUEST_NAMES);

/** What RequestLatency needs from its member. */
export type RequestLatencyOptions = {
  readonly clock: Pick<Clock, 'nowMs'>;
  readonly metrics: NodeMetrics;
  readonly log: Log;
  /** Threshold in milliseconds for logging a slow request. */
  readonly slowRequestMs: number;
};

/** Records the latency of a member's requests. */
export class RequestLatency {
  readonly #clock: Pick<Clock, 'nowMs'>;
  readonly #metrics: NodeMetrics;
  readonly #log: Log;
  readonly #slowMs: number;
  readonly #appended = new IndexTimestamps();
  readonly #synced = new IndexTimestamps();
  readonly #committed = new IndexTimestamps();
  /** Batches appended to the WAL and not yet synced. */
  readonly #unsynced = new Ring<{ readonly ticket: number; readonly index: LogIndex }>();
  readonly #slow: (Omit<SlowRequest<Buffer>, 'nodeId' | 'ageMs'> & { endedMs: number })[] = [];
  #pointCount = 0;
  #loggedSinceMs = Number.NEGATIVE_INFINITY;
  #loggedCount = 0;
  #unloggedCount = 0;

  constructor({ clock, metrics, log, slowRequestMs }: RequestLatencyOptions) {
    this.#clock = clock;
    this.#metrics = metrics;
    this.#log = log;
    this.#slowMs = slowRequestMs;
  }

  /** Returns the recent slow requests, the newest first. */
  slowRequests(nodeId: number, nowMs: number): SlowRequest<Buffer>[] {
    return this.#slow.map(({ endedMs, ...slow }) => ({
      ...slow,
      nodeId,
      ageMs: Math.round(nowMs - endedMs),
    }));
  }

  /** Records that entries were appended to the WAL under `ticket`. */
  appended(entries: readonly Entry[], ticket: number): void {
    const last = entries.at(-1);
    if (last === undefined) return;
    this.#appended.record(last.index, this.#clock.nowMs());
    this.#unsynced.push({ ticket, index: last.index });
  }

  /** Records that the WAL has synced `ticket` and all earlier tickets. */
  synced(ticket: number): void {
    for (;;) {
      const oldest = this.#unsynced.peek();
      if (oldest === undefined || oldest.ticket > ticket) return;
      this.#unsynced.shift();
      this.#synced.record(oldest.index, this.#clock.nowMs());
    }
  }

  /** Records that entries were committed. */
  committed(entries: readonly Entry[]): void {
    const last = entries.at(-1);
    if (last !== undefined) this.#committed.record(last.index, this.#clock.nowMs());
  }

  /** Records a completed write. */
  recordWrite(proposal: Proposal, nowMs: number, isRejected = false): void {
    const { command: logged, receivedMs } = proposal;
    const command = unwrapCommand(logged);
    const tookMs = nowMs - receivedMs;
    const { requests } = this.#metrics;
    requests.observe(command.type, tookMs / 1_000);
    if (isRejected) requests.rejected(command.type, tookMs / 1_000);
    if (tookMs < this.#slowMs || !this.#mayLog(nowMs)) return;
    this.#logSlow('slow request', proposal, command, tookMs, this.#phasesOfWrite(proposal, nowMs));
  }

  /** Records a write that timed out. */
  recordWriteTimeout(proposal: Proposal, nowMs: number): void {
    const tookMs = nowMs - proposal.receivedMs;
    const write = unwrapCommand(proposal.command);
    this.#recordTimeout(write.type, tookMs);
    if (!this.#mayLog(nowMs)) return;
    this.#logSlow(
      'request timed out',
      proposal,
      write,
      tookMs,
      this.#phasesOfWrite(proposal, nowMs),
    );
  }

  /** Records a read that timed out. @param stage how far it had come */
  recordReadTimeout(read: Read, stage: ReadStage, nowMs: number): void {
    const { request, receivedMs } = read;
    this.#recordTimeout(request.type, nowMs - receivedMs);
    if (!this.#mayLog(nowMs)) return;
    const phases = phasesOfRead(receivedMs, stage, nowMs);
    this.#logSlow('request timed out', read, request, nowMs - receivedMs, phases);
  }

  /**
   * Returns the start time for a read that is served immediately. Most single-key reads get
   * UNTIMED, because two clock readings would be a tenth of their cost.
   */
  beginLocal(request: ReadRequest): number {
    if (!isSingleKeyRead(request)) return this.#clock.nowMs();
    this.#pointCount = (this.#pointCount + 1) % LOCAL_READS_PER_SAMPLE;
    return this.#pointCount === 0 ? this.#clock.nowMs() : UNTIMED;
  }

  /**
   * Records reads of one round that were served together, without clock readings between them.
   * @param beganMs when the first one began
   */
  recordReadBatch(reads: readonly Read[], round: Round, beganMs: number, nowMs: number): void {
    let rangeCount = 0;
    for (const read of reads) {
      this.#read(read, round, nowMs, 1);
      if (read.request.type === FrameType.Range) rangeCount += 1;
    }
    if (rangeCount === 0) return;
    const eachMs = (nowMs - beganMs) / reads.length;
    this.#metrics.rangeTimes.observe(FrameType.Range, eachMs / 1_000, rangeCount);
  }

  /** Records a completed read. @param round its ReadIndex round; undefined if it needed none */
  read(read: Read, round: Round | undefined, nowMs: number, isRejected = false): void {
    const { request, receivedMs } = read;
    const weight = round === undefined && isSingleKeyRead(request) ? LOCAL_READS_PER_SAMPLE : 1;
    this.#read(read, round, nowMs, weight);
    const { requests, rangeTimes } = this.#metrics;
    const { type } = request;
    const storeSeconds = (nowMs - (round?.grantedMs ?? receivedMs)) / 1_000;
    rangeTimes.observe(type, storeSeconds, weight);
    if (!isRejected) return;
    requests.rejected(type, (nowMs - receivedMs) / 1_000, weight);
    rangeTimes.rejected(type, storeSeconds, weight);
  }

  #read(read: Read, round: Round | undefined, nowMs: number, weight: number): void {
    const { request, receivedMs } = read;
    const tookMs = nowMs - receivedMs;
    this.#metrics.requests.observe(request.type, tookMs / 1_000, weight);
    if (tookMs < this.#slowMs || !this.#mayLog(nowMs)) return;
    const phases = round === undefined ? {} : phasesOfRead(receivedMs, round, nowMs);
    this.#logSlow('slow request', read, request, tookMs, phases);
  }

  #recordTimeout(type: FrameType, tookMs: number): void {
    const { requests } = this.#metrics;
    requests.observe(type, tookMs / 1_000);
    requests.rejected(type, tookMs / 1_000);
  }

  #phasesOfWrite({ index, receivedMs }: Proposal, nowMs: number): Phases {
    const appendedMs = this.#appended.timeOf(index);
    const committedMs = this.#committed.timeOf(index);
    return {
      queueMs: since(receivedMs, appendedMs ?? nowMs),
      syncMs: since(appendedMs, this.#synced.timeOf(index) ?? nowMs),
      replicationMs: since(appendedMs, committedMs ?? nowMs),
      applyMs: since(committedMs, nowMs),
    };
  }

  /** Counts a slow request, and returns whether the rate limit allows logging it. */
  #mayLog(nowMs: number): boolean {
    this.#metrics.slowRequests += 1;
    if (nowMs - this.#loggedSinceMs >= SLOW_REQUESTS_LOG_MS) {
      this.#loggedSinceMs = nowMs;
      this.#loggedCount = 0;
    }
    const mayLog = this.#loggedCount < SLOW_REQUESTS_LOGGED_MAX;
    if (mayLog) this.#loggedCount += 1;
    else this.#unloggedCount += 1;
    return mayLog;
  }

  #logSlow(
    event: 'slow request' | 'request timed out',
    origin: Origin,
    request: Write | ReadRequest,
    tookMs: number,
    phases: Phases,
  ): void {
    const type = nameOf(request);
    const names = { ...clientOf(origin), ...reportedRange(firstRange(request)) };
    const isTimedOut = event === 'request timed out';
    const endedMs = this.#clock.nowMs();
    this.#slow.unshift({ type, ...names, tookMs: Math.round(tookMs), isTimedOut, endedMs });
    this.#slow.splice(SLOW_REQUESTS_KEPT_MAX);
    const fields: Record<string, unknown> = { type };
    for (const [name, text] of Object.entries(names)) {
      if (text.length > 0) fields[name] = text.toString().slice(0, KEY_CHARACTERS_MAX);
    }
    fields.tookMs = rounded(tookMs);
    for (const [name, ms] of Object.entries(phases)) {
      if (ms !== undefined) fields[name] = rounded(ms);
    }
    if (this.#unloggedCount > 0) fields.notLogged = this.#unloggedCount;
    this.#unloggedCount = 0;
    this.#log.warn(event, fields);
  }
}

function phasesOfRead(
  receivedMs: number,
  { requestedMs, grantedMs }: ReadStage,
  nowMs: number,
): Phases {
  return {
    queueMs: since(receivedMs, requestedMs ?? nowMs),
    confirmationMs: since(requestedMs, grantedMs ?? nowMs),
    applyMs: since(grantedMs, nowMs),
  };
}

/** Returns whether a read is for a single key. */
function isSingleKeyRead(request: ReadRequest): boolean {
  return request.type === FrameType.Range && request.body.rangeEnd.length === 0;
}

function nameOf({ type }: Write | ReadRequest): string {
  const row = rowOf(type);
  return NAMES.get(type) ?? row?.audit.name ?? row?.metrics?.etcdName ?? 'internal';
}

/** Returns a request's client. For a forwarded request, its envelope names it. */
function clientOf({ responder, id }: Origin): ClientName {
  const caller = responder.accounting?.callerOf(id);
  if (caller !== undefined) return { user: caller.user, address: caller.connection.address };
  const principal = responder.principal ?? responder.claimed;
  const isUser = principal !== undefined && principal !== CLUSTER && 'user' in principal;
  return { user: isUser ? principal.user : '', address: responder.from ?? '' };
}

function since(fromMs: number | undefined, toMs: number): number | undefined {
  return fromMs === undefined ? undefined : toMs - fromMs;
}

function rounded(ms: number): number {
  return Math.round(Math.max(0, ms) * 10) / 10;
}
