/**
 * The snapshot files and the backup target of a run. Each leader runs the production uploader, so
 * rollbacks, restores and forces leave the timelines that they would leave in a real target.
 */

import {
  BACKUP_QUEUED_BYTES_MAX,
  BackupError,
  type BackupSource,
} from '../../../../include/backup.ts';
import type { Ancestor } from '../../../../include/node.ts';
import { Role } from '../../../../include/node.ts';
import { chooseTimeline } from '../../../../src/backup/restore/choose-timeline.ts';
import { planRestore } from '../../../../src/backup/restore/plan.ts';
import type { RestorePoint } from '../../../../src/backup/restore/point.ts';
import { fillFromPlan } from '../../../../src/backup/restore/restore.ts';
import type { Target } from '../../../../src/backup/target/target.ts';
import { runUploader } from '../../../../src/backup/upload/uploader.ts';
import { readServerSettings } from '../../../../src/commands/server/flags.ts';
import { ChangeFeed } from '../../../../src/node/change-feed.ts';
import type { Member } from '../../../../src/node/member/member.ts';
import { createNodeSource } from '../../../../src/server/backup/node-source.ts';
import { readBackup } from '../../../../src/server/settings/backup.ts';
import { createMemoryLocation } from '../../../../src/sim/disk/memory-base.ts';
import { MemoryFiles } from '../../backup/memory-target.ts';
import type { History, State } from './histories.ts';
import type { Run } from './machine.ts';
import type { Site } from './site.ts';
import type { Tables } from './volume.ts';

/** The state that a restore starts from. */
export type Archive = {
  readonly tables: Tables;
  /** What a snapshot file adds to the tables of its member. */
  readonly ancestors?: readonly Ancestor[];
  /** Empty for a snapshot file. */
  readonly timeline: string;
};

/** A file of `kvorum snapshot save`. */
export type Snapshot = Archive & {
  readonly location: string;
  readonly clusterId: bigint;
  readonly state: State | undefined;
};

/** When a timeline began and was last written, in simulated milliseconds, and by which history. */
export type Period = {
  /** When its first leader read the other timelines. A later write to one of them is concurrent. */
  readonly fromMs: number;
  readonly toMs: number;
  /** When its last leader began to upload. */
  readonly openedMs: number;
  readonly history: History | undefined;
  /** It has only a head, because its leader has not finished watching the target. */
  readonly isEmpty: boolean;
};

/** The location of the backup target. */
export const TARGET = '/backups';

const CONFIG = readBackup(
  readServerSettings({ 'backup-target': TARGET, 'backup-interval': '500ms' }, {}),
)!;

type Upload = { readonly member: Member; readonly term: number; readonly end: () => void };

/** The backups of one run. */
export class Backups {
  readonly snapshots: Snapshot[] = [];
  readonly periods: Map<string, Period> = new Map();
  readonly target: Target;
  readonly isContinuous: boolean;
  /** Whether the members have `--backup-auto-restore`. */
  autoRestores = false;
  readonly #site: Site;
  readonly #files = new MemoryFiles();
  readonly #uploads: Map<Run, Upload> = new Map();

  /** @param isContinuous whether the members have `--backup-target`; staging never has */
  constructor(site: Site, isContinuous: boolean) {
    this.#site = site;
    this.isContinuous = isContinuous;
    this.target = this.#files.open();
  }

  takeSnapshot({ volume, clusterId, state }: Run): void {
    const location = `/snapshots/${this.snapshots.length}`;
    this.snapshots.push({
      location,
      clusterId,
      state,
      tables: volume.home.save(),
      ancestors: volume.directory.open().ancestors(),
      timeline: '',
    });
  }

  /** Runs an uploader for as long as a member leads. Call it after each of its events. */
  follow(run: Run): void {
    if (!this.isContinuous || this.#site.staging.has(run.machine)) return;
    const member = run.member!;
    const isLeader = member.raft.role === Role.Leader;
    const upload = this.#uploads.get(run);
    if (isLeader && upload?.member === member && upload.term === member.raft.term) return;
    this.end(run);
    if (isLeader) this.#upload(run, member);
  }

  /** Ends a process's uploader, if it has one, without a last upload. */
  end(run: Run): void {
    this.#uploads.get(run)?.end();
    this.#uploads.delete(run);
  }

  /** Returns a snapshot, or what a plain `backup restore` restores. */
  async pick(): Promise<Archive | undefined> {
    const site = this.#site;
    const latest = this.isContinuous && !site.oneIn(3) ? await this.read() : undefined;
    if (typeof latest === 'object') return latest;
    return this.snapshots.length === 0 ? undefined : site.pick(this.snapshots);
  }

  /** Does what `backup restore` does. Returns the state, or why the restore is refused. */
  read(id?: string, point: RestorePoint = {}): Promise<Archive | string> {
    return this.#site.outsideTime(async () => {
      try {
        const reader = { target: this.target, identities: [] };
        const timeline = await chooseTimeline(this.target, id);
        if (timeline === undefined) return 'the target is empty';
        const fill = fillFromPlan(reader, await planRestore(reader, timeline, point));
        const location = createMemoryLocation();
        await fill(await location.createIncoming(), '');
        await location.installIncoming();
        return { tables: location.save(), timeline: timeline.id };
      } catch (cause) {
        if (!(cause instanceof BackupError)) throw cause;
        return cause.message;
      }
    });
  }

  #upload(run: Run, member: Member): void {
    const site = this.#site;
    const { clock } = member.options;
    const stopping = new AbortController();
    const source = createNodeSource(new ChangeFeed(member), clock);
    const target = this.#files.open(async () => {
      if (stopping.signal.aborted) throw new BackupError('the uploader has ended');
    });
    // The abort makes the uploader close its temporary file.
    const end = (): void => {
      stopping.abort();
      void source.closeSnapshot();
    };
    const readChanges: BackupSource['readChanges'] = (index) =>
      stopping.signal.aborted || member.isStopped
        ? new Promise(() => {})
        : source.readChanges(index);
    const openedMs = site.world.nowMs;
    let listedMs = openedMs;
    const list: Target['list'] = (folder, after) => {
      if (folder === '') listedMs = site.world.nowMs;
      return target.list(folder, after);
    };
    const put: Target['put'] = async (name, body) => {
      await target.put(name, body);
      const [timeline = ''] = name.split('/');
      const { nowMs } = site.world;
      const history = run.state?.history;
      const known = this.periods.get(timeline);
      // The next leader begins again in place of a timeline that has stayed empty.
      const last = [...this.periods.values()].findLast((each) => each.history === history);
      this.periods.set(timeline, {
        fromMs: last?.isEmpty ? last.fromMs : listedMs,
        history,
        ...known,
        isEmpty: known?.isEmpty !== false && !name.includes('/snapshots/'),
        toMs: nowMs,
        openedMs,
      });
    };
    const upload = { member, term: member.raft.term, end };
    this.#uploads.set(run, upload);
    const ended = runUploader({
      config: CONFIG,
      queuedBytesMax: BACKUP_QUEUED_BYTES_MAX,
      dataDir: site.scratchDir,
      target: { ...target, list, put },
      source: { ...source, readChanges },
      restoredFrom: run.volume.timeline,
      clock,
      random: site.fork(),
      log: run.log(),
      stop: stopping.signal,
      onProgress: () => {},
      onError: (_task, error) => site.world.trace.note(run.machine.name, `backup: ${error}`),
    });
    void ended.then(() => this.#uploads.get(run) === upload && this.end(run));
  }
}
