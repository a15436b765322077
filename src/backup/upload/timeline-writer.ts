/** Adds files to the cluster's timeline, keeps its head current, and applies retention. */

import {
  type BackupConfig,
  BackupError,
  type BackupSource,
  type SourceCluster,
} from '../../../include/backup.ts';
import type { LogIndex } from '../../../include/raft.ts';
import { type Chain, chainFrom, listFiles, readHeads, type TimelineHead } from '../catalog.ts';
import { EMPTY_HEAD, type Head, writeHead } from '../format/head.ts';
import { type BackupFile, byIndex } from '../format/names.ts';
import { checkFile } from '../format/stored-file.ts';
import type { Body, Target } from '../target/target.ts';

const NO_INCARNATION =
  'backups wait until every member runs kvorum 0.3 or later and no downgrade is in progress';

/** An open timeline, and where its changes continue. */
export type OpenedTimeline = {
  readonly writer: TimelineWriter;
  readonly cluster: SourceCluster;
  /** The last entry that the timeline has, if the node's log continues from there. */
  readonly resumeIndex: LogIndex | undefined;
};

/**
 * Opens the cluster's timeline. A new one begins if there is none, or if the node's history has
 * diverged from it, as after a rollback of all data directories.
 *
 * @param restoredFrom the timeline that the node's data directory was restored from, or empty
 * @throws BackupError
 */
export async function openTimeline(
  target: Target,
  source: BackupSource,
  restoredFrom: string,
  nowMs: number,
): Promise<OpenedTimeline> {
  const describe = async (): Promise<SourceCluster> => {
    const cluster = await source.describe();
    if (cluster === undefined) throw new BackupError(NO_INCARNATION);
    return cluster;
  };
  const heads = await readHeads(target);
  const described = await describe();
  const { incarnation, clusterId, directories } = described;
  const identity = { clusterId: clusterId.toString(16), directories };
  const number = lastNumberOf(incarnation, heads);
  const own = heads.find(({ id }) => id === prefixOf(incarnation) + number);
  if (own !== undefined) {
    const writer = new TimelineWriter(target, own.id, { ...own.head, ...identity });
    const tip = await writer.findTip();
    // Only a read that starts after the listing is sure to include all that the listing shows.
    const cluster = await describe();
    const isApplied = (tip?.index ?? 0) <= cluster.appliedIndex;
    const isChanges = tip !== undefined && tip.firstIndex > 0;
    const found = isApplied && isChanges ? await source.fingerprintAt(tip.index) : undefined;
    if (isApplied && found === undefined) return { writer, cluster, resumeIndex: undefined };
    if (isApplied && found === tip?.fingerprint)
      return { writer, cluster, resumeIndex: tip?.index };
  }
  const parent = own?.id ?? findParent(heads, described, restoredFrom);
  const head = { ...EMPTY_HEAD, ...identity, parent, createdMs: nowMs };
  const writer = new TimelineWriter(target, prefixOf(incarnation) + (number + 1), head);
  await writer.saveHead(0);
  return { writer, cluster: await describe(), resumeIndex: undefined };
}

function prefixOf(incarnation: number): string {
  return `${incarnation.toString(16).padStart(12, '0')}-`;
}

/** Returns the number of a cluster's newest timeline, or 0 if it has none. */
function lastNumberOf(incarnation: number, heads: readonly TimelineHead[]): number {
  const prefix = prefixOf(incarnation);
  const own = heads.filter(({ id }) => id.startsWith(prefix));
  return Math.max(0, ...own.map(({ id }) => Number(id.slice(prefix.length))));
}

/** Returns the timeline that a cluster's first one continues, or empty if there is none. */
function findParent(
  heads: readonly TimelineHead[],
  { directories, ancestors }: SourceCluster,
  restoredFrom: string,
): string {
  const shared = heads.findLast(({ head }) =>
    head.directories.some((d) => directories.includes(d)),
  );
  if (shared !== undefined) return shared.id;
  for (const ancestor of ancestors.toReversed()) {
    if (restoredFrom.startsWith(prefixOf(ancestor))) break;
    const number = lastNumberOf(ancestor, heads);
    if (number > 0) return prefixOf(ancestor) + number;
  }
  return restoredFrom;
}

/** Returns how many of the oldest snapshots retention removes. The newest always stays. */
export function countExpired(
  snapshots: readonly Pick<BackupFile, 'timeMs'>[],
  { keepMs, keepCount }: Pick<BackupConfig, 'keepMs' | 'keepCount'>,
  nowMs: number,
): number {
  // The oldest time to keep is restored from the last snapshot before it.
  const byAge = snapshots.findLastIndex(({ timeMs }) => timeMs <= nowMs - keepMs);
  return Math.max(0, byAge, snapshots.length - keepCount);
}

/** Whether neither the snapshot nor the end of a chain is older than those of an earlier one. */
function isAsRecent(chain: Chain | undefined, earlier: Chain): boolean {
  if (chain === undefined) return false;
  return byIndex(chain.snapshot, earlier.snapshot) >= 0 && chain.end.index >= earlier.end.index;
}

/** The writer of one timeline. All methods fail with BackupError, and can then be repeated. */
export class TimelineWriter {
  readonly id: string;
  /** The newest snapshot and the changes that continue it. */
  chain: Chain | undefined;
  readonly #target: Target;
  #head: Head;
  /** Whether the stored head names a chain. Restores ignore a timeline without such a head. */
  #isPublished: boolean;
  #hasLostFiles = false;
  #snapshots: BackupFile[] = [];
  /** The changes from the newest snapshot on. */
  #changes: BackupFile[] = [];
  #steps: Promise<unknown> = Promise.resolve();

  constructor(target: Target, id: string, head: Head) {
    this.#target = target;
    this.id = id;
    this.#head = head;
    this.#isPublished = head.index > 0;
  }

  /** The time up to which the head says that the backup is complete. */
  get currentMs(): number {
    return this.#head.currentMs;
  }

  /** The chain, once a restore can find it. */
  get publishedChain(): Chain | undefined {
    return this.#isPublished ? this.chain : undefined;
  }

  /** Lists the files again, and so notices those that were removed by others. */
  refresh(): Promise<void> {
    return this.#serialize(async () => {
      const snapshots = await listFiles(this.#target, this.id, 'snapshots');
      this.#changes = await listFiles(this.#target, this.id, 'changes', snapshots.at(-1)?.index);
      this.#snapshots = snapshots;
      const before = this.chain;
      this.#follow();
      if (before !== undefined && !isAsRecent(this.chain, before)) this.#hasLostFiles = true;
      // If the target was emptied, the head is gone too.
      if (this.chain === undefined) this.#isPublished = false;
    });
  }

  /** Returns whether a listing has missed files of the chain since the last call. */
  takeLoss(): boolean {
    const hasLostFiles = this.#hasLostFiles;
    this.#hasLostFiles = false;
    return hasLostFiles;
  }

  /**
   * Returns whether the chain's snapshot and its first and last changes still exist. This is much
   * cheaper than a listing, and notices an emptied target, an expiry rule and a lost last upload.
   */
  hasChainEnds(): Promise<boolean> {
    return this.#serialize(async () => {
      const { chain } = this;
      for (const file of new Set([chain?.snapshot, chain?.changes[0], chain?.end])) {
        if (file !== undefined && !(await this.#target.has(file.name))) return false;
      }
      return true;
    });
  }

  /** Returns the newest file. Corrupt changes at the end are removed, to be uploaded again. */
  async findTip(): Promise<BackupFile | undefined> {
    for (;;) {
      await this.refresh();
      const tip = this.#changes.at(-1);
      if (tip === undefined) return this.#snapshots.at(-1);
      try {
        await checkFile({ target: this.#target }, tip);
        return tip;
      } catch (cause) {
        if (!(cause instanceof BackupError && cause.fileFault === 'corrupt')) throw cause;
        await this.#target.remove(tip.name);
        // The next listing must not count this removal as a loss.
        this.chain = undefined;
      }
    }
  }

  /** Stores a file and verifies it by reading it back. */
  async add(file: BackupFile, body: Body): Promise<void> {
    const target = this.#target;
    await target.put(file.name, body);
    try {
      await checkFile({ target }, file);
    } catch (cause) {
      if (cause instanceof BackupError && cause.fileFault) await target.remove(file.name);
      throw cause;
    }
    await this.#serialize(async () => {
      const files = file.firstIndex === 0 ? this.#snapshots : this.#changes;
      if (!files.some(({ name }) => name === file.name)) files.push(file);
      files.sort(byIndex);
      this.#follow();
    });
  }

  /** Records the files in the head. @param currentMs the chain has all writes before this time */
  saveHead(currentMs: number): Promise<void> {
    return this.#serialize(async () => {
      const end = this.chain?.end;
      // After a loss of files, the head keeps its index. Otherwise a restore would take an older
      // state for the latest one.
      const isNewest = end !== undefined && end.index >= this.#head.index;
      const head = {
        ...this.#head,
        ...(isNewest ? { index: end.index, newestFile: end.name } : {}),
        currentMs: Math.max(this.#head.currentMs, currentMs),
        snapshots: this.#snapshots.map(({ name }) => name),
      };
      await writeHead(this.#target, this.id, head);
      this.#head = head;
      this.#isPublished = end !== undefined;
    });
  }

  /** Removes expired snapshots, and then the files that no remaining snapshot needs. */
  async prune(retention: Pick<BackupConfig, 'keepMs' | 'keepCount'>, nowMs: number): Promise<void> {
    await this.refresh();
    const oldest = this.#snapshots[countExpired(this.#snapshots, retention, nowMs)];
    if (oldest === undefined) return;
    const expired = this.#snapshots.splice(0, this.#snapshots.indexOf(oldest));
    await this.saveHead(0);
    for (const { name } of expired) await this.#target.remove(name);
    for (const kind of ['snapshots', 'changes']) {
      const folder = `${this.id}/${kind}/`;
      // Names start with an index. This also removes the drafts of interrupted uploads.
      for (const { name } of await this.#target.list(folder)) {
        const isObsolete = /^\d{16}-/.test(name) && Number.parseInt(name, 10) < oldest.index;
        if (isObsolete) await this.#target.remove(folder + name);
      }
    }
    await this.refresh();
    await this.saveHead(0);
  }

  #follow(): void {
    const newest = this.#snapshots.at(-1);
    this.#changes = this.#changes.filter(({ index }) => index >= (newest?.index ?? 0));
    this.chain = newest && chainFrom(newest, this.#changes);
  }

  /** Snapshots and changes are uploaded concurrently, but share the lists and the head. */
  #serialize<T>(step: () => Promise<T>): Promise<T> {
    const result = this.#steps.then(step);
    this.#steps = result.catch(() => {});
    return result;
  }
}
