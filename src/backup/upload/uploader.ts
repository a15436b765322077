/**
 * Backs up a node for as long as it leads. Three loops run concurrently:
 *
 *   collect     reads applied entries from the node into a bounded queue of files
 *   changes     uploads those files in order, keeps the timeline's head current, and checks that
 *               the stored files still exist
 *   snapshots   takes one on schedule, after a loss of files, or when the newest does not connect
 *               to the changes
 *
 * A failed step is reported and repeated. The node never waits for any of this. A deposed leader
 * may still upload, which is harmless: it has only committed entries, and files have unique names.
 *
 * Invariant: a snapshot is uploaded after the changes up to its index. The newest changes file
 * thus tells a later leader whether the whole timeline belongs to its own history.
 */

import { setTimeout as sleep } from 'node:timers/promises';
import {
  BACKUP_CHECK_MS_MAX,
  type BackupConfig,
  BackupError,
  type BackupProgress,
  type BackupSource,
} from '../../../include/backup.ts';
import type { Log } from '../../../include/log.ts';
import type { Clock } from '../../base/clock.ts';
import { bodyOf, reasonOf, type Target } from '../target/target.ts';
import { ChangeQueue } from './change-queue.ts';
import { spoolSnapshot } from './spool-snapshot.ts';
import { type OpenedTimeline, openTimeline } from './timeline-writer.ts';

/** Milliseconds between the polls of a loop that has nothing to do. */
const POLL_MS = 100;

/** An idle cluster rewrites its head this often, which proves that the target works. */
const HEARTBEAT_MS = 60_000;

/** Milliseconds between listings, which find the loss of any file that a restore needs. */
const REFRESH_MS = 10 * 60_000;

/** The pause after a failure doubles up to these limits. A snapshot is costly to repeat. */
const RETRY_MS_MIN = 250;
const RETRY_MS_MAX = { changes: 4_000, snapshots: 60_000 } as const;
type Loop = keyof typeof RETRY_MS_MAX;

/** What an uploader needs. */
export type UploaderOptions = {
  readonly config: BackupConfig;
  readonly target: Target;
  readonly source: BackupSource;
  readonly dataDir: string;
  /** The timeline that the data directory was restored from, or empty. */
  readonly restoredFrom: string;
  readonly clock: Pick<Clock, 'nowMs' | 'wallMs'>;
  readonly log: Log;
  /** Ends the backup, after one attempt to upload the remaining changes. */
  readonly stop: AbortSignal;
  readonly onProgress: (progress: BackupProgress | undefined) => void;
  /** Receives each failure, and an empty text once all failed steps have succeeded. */
  readonly onError: (error: string) => void;
};

/** Runs until `stop` aborts. A snapshot in progress is then abandoned: end the thread. */
export async function runUploader(options: UploaderOptions): Promise<void> {
  const { target, source, restoredFrom, clock, log } = options;
  const retries = new Retries(options);
  const opened = await retries.run('changes', () =>
    openTimeline(target, source, restoredFrom, clock.wallMs()),
  );
  if (opened === undefined) return;
  const isResumed = opened.resumeIndex !== undefined;
  log.info('backup started', { target: target.url, timeline: opened.writer.id, isResumed });
  await new Uploader(options, opened, retries).run();
}

/** Repeats failed steps, and reports their errors. */
class Retries {
  readonly #options: UploaderOptions;
  readonly #errors: Map<Loop, string> = new Map();

  constructor(options: UploaderOptions) {
    this.#options = options;
  }

  /** Whether the last attempt of a loop failed. */
  isFailing(loop: Loop): boolean {
    return this.#errors.has(loop);
  }

  /** Repeats a step until it succeeds. Returns undefined if it fails after the stop. */
  async run<T>(loop: Loop, step: () => Promise<T>): Promise<T | undefined> {
    const { stop, onError } = this.#options;
    for (let pauseMs = RETRY_MS_MIN; ; pauseMs = Math.min(2 * pauseMs, RETRY_MS_MAX[loop])) {
      try {
        const result = await step();
        if (this.#errors.delete(loop) && this.#errors.size === 0) onError('');
        return result;
      } catch (cause) {
        if (stop.aborted) return undefined;
        this.#errors.set(loop, reasonOf(cause));
        onError(reasonOf(cause));
        await sleep(pauseMs, undefined, { signal: stop }).catch(() => {});
      }
    }
  }
}

class Uploader {
  readonly #options: UploaderOptions;
  readonly #opened: OpenedTimeline;
  readonly #retries: Retries;
  readonly #queue: ChangeQueue;
  #isCollecting = true;
  /** The index of a snapshot that waits for the changes before it. */
  #awaitedIndex = 0;
  /** Whether files were lost since the last snapshot was stored. */
  #needsSnapshot = false;
  #currentMs: number;
  #headSavedMs = Number.NEGATIVE_INFINITY;
  /** Whether a file was uploaded since the head was saved. */
  #isHeadStale = false;
  #refreshedMs: number;
  /** The start of the last successful check of the stored files, as a wall-clock time. */
  #checkedMs = 0;
  #nextCheckMs = Number.NEGATIVE_INFINITY;

  constructor(options: UploaderOptions, opened: OpenedTimeline, retries: Retries) {
    const { writer, cluster, resumeIndex } = opened;
    this.#options = options;
    this.#opened = opened;
    this.#retries = retries;
    this.#currentMs = writer.currentMs;
    this.#refreshedMs = options.clock.nowMs();
    this.#queue = new ChangeQueue({
      ...options,
      timeline: writer.id,
      afterIndex: resumeIndex ?? cluster.appliedIndex - 1,
      isStart: resumeIndex === undefined,
    });
  }

  async run(): Promise<void> {
    const changes = Promise.all([this.#collect(), this.#uploadChanges()]);
    await Promise.race([changes, this.#uploadSnapshots().then(() => changes)]);
  }

  /** Whether the newest snapshot and its changes reach everything that has been uploaded. */
  get #isRestorable(): boolean {
    return (this.#opened.writer.chain?.end.index ?? -1) >= this.#queue.doneIndex;
  }

  async #collect(): Promise<void> {
    const { stop } = this.#options;
    const queue = this.#queue;
    while (!stop.aborted) {
      if (!(await queue.collect(this.#awaitedIndex > queue.doneIndex))) await sleep(POLL_MS);
    }
    while (await queue.collect(true));
    this.#isCollecting = false;
  }

  async #uploadChanges(): Promise<void> {
    const { clock, log } = this.#options;
    const queue = this.#queue;
    while (this.#isCollecting || queue.next !== undefined) {
      const isHeadDue = clock.nowMs() - this.#headSavedMs >= HEARTBEAT_MS;
      if (queue.next === undefined && !isHeadDue && clock.nowMs() < this.#nextCheckMs) {
        this.#report();
        await sleep(POLL_MS);
      } else if ((await this.#retries.run('changes', () => this.#uploadNext())) === undefined) {
        log.warn('backup stopped before its last changes', { lastIndex: queue.doneIndex });
        return;
      }
    }
  }

  /** Uploads the next changes file, if there is one, and then the head. */
  async #uploadNext(): Promise<true> {
    const { clock, config } = this.#options;
    const { writer } = this.#opened;
    const queue = this.#queue;
    await this.#checkFiles();
    if (queue.next !== undefined) {
      await writer.add(queue.next.file, bodyOf(queue.next.bytes));
      queue.shift();
      this.#isHeadStale = true;
    }
    const headAgeMs = clock.nowMs() - this.#headSavedMs;
    const mayWait = queue.next !== undefined && headAgeMs < config.intervalMs;
    if ((this.#isHeadStale && !mayWait) || headAgeMs >= HEARTBEAT_MS) {
      await writer.saveHead(this.#advance());
      this.#headSavedMs = clock.nowMs();
      this.#isHeadStale = false;
    }
    this.#report();
    return true;
  }

  /** Checks the stored files if that is due. @throws BackupError once, if some were lost */
  async #checkFiles(): Promise<void> {
    const { clock, config, target } = this.#options;
    const { writer } = this.#opened;
    const [nowMs, wallMs] = [clock.nowMs(), clock.wallMs()];
    const isFailing = this.#retries.isFailing('changes');
    if (!isFailing && nowMs < this.#nextCheckMs) return;
    // A target that has failed may have come back with other content.
    if (isFailing || nowMs - this.#refreshedMs >= REFRESH_MS || !(await writer.hasChainEnds())) {
      await writer.refresh();
      this.#refreshedMs = nowMs;
    }
    if (writer.takeLoss()) {
      this.#needsSnapshot = true;
      this.#currentMs = writer.chain?.end.timeMs ?? 0;
      this.#report();
      const what = `files were removed from ${target.url}/${writer.id}`;
      throw new BackupError(`${what}; a new snapshot follows, but find out what removed them`);
    }
    this.#checkedMs = wallMs;
    this.#nextCheckMs = nowMs + Math.min(config.intervalMs, BACKUP_CHECK_MS_MAX);
  }

  async #uploadSnapshots(): Promise<void> {
    const { clock, config, stop } = this.#options;
    while (!stop.aborted) {
      const ageMs = clock.wallMs() - (this.#opened.writer.chain?.snapshot.timeMs ?? 0);
      const isDue =
        this.#needsSnapshot || !this.#isRestorable || ageMs >= config.snapshotIntervalMs;
      if (isDue && !this.#retries.isFailing('changes')) await this.#uploadSnapshot();
      await sleep(POLL_MS);
    }
  }

  async #uploadSnapshot(): Promise<void> {
    const { clock, config, log, stop } = this.#options;
    const { writer, cluster } = this.#opened;
    const spool = { ...this.#options, cluster, timeline: writer.id, recipients: config.recipients };
    const snapshot = await this.#retries.run('snapshots', () => spoolSnapshot(spool));
    if (snapshot === undefined) return;
    const { file, body } = snapshot;
    try {
      this.#awaitedIndex = file.index;
      while (this.#queue.doneIndex < file.index && !stop.aborted) await sleep(POLL_MS);
      if (stop.aborted) return;
      await this.#retries.run('snapshots', async () => {
        await writer.add(file, body);
        this.#needsSnapshot = false;
        await writer.saveHead(this.#advance());
        log.info('backup snapshot stored', { revision: file.revision, bytes: file.sizeBytes });
      });
    } finally {
      snapshot.close();
    }
    // If this fails, the next snapshot must still be taken, so it is not repeated before then.
    await writer.prune(config, clock.wallMs()).catch((cause: unknown) => {
      log.error('old backups not removed', { reason: reasonOf(cause) });
    });
  }

  /** Returns the time up to which every write can be restored. */
  #advance(): number {
    if (this.#isRestorable) this.#currentMs = Math.max(this.#currentMs, this.#queue.doneMs);
    return this.#currentMs;
  }

  #report(): void {
    const chain = this.#opened.writer.publishedChain;
    this.#options.onProgress(
      chain && {
        index: chain.end.index,
        revision: chain.end.revision,
        currentMs: Math.max(this.#advance(), chain.snapshot.timeMs),
        snapshotMs: chain.snapshot.timeMs,
        checkedMs: this.#checkedMs,
      },
    );
  }
}
