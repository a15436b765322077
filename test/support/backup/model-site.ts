/** Model clusters that share a backup target and a virtual clock, and restores from that target. */

import { setImmediate as nextIteration } from 'node:timers/promises';
import { generateX25519Identity, identityToRecipient } from 'age-encryption';
import { BACKUP_TIME_PRECISION_MS, type BackupConfig } from '../../../include/backup.ts';
import type { Reader } from '../../../src/backup/format/stored-file.ts';
import { planRestore } from '../../../src/backup/restore/plan.ts';
import type { RestoreGoal } from '../../../src/backup/restore/point.ts';
import { fillFromPlan } from '../../../src/backup/restore/restore.ts';
import { createRandom, type Random } from '../../../src/base/random.ts';
import { requireTimeline } from '../../../src/commands/backups/backup/open-backup.ts';
import { locationOfMap } from '../../../src/kvstore/snapshots/restore.ts';
import { openStore } from '../../../src/kvstore/store.ts';
import { createMemoryLocation } from '../../../src/sim/disk/memory-base.ts';
import { ManualClock } from '../rpc/manual-clock.ts';
import { MemoryFiles } from './memory-target.ts';
import { ModelCluster, type Moment, type Site } from './model-cluster.ts';

const EPOCH_MS = Date.UTC(2030, 0);

/** Virtual time after which a backup that has not caught up fails the test. */
const WAIT_MS_MAX = 120_000;

/** The clusters of one test. */
export class ModelSite implements Site {
  readonly #manual = new ManualClock();
  readonly clock: Site['clock'] = {
    ...this.#manual,
    wallMs: () => EPOCH_MS + this.#manual.nowMs(),
  };
  readonly random: Random = createRandom(1);
  readonly storage: MemoryFiles = new MemoryFiles();
  /** The private keys that restores use. */
  readonly identities: string[] = [];
  readonly reader: Reader = { target: this.storage.open(), identities: this.identities };
  readonly clusters: ModelCluster[] = [];
  readonly directory: string;

  constructor(directory: string) {
    this.directory = directory;
  }

  /** Creates a stopped cluster. With another one's incarnation, it is a copy of that one. */
  async create(
    history: readonly Moment[],
    incarnation: number = this.clusters.length + 1,
  ): Promise<ModelCluster> {
    const store = await openStore(createMemoryLocation());
    const cluster = new ModelCluster(this, store, incarnation, history);
    this.clusters.push(cluster);
    return cluster;
  }

  /** Starts an empty cluster, and waits for its first backup. */
  async found(settings: Partial<BackupConfig> = {}): Promise<ModelCluster> {
    const cluster = await this.create([]);
    cluster.start(settings);
    await this.wait(cluster);
    return cluster;
  }

  /** Starts a cluster that is restored from a timeline of another or, without one, forced. */
  async succeed(old: ModelCluster, restoredFrom = ''): Promise<ModelCluster> {
    const cluster = await this.create(old.history);
    cluster.ancestors = [...old.ancestors, old.incarnation];
    cluster.restoredFrom = restoredFrom || old.restoredFrom;
    cluster.start(old.config);
    return cluster;
  }

  /** Creates a key, and returns the setting that encrypts to it. */
  async createKey(): Promise<Pick<BackupConfig, 'recipients'>> {
    const identity = await generateX25519Identity();
    this.identities.unshift(identity);
    return { recipients: [await identityToRecipient(identity)] };
  }

  /** Lets time pass, and returns the true time in the middle. */
  async pass(durationMs: number): Promise<number> {
    for (let leftMs = durationMs; leftMs > 0; leftMs -= BACKUP_TIME_PRECISION_MS) {
      this.#manual.advance(BACKUP_TIME_PRECISION_MS);
      for (const cluster of this.clusters) cluster.tick();
      do await nextIteration();
      while (!this.clusters.every(({ isIdle }) => isIdle));
    }
    return this.clock.wallMs() - durationMs / 2;
  }

  /** Like `pass`, but no leader runs meanwhile. */
  stall(durationMs: number): number {
    this.#manual.advance(durationMs);
    return this.clock.wallMs() - durationMs / 2;
  }

  /** Does what `kvorum backup wait` does, and returns the cluster's timeline. */
  async wait(cluster: ModelCluster): Promise<string> {
    const startMs = this.clock.nowMs();
    while (this.clock.nowMs() - startMs < WAIT_MS_MAX) {
      await this.pass(BACKUP_TIME_PRECISION_MS);
      const { progress, history } = cluster;
      if (progress?.index === history.length && progress.checkedMs > startMs)
        return progress.timeline;
    }
    throw new Error(`the backup did not catch up: ${cluster.errors.upload}`);
  }

  /** Restores into memory, and returns the hash of the whole state. */
  async restore(
    goal: RestoreGoal = {},
    id?: string,
    reader: Reader = this.reader,
  ): Promise<number> {
    const timeline = await requireTimeline(reader, id, goal.timeMs);
    const plan = await planRestore(reader, timeline, { ...goal, nowMs: this.clock.wallMs() });
    const map = await fillFromPlan(reader, plan)(await createMemoryLocation().createIncoming(), '');
    return (await openStore(locationOfMap(map, ''))).hash();
  }
}
