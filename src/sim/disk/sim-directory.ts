/** An in-memory data directory: the WAL, the store and the metadata files. It survives restarts. */

import type { Ancestor, Conflict, Mismatch, NodeId } from '../../../include/node.ts';
import type {
  ForceUse,
  OwnIncarnation,
  StopPosition,
} from '../../node/standing/own-incarnation.ts';
import type { DataDirectory } from '../../node/start/data-directory.ts';
import type { openStandingFiles } from '../../node/start/standing-files.ts';
import type { FaultDisk } from './fault-disk.ts';
import type { MemoryLocation } from './memory-base.ts';

type MetadataFiles = {
  hasIdentity: boolean;
  holdsIncarnations?: boolean;
  promisedMs: number;
  own: OwnIncarnation | undefined;
  conflict?: Conflict | undefined;
  mismatch?: Mismatch | undefined;
  ancestors?: readonly Ancestor[];
  isManual?: boolean;
  forceUse?: ForceUse | undefined;
  bornId?: bigint;
  stop?: StopPosition | undefined;
};

/** A copy of a whole directory. */
export type DirectoryImage = {
  readonly metadata: Readonly<MetadataFiles>;
  readonly log: ReadonlyMap<string, Buffer>;
  readonly store: ReturnType<MemoryLocation['save']> | undefined;
};

/** The image of a directory in which no member has run. */
export const EMPTY_IMAGE: DirectoryImage = {
  metadata: { hasIdentity: false, promisedMs: 0, own: undefined },
  log: new Map(),
  store: undefined,
};

/** The directory of one member. */
export class SimDirectory {
  /** Called when the member has moved its log aside, with or without its store. */
  onSetAside: () => void = () => {};
  readonly #path: string;
  readonly #disk: FaultDisk;
  readonly #home: MemoryLocation;
  #metadata: MetadataFiles = { ...EMPTY_IMAGE.metadata };

  constructor(id: NodeId, disk: FaultDisk, home: MemoryLocation) {
    this.#path = `/data/${id}`;
    this.#disk = disk;
    this.#home = home;
  }

  get incarnation(): OwnIncarnation | undefined {
    return this.#metadata.own;
  }

  /** Copies the directory as a killed process would leave it. */
  save(): DirectoryImage {
    const log = new Map(this.#disk.paths().map((path) => [path, this.#disk.contentOf(path)]));
    return { metadata: { ...this.#metadata }, log, store: this.#home.save() };
  }

  /** Replaces the content of the directory, which must not be open. */
  load({ metadata, log, store }: DirectoryImage): void {
    for (const path of this.#disk.paths()) this.#disk.lose(path);
    // Also drops files that were unlinked but whose removal was never synced.
    this.#disk.crashPower();
    for (const path of this.#disk.paths()) this.#disk.lose(path);
    for (const [path, content] of log) this.#disk.replace(path, content);
    this.#home.load(store);
    this.#metadata = { ...metadata };
  }

  open(): DataDirectory {
    const path = this.#path;
    const metadata = this.#metadata;
    const { stop } = metadata;
    let notedStop: StopPosition | undefined;
    return {
      path,
      walPath: `${path}/wal`,
      storePath: `${path}/store`,
      isNew: !metadata.hasIdentity,
      isOpenToOthers: false,
      holdsIncarnations: metadata.holdsIncarnations ?? false,
      promisedMs: metadata.promisedMs,
      savePromise: (ms) => {
        metadata.promisedMs = ms;
      },
      incarnation: () => metadata.own,
      saveIncarnation: (own) => {
        metadata.own = own;
      },
      saveFormat: () => {
        metadata.holdsIncarnations = true;
      },
      ...standingFilesOf(metadata),
      bornId: metadata.bornId,
      saveBornId: (bornId) => {
        metadata.bornId = bornId;
      },
      wasStoppedAt: ({ appliedIndex, lastIndex }) =>
        stop?.appliedIndex === appliedIndex && stop.lastIndex === lastIndex,
      noteStop: (position) => {
        notedStop = position;
      },
      checkInPlace: () => {},
      setLogAside: (own) => {
        metadata.own = own;
        if (this.#disk.paths().length === 0) return undefined;
        for (const file of this.#disk.paths()) this.#disk.lose(file);
        this.onSetAside();
        return `${path}/set-aside`;
      },
      confirm: () => {
        metadata.hasIdentity = true;
        metadata.stop = undefined;
      },
      setAside: (own) => {
        this.load({
          ...EMPTY_IMAGE,
          metadata: { promisedMs: metadata.promisedMs, hasIdentity: false, own },
        });
        this.onSetAside();
        return `${path}/set-aside`;
      },
      close: async () => {
        metadata.stop = notedStop ?? metadata.stop;
      },
    };
  }
}

/** The counterpart of node/start/standing-files.ts. */
function standingFilesOf(metadata: MetadataFiles): ReturnType<typeof openStandingFiles> {
  return {
    conflict: () => metadata.conflict,
    saveConflict: (conflict) => {
      metadata.conflict = conflict;
    },
    mismatch: () => metadata.mismatch,
    saveMismatch: (mismatch) => {
      metadata.mismatch = mismatch;
    },
    ancestors: () => metadata.ancestors ?? [],
    saveAncestors: (ancestors) => {
      metadata.ancestors = ancestors;
    },
    isManual: () => metadata.isManual ?? false,
    saveManual: (isManual) => {
      metadata.isManual = isManual;
    },
    isAutoRestored: () => false,
    forceUse: () => metadata.forceUse,
    saveForceUse: (use) => {
      metadata.forceUse = use;
    },
  };
}
