/**
 * Adds files to the cluster's timeline, keeps its head current, and applies retention.
 *
 * A snapshot's age is the time for which backups have run since, on the leaders' monotonic clocks.
 * It never exceeds the true age, so no wall clock can make a snapshot expire early.
 */

import {
  BACKUP_TIME_SPANS_MAX,
  type BackupConfig,
  BackupError,
  type TimeSpan,
} from '../../../include/backup.ts';
import { assert } from '../../base/assert.ts';
import { type Clock, createSystemClock } from '../../base/clock.ts';
import { requestEach } from '../../base/request-each.ts';
import { type Chain, chainFrom, listFiles } from '../catalog.ts';
import { type Head, writeHead } from '../format/head.ts';
import { listLinks, nameLink, withLinks } from '../format/links.ts';
import { type BackupFile, byIndex, type FileKind, indexOf } from '../format/names.ts';
import { checkFile } from '../format/stored-file.ts';
import type { Body, Target } from '../target/target.ts';

/** Maximum members that a head notes. Only the founding ones matter, which come first. */
const MEMBERS_NOTED_MAX = 256;

type Retention = Pick<BackupConfig, 'keepMs' | 'keepCount'>;

/** What a leader has learned since it saved the head. The spans are those of its own term. */
export type HeadUpdate = Partial<Pick<Head, 'currentMs' | 'spans' | 'members' | 'saveMs'>>;

/** Returns how many of the oldest snapshots retention removes. The newest always stays. */
export function countExpired(
  snapshots: readonly Pick<BackupFile, 'timeMs'>[],
  { keepMs, keepCount }: Retention,
  nowMs: number,
): number {
  // The oldest time to keep is restored from the last snapshot before it.
  const byAge = snapshots.findLastIndex(({ timeMs }) => timeMs <= nowMs - keepMs);
  return Math.max(0, byAge, snapshots.length - keepCount);
}

/** Replaces the spans of one term, and drops those that can no longer be restored. */
function mergeSpans({ spans, prunedIndex }: Head, own: readonly TimeSpan[]): TimeSpan[] {
  const all = [...spans.filter(({ term }) => term !== own[0]?.term), ...own];
  return all.filter(({ to }) => to.index >= prunedIndex).slice(-BACKUP_TIME_SPANS_MAX);
}

/** The writer of one timeline. All methods fail with BackupError, and can then be repeated. */
export class TimelineWriter {
  readonly id: string;
  /** The newest snapshot and the changes that continue it. */
  chain: Chain | undefined;
  readonly #target: Target;
  readonly #clock: Pick<Clock, 'nowMs'>;
  /** When each snapshot had the age 0, by its name. */
  #takenMs: Map<string, number>;
  #head: Head;
  /** Whether the stored head names a chain. Restores ignore a timeline without such a head. */
  #isPublished: boolean;
  #hasLostFiles = false;
  /** A snapshot that has not been read back yet. It must not make an older one expire. */
  #unverifiedName = '';
  #snapshots: BackupFile[] = [];
  /** The changes from the newest snapshot on. */
  #changes: BackupFile[] = [];
  #steps: Promise<unknown> = Promise.resolve();

  constructor(
    target: Target,
    id: string,
    head: Head,
    clock: Pick<Clock, 'nowMs'> = createSystemClock(),
  ) {
    const ages = Object.entries(head.agesMs);
    this.#takenMs = new Map(ages.map(([name, ageMs]) => [name, clock.nowMs() - ageMs]));
    this.#clock = clock;
    this.#target = target;
    this.id = id;
    this.#head = head;
    this.#isPublished = head.index > 0;
  }

  /** The time up to which the head says that the backup is complete. */
  get currentMs(): number {
    return this.#head.currentMs;
  }

  /** The milliseconds between saves that the head states. */
  get saveMs(): number {
    return this.#head.saveMs;
  }

  /** The snapshots, oldest first. */
  get snapshots(): readonly BackupFile[] {
    return this.#snapshots;
  }

  /** Returns the monotonic time from which a snapshot ages. An unknown one starts now. */
  takenMs({ name }: BackupFile): number {
    return this.#takenMs.get(name) ?? this.#clock.nowMs();
  }

  /** Returns the snapshots that retention removes. */
  expired(retention: Retention): BackupFile[] {
    const times = this.#snapshots.map((file) => ({ timeMs: this.takenMs(file) }));
    const count = countExpired(times, retention, this.#clock.nowMs());
    assert(count === 0 || count < times.length, 'retention keeps the newest snapshot', count);
    return this.#snapshots.slice(0, count);
  }

  /** The chain, once a restore can find it. */
  get publishedChain(): Chain | undefined {
    return this.#isPublished ? this.chain : undefined;
  }

  /** Lists the files again, and so notices those that others have removed or truncated. */
  refresh(): Promise<void> {
    return this.#serialize(async () => {
      const listed = await this.#listWhole('snapshots');
      const snapshots = listed.filter(({ name }) => name !== this.#unverifiedName);
      const fromIndex = snapshots.at(-1)?.index;
      const changes = await this.#listWhole('changes', fromIndex);
      const links = await listLinks(this.#target, this.id, fromIndex);
      this.#changes = withLinks(changes, links);
      this.#snapshots = withLinks(snapshots, links);
      this.#takenMs = new Map(snapshots.map((file) => [file.name, this.takenMs(file)]));
      const before = this.chain;
      this.#follow();
      if (before !== undefined && !this.#isAsRecentAs(before)) this.#hasLostFiles = true;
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
   * Returns whether the chain's snapshot and its first and last changes still have their sizes.
   * This is much cheaper than a listing, and notices an emptied target, an expiry rule and a lost
   * last upload.
   */
  hasChainEnds(): Promise<boolean> {
    return this.#serialize(async () => {
      const { chain } = this;
      for (const file of new Set([chain?.snapshot, chain?.changes[0], chain?.end])) {
        if (file !== undefined && !(await this.#target.has(file.name, file.sizeBytes)))
          return false;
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
      if (!(await this.#removeIfCorrupt(tip))) return tip;
      // The next listing must not count this removal as a loss.
      this.chain = undefined;
    }
  }

  /** Stores a file and verifies it by reading it back. */
  async add(file: BackupFile, body: Body): Promise<void> {
    const target = this.#target;
    const isKnown = this.#snapshots.some(({ name }) => name === file.name);
    if (file.firstIndex === 0 && !isKnown) this.#unverifiedName = file.name;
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
      if (file.name === this.#unverifiedName) this.#unverifiedName = '';
      files.sort(byIndex);
      this.#follow();
    });
  }

  /** Records the files in the head. */
  saveHead({ spans = [], members = [], ...update }: HeadUpdate = {}): Promise<void> {
    return this.#serialize(async () => {
      const end = this.chain?.end;
      // After a loss of files, the head keeps its index. Otherwise a restore would take an older
      // state for the latest one.
      const isNewest = end !== undefined && end.index >= this.#head.index;
      const nowMs = this.#clock.nowMs();
      const ages = [...this.#takenMs].map(([name, takenMs]) => [name, Math.floor(nowMs - takenMs)]);
      const head: Head = {
        ...this.#head,
        ...(isNewest ? { index: end.index, newestFile: end.name } : {}),
        ...update,
        members: [...new Set([...this.#head.members, ...members])].slice(0, MEMBERS_NOTED_MAX),
        saveCount: this.#head.saveCount + 1,
        prunedIndex: this.#prunedIndex(),
        spans: mergeSpans(this.#head, spans),
        agesMs: Object.fromEntries(ages),
        sizesBytes: Object.fromEntries(this.#snapshots.map((file) => [file.name, file.sizeBytes])),
        snapshots: this.#snapshots.map(({ name }) => name),
      };
      await writeHead(this.#target, this.id, head);
      this.#head = head;
      this.#isPublished = end !== undefined;
    });
  }

  /** Removes expired snapshots, and then the files that no remaining snapshot needs. */
  async prune(retention: Retention): Promise<void> {
    await this.refresh();
    const expired = this.#snapshots.splice(0, this.expired(retention).length);
    const [oldest] = this.#snapshots;
    if (oldest === undefined) return;
    // A full target has no space for the head until files are removed.
    if (expired.length > 0) await this.saveHead().catch(() => {});
    await requestEach(expired, async ({ name, link }) => {
      await this.#target.remove(name);
      if (link !== undefined) await this.#target.remove(nameLink({ name, link }));
    });
    for (const kind of ['snapshots', 'changes', 'links']) {
      const folder = `${this.id}/${kind}/`;
      // Names start with an index. This also removes the drafts of interrupted uploads.
      const obsolete = (await this.#target.list(folder)).filter(
        ({ name }) => /^\d{16}-/.test(name) && indexOf(name) < oldest.index,
      );
      await requestEach(obsolete, ({ name }) => this.#target.remove(folder + name));
    }
    if (expired.length === 0) return;
    await this.refresh();
    await this.saveHead();
  }

  /** Lists the files of a kind. A file that has shrunk and is corrupt is removed, and so lost. */
  async #listWhole(kind: FileKind, fromIndex?: number): Promise<BackupFile[]> {
    const known = kind === 'snapshots' ? this.#snapshots : this.#changes;
    const sizes = new Map(known.map(({ name, sizeBytes }) => [name, sizeBytes]));
    const whole: BackupFile[] = [];
    for (const file of await listFiles(this.#target, this.id, kind, fromIndex)) {
      const sizeBytes = sizes.get(file.name) ?? this.#head.sizesBytes[file.name] ?? 0;
      const isLost = file.sizeBytes < sizeBytes && (await this.#removeIfCorrupt(file));
      if (isLost) this.#hasLostFiles = true;
      else whole.push(file);
    }
    return whole;
  }

  /** Downloads a file, and removes it if it fails its checksum. Returns true if it did. */
  async #removeIfCorrupt(file: BackupFile): Promise<boolean> {
    try {
      await checkFile({ target: this.#target }, file);
      return false;
    } catch (cause) {
      if (!(cause instanceof BackupError && cause.fileFault === 'corrupt')) throw cause;
      await this.#target.remove(file.name);
      return true;
    }
  }

  /** Returns `Head.prunedIndex`, which rises when the oldest snapshot is gone. */
  #prunedIndex(): number {
    const [named] = this.#head.snapshots;
    const index = this.#snapshots[0]?.index ?? 0;
    return named !== undefined && indexOf(named) < index ? index : this.#head.prunedIndex;
  }

  /** Whether neither the snapshot nor the end of the chain is older than in an earlier chain. */
  #isAsRecentAs({ snapshot, end }: Chain): boolean {
    const { chain } = this;
    if (chain === undefined || chain.end.index < end.index) return false;
    const isKept = this.#snapshots.some(({ name }) => name === snapshot.name);
    return isKept || byIndex(chain.snapshot, snapshot) >= 0;
  }

  #follow(): void {
    for (const file of this.#snapshots) this.#takenMs.set(file.name, this.takenMs(file));
    this.#snapshots.sort((a, b) => a.index - b.index || this.takenMs(a) - this.takenMs(b));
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
