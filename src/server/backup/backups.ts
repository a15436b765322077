/**
 * Runs a backup thread for as long as this member is the leader. Raft thus decides which member
 * runs the backups, and followers spend no thread on them.
 */

import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Worker } from 'node:worker_threads';
import {
  BACKUP_STALL_MS_MAX,
  BACKUP_TIME_PRECISION_MS,
  type BackupConfig,
  type BackupProgress,
  type BackupSource,
  type BackupTask,
  type ReadChanges,
} from '../../../include/backup.ts';
import type { Log } from '../../../include/log.ts';
import { WORKER_LIMITS } from '../../../include/memory.ts';
import type { MetricFamily } from '../../../include/metrics.ts';
import { Role } from '../../../include/node.ts';
import { reasonOf } from '../../backup/target/target.ts';
import { type Clock, createSystemClock, systemMs, type Timer } from '../../base/clock.ts';
import { memoryBudget } from '../../base/memory.ts';
import { startThread } from '../../base/thread.ts';
import { ChangeFeed } from '../../node/change-feed.ts';
import type { Node } from '../../node/node.ts';
import { TIMELINE_NAME } from '../../node/start/standing-files.ts';
import type { BackupWorkerData, FromBackupThread, SourceCall, ToBackupThread } from './messages.ts';
import { backupFamilies } from './metrics.ts';
import { createNodeSource } from './node-source.ts';

/** Milliseconds that a stopping thread has to upload its last changes, by the target's state. */
const STOP_MS_MAX = { working: BACKUP_STALL_MS_MAX, failing: 2_000 } as const;

/** Milliseconds before a thread that crashed is started again. */
const RESTART_MS = 5_000;

/** A backup that is this much older than its interval counts as failing, even without an error. */
const LATE_MS = 60_000;

/** While backups fail, an error is logged this often. */
const LOG_MS = 60_000;

const LATE =
  'the backup is over a minute behind: the target is slow or hung, or a large snapshot is needed';

/** A running backup thread. */
type Thread = {
  readonly worker: Worker;
  readonly feed: ChangeFeed;
  readonly term: number;
  readonly startedMs: number;
  readonly ended: Promise<void>;
  isStopping: boolean;
};

/** The continuous backup of one server. */
export class Backups {
  readonly #data: Omit<BackupWorkerData, 'queuedBytesMax'>;
  readonly #log: Log;
  readonly #clock: Clock;
  #timer: Timer | undefined;
  #feed: ChangeFeed | undefined;
  #thread: Thread | undefined;
  #progress: BackupProgress | undefined;
  #error = '';
  #retentionError = '';
  #timelinesError = '';
  #failureCount = 0;
  #restartMs = 0;
  /** When the thread began its last snapshot, which stays on the disk until it is uploaded. */
  #spooledMs = Number.NEGATIVE_INFINITY;
  #loggedMs: number | undefined;

  constructor(config: BackupConfig, dataDir: string, log: Log, clock: Clock = createSystemClock()) {
    const path = join(dataDir, TIMELINE_NAME);
    const restoredFrom = existsSync(path) ? readFileSync(path, 'utf8') : '';
    this.#data = { config, dataDir, restoredFrom, clockOffsetMs: clock.nowMs() - systemMs() };
    this.#log = log;
    this.#clock = clock;
  }

  /** Starts following a node's role. */
  start(node: Node): void {
    this.#reportSaved(node.member);
    this.#timer = this.#clock.every(BACKUP_TIME_PRECISION_MS, () => this.#tick(node));
  }

  /** Uploads the last changes and ends the thread. Call it after the node has stopped. */
  async stop(): Promise<void> {
    this.#timer?.cancel();
    if (this.#thread !== undefined) await this.#stopThread(this.#thread);
  }

  /** Returns the backup metrics. */
  families(): MetricFamily[] {
    const isActive = this.#feed?.member.raft.role === Role.Leader;
    const state = {
      target: this.#data.config.location.url,
      isActive,
      progress: isActive ? this.#progress : undefined,
      error: isActive ? this.#uploadError() || this.#timelinesError : '',
      retentionError: isActive ? this.#retentionError : '',
      failureCount: this.#failureCount,
    };
    return backupFamilies(state, this.#clock.nowMs());
  }

  #tick({ member }: Node): void {
    if (this.#feed?.member !== member) this.#feed = new ChangeFeed(member);
    this.#feed.mark();
    this.#reportSaved(member);
    const isSpooled = this.#spooledMs > (this.#progress?.snapshotMs ?? Number.NEGATIVE_INFINITY);
    if (isSpooled && this.#thread !== undefined && member.isStoreOpen())
      member.options.space.noteCopy();
    const isLeader = member.raft.role === Role.Leader && !member.isStopped;
    const thread = this.#thread;
    const isSameTerm = thread?.feed === this.#feed && thread.term === member.raft.term;
    if (thread === undefined) {
      try {
        if (isLeader && this.#clock.nowMs() >= this.#restartMs) this.#startThread(this.#feed);
      } catch (cause) {
        this.#onThreadFailed(cause);
      }
    } else if (!thread.isStopping && !(isLeader && isSameTerm)) {
      void this.#stopThread(thread);
    }
    if (isLeader) this.#logError();
  }

  /** Makes `--when-full=compact` keep what the backup lacks, and room for a snapshot. */
  #reportSaved({ background }: Node['member']): void {
    const { room, roomCompactor } = background.maintenance;
    if (roomCompactor === undefined) return;
    roomCompactor.savedRevision = this.#progress?.revision ?? 0;
    room.keepsRoomForCopy = true;
  }

  /** The thread cannot report a target that hangs, so lateness is judged here. */
  #uploadError(): string {
    if (this.#error !== '' || this.#thread === undefined) return this.#error;
    const sinceMs = Math.max(this.#thread.startedMs, this.#progress?.currentMs ?? 0);
    return this.#clock.nowMs() - sinceMs > this.#data.config.intervalMs + LATE_MS ? LATE : '';
  }

  #logError(): void {
    const reason = this.#uploadError();
    const nowMs = this.#clock.nowMs();
    if (reason === '') {
      if (this.#loggedMs !== undefined) this.#log.info('backup recovered', {});
      this.#loggedMs = undefined;
    } else if (this.#loggedMs === undefined || nowMs - this.#loggedMs >= LOG_MS) {
      this.#log.error('backup target failed', { reason });
      this.#loggedMs = nowMs;
    }
  }

  #startThread(feed: ChangeFeed): void {
    const queuedBytesMax = memoryBudget(feed.member.options.limits).backupQueuedBytesMax;
    const worker = startThread(new URL('./backup-thread.ts', import.meta.url), {
      workerData: { ...this.#data, queuedBytesMax } satisfies BackupWorkerData,
      resourceLimits: WORKER_LIMITS,
    });
    const { term } = feed.member.raft;
    const source = createNodeSource(feed, this.#clock);
    this.#progress = undefined;
    this.#spooledMs = Number.NEGATIVE_INFINITY;
    this.#error = '';
    this.#retentionError = '';
    this.#timelinesError = '';
    this.#loggedMs = undefined;
    worker.on('message', (message: FromBackupThread) => {
      if (message.kind === 'call' && message.method === 'openSnapshot')
        this.#spooledMs = this.#clock.nowMs();
      if (message.kind === 'call') void serve(worker, source, message);
      else if (message.kind === 'progress') this.#progress = message.progress;
      else if (message.kind === 'error') this.#setError(message.task, message.error);
      else this.#log[message.level](message.event, message.fields);
    });
    worker.on('error', (cause) => this.#onThreadFailed(cause));
    const ended = new Promise<void>((resolve) => {
      worker.once('exit', () => {
        this.#thread = undefined;
        resolve(source.closeSnapshot());
      });
    });
    this.#thread = { worker, feed, term, startedMs: this.#clock.nowMs(), ended, isStopping: false };
  }

  #onThreadFailed(cause: unknown): void {
    this.#setError('upload', reasonOf(cause));
    this.#restartMs = this.#clock.nowMs() + RESTART_MS;
  }

  #setError(task: BackupTask, error: string): void {
    if (task === 'timelines') {
      if (error !== '') this.#log.error('backup timelines conflict', { reason: error });
      this.#timelinesError = error;
      return;
    }
    if (task === 'retention') {
      const isNew = error !== '' && this.#retentionError === '';
      if (isNew) this.#log.error('old backups not removed', { reason: error });
      this.#retentionError = error;
      return;
    }
    this.#error = error;
    if (error !== '') this.#failureCount += 1;
    // A short failure may be over before the next tick.
    this.#logError();
  }

  #stopThread(thread: Thread): Promise<void> {
    const { worker, ended } = thread;
    const limitMs = STOP_MS_MAX[this.#uploadError() === '' ? 'working' : 'failing'];
    thread.isStopping = true;
    worker.postMessage({ kind: 'stop' } satisfies ToBackupThread);
    return new Promise((resolve) => {
      // A thread in a hung system call cannot be terminated, so its end is not awaited.
      const timer = this.#clock.after(limitMs, () => {
        this.#log.warn('backup stopped before its last changes', { waitedMs: limitMs });
        void worker.terminate();
        worker.unref();
        resolve();
      });
      void ended.then(() => resolve(timer.cancel()));
    });
  }
}

/** Serves one call of the backup thread. Bytes are moved to that thread, not copied. */
async function serve(worker: Worker, source: BackupSource, call: SourceCall): Promise<void> {
  const { id, method, index } = call;
  try {
    const value = await source[method](index);
    const batches = method === 'readChanges' ? (value as ReadChanges).batches : [];
    const views = value instanceof Uint8Array ? [value] : batches.map(({ bytes }) => bytes);
    const moved = views.map(({ buffer }) => buffer as ArrayBuffer);
    worker.postMessage({ kind: 'result', id, value } satisfies ToBackupThread, moved);
  } catch (cause) {
    worker.postMessage({ kind: 'failure', id, reason: reasonOf(cause) } satisfies ToBackupThread);
  }
}
