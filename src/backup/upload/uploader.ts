/**
 * Backs up a node for as long as it leads. Four loops run concurrently:
 *
 *   collect     reads applied entries from the node into a bounded queue of files
 *   changes     uploads those files in order, keeps the timeline's head current, and checks that
 *               the stored files still exist, and that a restore finds the latest timeline
 *   snapshots   takes one on schedule, after a loss of files, or when the newest does not connect
 *               to the changes or needs another key
 *   retention   removes expired files, also while uploads fail because the target is full
 *
 * A failed step is reported and repeated. The node never waits for any of this. A deposed leader
 * may still upload, which is harmless: it has only committed entries, and files have unique names.
 *
 * Invariant: a snapshot is uploaded after the changes up to its index. The newest changes file
 * thus tells a later leader whether the whole timeline belongs to its own history.
 */

import {
  BACKUP_CHECK_MS_MAX,
  type BackupConfig,
  BackupError,
  type BackupProgress,
  RIVAL_TIMELINES_ERROR,
} from '../../../include/backup.ts';
import { assert } from '../../base/assert.ts';
import { type Chain, readHeads } from '../catalog.ts';
import { writeBornId } from '../format/born-id.ts';
import { hasKey, keyIdOf } from '../format/links.ts';
import { rivalTimelines } from '../lineage.ts';
import { bodyOf } from '../target/target.ts';
import { ChangeQueue } from './change-queue.ts';
import { OtherWriter } from './claims.ts';
import { type OpenedTimeline, type OpenOptions, openTimeline } from './open-timeline.ts';
import { checkNotForked, checkTargetVacant, watchMsOf } from './other-clusters.ts';
import { Retries, type RetryOptions } from './retries.ts';
import { spoolSnapshot } from './spool-snapshot.ts';

/** Milliseconds between the polls of a loop that has nothing to do. */
const POLL_MS = 100;

/** Milliseconds between listings, which find the loss of any file that a restore needs. */
const REFRESH_MS = 10 * 60_000;

/** Milliseconds between reads of all heads, which show whether another cluster uses the target. */
const TIMELINES_CHECK_MS = 30_000;

/** What an uploader needs. */
export type UploaderOptions = OpenOptions &
  RetryOptions & {
    readonly config: BackupConfig;
    readonly dataDir: string;
    /** Maximum bytes of compressed changes that wait for their upload. */
    readonly queuedBytesMax: number;
    readonly onProgress: (progress: BackupProgress | undefined) => void;
  };

/**
 * Runs until `stop` aborts or the timeline has another writer. Work in progress is then abandoned:
 * end the thread. If the member still leads, the next uploader chooses the timeline again.
 */
export async function runUploader(options: UploaderOptions): Promise<void> {
  const { target, log, onProgress } = options;
  const retries = new Retries(options);
  const opened = await retries.run('changes', async () => {
    const timeline = await openTimeline(options);
    await writeBornId(target, timeline.writer.id, timeline.cluster.bornId);
    return timeline;
  });
  if (opened === undefined) return;
  if (opened.isNewcomer) {
    const check = () => checkTargetVacant(target, (pauseMs) => retries.pause(pauseMs));
    await retries.run('changes', check);
    // A stop ends the watch early, so it has shown nothing.
    if (options.stop.aborted) return log.warn('backup stopped before its last changes', {});
  }
  const isResumed = opened.predecessor !== undefined;
  log.info('backup started', { target: target.url, timeline: opened.writer.id, isResumed });
  try {
    await new Uploader(options, opened, retries).run();
  } catch (cause) {
    if (!(cause instanceof OtherWriter)) throw cause;
    onProgress(undefined);
    log.info('backup timeline has another writer', { file: cause.message });
  }
}

class Uploader {
  readonly #options: UploaderOptions;
  readonly #opened: OpenedTimeline;
  readonly #retries: Retries;
  readonly #queue: ChangeQueue;
  readonly #keyId: number;
  /** Milliseconds between checks of the stored files, each of which saves the head. */
  readonly #saveMs: number;
  #isCollecting = true;
  /** The index of a snapshot that waits for the changes before it. */
  #awaitedIndex = 0;
  /** Whether files were lost since the last snapshot was stored. */
  #needsSnapshot = false;
  /** Every write before this time can be restored. All times here are monotonic. */
  #currentMs: number;
  #refreshedMs: number;
  /** The start of the last check of the stored files after which the head was saved. */
  #checkedMs = 0;
  #nextCheckMs = Number.NEGATIVE_INFINITY;
  #nextTimelinesCheckMs = Number.NEGATIVE_INFINITY;
  #timelinesError = '';

  constructor(options: UploaderOptions, opened: OpenedTimeline, retries: Retries) {
    this.#options = options;
    this.#opened = opened;
    this.#retries = retries;
    this.#keyId = keyIdOf(options.config.recipients);
    this.#saveMs = Math.min(options.config.intervalMs, BACKUP_CHECK_MS_MAX);
    this.#currentMs = this.#estimate(opened.writer.currentMs);
    this.#refreshedMs = options.clock.nowMs();
    this.#queue = new ChangeQueue({ ...options, ...opened, timeline: opened.writer.id });
  }

  async run(): Promise<void> {
    await this.#queue.collect(false);
    const changes = Promise.all([this.#collect(), this.#uploadChanges()]);
    const others = Promise.all([this.#uploadSnapshots(), this.#applyRetention()]);
    await Promise.race([changes, others.then(() => changes)]);
  }

  /** Converts a stored time. One in the future shows a wrong clock, and counts as old. */
  #estimate(wallMs: number): number {
    const { clock } = this.#options;
    return clock.nowMs() - Math.abs(clock.wallMs() - wallMs);
  }

  /** Whether the configured key restores everything that has been uploaded. */
  get #isRestorable(): boolean {
    const { chain } = this.#opened.writer;
    return this.#hasKey(chain) && chain.end.index >= this.#queue.doneIndex;
  }

  #hasKey(chain: Chain | undefined): chain is Chain {
    if (chain === undefined || !hasKey(chain.snapshot, this.#keyId)) return false;
    return chain.changes.every((file) => hasKey(file, this.#keyId));
  }

  #pause(): Promise<void> {
    return this.#retries.pause(POLL_MS);
  }

  async #collect(): Promise<void> {
    const { stop } = this.#options;
    const queue = this.#queue;
    while (!stop.aborted) {
      if (!(await queue.collect(this.#awaitedIndex > queue.doneIndex))) await this.#pause();
    }
    while (await queue.collect(true));
    this.#isCollecting = false;
  }

  async #uploadChanges(): Promise<void> {
    const { clock, log } = this.#options;
    const queue = this.#queue;
    while (this.#isCollecting || queue.next !== undefined) {
      if (queue.next === undefined && clock.nowMs() < this.#nextCheckMs) {
        this.#report();
        await this.#pause();
      } else if ((await this.#retries.run('changes', () => this.#uploadNext())) === undefined) {
        log.warn('backup stopped before its last changes', { lastIndex: queue.doneIndex });
        return;
      }
    }
    // The head then covers the time up to the stop.
    await this.#retries.run('changes', () => this.#uploadNext());
  }

  /** Uploads the next changes file, if there is one, and then the head. */
  async #uploadNext(): Promise<true> {
    const { clock } = this.#options;
    const { writer, claims } = this.#opened;
    const queue = this.#queue;
    const { next } = queue;
    const nowMs = clock.nowMs();
    const isCheckDue = nowMs >= this.#nextCheckMs || this.#retries.isFailing('changes');
    if (isCheckDue || next === undefined) await claims.check();
    if (isCheckDue) await this.#checkFiles(nowMs);
    if (next !== undefined) {
      await claims.claim(next.file);
      await writer.add(next.file, bodyOf(next.bytes));
      queue.shift();
    }
    // `backup wait` also waits for the head to cover the time at which it started.
    const coveredMs = queue.isEmpty ? Math.min(nowMs, queue.doneMs) : nowMs;
    if (isCheckDue || queue.next === undefined) await this.#saveHead();
    if (isCheckDue) {
      await this.#checkTimelines(nowMs);
      this.#checkedMs = Math.max(this.#checkedMs, coveredMs);
      this.#nextCheckMs = nowMs + this.#saveMs;
    }
    this.#report();
    return true;
  }

  #saveHead(): Promise<void> {
    const { doneSpans: spans, doneWallMs: currentMs, members } = this.#queue;
    const isCurrent = this.#isRestorable && currentMs > 0;
    const update = { spans, members, saveMs: this.#saveMs, ...(isCurrent && { currentMs }) };
    return this.#opened.writer.saveHead(update);
  }

  /** Checks the stored files. @throws BackupError once, if some were lost */
  async #checkFiles(nowMs: number): Promise<void> {
    const { target } = this.#options;
    const { writer } = this.#opened;
    const isFailing = this.#retries.isFailing('changes');
    // A target that has failed may have come back with other content.
    if (isFailing || nowMs - this.#refreshedMs >= REFRESH_MS || !(await writer.hasChainEnds())) {
      await writer.refresh();
      this.#refreshedMs = nowMs;
    }
    if (writer.takeLoss()) {
      this.#needsSnapshot = true;
      this.#currentMs = this.#estimate(writer.chain?.end.timeMs ?? 0);
      this.#report();
      const what = `files were removed from ${target.url}/${writer.id}, or truncated`;
      throw new BackupError(`${what}; a new snapshot follows, but find out the cause`);
    }
  }

  /** Reports timelines between which a restore cannot choose. Uploads continue regardless. */
  async #checkTimelines(nowMs: number): Promise<void> {
    const { target, onError } = this.#options;
    // A restore considers this timeline only once it has a backup.
    if (nowMs < this.#nextTimelinesCheckMs || !this.#opened.writer.publishedChain) return;
    this.#nextTimelinesCheckMs = nowMs + TIMELINES_CHECK_MS;
    // The uploads report a target that fails, and must not depend on another cluster's files.
    const heads = await readHeads(target).catch(() => undefined);
    if (heads === undefined) return;
    const ids = rivalTimelines(heads).map(({ id }) => id);
    const what = `${RIVAL_TIMELINES_ERROR}: ${target.url} holds backups of several clusters`;
    const own = this.#opened.writer.id;
    const remedy = 'give each cluster its own target, or move an unwanted timeline out of it';
    const error =
      ids.length === 0 ? '' : `${what} (${ids.join(', ')}), and this one writes ${own}; ${remedy}`;
    if (error !== this.#timelinesError) onError('timelines', error);
    this.#timelinesError = error;
  }

  async #uploadSnapshots(): Promise<void> {
    const { clock, config, stop } = this.#options;
    while (!stop.aborted) {
      const { writer } = this.#opened;
      const ageMs = writer.chain ? clock.nowMs() - writer.takenMs(writer.chain.snapshot) : 0;
      const isDue =
        this.#needsSnapshot || !this.#isRestorable || ageMs >= config.snapshotIntervalMs;
      if (isDue && !this.#retries.isFailing('changes')) await this.#uploadSnapshot();
      await this.#pause();
    }
  }

  async #uploadSnapshot(): Promise<void> {
    const { config, log, stop } = this.#options;
    const { writer, claims, cluster } = this.#opened;
    const spool = { ...this.#options, cluster, timeline: writer.id, recipients: config.recipients };
    const snapshot = await this.#retries.run('snapshots', () => spoolSnapshot(spool));
    if (snapshot === undefined) return;
    const { file, body } = snapshot;
    try {
      this.#awaitedIndex = file.index;
      while (this.#queue.doneIndex < file.index && !stop.aborted) await this.#pause();
      if (stop.aborted) return;
      await this.#retries.run('snapshots', async () => {
        const { doneIndex } = this.#queue;
        assert(doneIndex >= file.index, 'a snapshot follows its changes', doneIndex, file.index);
        await claims.claim(file);
        await writer.add(file, body);
        this.#needsSnapshot = false;
        await this.#saveHead();
        log.info('backup snapshot stored', { revision: file.revision, bytes: file.sizeBytes });
      });
    } finally {
      snapshot.close();
    }
  }

  async #applyRetention(): Promise<void> {
    const { config, stop, target } = this.#options;
    const { writer, claims, cluster, isNewcomer } = this.#opened;
    const prune = async (): Promise<void> => {
      await claims.check();
      await checkNotForked(target, cluster.incarnation, writer.id);
      await writer.prune(config);
    };
    // This may be a clone. Its original needs time to notice it, and to begin another timeline.
    if (!isNewcomer) await this.#retries.pause(watchMsOf(writer) + 2 * this.#saveMs);
    // The first run finishes one that an earlier leader began.
    for (let isFirst = true; !stop.aborted; isFirst = false) {
      if (isFirst || writer.expired(config).length > 0) await this.#retries.run('retention', prune);
      await this.#pause();
    }
  }

  #report(): void {
    const { writer } = this.#opened;
    const chain = writer.publishedChain;
    if (!this.#hasKey(chain)) return this.#options.onProgress(undefined);
    const { doneMs } = this.#queue;
    if (this.#isRestorable && Number.isFinite(doneMs)) this.#currentMs = doneMs;
    this.#options.onProgress({
      timeline: writer.id,
      index: chain.end.index,
      revision: chain.end.revision,
      currentMs: this.#currentMs,
      snapshotMs: writer.takenMs(chain.snapshot),
      checkedMs: this.#checkedMs,
    });
  }
}
