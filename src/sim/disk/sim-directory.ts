/** An in-memory data directory: the WAL, the store and the metadata files. It survives restarts. */

import type { NodeId } from '../../../include/node.ts';
import type { OwnIncarnation, StopPosition } from '../../node/standing/own-incarnation.ts';
import type { DataDirectory } from '../../node/start/data-directory.ts';
import { DATA_FILES, type FileName, type SmallFiles } from '../../node/start/directory-table.ts';
import { openStandingFiles } from '../../node/start/standing-files.ts';
import type { FaultDisk } from './fault-disk.ts';
import type { MemoryLocation } from './memory-base.ts';

type MetadataFiles = {
  hasIdentity: boolean;
  holdsIncarnations?: boolean;
  promisedMs: number;
  own: OwnIncarnation | undefined;
  /** The small files that the production code reads and writes as text. */
  texts: Readonly<Partial<Record<FileName, string | undefined>>>;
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
  metadata: { hasIdentity: false, promisedMs: 0, own: undefined, texts: {} },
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

  /** The small files that the directory holds now. */
  get files(): SmallFiles {
    const metadata = this.#metadata;
    const write = (name: FileName, text: string | undefined): void => {
      metadata.texts = { ...metadata.texts, [name]: text };
    };
    return { path: this.#path, read: (name) => metadata.texts[name], write, overwrite: write };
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

  /** @param files replaces the small files, for example to make their writes fail */
  open(files: SmallFiles = this.files): DataDirectory {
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
      ...openStandingFiles(files),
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
        for (const name of DATA_FILES) this.files.write(name, undefined);
        const { promisedMs, texts } = this.#metadata;
        this.load({ ...EMPTY_IMAGE, metadata: { promisedMs, hasIdentity: false, own, texts } });
        this.onSetAside();
        return `${path}/set-aside`;
      },
      close: async () => {
        metadata.stop = notedStop ?? metadata.stop;
      },
    };
  }
}
