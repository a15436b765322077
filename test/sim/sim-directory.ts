/** An in-memory data directory: the WAL, the store and the metadata files. It survives restarts. */

import type { NodeId } from '../../include/node.ts';
import type { OwnIncarnation } from '../../src/node/incarnation/own-incarnation.ts';
import type { DataDirectory } from '../../src/node/start/data-directory.ts';
import type { FaultDisk } from '../fault-disk.ts';
import type { MemoryHome } from '../kvstore/memory-base.ts';

type SmallFiles = { hasIdentity: boolean; promisedMs: number; own: OwnIncarnation | undefined };

/** A copy of a whole directory. */
export type DirectoryImage = {
  readonly small: Readonly<SmallFiles>;
  readonly log: ReadonlyMap<string, Buffer>;
  readonly store: ReturnType<MemoryHome['save']> | undefined;
};

/** The image of a directory in which no member has run. */
export const EMPTY_IMAGE: DirectoryImage = {
  small: { hasIdentity: false, promisedMs: 0, own: undefined },
  log: new Map(),
  store: undefined,
};

/** The directory of one member. */
export class SimDirectory {
  /** Called when the member has moved its log and store aside. */
  onSetAside: () => void = () => {};
  readonly #path: string;
  readonly #disk: FaultDisk;
  readonly #home: MemoryHome;
  #small: SmallFiles = { ...EMPTY_IMAGE.small };

  constructor(id: NodeId, disk: FaultDisk, home: MemoryHome) {
    this.#path = `/data/${id}`;
    this.#disk = disk;
    this.#home = home;
  }

  get incarnation(): OwnIncarnation | undefined {
    return this.#small.own;
  }

  /** Copies the directory as a killed process would leave it. */
  save(): DirectoryImage {
    const log = new Map(this.#disk.paths().map((path) => [path, this.#disk.contentOf(path)]));
    return { small: { ...this.#small }, log, store: this.#home.save() };
  }

  /** Replaces the content of the directory, which must not be open. */
  load({ small, log, store }: DirectoryImage): void {
    for (const path of this.#disk.paths()) this.#disk.lose(path);
    // Also drops files that were unlinked but whose removal was never synced.
    this.#disk.crashPower();
    for (const path of this.#disk.paths()) this.#disk.lose(path);
    for (const [path, content] of log) this.#disk.replace(path, content);
    this.#home.load(store);
    this.#small = { ...small };
  }

  open(): DataDirectory {
    const path = this.#path;
    const small = this.#small;
    return {
      path,
      walPath: `${path}/wal`,
      storePath: `${path}/store`,
      isNew: !small.hasIdentity,
      isOpenToOthers: false,
      holdsIncarnations: false,
      promisedMs: small.promisedMs,
      notePromise: (ms) => {
        small.promisedMs = ms;
      },
      incarnation: () => small.own,
      noteIncarnation: (own) => {
        small.own = own;
      },
      noteFormat: () => {},
      confirm: () => {
        small.hasIdentity = true;
      },
      setAside: (own) => {
        this.load({ ...EMPTY_IMAGE, small: { ...small, hasIdentity: false, own } });
        this.onSetAside();
        return `${path}/set-aside`;
      },
      close: async () => {},
    };
  }
}
